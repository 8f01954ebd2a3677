//! Prints blocks on a page.

use maud::{Markup, html};

use super::layout::{LinkBase, encode, render_code_spans};
use super::table::{Cell, titled_table};
use crate::quote::escape_control;
use crate::render::blocks::{Block, Column, Link, Span, Table, Text, Tone};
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
