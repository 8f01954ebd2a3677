//! The terminal report of a class: failures grouped by cause, then a row per submission.

use checker::Verdict;
use checker::formatting::pluralize;

use super::grid::{Cell, Grid};
use super::style::{Style, Tone};
use super::text::{format_paragraph, join_sections, wrap_to_terminal};
use crate::document::{ClassDocument, FailureGroup};
use crate::quote::{escape_and_truncate_end, escape_and_truncate_middle};

/// The maximum number of failure causes shown, and of submission names per cause.
const MAX_LISTED: usize = 8;
/// The width, in terminal columns, reserved for the table columns other than the items: submission,
/// points and first failure.
const RESERVED_WIDTH: usize = 50;
/// The maximum length of a name in the table. Exported names start with the student and end with
/// IDs.
const MAX_NAME_CHARS: usize = 32;

/// Renders the report of `grade --all`. If the table is too wide, item IDs are replaced by numbers
/// or the item columns are omitted.
#[must_use]
pub fn class_report(class: &ClassDocument, style: Style) -> String {
    let mut parts: Vec<String> = class
        .failure_groups()
        .iter()
        .take(MAX_LISTED)
        .map(|group| render_failure_group(group, style))
        .collect();
    parts.push(render_not_graded(class, style));
    let mut items: Vec<String> = class.item_ids().map(str::to_owned).collect();
    let is_too_wide = |items: &[String]| {
        items.iter().map(|id| id.len().max(2) + 2).sum::<usize>() + RESERVED_WIDTH > style.columns()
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
        parts.push(wrap_to_terminal(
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
    let mut grid = (1..head.len() - 1).fold(Grid::new(&head).truncate_rows(), Grid::align_right);
    for submission in &class.submissions {
        let mut row = vec![
            escape_and_truncate_end(&submission.name, MAX_NAME_CHARS).into(),
            Cell::new(
                Tone::from_verdict(submission.grade.verdict),
                format_points(submission.grade.score()),
            ),
        ];
        row.extend(
            submission
                .grade
                .items
                .iter()
                .take(items.len())
                .map(|item| (item.verdict != Verdict::Unknown).then_some(item.points))
                .map(|points| format_points(points).into()),
        );
        row.push(submission.first_failure().into());
        grid.push(row);
    }
    parts.extend([
        grid.render(style, 0),
        wrap_to_terminal(&class.summary(), style),
    ]);
    join_sections(parts)
}

fn format_points(points: Option<u32>) -> String {
    points.map_or_else(|| "-".to_owned(), |points| points.to_string())
}

/// Renders the full reason for each of the first submissions that have no score.
fn render_not_graded(class: &ClassDocument, style: Style) -> String {
    let finished = class
        .not_graded()
        .filter(|submission| submission.is_finished());
    let lines = finished.take(MAX_LISTED).map(|submission| {
        let reason = escape_and_truncate_end(&submission.first_failure(), 220);
        format_paragraph(
            &format!("{}: {reason}", submission.name),
            2,
            style.columns(),
        )
    });
    match class.not_graded().count() {
        0 => String::new(),
        count => {
            let title = format!("{}: not graded", pluralize(count, "submission"));
            style.paint(Tone::Strong, &title) + "\n" + &lines.collect::<String>()
        }
    }
}

fn render_failure_group(
    FailureGroup { example, names }: &FailureGroup<'_>,
    style: Style,
) -> String {
    let title = format!(
        "{}: {}",
        pluralize(names.len(), "submission"),
        escape_and_truncate_middle(example.failure_kind(), 60)
    );
    let more = if names.len() > MAX_LISTED {
        ", ..."
    } else {
        ""
    };
    let name_list = names[..names.len().min(MAX_LISTED)].join(", ") + more;
    let example = format!(
        "{}: {}",
        names[0],
        escape_and_truncate_end(&example.note, 220)
    );
    let lines = [name_list, example]
        .into_iter()
        .skip(usize::from(names.len() == 1));
    style.paint(Tone::Strong, &title)
        + "\n"
        + &lines
            .map(|text| format_paragraph(&text, 2, style.columns()))
            .collect::<String>()
}
