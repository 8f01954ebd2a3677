//! The table of a class, its common mistakes, and the submissions that were not graded.

use std::path::Path;

use checker::formatting::{format_truncated_list, pluralize};

use super::{Block, Column, Link, Section, Span, Table, Text, Tone};
use crate::document::{ClassDocument, FailureGroup, Submission};
use crate::outcome::{STAFF_REPORT_FILE, submission_dir};
use crate::quote::{escape_and_truncate_end, escape_control};

/// The number of items that a mistake lists.
const MAX_ITEMS: usize = 8;
/// The maximum length of the first failure in the row of a submission.
const MAX_NOTE_CHARS: usize = 140;
/// The maximum length of the example of a mistake.
const MAX_EXAMPLE_CHARS: usize = 300;
/// The maximum length of the reason for a missing grade, which ends with advice.
const MAX_REASON_CHARS: usize = 500;

/// Returns everything but the table of submissions, with at most `limit` entries in each list.
pub(in crate::render) fn remarks(class: &ClassDocument, limit: usize) -> Vec<Block> {
    let mut blocks = Vec::from_iter(class.roster_notes().into_iter().map(Block::Paragraph));
    blocks.extend(mistakes(class, limit).into_iter().take(limit));
    blocks.extend(warnings(class, limit));
    blocks.extend(undecided(class, limit));
    blocks.extend(roster(class, limit));
    blocks.extend(adjustments(class, limit));
    blocks.extend(excused(class, limit));
    blocks
}

/// Returns a row per submission. The first items get a column each, named by `item_titles`.
pub(in crate::render) fn submission_table(class: &ClassDocument, item_titles: &[&str]) -> Table {
    let mut columns = vec![("submission", Column::Name), ("points", Column::Number)];
    columns.extend(item_titles.iter().map(|&title| (title, Column::Score)));
    columns.push(("first failure", Column::Sentences));

    let mut table = Table::new("", &columns);
    table.is_compact = true;
    for submission in &class.submissions {
        let grade = &submission.grade;
        let mut row = vec![
            name_span(submission).into(),
            Span::points(grade.verdict, grade.score()).into(),
        ];
        // The submissions in an edited file may have different items.
        for index in 0..item_titles.len() {
            let item = grade.items.get(index);
            let points = item.map(|item| Span::points(item.verdict, grade.item_points(item)));
            row.push(points.unwrap_or_default().into());
        }
        row.push(escape_and_truncate_end(&submission.note(), MAX_NOTE_CHARS).into());
        table.rows.push(row);
    }
    table
}

/// Returns the name of a submission, with a link to its complete report.
fn name_span(submission: &Submission) -> Span {
    let name = Span::name(escape_control(&submission.label()));
    if !submission.is_finished() || submission.is_missing() {
        return name;
    }
    name.with_link(Link::Page {
        file: submission_dir(Path::new(""), submission).join(STAFF_REPORT_FILE),
        anchor: String::new(),
    })
}

/// Returns a section for each mistake, the most common first. Each lists up to `limit` names.
pub(in crate::render) fn mistakes(class: &ClassDocument, limit: usize) -> Vec<Block> {
    let groups = class.failure_groups();
    Vec::from_iter(groups.iter().map(|group| mistake(group, limit)))
}

fn mistake(group: &FailureGroup<'_>, limit: usize) -> Block {
    let FailureGroup {
        example,
        submissions,
        items,
    } = group;
    let count = pluralize(submissions.len(), "submission");
    let title = format!("{count}: {}", example.failure_title());

    let names = submissions.iter().copied().take(limit).map(name_span);
    let mut affected = Text::default();
    affected.push_truncated_list(names.collect(), submissions.len());
    let noun = if items.len() == 1 { "item" } else { "items" };
    let ids = format_truncated_list(items.iter().map(ToString::to_string), MAX_ITEMS);
    affected.push(format!(" failed the {noun} {ids}."));

    let note = escape_and_truncate_end(&example.note, MAX_EXAMPLE_CHARS);
    let name = Span::name(name_span(submissions[0]).text);
    Block::Section(Section {
        title: Span::new(Tone::Strong, title),
        paragraphs: vec![affected, Text(vec![name, format!(": {note}").into()])],
    })
}

/// Returns the sections about up to `limit` sets of identical submissions, and about the items that
/// every submission fails.
pub(in crate::render) fn warnings(class: &ClassDocument, limit: usize) -> Vec<Block> {
    let mut blocks = Vec::new();
    let groups = class.identical_groups();
    if !groups.is_empty() {
        let mut paragraphs = Vec::new();
        for group in groups.iter().take(limit) {
            let mut names = Text::default();
            let listed = group.iter().copied().take(limit).map(name_span);
            names.push_truncated_list(listed.collect(), group.len());
            paragraphs.push(names);
        }
        let count = pluralize(groups.iter().map(Vec::len).sum::<usize>(), "submission");
        let title = Span::new(Tone::Warning, format!("Identical files: {count}"));
        blocks.push(Block::Section(Section { title, paragraphs }));
    }

    let ids = class.items_failed_by_all();
    if !ids.is_empty() {
        let noun = if ids.len() == 1 { "item" } else { "items" };
        let ids = format_truncated_list(ids.iter().map(ToString::to_string), MAX_ITEMS);
        let remedy = "What to do: The mistake may be in the suite or in the task. Grade your own \
                      solution before you hand these points back.";
        blocks.push(Block::Section(Section {
            title: Span::new(
                Tone::Warning,
                format!("No submission passes the {noun} {ids}"),
            ),
            paragraphs: vec![remedy.into()],
        }));
    }
    blocks
}

