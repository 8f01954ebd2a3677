//! The report of a suite: the causes of lost points, then one row per item and the sum.

use checker::Verdict;

use super::super::style::{Style, Tone};
use super::super::text::{counted, footer_line, indented, paragraph, width_of, wrap};
use super::grid::{Cell, Grid};
use super::nodes::last_lines;
use super::run::{cause_of, failure_report, footer_of, join, sandbox_of, sandbox_warning};
use crate::document::{GradeDocument, ItemResult, VerdictDocument};
use crate::quote::visible;

/// The mark of an item that passed but is weakly checked.
const WEAK: &str = "*";

/// Maximum number of causes shown with evidence; the others get only a sentence each.
const MAX_PROVED: usize = 3;

/// The report of a suite: each cause of lost points once, with evidence. The table comes last, so
/// that the points stay on the screen.
#[must_use]
pub fn grade_report(grade: &GradeDocument, style: Style) -> String {
    if let Some(start) = &grade.start {
        return no_start_of(grade, start, style);
    }
    let causes = causes_of(grade);
    let sandbox = sandbox_warning(&grade.confinement, grade.verdict, style);
    let mut parts = vec![head_of(grade, style) + &sandbox];
    for (n, cause) in causes.iter().enumerate() {
        parts.push(cause_report(n, cause, style));
    }
    if !causes.is_empty() {
        let mut text = replay_of(grade, style);
        text += &style.paint(
            Tone::Faint,
            "Use --full to see the details of every failed item.",
        );
        parts.push(text + "\n");
    }
    parts.push(table_of(grade, &causes, style));
    join(parts)
}

/// The report of a suite with all details of every failed item.
#[must_use]
pub fn full_grade_report(grade: &GradeDocument, style: Style) -> String {
    if let Some(start) = &grade.start {
        return no_start_of(grade, start, style);
    }
    let mut parts = vec![head_of(grade, style) + &sandbox_of(&grade.confinement, style)];
    let failed = grade
        .items
        .iter()
        .filter(|item| item.verdict != Verdict::Valid);
    parts.extend(failed.map(|item| details_of(item, style)));
    parts.push(replay_of(grade, style));
    parts.push(table_of(grade, &[], style));
    join(parts)
}

/// The report on a program that cannot take part at all.
fn no_start_of(grade: &GradeDocument, start: &VerdictDocument, style: Style) -> String {
    const LINES: usize = 3;
    let stderr = start
        .nodes
        .iter()
        .flat_map(|n| last_lines(&n.stderr_tail, LINES));
    let columns = style.columns() - 2;
    let stderr = stderr.filter_map(|line| wrap(&line, columns).into_iter().next());
    let points = format!(
        "{} of {} points. No items were run because of this error.",
        grade.points, grade.max_points,
    );
    // The other anomalies follow from the first.
    let at_fault = VerdictDocument::at_fault(&start.checks);
    let first = at_fault.and_then(|check| check.anomalies.first());
    let why = first.map_or(&start.summary, |anomaly| &anomaly.summary);
    let record = footer_line("Run:", &start.run_dir, style);
    join(vec![
        head_of(grade, style),
        paragraph(why, 0, style.columns()) + &indented(&stderr.collect::<Vec<_>>(), 2),
        points + "\n" + &record,
    ])
}

/// Items that failed for the same reason.
type Cause<'a> = Vec<&'a ItemResult>;

/// Groups the failed items by cause, in the order of the suite.
pub(in crate::render) fn causes_of(grade: &GradeDocument) -> Vec<Cause<'_>> {
    let mut causes: Vec<Cause<'_>> = Vec::new();
    for item in &grade.items {
        if item.verdict == Verdict::Valid {
            continue;
        }
        let same = |cause: &&mut Cause<'_>| !item.cause.is_empty() && cause[0].cause == item.cause;
        match causes.iter_mut().find(same) {
            Some(cause) => cause.push(item),
            None => causes.push(vec![item]),
        }
    }
    causes
}

/// A cause with its items and lost points; the first ones with evidence.
fn cause_report(n: usize, cause: &Cause<'_>, style: Style) -> String {
    const NAMED: usize = 4;
    let ids: Vec<&str> = cause.iter().map(|item| item.id.as_str()).collect();
    let items = match ids.len() {
        0..=NAMED => ids.join(", "),
        n => format!("{n} items"),
    };
    let lost: u32 = cause.iter().map(|item| item.max_points - item.points).sum();
    let title = format!(
        "{}. {} lost: {}",
        n + 1,
        counted(u64::from(lost), "point"),
        items
    );
    let item = cause[0];
    let head = heading_of(&title, style) + &paragraph(&item.note, 0, style.columns());
    if n >= MAX_PROVED {
        return head;
    }
    let footer = item.failed_run().map(|run| footer_of(run, style));
    join(vec![
        head,
        item_details(item, style),
        footer.unwrap_or_default(),
    ])
}

/// The evidence of an item: that of its transcript, or of its first run that failed.
pub(in crate::render) fn item_details(item: &ItemResult, style: Style) -> String {
    let cause = item.failed_run().map(|run| cause_of(run, style));
    join(vec![item_proof(item, style), cause.unwrap_or_default()])
}

