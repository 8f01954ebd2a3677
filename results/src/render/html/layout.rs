//! The elements that all pages share: the HTML skeleton, headline, commands, tables and links.

use std::path::{Path, PathBuf};

use checker::Verdict;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::quote::{escape_and_truncate_end, escape_and_truncate_middle};
use crate::run_dir::REPORT_FILE;

const STYLE: &str = include_str!("page.css");
/// Blocks all external resources, even if program output manages to inject markup.
const CONTENT_SECURITY_POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:";
const PATH_ENCODE_SET: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'/')
    .remove(b'.')
    .remove(b'-')
    .remove(b'_');

/// The path from a page to the directory of the result that it shows, used as the base of links.
#[derive(Debug, Clone, Default)]
pub struct LinkBase(pub PathBuf);

impl LinkBase {
    /// Returns the URL of the HTML report in `subdir` of the result directory.
    pub(super) fn report_url(&self, subdir: impl AsRef<Path>) -> String {
        let path = self.0.join(subdir).join(REPORT_FILE);
        utf8_percent_encode(&path.to_string_lossy(), PATH_ENCODE_SET).to_string()
    }
}

/// Wraps `body` in a complete HTML document.
pub(super) fn page(title: &str, body: &Markup) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta http-equiv="Content-Security-Policy" content=(CONTENT_SECURITY_POLICY);
                link rel="icon" href="data:,";
                title { (title) }
                style { (PreEscaped(STYLE)) }
            }
            body { main { (body) } }
        }
    };
    page.into_string()
}

/// Renders the page header: a line of metadata from `about`, such as the workload and seed, then
/// the verdict with the first sentence of `text`. Further sentences are shown in smaller type.
pub(super) fn headline(about: &[String], verdict: Verdict, text: &str) -> Markup {
    let (first, rest) = text.split_at(text.find(". ").map_or(text.len(), |at| at + 1));
    // Keep a short suffix such as "(48 more anomalies)" in the heading.
    let is_count = rest.starts_with(" (") && rest.ends_with(')') && rest.len() < 40;
    html! {
        p.about { @for fact in about { span { (escape_and_truncate_middle(fact, 160)) } " " } }
        h1.long[first.len() > 110] {
            span class=(verdict.as_str()) { (verdict.label()) ": " }
            (render_code_spans(&escape_and_truncate_end(first, 300)))
            @if is_count { span.soft { (rest) } }
        }
        @if !rest.is_empty() && !is_count {
            p.soft { (render_code_spans(&escape_and_truncate_end(rest, 400))) }
        }
    }
}

/// Renders a shell command that a single click selects in full.
pub(super) fn command_block(text: &str) -> Markup {
    html! { @if !text.is_empty() { p.command { code { (text) } } } }
}

/// Renders a verdict as a symbol and a label, so that it is recognizable without colour.
pub(super) fn badge(verdict: Verdict) -> Markup {
    html! { span class={ "badge " (verdict.as_str()) } { (verdict.label()) } }
}

/// Renders a table with a heading, or nothing if there are no rows. The table scrolls horizontally
/// on a narrow screen.
pub(super) fn table<S: AsRef<str>>(
    title: &str,
    head: &[S],
    rows: impl Iterator<Item = Markup>,
) -> Markup {
    let rows: Vec<Markup> = rows.collect();
    html! {
        @if !rows.is_empty() {
            h2 { (title) }
            div.scroll tabindex="0" role="region" aria-label=(title) {
                table {
                    thead { tr { @for name in head { th scope="col" { (name.as_ref()) } } } }
                    tbody { @for row in rows { tr { (row) } } }
                }
            }
        }
    }
}

/// Renders `text`, converting spans between backticks to `<code>` elements.
pub(super) fn render_code_spans(text: &str) -> Markup {
    html! {
        @for (n, part) in text.split('`').enumerate() {
            @if n % 2 == 1 { code { (part) } } @else { (part) }
        }
    }
}
