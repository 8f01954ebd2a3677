//! The terminal report of a class: the common mistakes, what was not graded, and a row
//! per submission.

use std::path::Path;

use super::blocks::render_blocks;
use super::grid::COLUMN_GAP;
use super::style::Style;
use crate::document::ClassDocument;
use crate::render::blocks::Block;
use crate::render::blocks::class::{remarks, submission_table};

/// The maximum number of mistakes shown, and of submissions in each list.
const MAX_LISTED: usize = 8;
/// The width, in terminal columns, reserved for the table columns other than the items: submission,
/// points and first failure.
const RESERVED_WIDTH: usize = 60;

/// Renders the report of `grade --all`. If the table is too wide, item IDs are replaced by numbers
/// or the item columns are omitted.
#[must_use]
pub fn class_report(class: &ClassDocument, style: Style) -> String {
    let ids: Vec<&str> = class.item_ids().collect();
    let numbers: Vec<String> = (1..=ids.len()).map(|number| number.to_string()).collect();
    let numbers: Vec<&str> = numbers.iter().map(String::as_str).collect();

    let mut blocks = remarks(class, MAX_LISTED);
    let item_titles = if item_columns_fit(&ids, style) {
        ids
    } else if item_columns_fit(&numbers, style) {
        blocks.push(Block::Paragraph(item_legend(&ids)));
        numbers
    } else {
        let hint = "For each item's score, see the HTML report or use --csv FILE.";
        blocks.push(Block::Paragraph(hint.to_owned()));
        Vec::new()
    };
    blocks.push(Block::Table(submission_table(class, &item_titles)));
    blocks.push(Block::Paragraph(class.summary()));
    render_blocks(&blocks, Path::new(""), style)
}

/// Returns whether the table fits the terminal if its item columns have these titles.
fn item_columns_fit(titles: &[&str], style: Style) -> bool {
    const MIN_COLUMN_WIDTH: usize = 2;

    let width: usize = titles
        .iter()
        .map(|title| title.len().max(MIN_COLUMN_WIDTH) + COLUMN_GAP)
        .sum();
    width + RESERVED_WIDTH <= style.columns()
}

/// Lists the number that stands for each item in the table.
fn item_legend(ids: &[&str]) -> String {
    let entries: Vec<String> = (1..)
        .zip(ids)
        .map(|(number, id)| format!("{number} {id}"))
        .collect();
    format!("Items: {}.", entries.join(", "))
}