/// The expected and the actual output of a transcript, and its stderr.
fn item_proof(item: &ItemResult, style: Style) -> String {
    const LINES: usize = 10;
    // Already formatted; only control characters are escaped.
    let lines = item.details.iter().map(|line| visible(line).into());
    let lines: Vec<String> = lines.collect();
    let mut parts = vec![indented(&lines, 0)];
    if !item.stderr_tail.is_empty() {
        let columns = style.columns() - 2;
        let lines = last_lines(&item.stderr_tail, LINES).flat_map(|line| wrap(&line, columns));
        let lines: Vec<String> = lines.collect();
        parts.push(format!("Last lines of stderr:\n{}", indented(&lines, 2)));
    }
    join(parts)
}

fn replay_of(grade: &GradeDocument, style: Style) -> String {
    if grade.replay.is_empty() {
        return String::new();
    }
    let word = style.paint(Tone::Faint, "To rerun the whole suite:");
    format!("{word}\n  {}\n", grade.replay)
}

fn head_of(grade: &GradeDocument, style: Style) -> String {
    let title = match grade.title.as_str() {
        "" => &grade.suite,
        title => title,
    };
    let mut text = style.paint(Tone::Strong, title);
    if !grade.bin.is_empty() {
        text += &format!(": {}", grade.bin.join(" "));
    }
    text + "\n"
}

/// One row per item. If causes are listed above the table, each row is a single line with the
/// number of its cause.
fn table_of(grade: &GradeDocument, causes: &[Cause<'_>], style: Style) -> String {
    let head = ["item", "result", "points", "time", "note"];
    let mut grid = Grid::new(&head).right(2).right(3);
    if !causes.is_empty() {
        grid = grid.in_one_line();
    }
    for item in &grade.items {
        let is_of = |cause: &Cause<'_>| cause.iter().any(|other| other.id == item.id);
        let note = match causes.iter().position(is_of) {
            Some(n) => format!("{}. {}", n + 1, note_of(item)),
            None => note_of(item).to_owned(),
        };
        let mark = if item.weak { WEAK } else { "" };
        let result = format!("{}{mark}", item.verdict.label());
        grid.push(vec![
            item.id.as_str().into(),
            Cell::new(Tone::of(item.verdict), result),
            points(item.points, item.max_points).into(),
            seconds(item.time_s).into(),
            note.into(),
        ]);
    }
    let time_s: f64 = grade.items.iter().map(|item| item.time_s).sum();
    grid.push_sum(vec![
        Cell::new(Tone::Strong, "total"),
        Cell::new(Tone::of(grade.verdict), grade.verdict.label()),
        Cell::new(Tone::Strong, points(grade.points, grade.max_points)),
        seconds(time_s).into(),
        sum_note_of(grade).into(),
    ]);
    let mut text = grid.render(style, 0);
    if grade.items.iter().any(|item| item.weak) {
        let legend = format!(
            "{WEAK} Weak check: this item is so permissive that almost any program passes."
        );
        text += &paragraph(&legend, 0, style.columns());
    }
    text
}

fn points(reached: u32, max: u32) -> String {
    format!("{reached} / {max}")
}

fn seconds(time_s: f64) -> String {
    if time_s < 1.0 {
        format!("{time_s:.2} s")
    } else {
        format!("{time_s:.1} s")
    }
}

/// The note of an item, or else its title.
fn note_of(item: &ItemResult) -> &str {
    match item.note.as_str() {
        "" => &item.title,
        note => note,
    }
}

fn sum_note_of(grade: &GradeDocument) -> String {
    let is_valid = |item: &&ItemResult| item.verdict == Verdict::Valid;
    let passed = grade.items.iter().filter(is_valid).count();
    let all = grade.items.len();
    let stopped = match grade.interrupted {
        true => " (interrupted)",
        false => "",
    };
    format!("{passed} of {all} items passed{stopped}")
}

fn details_of(item: &ItemResult, style: Style) -> String {
    let run = item.failed_run();
    let mut parts = vec![head_of_item(item, run, style), item_proof(item, style)];
    if let Some(run) = run {
        parts.push(failure_report(run, style));
        parts.push(footer_of(run, style));
    }
    join(parts)
}

/// The title of an item, why it failed, and how many of its runs passed.
fn head_of_item(item: &ItemResult, run: Option<&VerdictDocument>, style: Style) -> String {
    let title = match item.title.as_str() {
        "" => item.id.clone(),
        title => format!("{}: {title}", item.id),
    };
    let mut head = heading_of(&title, style);
    // The summary of a run is already in the table of its checks.
    if !item.note.is_empty() && run.is_none_or(|run| run.summary != item.note) {
        head += &paragraph(&item.note, 0, style.columns());
    }
    if let Some(run) = run.filter(|_| item.runs.len() > 1) {
        head += &spread_of(&item.runs, run);
    }
    head
}

/// A title with a line up to the margin.
fn heading_of(title: &str, style: Style) -> String {
    let lines = wrap(title, style.columns() - 4);
    let last = lines.last().map_or(0, |line| width_of(line));
    let line = "─".repeat(style.columns().saturating_sub(last + 1));
    let title = style.paint(Tone::Strong, &lines.join("\n"));
    format!("{title} {}\n", style.paint(Tone::Faint, &line))
}

/// The number of runs that passed, and the seed of the run shown.
fn spread_of(runs: &[VerdictDocument], shown: &VerdictDocument) -> String {
    let is_valid = |run: &&VerdictDocument| run.verdict == Verdict::Valid;
    let passed = runs.iter().filter(is_valid).count();
    let all = runs.len();
    format!(
        "{passed} of {all} runs passed. The details below are for seed {}.\n",
        crate::seed::display(&shown.seed)
    )
}
