//! Prints blocks for the terminal.

use std::path::Path;

use super::grid::Grid;
use super::style::Style;
use super::text::{footer_line, format_paragraph, join_sections, wrap_to_terminal};
use crate::quote::escape_control;
use crate::render::blocks::{Block, Column, Section, Table, Text};

/// Renders the blocks of the result in `dir`, with blank lines between them.
pub(super) fn render_blocks(blocks: &[Block], dir: &Path, style: Style) -> String {
    let parts = blocks.iter().map(|block| match block {
        Block::Paragraph(text) => wrap_to_terminal(text, style),
        Block::Code(lines) => lines
            .iter()
            .map(|line| format!("{}\n", escape_control(line)))
            .collect(),
        Block::Section(section) => render_section(section, dir, style),
        Block::Table(table) => render_table(table, dir, style),
    });
    join_sections(parts.collect())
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
