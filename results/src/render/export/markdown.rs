//! Prints blocks in Markdown.

use std::path::Path;

use super::mermaid::sequence_diagram;
use crate::quote::{escape_and_truncate_middle, escape_control};
use crate::render::Style;
use crate::render::blocks::{Block, Column, Proof, Section, Span, Table, Text, Tone};
use crate::render::terminal::render_sequence;

/// Renders a block of the result in `dir`. The output may be truncated after any of the parts.
pub(super) fn render_block(block: &Block, dir: &Path) -> Vec<String> {
    match block {
        Block::Paragraph(text) => vec![render_paragraph(text)],
        Block::Notes(notes) => notes.iter().map(|note| render_paragraph(note)).collect(),
        Block::Code(lines) => vec![render_code(lines)],
        Block::Transcript(transcript) => vec![render_code(&transcript.lines)],
        Block::Log(log) if log.title.is_empty() => vec![render_code(&log.lines)],
        Block::Log(log) => {
            vec![render_paragraph(&format!("{}:", log.title)) + &render_code(&log.lines)]
        }
        Block::Proof(proof) => vec![render_proof(proof)],
        Block::Section(section) => vec![render_section(section, dir)],
        Block::Table(table) => render_table(table, dir),
    }
}

fn render_paragraph(text: &str) -> String {
    if text.is_empty() {
        return String::new();
    }
    format!("\n{}\n", escape_markdown(text))
}

fn render_proof(proof: &Proof) -> String {
    let mut text = format!("\n**{}**\n", escape_markdown(&proof.title));
    let summary = [&proof.summary].into_iter();
    for paragraph in summary.chain(&proof.steps).chain([&proof.remarks]) {
        text += &render_paragraph(paragraph);
    }

    let rows = render_sequence(&proof.rows, Style::FILE);
    text += &render_code(&Vec::from_iter(rows.lines().map(str::to_owned)));
    text + &sequence_diagram(&proof.rows)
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