/// Returns a section with up to `limit` submissions that have passed an item only by leniency.
pub(in crate::render) fn excused(class: &ClassDocument, limit: usize) -> Option<Block> {
    let mut paragraphs = Vec::new();
    for submission in &class.submissions {
        let mut items = submission.grade.leaves();
        items.retain(|item| item.is_excused);
        if !items.is_empty() {
            let ids = format_truncated_list(items.iter().map(|item| item.id.clone()), MAX_ITEMS);
            let mut text = Text::from(name_span(submission));
            let noun = if items.len() == 1 { "item" } else { "items" };
            text.push(format!(": {noun} {ids}"));
            paragraphs.push(text);
        }
    }
    if paragraphs.is_empty() {
        return None;
    }

    let count = pluralize(paragraphs.len(), "submission");
    paragraphs.truncate(limit);
    paragraphs.push("These items would not pass with --strict. Each page has the reason.".into());
    let title = Span::new(Tone::Warning, format!("Passed with warnings: {count}"));
    Some(Block::Section(Section { title, paragraphs }))
}

/// Returns sections that name up to `limit` students who have not submitted, who were late, and
/// submissions that belong to nobody.
pub(in crate::render) fn roster(class: &ClassDocument, limit: usize) -> Vec<Block> {
    let section = |title: &str, noun: &str, includes: &dyn Fn(&Submission) -> bool| {
        let rows = Vec::from_iter(class.submissions.iter().filter(|row| includes(row)));
        if rows.is_empty() {
            return None;
        }
        let mut names = Text::default();
        let listed = rows.iter().copied().take(limit).map(name_span);
        names.push_truncated_list(listed.collect(), rows.len());
        let title = format!("{title}: {}", pluralize(rows.len(), noun));
        Some(Block::Section(Section {
            title: Span::new(Tone::Warning, title),
            paragraphs: vec![names],
        }))
    };

    let has_roster = class.has_roster();
    let sections = [
        section("Not submitted", "student", &Submission::is_missing),
        section("Late", "submission", &|row| row.is_late),
        section("Not in the roster", "submission", &|row| {
            has_roster && row.students.is_empty()
        }),
    ];
    sections.into_iter().flatten().collect()
}

/// Returns the sections with up to `limit` submissions whose points the teacher has set, starting
/// with those that have changed since.
pub(in crate::render) fn adjustments(class: &ClassDocument, limit: usize) -> Vec<Block> {
    let mut blocks = Vec::new();
    for is_outdated in [true, false] {
        let mut paragraphs = Vec::new();
        for submission in &class.submissions {
            let adjustment = submission.grade.adjustment.as_ref();
            if adjustment.is_some_and(|adjustment| adjustment.is_outdated == is_outdated)
                && let Some(description) = submission.grade.describe_adjustment()
            {
                let mut text = Text::from(name_span(submission));
                text.push(format!(": {}", escape_control(&description)));
                paragraphs.push(text);
            }
        }
        if paragraphs.is_empty() {
            continue;
        }

        let count = pluralize(paragraphs.len(), "submission");
        paragraphs.truncate(limit);
        let title = if is_outdated {
            let remedy = "What to do: These points still count. Remove the override, or change \
                          its `reason` to confirm it.";
            paragraphs.push(remedy.into());
            Span::new(Tone::Warning, format!("Changed since adjusted: {count}"))
        } else {
            Span::new(Tone::Strong, format!("Adjusted: {count}"))
        };
        blocks.push(Block::Section(Section { title, paragraphs }));
    }
    blocks
}

/// Returns a section for each remedy, with up to `limit` submissions that have undecided items.
pub(in crate::render) fn undecided(class: &ClassDocument, limit: usize) -> Vec<Block> {
    let mut blocks = Vec::new();
    for (remedy, submissions) in class.undecided_by_remedy() {
        let mut paragraphs = Vec::new();
        for submission in submissions.iter().take(limit) {
            let reason = escape_and_truncate_end(&submission.first_failure(), MAX_REASON_CHARS);
            let mut text = Text::from(name_span(submission));
            text.push(format!(": {reason}"));
            paragraphs.push(text);
        }
        paragraphs.push(format!("What to do: {remedy}").into());

        let count = pluralize(submissions.len(), "submission");
        let title = Span::new(Tone::Warning, format!("Not fully graded: {count}"));
        blocks.push(Block::Section(Section { title, paragraphs }));
    }
    blocks
}
