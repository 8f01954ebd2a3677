//! Simple tables for the output of `splitbrain list`.

use super::grid::{Cell, Grid};
use super::style::{Style, Tone};

/// Renders `rows` under the column titles `header`. The first column is bold and the last one
/// wraps.
#[must_use]
pub fn render_list<S: AsRef<str>>(header: &[&str], rows: &[Vec<S>], style: Style) -> String {
    let mut grid = Grid::new(header);
    for row in rows {
        let mut cells = Vec::new();
        for (column, text) in row.iter().enumerate() {
            let tone = if column == 0 {
                Tone::Strong
            } else {
                Tone::Plain
            };
            cells.push(Cell::new(tone, text.as_ref()));
        }
        grid.push(cells);
    }
    grid.render(style, 0)
}
