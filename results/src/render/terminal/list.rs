//! Simple tables for the output of `splitbrain list`.

use super::grid::{Cell, Grid};
use super::style::{Style, Tone};

/// Renders `rows` under the column titles `header`. The first column is bold and the last one
/// wraps.
#[must_use]
pub fn render_list<S: AsRef<str>>(header: &[&str], rows: &[Vec<S>], style: Style) -> String {
    let mut grid = Grid::new(header);
    for row in rows {
        let cell = |(n, text): (usize, &S)| {
            let tone = if n == 0 { Tone::Strong } else { Tone::Plain };
            Cell::new(tone, text.as_ref())
        };
        grid.push(row.iter().enumerate().map(cell).collect());
    }
    grid.render(style, 0)
}
