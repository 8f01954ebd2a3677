//! Prints blocks on a page.

use maud::{Markup, html};

use super::layout::{LinkBase, encode, log_block, render_code_spans};
use super::sequence::render_sequence;
use super::table::{Cell, Controls, table, titled_table};
use crate::document::Mismatch;
use crate::quote::escape_control;
use crate::render::blocks::{Block, Column, Link, Proof, Span, Table, Text, Tone, Transcript};
use crate::render::messages::escape_and_truncate_message;
use crate::run_dir::REPORT_FILE;

/// Renders blocks.
pub(super) fn render_blocks(blocks: &[Block], links: &LinkBase) -> Markup {
    html! {
        @for block in blocks {
            @match block {
                Block::Paragraph(text) => { p.prose { (render_code_spans(text)) } }
                Block::Code(lines) => {
                    pre.log { @for line in lines { (escape_control(line)) "\n" } }
                }
                Block::Notes(notes) => { @for note in notes { (render_prose(note)) } }
                Block::Proof(proof) => { (render_proof(proof)) }
                Block::Log(log) => { (log_block(&log.title, &log.lines)) }
                Block::Transcript(transcript) => { (render_transcript(transcript)) }
                Block::Section(section) => {
                    section.card {
                        h3 { (render_span(&section.title, links)) }
                        @for text in &section.paragraphs { p { (render_text(text, links)) } }
                    }
                }
                Block::Table(table) => {
                    @let title = if table.title.is_empty() { "Results" } else { &table.title };
                    (titled_table(title, &table.head(), &render_rows(table, links)))
                }
            }
        }
    }
}

/// Renders the account of a failure. Its tables are short, and belong to the section around them.
pub(super) fn render_account(blocks: &[Block]) -> Markup {
    let links = LinkBase::default();
    html! {
        @for block in blocks {
            @if let Block::Table(content) = block {
                h3 { (escape_control(&content.title)) }
                @let rows = render_rows(content, &links);
                (table(&content.title, &content.head(), Controls::None, &rows))
            } @else {
                (render_blocks(std::slice::from_ref(block), &links))
            }
        }
    }
}

fn render_prose(text: &str) -> Markup {
    let text = escape_and_truncate_message(text);
    html! { @if !text.is_empty() { p.prose { (render_code_spans(&text)) } } }
}

fn render_proof(proof: &Proof) -> Markup {
    html! {
        h3 { (escape_control(&proof.title)) }
        (render_prose(&proof.summary))
        @if !proof.steps.is_empty() {
            ol { @for step in &proof.steps { li { (step) } } }
        }
        (render_prose(&proof.remarks))
        (render_sequence(&proof.rows))
    }
}

fn render_transcript(transcript: &Transcript) -> Markup {
    let Some((first, later)) = transcript.mismatches.split_first() else {
        return log_block("", &transcript.lines);
    };
    html! {
        (log_block("Last requests and responses", &transcript.requests))
        (render_mismatch(first))
        @if !later.is_empty() {
            details {
                summary { "Later responses that are also wrong" }
                @for mismatch in later { (render_mismatch(mismatch)) }
            }
        }
    }
}

/// Renders an expected line of a transcript next to the actual one.
fn render_mismatch(mismatch: &Mismatch) -> Markup {
    html! {
        dl.diff {
            dt { "Expected" }
            dd { code { (escape_control(&mismatch.expected)) } }
            dt { "Actual" }
            dd {
                @if let Some(line) = &mismatch.actual {
                    code { (escape_and_truncate_message(line)) }
                } @else {
                    "no matching line"
                }
            }
            @if !mismatch.difference.is_empty() {
                dt { "Difference" }
                dd { mark { (render_code_spans(&escape_control(&mismatch.difference))) } }
            }
        }
    }
}

/// Renders the cells of a table.
pub(super) fn render_rows(table: &Table, links: &LinkBase) -> Vec<Vec<Cell>> {
    let mut rows = Vec::new();
    for row in &table.rows {
        let cells = row.iter().zip(&table.columns).map(|(text, (_, kind))| {
            let content = render_text(text, links);
            match kind {
                Column::Name => Cell::with_class("name", render_names(text, links)),
                Column::Verdict => Cell::with_class("verdict", content),
                Column::Number => Cell::with_class("number", content),
                Column::Score => Cell::with_class("score", content),
                Column::Sentences => Cell::wide(content),
            }
        });
        rows.push(cells.collect());
    }
    rows
}

fn render_text(text: &Text, links: &LinkBase) -> Markup {
    html! { @for span in &text.0 { (render_span(span, links)) } }
}

fn render_names(text: &Text, links: &LinkBase) -> Markup {
    let as_name = |span: &Span| Span {
        is_name: true,
        ..span.clone()
    };
    html! { @for span in &text.0 { (render_span(&as_name(span), links)) } }
}

fn render_span(span: &Span, links: &LinkBase) -> Markup {
    let class = match span.tone {
        Tone::Plain | Tone::Strong => None,
        Tone::Success => Some("valid"),
        Tone::Failure => Some("invalid"),
        Tone::Warning => Some("unknown"),
        Tone::Faint => Some("soft"),
    };
    let content = if span.is_name {
        html! { (span.text) }
    } else {
        render_code_spans(&span.text)
    };
    let url = span.link.as_ref().and_then(|link| to_url(link, links));
    html! {
        @if let Some(url) = url { a class=[class] href=(url) { (content) } }
        @else if let Some(class) = class { span class=(class) { (content) } }
        @else { (content) }
    }
}

/// Returns the URL of a link, or `None` if it would be dead.
fn to_url(link: &Link, links: &LinkBase) -> Option<String> {
    let (page, anchor) = match link {
        Link::Anchor(anchor) => (String::new(), anchor),
        Link::Page { file, anchor } => (links.existing_url(file)?, anchor),
        Link::Run { dir, anchor, .. } => (links.existing_url(&dir.join(REPORT_FILE))?, anchor),
    };
    if anchor.is_empty() {
        Some(page)
    } else {
        Some(format!("{page}#{}", encode(anchor)))
    }
}
