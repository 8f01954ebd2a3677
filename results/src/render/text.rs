//! Text layout: width, wrapping, indentation, and numbers with units.

use tabled::grid::util::string::get_string_width;

use super::style::{Style, Tone};
pub(super) use super::wrap::wrap;

/// The width of a line in columns.
pub(super) fn width_of(line: &str) -> usize {
    get_string_width(line)
}

/// A text as a paragraph that fits the terminal.
#[must_use]
pub fn wrapped(text: &str, style: Style) -> String {
    paragraph(text, 0, style.columns())
}

/// A text as a paragraph: wrapped, every line indented.
pub(super) fn paragraph(text: &str, indent: usize, columns: usize) -> String {
    let lines = wrap(text, columns.saturating_sub(indent));
    indented(&lines, indent)
}

/// Joins lines, each with this indentation and a newline.
pub(super) fn indented(lines: &[String], indent: usize) -> String {
    lines
        .iter()
        .map(|line| format!("{:indent$}{line}", "").trim_end().to_owned() + "\n")
        .collect()
}

/// Formats a footer line. It is never wrapped, so that paths and commands can be copied.
pub(super) fn footer_line(label: &str, value: &str, style: Style) -> String {
    match value {
        "" => String::new(),
        _ => format!(
            "{} {value}\n",
            style.paint(Tone::Faint, &format!("{label:<9}"))
        ),
    }
}

/// `1.3 ms`, `131 ms`, `12.3 s`.
pub(super) fn milliseconds(ms: f64) -> String {
    if ms < 10.0 {
        format!("{ms:.1} ms")
    } else if ms < 10_000.0 {
        format!("{ms:.0} ms")
    } else {
        format!("{:.1} s", ms / 1000.0)
    }
}

/// `1.250 s`: a time in the run.
pub(super) fn moment(time_ns: u64) -> String {
    format!(
        "{}.{:03} s",
        time_ns / 1_000_000_000,
        time_ns / 1_000_000 % 1000
    )
}

/// `1 operation`, `2 operations`.
pub(super) fn counted(n: u64, noun: &str) -> String {
    format!("{n} {noun}{}", if n == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_as_many_digits_as_they_deserve() {
        assert_eq!(milliseconds(1.25), "1.2 ms");
        assert_eq!(milliseconds(130.75), "131 ms");
        assert_eq!(milliseconds(12_345.0), "12.3 s");
        assert_eq!(moment(1_250_400_000), "1.250 s");
        assert_eq!(counted(1, "message"), "1 message");
    }
}
