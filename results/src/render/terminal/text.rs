//! Text layout: width, wrapping, indentation, and numbers with units.

use checker::Verdict;
use tabled::grid::util::string::get_string_width;

use super::style::{Style, Tone};
pub(super) use super::wrap::wrap;

/// Returns the display width of a line, in terminal columns.
pub(super) fn display_width(line: &str) -> usize {
    get_string_width(line)
}

/// Wraps `text` to the terminal width. Every line of the result ends with a newline.
#[must_use]
pub fn wrap_to_terminal(text: &str, style: Style) -> String {
    format_paragraph(text, 0, style.columns())
}

/// Wraps `text` to the terminal width, after the coloured label of `verdict`.
pub(super) fn verdict_paragraph(verdict: Verdict, text: &str, style: Style) -> String {
    let label = verdict.label();
    let paragraph = wrap_to_terminal(&format!("{label}: {text}"), style);

    // Add the colour last, because wrapping escapes control characters.
    let coloured_label = style.paint(Tone::from_verdict(verdict), label);
    paragraph.replacen(label, &coloured_label, 1)
}

/// Wraps `text` and indents every line by `indent` spaces. `columns` includes the indentation.
pub(super) fn format_paragraph(text: &str, indent: usize, columns: usize) -> String {
    let lines = wrap(text, columns.saturating_sub(indent));
    indent_lines(&lines, indent)
}

/// Indents each line by `indent` spaces and terminates it with a newline.
pub(super) fn indent_lines(lines: &[String], indent: usize) -> String {
    lines
        .iter()
        .map(|line| format!("{:indent$}{line}", "").trim_end().to_owned() + "\n")
        .collect()
}

/// Formats a labeled line for the end of a report, or an empty string if `value` is empty. It is
/// never wrapped, so that paths and commands can be copied.
pub(super) fn footer_line(label: &str, value: &str, style: Style) -> String {
    if value.is_empty() {
        return String::new();
    }
    let padded_label = style.paint(Tone::Faint, &format!("{label:<9}"));
    format!("{padded_label} {value}\n")
}

/// Formats a duration with a suitable unit and precision, such as `1.3 ms`, `131 ms` or `12.3 s`.
pub(crate) fn format_duration_ms(ms: f64) -> String {
    if ms < 10.0 {
        format!("{ms:.1} ms")
    } else if ms < 10_000.0 {
        format!("{ms:.0} ms")
    } else {
        format!("{:.1} s", ms / 1000.0)
    }
}

/// Joins the non-empty sections with a blank line between them. Each section must end with a
/// newline.
pub(super) fn join_sections(mut sections: Vec<String>) -> String {
    sections.retain(|section| !section.is_empty());
    sections.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formats_durations() {
        assert_eq!(format_duration_ms(1.25), "1.2 ms");
        assert_eq!(format_duration_ms(130.75), "131 ms");
        assert_eq!(format_duration_ms(12_345.0), "12.3 s");
    }
}
