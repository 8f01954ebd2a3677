//! Prints blocks in Markdown.

use std::path::Path;

use crate::quote::{escape_and_truncate_middle, escape_control};
use crate::render::blocks::{Block, Column, Section, Span, Table, Text, Tone};

/// Renders a block of the result in `dir`. The output may be truncated after any of the parts.
pub(super) fn render_block(block: &Block, dir: &Path) -> Vec<String> {
    match block {
        Block::Paragraph(text) => vec![format!("\n{}\n", escape_markdown(text))],
        Block::Code(lines) => vec![render_code(lines)],
        Block::Section(section) => vec![render_section(section, dir)],
        Block::Table(table) => render_table(table, dir),
    }
}

fn render_section(section: &Section, dir: &Path) -> String {
    let mut text = format!("\n### {}\n", escape_markdown(&section.title.text));
    for paragraph in &section.paragraphs {
        text += &format!("\n{}\n", escape_markdown(&paragraph.flatten().text));
    }
    text + &render_code(&section.commands(dir))
}

fn render_code(lines: &[String]) -> String {
    if lines.is_empty() {
        return String::new();
    }
    format!("\n{}", code_block(lines.iter().map(String::as_str)))
}

fn render_table(table: &Table, dir: &Path) -> Vec<String> {
    if table.rows.is_empty() {
        return Vec::new();
    }

    let mut head = String::from("\n");
    if !table.title.is_empty() {
        head += &format!("### {}\n\n", escape_markdown(&table.title));
    }
    head += &render_row(&Vec::from_iter(table.head().into_iter().map(Span::from)));
    for (_, kind) in &table.columns {
        head += match kind {
            Column::Number | Column::Score => "|--:",
            _ => "|---",
        };
    }

    let (mut rows, footnotes) = table.flatten(dir);
    if let Some(total) = &table.total {
        rows.push(total.iter().map(Text::flatten).collect());
    }
    let mut parts = vec![head + "|\n"];
    parts.extend(rows.iter().map(|row| render_row(row)));
    parts.push(render_code(&footnotes));
    parts
}

fn render_row(cells: &[Span]) -> String {
    let mut line = String::from("|");
    for cell in cells {
        let text = escape_markdown(&cell.text);
        line += &match cell.tone {
            Tone::Failure | Tone::Strong => format!(" **{text}** |"),
            _ => format!(" {text} |"),
        };
    }
    line + "\n"
}

/// Truncates `text` to a single line and escapes Markdown syntax.
pub(super) fn escape_markdown(text: &str) -> String {
    const MAX_CHARS: usize = 1000;

    let mut line = String::new();
    for character in escape_and_truncate_middle(text, MAX_CHARS).chars() {
        if "\\`*_[]<>|~&#$@!".contains(character) {
            line.push('\\');
        }
        line.push(character);
    }
    line
}

/// Returns an indented code block. Its content cannot close it the way it could close a fence.
pub(super) fn code_block<'a>(lines: impl IntoIterator<Item = &'a str>) -> String {
    lines
        .into_iter()
        .map(|line| format!("    {}\n", escape_control(line)))
        .collect()
}
