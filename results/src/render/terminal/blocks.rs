//! Prints blocks for the terminal.

use std::path::Path;

use super::grid::Grid;
use super::sequence::render_sequence;
use super::style::{Style, Tone};
use super::text::{footer_line, format_paragraph, join_sections, wrap, wrap_to_terminal};
use crate::document::NodeStacks;
use crate::quote::escape_control;
use crate::render::blocks::account::{Detail, state};
use crate::render::blocks::{Block, Column, Log, LogKind, Proof, Section, Table, Text, Transcript};

/// The number of rows to which one line of a running program's log may wrap. Many libraries log
/// every message.
const MAX_ROWS_PER_LINE: usize = 2;

/// Renders blocks that link to no run.
pub(in crate::render) fn render_account(blocks: &[Block], style: Style) -> String {
    render_blocks(blocks, Path::new(""), style)
}

/// Renders such blocks for a file.
pub(in crate::render) fn to_plain_text(blocks: &[Block]) -> String {
    render_account(blocks, Style::FILE)
}

/// Renders all stacks with all their frames.
#[must_use]
pub fn render_stacks(stacks: &NodeStacks, style: Style) -> String {
    render_account(&[state::stacks(stacks, Detail::Full)], style)
}

/// Renders the blocks of the result in `dir`, with blank lines between them.
pub(super) fn render_blocks(blocks: &[Block], dir: &Path, style: Style) -> String {
    let parts = blocks.iter().map(|block| match block {
        Block::Paragraph(text) => wrap_to_terminal(text, style),
        Block::Code(lines) | Block::Transcript(Transcript { lines, .. }) => lines
            .iter()
            .map(|line| format!("{}\n", escape_control(line)))
            .collect(),
        Block::Notes(notes) => wrap_to_terminal(&notes.join("\n"), style),
        Block::Proof(proof) => render_proof(proof, style),
        Block::Log(log) => render_log(log, style),
        Block::Section(section) => render_section(section, dir, style),
        Block::Table(table) => render_table(table, dir, style),
    });
    join_sections(parts.collect())
}

fn render_proof(proof: &Proof, style: Style) -> String {
    let title = wrap_to_terminal(&proof.title, style);
    let mut text = style.paint(Tone::Strong, title.trim_end()) + "\n";
    let summary = [&proof.summary].into_iter();
    for paragraph in summary.chain(&proof.steps).chain([&proof.remarks]) {
        if !paragraph.is_empty() {
            text += &format_paragraph(paragraph, 2, style.columns());
        }
    }
    text + &render_sequence(&proof.rows, style)
}

fn render_log(log: &Log, style: Style) -> String {
    let mut text = String::new();
    if !log.title.is_empty() {
        text += &wrap_to_terminal(&format!("{}:", log.title), style);
    }

    let tone = match log.kind {
        LogKind::Facts => Tone::Plain,
        LogKind::Error | LogKind::Routine => Tone::Faint,
    };
    for line in &log.lines {
        let mut rows = wrap(line, style.columns() - 2);
        if log.kind == LogKind::Routine && rows.len() > MAX_ROWS_PER_LINE {
            rows = wrap(line, style.columns() - 6);
            rows.truncate(MAX_ROWS_PER_LINE);
            rows[MAX_ROWS_PER_LINE - 1].push_str(" ...");
        }
        for row in rows {
            text += &style.paint(tone, format!("  {row}").trim_end());
            text.push('\n');
        }
    }
    text
}

fn render_section(section: &Section, dir: &Path, style: Style) -> String {
    let title = wrap_to_terminal(&section.title.text, style);
    let mut text = style.paint(section.title.tone, title.trim_end()) + "\n";
    for paragraph in &section.paragraphs {
        text += &format_paragraph(&paragraph.flatten().text, 2, style.columns());
    }
    for (index, command) in section.commands(dir).iter().enumerate() {
        let label = if index == 0 { "Replay:" } else { "" };
        text += &footer_line(label, command, style);
    }
    text
}

fn render_table(table: &Table, dir: &Path, style: Style) -> String {
    if table.rows.is_empty() {
        return String::new();
    }

    let mut grid = Grid::new(&table.head());
    if table.is_compact {
        grid = grid.truncate_rows();
    }
    for (index, (_, kind)) in table.columns.iter().enumerate() {
        if matches!(kind, Column::Number | Column::Score) {
            grid = grid.align_right(index);
        }
    }

    let (rows, footnotes) = table.flatten(dir);
    for row in rows {
        grid.push(row);
    }
    if let Some(total) = &table.total {
        grid.push_footer(total.iter().map(Text::flatten).collect());
    }

    let mut text = String::new();
    if !table.title.is_empty() {
        text += &wrap_to_terminal(&format!("{}:", table.title), style);
    }
    text += &grid.render(style, 0);
    for footnote in footnotes {
        text += &format!("{footnote}\n");
    }
    text
}
