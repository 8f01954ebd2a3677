//! The layout of terminal tables: no border, a rule below the header, and two spaces between
//! columns. The last column takes the remaining width and wraps.

use tabled::builder::Builder;
use tabled::settings::object::{Cell as Position, Columns, Object, Rows};
use tabled::settings::style::HorizontalLine;
use tabled::settings::themes::Theme;
use tabled::settings::{Alignment, Color, Padding, Style as Frame};

use super::style::{Style, Tone};
use super::text::{display_width, wrap};
pub(super) use crate::render::blocks::Span as Cell;

/// Maximum width of each table column but the last, in terminal columns. It fits the longest name
/// of a consistency level.
const MAX_COLUMN_WIDTH: usize = 33;

/// Minimum width to which a table column is wrapped, in terminal columns.
const MIN_WIDTH: usize = 20;

/// The number of spaces between two table columns.
pub(super) const COLUMN_GAP: usize = 2;

/// A table builder.
#[derive(Debug, Default)]
pub(super) struct Grid {
    rows: Vec<Vec<Cell>>,
    right_aligned: Vec<usize>,
    has_header: bool,
    has_footer: bool,
    truncates_rows: bool,
}

impl Grid {
    /// Creates a table with the given column titles. An empty slice means no header row.
    pub(super) fn new(titles: &[&str]) -> Self {
        let cells: Vec<Cell> = titles
            .iter()
            .map(|title| Cell::new(Tone::Faint, *title))
            .collect();
        let has_header = !cells.is_empty();
        let rows = if has_header { vec![cells] } else { Vec::new() };
        Self {
            rows,
            has_header,
            ..Self::default()
        }
    }

    /// Aligns a column to the right.
    pub(super) fn align_right(mut self, column: usize) -> Self {
        self.right_aligned.push(column);
        self
    }

    /// Truncates the last column to one line instead of wrapping it.
    pub(super) fn truncate_rows(mut self) -> Self {
        self.truncates_rows = true;
        self
    }

    /// Adds a row.
    pub(super) fn push(&mut self, row: Vec<Cell>) {
        self.rows.push(row);
    }

    /// Adds a final row, separated from the others by a horizontal rule.
    pub(super) fn push_footer(&mut self, row: Vec<Cell>) {
        self.push(row);
        self.has_footer = true;
    }

    /// Renders the table, indented by `indent` columns and with a newline after every line. Returns
    /// an empty string if there are no data rows.
    pub(super) fn render(&self, style: Style, indent: usize) -> String {
        let header_rows = if self.has_header { 1 } else { 0 };
        if self.rows.len() <= header_rows {
            return String::new();
        }

        let widths = self.column_widths(style.columns().saturating_sub(indent));
        let mut builder = Builder::default();
        for row in &self.rows {
            let texts = row
                .iter()
                .zip(&widths)
                .enumerate()
                .map(|(column, (cell, width))| {
                    // A name that is cut may no longer tell its row from another.
                    let is_cut = self.truncates_rows && column + 1 == widths.len();
                    fit_to_width(&cell.text, *width, is_cut)
                });
            builder.push_record(texts);
        }

        let mut table = builder.build();
        let last_column = widths.len().saturating_sub(1);
        table
            .with(self.theme())
            .modify(Columns::new(..), Padding::new(0, COLUMN_GAP, 0, 0))
            .modify(Columns::one(last_column), Padding::zero());
        for column in &self.right_aligned {
            let cells = Columns::one(*column).intersect(Rows::new(..));
            table.modify(cells, Alignment::right());
        }
        if style.colour {
            self.apply_colours(&mut table);
        }

        table
            .to_string()
            .lines()
            .map(|line| format!("{:indent$}{}\n", "", line.trim_end()))
            .collect()
    }

    fn column_widths(&self, columns: usize) -> Vec<usize> {
        let count = self.rows.iter().map(Vec::len).max().unwrap_or(0);
        let mut widths = vec![0; count];
        for row in &self.rows {
            for (column, cell) in row.iter().enumerate() {
                for line in cell.text.split('\n') {
                    widths[column] = display_width(line).max(widths[column]);
                }
            }
        }

        if let Some((last, others)) = widths.split_last_mut() {
            for width in others.iter_mut() {
                *width = (*width).min(MAX_COLUMN_WIDTH);
            }
            let mut taken: usize = others.iter().map(|width| width + COLUMN_GAP).sum();
            while taken + MIN_WIDTH.min(*last) > columns
                && let Some(widest) = others.iter_mut().max()
                && *widest > MIN_WIDTH
            {
                *widest -= 1;
                taken -= 1;
            }

            let available = columns.saturating_sub(taken).max(MIN_WIDTH);
            *last = available.min(*last);
        }
        widths
    }

    /// Returns a theme whose only lines are the rules below the header and above the footer.
    fn theme(&self) -> Theme {
        let rule = || HorizontalLine::inherit(Frame::empty().horizontal('─'));
        let mut theme = Theme::from_style(Frame::empty());
        if self.has_header {
            theme.insert_horizontal_line(1, rule());
        }
        if self.has_footer {
            theme.insert_horizontal_line(self.rows.len().saturating_sub(1), rule());
        }
        theme
    }

    fn apply_colours(&self, table: &mut tabled::Table) {
        for (row, cells) in self.rows.iter().enumerate() {
            for (column, cell) in cells.iter().enumerate() {
                if cell.tone != Tone::Plain {
                    let colour = Color::new(cell.tone.start_code(), cell.tone.end_code());
                    table.modify(Position::new(row, column), colour);
                }
            }
        }
    }
}

fn fit_to_width(text: &str, width: usize, is_cut: bool) -> String {
    let mut lines = wrap(text, width);
    if is_cut && lines.len() > 1 {
        lines = wrap(text, width - 1);
        lines.truncate(1);
        lines[0].push('…');
    }
    lines.join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn widest_columns_give_way_to_the_terminal() {
        let mut grid = Grid::new(&[]);
        grid.push(Vec::from(
            [30, 99, 5, 99].map(|width| "x".repeat(width).into()),
        ));
        assert_eq!(grid.column_widths(120), [30, 33, 5, 46]);
        assert_eq!(grid.column_widths(80), [25, 24, 5, 20]);
    }
}
