//! The score table of a grade, and the causes of its lost points.

use checker::Verdict;
use checker::formatting::pluralize;

use super::{Block, Column, Link, Span, Table, Text, Tone};
use crate::document::{GradeDocument, ItemResult, Points};
use crate::quote::escape_control;

/// The marker in the score table for a weak item, which almost any program passes.
const WEAK_MARKER: &str = "*";
/// The number of passed items that keep their rows next to a failure.
const MAX_PASSED_ROWS: usize = 3;

/// Items that failed for the same reason.
pub(in crate::render) type ItemGroup<'a> = Vec<&'a ItemResult>;

/// Groups the failed items by cause, in the order of the suite. An item whose failure was shrunk
/// leads its group, so that reports show it.
pub(in crate::render) fn group_by_cause(grade: &GradeDocument) -> Vec<ItemGroup<'_>> {
    let mut causes: Vec<ItemGroup<'_>> = Vec::new();
    for item in &grade.items {
        if item.verdict == Verdict::Valid {
            continue;
        }
        match causes
            .iter_mut()
            .find(|cause| have_same_cause(cause[0], item))
        {
            Some(cause) => cause.push(item),
            None => causes.push(vec![item]),
        }
    }

    for cause in &mut causes {
        cause.sort_by_key(|item| item.failed_run().is_none_or(|run| run.reduction.is_none()));
    }
    causes
}

/// Returns whether two items failed for the same known reason.
fn have_same_cause(first: &ItemResult, second: &ItemResult) -> bool {
    // Two builds can fail with the same note and different errors.
    let is_same_report = first.note == second.note && first.stderr_tail == second.stderr_tail;
    !first.cause.is_none()
        && first.cause == second.cause
        && (first.program == second.program || is_same_report)
}

/// Returns the 1-based number of the cause for which `item` failed.
fn cause_number(causes: &[ItemGroup<'_>], item: &ItemResult) -> Option<usize> {
    let index = causes
        .iter()
        .position(|cause| cause.iter().any(|member| member.id == item.id))?;
    Some(index + 1)
}

/// Names the items of a cause, and the points that it has cost.
pub(in crate::render) fn cause_title(cause: &ItemGroup<'_>) -> String {
    const MAX_LISTED_ITEMS: usize = 4;

    let ids: Vec<&str> = cause.iter().map(|item| item.id.as_str()).collect();
    let items = if ids.len() <= MAX_LISTED_ITEMS {
        ids.join(", ")
    } else {
        format!("{} items", ids.len())
    };

    let points: Points = cause.iter().map(|item| item.lost_points()).sum();
    let outcome = if cause[0].verdict == Verdict::Unknown {
        "undecided"
    } else {
        "lost"
    };
    format!("{} {outcome}: {items}", pluralize(points, "point"))
}

/// Returns the rule that the reported failure of an item breaks, if that is known.
pub(in crate::render) fn broken_rule(item: &ItemResult) -> Option<&'static str> {
    item.failed_run()?.reported().primary_anomaly()?.kind.rule()
}

/// Returns the id of the element that explains the cause with this 1-based number.
pub(in crate::render) fn cause_anchor(number: usize) -> String {
    format!("cause-{number}")
}

/// States the score in one sentence.
pub(in crate::render) fn describe_score(grade: &GradeDocument) -> String {
    match grade.score() {
        Some(points) => format!("{points} of {} points.", grade.max_points),
        None if grade.items.is_empty() => "No visible items.".to_owned(),
        None => "Not graded.".to_owned(),
    }
}

/// The place in which a score table is shown.
#[derive(Clone, Copy, PartialEq)]
pub(in crate::render) enum Reader {
    /// The output of the command, which has times and a total.
    Command,
    /// The same with `--verbose`, which also marks the weak items for the author of the suite.
    Verbose,
    /// The page of someone who has all results.
    Staff,
    /// The page that a student of a class gets.
    Student,
}

impl Reader {
    fn is_page(self) -> bool {
        matches!(self, Self::Staff | Self::Student)
    }
}

