//! The report of a class: shared mistakes, then a row for each submission.

use super::super::style::{Style, Tone};
use super::super::text::{counted, paragraph, wrapped};
use super::grid::{Cell, Grid};
use super::run::join;
use crate::document::{ClassDocument, SharedMistake};
use crate::quote::{beginning, shorten};

/// Maximum number of mistakes that are shown, and of names for each.
const SHOWN: usize = 8;
/// Columns that the name, the sum and the first failure need.
const OTHER_COLUMNS: usize = 50;

/// The report of `grade --all`.
#[must_use]
pub fn class_report(class: &ClassDocument, style: Style) -> String {
    let mut parts: Vec<String> = class
        .mistakes()
        .iter()
        .take(SHOWN)
        .map(|one| mistake(one, style))
        .collect();
    let mut items: Vec<String> = class.item_ids().map(str::to_owned).collect();
    let is_too_wide = |items: &[String]| {
        items.iter().map(|id| id.len().max(2) + 2).sum::<usize>() + OTHER_COLUMNS > style.columns()
    };
    if is_too_wide(&items) {
        let legend: Vec<String> = (1..)
            .zip(&items)
            .map(|(number, id)| format!("{number} {id}"))
            .collect();
        items = (1..=items.len()).map(|number| number.to_string()).collect();
        if is_too_wide(&items) {
            items.clear();
        }
        parts.push(wrapped(
            &match items.len() {
                0 => "For each item's score, see the HTML report or use --csv FILE.".to_owned(),
                _ => format!("Items: {}.", legend.join(", ")),
            },
            style,
        ));
    }
    let head: Vec<&str> = ["submission", "points"]
        .into_iter()
        .chain(items.iter().map(String::as_str))
        .chain(["first failure"])
        .collect();
    let mut grid = (1..head.len() - 1).fold(Grid::new(&head).in_one_line(), Grid::right);
    for one in &class.submissions {
        let mut row = vec![
            shorten(&one.name, 24).into(),
            Cell::new(Tone::of(one.grade.verdict), one.grade.points.to_string()),
        ];
        row.extend(
            one.grade
                .items
                .iter()
                .take(items.len())
                .map(|item| item.points.to_string().into()),
        );
        row.push(one.first_failure().into());
        grid.push(row);
    }
    parts.extend([grid.render(style, 0), wrapped(&class.summary(), style)]);
    join(parts)
}

fn mistake(SharedMistake { example, names }: &SharedMistake<'_>, style: Style) -> String {
    let title = format!(
        "{}: {}",
        counted(names.len() as u64, "submission"),
        shorten(example.kind_of_failure(), 60)
    );
    let more = if names.len() > SHOWN { ", ..." } else { "" };
    let named = names[..names.len().min(SHOWN)].join(", ") + more;
    let example = format!("{}: {}", names[0], beginning(&example.note, 220));
    let lines = [named, example]
        .into_iter()
        .skip(usize::from(names.len() == 1));
    style.paint(Tone::Strong, &title)
        + "\n"
        + &lines
            .map(|text| paragraph(&text, 2, style.columns()))
            .collect::<String>()
}
