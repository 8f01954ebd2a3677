//! The report of `check-suite`.

use checker::Verdict;

use super::super::style::{Style, Tone};
use super::super::text::wrapped;
use super::grid::{Cell, Grid};
use super::run::join;
use crate::document::SuiteCheckDocument;

/// A row for each item with what it catches, and then what is to be mended.
#[must_use]
pub fn suite_check_report(check: &SuiteCheckDocument, style: Style) -> String {
    let mut grid = Grid::new(&["item", "right program", "catches"]);
    let (mut unfair, mut blunt) = (Vec::new(), Vec::new());
    for item in &check.items {
        let catches = if item.right != Verdict::Valid {
            unfair.push(item.id.clone());
            item.note.clone()
        } else if item.catches.is_empty() {
            blunt.push(item.id.clone());
            let why = item
                .blind_spots
                .as_ref()
                .map(|spots| format!(": it {spots}"));
            format!("nothing{}", why.unwrap_or_default())
        } else {
            item.catches.join(", ")
        };
        let right = Cell::new(Tone::of(item.right), item.right.word());
        grid.push(vec![item.id.as_str().into(), right, catches.into()]);
    }
    let findings = [
        ("Items that the right program does not pass", &unfair),
        ("Items that catch nothing", &blunt),
        ("Broken programs that no item catches", &check.survivors),
    ];
    let findings = findings.iter().filter(|(_, names)| !names.is_empty());
    let mut text: String = findings
        .map(|(what, names)| wrapped(&format!("{what}: {}.", names.join(", ")), style))
        .collect();
    if text.is_empty() {
        text = wrapped(
            "The right program passes, no broken one does, and every item catches one.",
            style,
        );
    }
    let record = format!("{}  {}\n", style.paint(Tone::Faint, "record"), check.record);
    join(vec![grid.render(style, 0), text, record])
}