/// Returns the score table for the output of a command, and its legend.
pub(in crate::render) fn blocks(
    grade: &GradeDocument,
    causes: &[ItemGroup<'_>],
    reader: Reader,
) -> Vec<Block> {
    let mut blocks = vec![Block::Table(score_table(grade, causes, reader))];
    if reader == Reader::Verbose && grade.items.iter().any(|item| item.weak) {
        blocks.push(Block::Paragraph(format!(
            "{WEAK_MARKER} Weak check: this item is so permissive that almost any program passes."
        )));
    }
    blocks
}

/// Returns a row per item. A failed item refers to its entry in `causes`, if it has one. Below
/// those in a terminal, the items that passed share a row.
pub(in crate::render) fn score_table(
    grade: &GradeDocument,
    causes: &[ItemGroup<'_>],
    reader: Reader,
) -> Table {
    let mut columns = vec![
        ("item", Column::Name),
        ("result", Column::Verdict),
        ("points", Column::Number),
    ];
    if !reader.is_page() {
        columns.push(("time", Column::Number));
    }
    columns.push(("note", Column::Sentences));

    let mut table = Table::new("", &columns);
    table.is_compact = !causes.is_empty() || !grade.uncaught_warnings().is_empty();
    let passed = Vec::from_iter(
        grade
            .items
            .iter()
            .filter(|item| item.verdict == Verdict::Valid),
    );
    let merges_passed = !reader.is_page() && !causes.is_empty() && passed.len() > MAX_PASSED_ROWS;
    for item in &grade.items {
        if item.verdict != Verdict::Valid || !merges_passed {
            table
                .rows
                .push(item_row(item, cause_number(causes, item), reader));
        }
    }
    if merges_passed {
        table.rows.push(passed_row(&passed));
    }

    if !reader.is_page() {
        let time_s: f64 = grade.items.iter().map(|item| item.time_s).sum();
        let points = format!("{} / {}", grade.points, grade.max_points);
        table.total = Some(vec![
            Span::new(Tone::Strong, "total").into(),
            Span::verdict(grade.verdict).into(),
            Span::new(Tone::Strong, points).into(),
            format_seconds(time_s).into(),
            total_note(grade).into(),
        ]);
    }
    table
}

fn passed_row(items: &[&ItemResult]) -> Vec<Text> {
    let points: Points = items.iter().map(|item| item.points).sum();
    let max_points: u64 = items.iter().map(|item| u64::from(item.max_points)).sum();
    let ids = Vec::from_iter(items.iter().map(|item| item.id.as_str()));
    vec![
        format!("{} others", items.len()).into(),
        Span::verdict(Verdict::Valid).into(),
        format!("{points} / {max_points}").into(),
        format_seconds(items.iter().map(|item| item.time_s).sum()).into(),
        ids.join(", ").into(),
    ]
}

fn item_row(item: &ItemResult, cause: Option<usize>, reader: Reader) -> Vec<Text> {
    let mut verdict = Span::verdict(item.verdict);
    if item.weak && reader == Reader::Verbose {
        verdict.text += WEAK_MARKER;
    }
    let points = Span::points(item.verdict, item.decided_points()).text;

    let mut row = vec![
        item.id.as_str().into(),
        verdict.into(),
        format!("{points} / {}", item.max_points).into(),
    ];
    if !reader.is_page() {
        row.push(format_seconds(item.time_s).into());
        row.push(short_note(item, cause, reader).into());
    } else {
        row.push(long_note(item, cause, reader));
    }
    row
}

/// Returns the note of an item, or else its title. Only the author of the suite can strengthen a
/// weak item, so a student does not get that note.
pub(in crate::render) fn note_or_title(item: &ItemResult) -> &str {
    if item.note.is_empty() || (item.weak && item.verdict == Verdict::Valid) {
        &item.title
    } else {
        &item.note
    }
}

/// Returns the note in a terminal, into which often only the start fits.
fn short_note(item: &ItemResult, cause: Option<usize>, reader: Reader) -> String {
    let note = if reader == Reader::Verbose && !item.note.is_empty() {
        &item.note
    } else {
        note_or_title(item)
    };
    match cause {
        Some(number) => format!("{number}. {note}"),
        None => note.to_owned(),
    }
}

/// Returns the title of an item, a link to its cause or else its note, and its program.
fn long_note(item: &ItemResult, cause: Option<usize>, reader: Reader) -> Text {
    let mut text = Text::from(item.title.as_str());
    if item.hidden_until().is_some() {
        text.push(" (hidden)");
    }

    let shows_note = !item.note.is_empty() && (!item.weak || reader == Reader::Staff);
    if let Some(number) = cause {
        text.push(" · ");
        text.push(Span::from(item.failure_kind()).with_link(Link::Anchor(cause_anchor(number))));
    } else if shows_note {
        text.push(Span::new(Tone::Faint, &item.note));
    }

    if !item.program.is_empty() {
        text.push(Span {
            tone: Tone::Faint,
            ..Span::name(escape_control(&item.program))
        });
    }
    text
}

fn format_seconds(time_s: f64) -> String {
    if time_s < 1.0 {
        format!("{time_s:.2} s")
    } else {
        format!("{time_s:.1} s")
    }
}

fn total_note(grade: &GradeDocument) -> String {
    let passed = grade
        .items
        .iter()
        .filter(|item| item.verdict == Verdict::Valid)
        .count();
    let mut note = format!("{passed} of {} items passed", grade.items.len());
    if grade.interrupted {
        note += " (interrupted)";
    }
    note
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::ItemCause;

    #[test]
    fn programs_with_different_errors_are_separate_causes() {
        let item = |program: &str, error: &str| ItemResult {
            program: program.to_owned(),
            cause: ItemCause::MachineOrProgram,
            note: "the compiler is too old".to_owned(),
            stderr_tail: vec![error.to_owned()],
            ..ItemResult::new(program, "", Verdict::Unknown, 5)
        };
        let items = vec![item("a", "no x"), item("b", "no y"), item("c", "no x")];
        let grade = GradeDocument::new("suite", "", &[], items);

        let titles = Vec::from_iter(group_by_cause(&grade).iter().map(cause_title));
        assert_eq!(
            titles,
            ["10 points undecided: a, c", "5 points undecided: b"]
        );
    }
}
