//! What all pages share: the head, the verdict as a sentence, commands, tables and links.

use std::path::{Path, PathBuf};

use checker::Verdict;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::quote::{beginning, shorten};
use crate::run_dir::REPORT;

const STYLE: &str = include_str!("page.css");
/// A page loads nothing, whatever a program has written.
const POLICY: &str =
    "default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:";
const IN_PATHS: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'/')
    .remove(b'.')
    .remove(b'-')
    .remove(b'_');

/// The way from a page to the directory of the result that it shows.
#[derive(Debug, Clone, Default)]
pub struct Links(pub PathBuf);

impl Links {
    /// The address of the page of a directory below that one.
    pub(super) fn to(&self, below: impl AsRef<Path>) -> String {
        let path = self.0.join(below).join(REPORT);
        utf8_percent_encode(&path.to_string_lossy(), IN_PATHS).to_string()
    }
}

/// A whole page.
pub(super) fn page(title: &str, body: &Markup) -> String {
    let page = html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta http-equiv="Content-Security-Policy" content=(POLICY);
                link rel="icon" href="data:,";
                title { (title) }
                style { (PreEscaped(STYLE)) }
            }
            body { main { (body) } }
        }
    };
    page.into_string()
}

/// What the page is about, and the verdict with its first sentence; further ones are smaller.
pub(super) fn headline(about: &[String], verdict: Verdict, text: &str) -> Markup {
    let (first, rest) = text.split_at(text.find(". ").map_or(text.len(), |at| at + 1));
    // Such as "(48 more anomalies)".
    let is_count = rest.starts_with(" (") && rest.ends_with(')') && rest.len() < 40;
    html! {
        p.about { @for fact in about { span { (shorten(fact, 160)) } " " } }
        h1.long[first.len() > 110] {
            span class=(verdict.word()) { (verdict.label()) ": " }
            (coded(&beginning(first, 300)))
            @if is_count { span.soft { (rest) } }
        }
        @if !rest.is_empty() && !is_count { p.soft { (coded(&beginning(rest, 400))) } }
    }
}

/// A command; one click selects all of it.
pub(super) fn command(text: &str) -> Markup {
    html! { @if !text.is_empty() { p.command { code { (text) } } } }
}

/// A verdict as a sign and a word, so that colour is not its only mark.
pub(super) fn badge(verdict: Verdict) -> Markup {
    html! { span class={ "badge " (verdict.word()) } { (verdict.label()) } }
}

/// A table under a heading; it scrolls by itself on a narrow screen.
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

/// A text in which code stands between backticks.
pub(super) fn coded(text: &str) -> Markup {
    html! {
        @for (n, part) in text.split('`').enumerate() {
            @if n % 2 == 1 { code { (part) } } @else { (part) }
        }
    }
}
