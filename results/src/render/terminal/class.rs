//! The terminal report of a class: the common mistakes, what was not graded, and a row
//! per submission.

use checker::formatting::{format_truncated_list, pluralize};

use super::grid::{COLUMN_GAP, Cell, Grid};
use super::style::{Style, Tone};
use super::text::{format_paragraph, join_sections, wrap_to_terminal};
use crate::document::{ClassDocument, FailureGroup};
use crate::quote::escape_and_truncate_end;

/// The maximum number of failure causes shown, and of submission names per cause.
const MAX_LISTED: usize = 8;
/// The width, in terminal columns, reserved for the table columns other than the items: submission,
/// points and first failure.
const RESERVED_WIDTH: usize = 60;
/// The maximum length of a name in the table. Exported names start with the student and end with
/// IDs.
const MAX_NAME_CHARS: usize = 32;
/// The maximum length of the note that explains a failure.
const MAX_NOTE_CHARS: usize = 220;
/// The maximum length of the reason for a missing grade, which ends with advice.
const MAX_REASON_CHARS: usize = 500;

/// Renders the report of `grade --all`. If the table is too wide, item IDs are replaced by numbers
/// or the item columns are omitted.
#[must_use]
pub fn class_report(class: &ClassDocument, style: Style) -> String {
    let mut sections = Vec::new();
    for note in class.roster_notes() {
        sections.push(wrap_to_terminal(&note, style));
    }
    for group in class.failure_groups().iter().take(MAX_LISTED) {
        sections.push(render_failure_group(group, style));
    }
    sections.push(render_not_graded(class, style));

    let ids: Vec<String> = class.item_ids().map(str::to_owned).collect();
    let numbers: Vec<String> = (1..=ids.len()).map(|number| number.to_string()).collect();
    if item_columns_fit(&ids, style) {
        sections.push(render_submissions(class, &ids, style));
    } else if item_columns_fit(&numbers, style) {
        sections.push(render_item_legend(&ids, style));
        sections.push(render_submissions(class, &numbers, style));
    } else {
        let hint = "For each item's score, see the HTML report or use --csv FILE.";
        sections.push(wrap_to_terminal(hint, style));
        sections.push(render_submissions(class, &[], style));
    }

    sections.push(wrap_to_terminal(&class.summary(), style));
    join_sections(sections)
}

/// Returns whether the table fits the terminal if its item columns have these titles.
fn item_columns_fit(titles: &[String], style: Style) -> bool {
    const MIN_COLUMN_WIDTH: usize = 2;

    let width: usize = titles
        .iter()
        .map(|title| title.len().max(MIN_COLUMN_WIDTH) + COLUMN_GAP)
        .sum();
    width + RESERVED_WIDTH <= style.columns()
}

/// Renders the number that stands for each item in the table.
fn render_item_legend(ids: &[String], style: Style) -> String {
    let entries: Vec<String> = ids
        .iter()
        .enumerate()
        .map(|(index, id)| format!("{} {id}", index + 1))
        .collect();
    wrap_to_terminal(&format!("Items: {}.", entries.join(", ")), style)
}

/// Renders a row per submission, with a column for each of `item_titles`.
fn render_submissions(class: &ClassDocument, item_titles: &[String], style: Style) -> String {
    let mut head = vec!["submission", "points"];
    head.extend(item_titles.iter().map(String::as_str));
    head.push("first failure");

    let mut grid = Grid::new(&head).truncate_rows();
    for column in 1..head.len() - 1 {
        grid = grid.align_right(column);
    }

    for submission in &class.submissions {
        let grade = &submission.grade;
        let mut row = vec![
            escape_and_truncate_end(&submission.name, MAX_NAME_CHARS).into(),
            Cell::new(
                Tone::from_verdict(grade.verdict),
                format_points(grade.score()),
            ),
        ];
        for item in grade.items.iter().take(item_titles.len()) {
            row.push(format_points(item.decided_points()).into());
        }
        row.push(submission.first_failure().into());
        grid.push(row);
    }
    grid.render(style, 0)
}

fn format_points(points: Option<u32>) -> String {
    match points {
        Some(points) => points.to_string(),
        None => "-".to_owned(),
    }
}

/// Renders the submissions that have undecided items, with the reasons and the remedies.
fn render_not_graded(class: &ClassDocument, style: Style) -> String {
    let paragraph = |text: &str| format_paragraph(text, 2, style.columns());
    let mut sections = Vec::new();
    for (remedy, submissions) in class.undecided_by_remedy() {
        let title = format!(
            "Not fully graded: {}",
            pluralize(submissions.len(), "submission")
        );
        let mut text = style.paint(Tone::Warning, &title) + "\n";
        for submission in submissions.iter().take(MAX_LISTED) {
            let reason = escape_and_truncate_end(&submission.first_failure(), MAX_REASON_CHARS);
            text += &paragraph(&format!("{}: {reason}", submission.name));
        }
        sections.push(text + &paragraph(&format!("What to do: {remedy}")));
    }
    join_sections(sections)
}

fn render_failure_group(group: &FailureGroup<'_>, style: Style) -> String {
    let paragraph = |text: &str| format_paragraph(text, 2, style.columns());
    let list =
        |words: &[&str]| format_truncated_list(words.iter().map(ToString::to_string), MAX_LISTED);
    let FailureGroup {
        example,
        names,
        items,
    } = group;

    let title = format!(
        "{}: {}",
        pluralize(names.len(), "submission"),
        group.title()
    );
    let mut text = style.paint(Tone::Strong, wrap_to_terminal(&title, style).trim_end()) + "\n";
    let noun = if items.len() == 1 { "item" } else { "items" };
    text += &paragraph(&format!(
        "{} failed the {noun} {}.",
        list(names),
        list(items)
    ));

    let note = escape_and_truncate_end(&example.note, MAX_NOTE_CHARS);
    text + &paragraph(&format!("{}: {note}", names[0]))
}
