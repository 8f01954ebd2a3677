//! The elements that all pages share: the headline, commands and links.

use std::path::{Path, PathBuf};

use checker::Verdict;
use maud::{Markup, html};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::quote::{escape_and_truncate_end, escape_and_truncate_middle, escape_control};
use crate::run_dir::REPORT_FILE;

const PATH_ENCODE_SET: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'/')
    .remove(b'.')
    .remove(b'-')
    .remove(b'_');

/// The path from a page to the directory of the result that it shows, used as the base of links.
#[derive(Debug, Clone, Default)]
pub struct LinkBase {
    base: PathBuf,
    /// The result directory, unless a server renders each page on demand.
    saved_dir: Option<PathBuf>,
}

impl LinkBase {
    /// Creates the base for a page from which `base` leads to the result directory.
    pub fn new(base: impl Into<PathBuf>) -> Self {
        Self {
            base: base.into(),
            saved_dir: None,
        }
    }

    /// Restricts the links to the files that exist in the result directory `dir`.
    #[must_use]
    pub fn with_saved_files(self, dir: &Path) -> Self {
        Self {
            saved_dir: Some(dir.to_owned()),
            ..self
        }
    }

    /// Like [`Self::url`], but returns `None` instead of a dead link.
    pub(super) fn existing_url(&self, file: &Path) -> Option<String> {
        let exists = self
            .saved_dir
            .as_ref()
            .is_none_or(|dir| dir.join(file).is_file());
        exists.then(|| self.url(file))
    }

    /// Returns the URL of the HTML report in `subdir` of the result directory.
    pub(super) fn report_url(&self, subdir: impl AsRef<Path>) -> String {
        self.url(subdir.as_ref().join(REPORT_FILE))
    }

    /// Returns the URL of `file` in the result directory.
    #[must_use]
    pub fn url(&self, file: impl AsRef<Path>) -> String {
        encode(&self.base.join(file).to_string_lossy())
    }
}

/// Percent-encodes a path or a query value.
pub(super) fn encode(text: &str) -> String {
    utf8_percent_encode(text, PATH_ENCODE_SET).to_string()
}

/// Renders the page header: a line of metadata from `about`, such as the workload and seed, then
/// the verdict with the first sentence of `text`.
pub(super) fn headline(about: &[String], verdict: Verdict, text: &str) -> Markup {
    const MAX_TITLE_CHARS: usize = 300;

    let (first_sentence, _) = split_first_sentence(text);
    let title = escape_and_truncate_end(first_sentence, MAX_TITLE_CHARS);
    html! {
        (about_line(about))
        h1 title=(title) {
            span class=(verdict.as_str()) { (verdict.label()) ": " }
            (render_code_spans(&title))
        }
    }
}

/// Splits `text` into its first sentence and the remaining ones. A period within a quoted value or
/// within code ends no sentence.
pub(super) fn split_first_sentence(text: &str) -> (&str, &str) {
    let mut open_quote = None;
    let mut characters = text.char_indices();
    while let Some((offset, character)) = characters.next() {
        let rest = &text[offset + character.len_utf8()..];
        match (open_quote, character) {
            (None, '.') if rest.starts_with(' ') => return (&text[..=offset], rest.trim_start()),
            (None, '"' | '`') if rest.contains(character) => open_quote = Some(character),
            (Some('"'), '\\') => drop(characters.next()),
            (Some(quote), _) if quote == character => open_quote = None,
            _ => {}
        }
    }
    (text, "")
}

/// Renders the header of a result that a command is still writing.
pub(super) fn running_headline(about: &[String], text: &str) -> Markup {
    html! {
        (about_line(about))
        h1 { span.running { "RUNNING: " } (text) }
    }
}

/// Renders a line of metadata. The first fact is emphasized.
pub(super) fn about_line(about: &[String]) -> Markup {
    const MAX_FACT_CHARS: usize = 80;

    let facts = about.iter().filter(|fact| !fact.is_empty());
    html! {
        p.about {
            @for fact in facts {
                span { (escape_and_truncate_middle(fact, MAX_FACT_CHARS)) } " "
            }
        }
    }
}

/// Renders the shares of passed, unknown and failed results as one bar. `counts` is in that order.
pub(super) fn verdict_bar(counts: [u64; 3]) -> Markup {
    let [passed, unknown, failed] = counts;
    let label = format!("{passed} passed, {failed} failed, {unknown} unknown");
    html! {
        span.meter role="img" aria-label=(label) title=(label) {
            @for (count, verdict) in counts.iter().zip(VERDICTS) {
                @if *count > 0 { span class=(verdict) style={ "flex-grow:" (count) } {} }
            }
        }
    }
}

/// All verdicts, in the order of their counts in arrays.
pub(super) const VERDICTS: [Verdict; 3] = [Verdict::Valid, Verdict::Unknown, Verdict::Invalid];

/// Renders a shell command that a single click selects in full.
pub(super) fn command_block(text: &str) -> Markup {
    html! { @if !text.is_empty() { p.command { code { (text) } } } }
}

/// Renders lines of output below a heading, or nothing if there are none.
pub(super) fn log_block(title: &str, lines: &[String]) -> Markup {
    html! {
        @if !lines.is_empty() {
            @if !title.is_empty() { h3 { (render_code_spans(&escape_control(title))) } }
            pre.log { @for line in lines { (escape_control(line)) "\n" } }
        }
    }
}

/// Renders a verdict as a symbol and a label, so that it is recognizable without colour.
pub(super) fn badge(verdict: Verdict) -> Markup {
    html! { span class={ "badge " (verdict.as_str()) } { (verdict.label()) } }
}

/// Renders `text`, converting spans between backticks to `<code>` elements. If the backticks do
/// not pair up, one is part of a name or a value, and all stay.
pub(super) fn render_code_spans(text: &str) -> Markup {
    if text.matches('`').count() % 2 == 1 {
        return render_words(text);
    }
    html! {
        @for (index, part) in text.split('`').enumerate() {
            @if index % 2 == 1 { code { (part) } } @else { (render_words(part)) }
        }
    }
}

/// Renders `text` so that a line does not break at the hyphen of a name or a flag.
fn render_words(text: &str) -> Markup {
    html! {
        @for (index, word) in text.split(' ').enumerate() {
            @if index > 0 { " " }
            @if word.len() > 1 && word.contains('-') { span.word { (word) } } @else { (word) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sentence_does_not_end_within_a_value() {
        for first in [
            r#"It returned "Dr. No"."#,
            r#"It returned "a \". b"."#,
            "Run `ls . ..`.",
            r#"A " is missing."#,
        ] {
            let text = format!("{first} Why?");
            assert_eq!(split_first_sentence(&text), (first, "Why?"));
        }
    }
}
