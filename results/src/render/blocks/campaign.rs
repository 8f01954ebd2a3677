//! The findings and the tables of a campaign.

use std::path::{Path, PathBuf};

use checker::formatting::pluralize;

use super::{Block, Column, Link, Section, Span, Table, Text, Tone, accepted};
use crate::campaign::{
    AnomalyCount, CampaignDocument, Category, CellResult, ChangeStatus, Changes, InjectionOutcome,
    InjectionResult, Manifest, RUNS_DIR,
};
use crate::document::FindingKey;
use crate::quote::{escape_and_truncate_end, escape_control};
use crate::run_dir::REPORT_FILE;

const MAX_SUMMARY_CHARS: usize = 400;
const MAX_TRIGGERS: usize = 8;

/// Returns each finding with an example, the changes since the previous campaign, the tables of
/// roles and faults, and a row per cell.
pub(in crate::render) fn blocks(
    campaign: &CampaignDocument,
    manifest: &Manifest,
    changes: Option<&Changes>,
) -> Vec<Block> {
    let mut blocks = Vec::new();
    for anomaly in &campaign.anomalies {
        blocks.push(Block::Section(finding(anomaly)));
    }
    blocks.extend(accepted::blocks(campaign, &manifest.accepted_file));
    if let Some(changes) = changes {
        blocks.push(Block::Table(change_table(changes)));
        blocks.push(Block::Paragraph(changes.summary()));
    }
    for result in &campaign.cells {
        blocks.push(Block::Table(fault_table(result)));
    }
    blocks.push(Block::Table(cell_table(campaign)));
    blocks
}

/// Returns the findings of a campaign that is still running, and a row per cell. What it has not
/// done yet is not missing.
pub(in crate::render) fn running_blocks(
    campaign: &CampaignDocument,
    has_budget: bool,
) -> Vec<Block> {
    let mut table = cell_table(campaign);
    for (row, result) in table.rows.iter_mut().zip(&campaign.cells) {
        if let [_, _, verdict, _, note] = &mut row[..] {
            let is_finished = !has_budget && result.not_done.is_empty();
            if result.invalid == result.known && !is_finished {
                *verdict = Span::running().into();
            }
            *note = list_failures(result);
        }
    }

    let findings = campaign.anomalies.iter().map(finding).map(Block::Section);
    findings.chain([Block::Table(table)]).collect()
}

fn run_dir(id: &str) -> PathBuf {
    Path::new(RUNS_DIR).join(id)
}

/// Returns a link to the first anomaly with `key` on the page of a run.
fn anomaly_link(id: &str, key: &FindingKey) -> Link {
    Link::Page {
        file: run_dir(id).join(REPORT_FILE),
        anchor: key.to_string(),
    }
}

fn finding(anomaly: &AnomalyCount) -> Section {
    let key = anomaly.finding.key.to_string();
    let (tone, status) = match anomaly.category {
        _ if anomaly.accepted.is_some() => (Tone::Warning, "known "),
        Category::Safety | Category::FailedTest => (Tone::Failure, ""),
        _ => (Tone::Warning, ""),
    };
    let title = format!(
        "{}: {} ({status}{})",
        escape_control(&anomaly.finding.to_string()),
        pluralize(anomaly.runs, "run"),
        anomaly.category.label()
    );

    let example = &anomaly.example;
    let seed = crate::seed::display(&example.seed);
    let origin = format!("{}, {}, seed {seed}", example.program, example.workload);
    let mut description = Text::from(Span::name(origin).with_link(Link::Run {
        dir: run_dir(&example.id),
        anchor: key,
    }));
    let summary = escape_and_truncate_end(&example.summary, MAX_SUMMARY_CHARS);
    description.push(format!(": {summary}"));

    let mut paragraphs = vec![description];
    if !anomaly.triggers.is_empty() {
        paragraphs.push(describe_triggers(anomaly));
    }
    paragraphs.extend(anomaly.describe_consequences().map(Text::from));
    if let Some(entry) = &anomaly.accepted {
        let reason = escape_and_truncate_end(&entry.reason, MAX_SUMMARY_CHARS);
        paragraphs.push(Span::name(format!("Accepted: {reason}")).into());
    }
    Section {
        title: Span::new(tone, title),
        paragraphs,
    }
}

fn describe_triggers(anomaly: &AnomalyCount) -> Text {
    let mut spans = Vec::new();
    for trigger in anomaly.triggers.iter().take(MAX_TRIGGERS) {
        let link = anomaly_link(&trigger.id, &anomaly.finding.key);
        spans.push(Span::from(escape_control(&trigger.describe())).with_link(link));
    }

    let mut text = Text::from("Fails with ");
    text.push_truncated_list(spans, anomaly.triggers.len());
    text.push(".");
    text
}

fn change_table(changes: &Changes) -> Table {
    let columns = [
        ("change", Column::Name),
        ("finding", Column::Sentences),
        ("program", Column::Name),
        ("workload", Column::Name),
        ("before", Column::Number),
        ("now", Column::Number),
    ];
    let mut table = Table::new("Changes", &columns);
    for change in &changes.changes {
        let tone = match change.status {
            ChangeStatus::New => Tone::Failure,
            ChangeStatus::Fixed => Tone::Success,
            ChangeStatus::StillFailing | ChangeStatus::Known | ChangeStatus::NotTested => {
                Tone::Warning
            }
        };
        table.rows.push(vec![
            Span::new(tone, change.status.label()).into(),
            change.finding.to_string().into(),
            change.program.as_str().into(),
            change.workload.as_str().into(),
            change.runs_before.to_string().into(),
            change.runs_now.to_string().into(),
        ]);
    }
    table
}

fn fault_table(result: &CellResult) -> Table {
    let cell = &result.cell;
    let title = format!("Roles and faults of {} ({})", cell.program, cell.label());
    let columns = ["role", "fault", "short", "long", "repeated"].map(|name| (name, Column::Name));

    let mut table = Table::new(title, &columns);
    for row in &result.fault_table {
        let mut cells = vec![row.role.as_str().into(), row.fault.as_str().into()];
        for entry in row.columns() {
            cells.push(entry.map(injection_span).unwrap_or_default().into());
        }
        table.rows.push(cells);
    }
    table
}

fn injection_span(entry: &InjectionResult) -> Span {
    let Some(verdict) = entry.outcome.severity() else {
        return Span::new(Tone::Faint, entry.label());
    };

    let span = Span::new(Tone::from_verdict(verdict), entry.label());
    if entry.earlier.is_some() {
        return span;
    }

    let dir = run_dir(&entry.id);
    let link = if entry.outcome == InjectionOutcome::Passed {
        Link::Page {
            file: dir.join(REPORT_FILE),
            anchor: String::new(),
        }
    } else {
        Link::Run {
            dir,
            anchor: String::new(),
        }
    };
    span.with_link(link)
}

fn cell_table(campaign: &CampaignDocument) -> Table {
    let columns = [
        ("program", Column::Name),
        ("workload", Column::Name),
        ("result", Column::Verdict),
        ("failed", Column::Number),
        ("note", Column::Sentences),
    ];
    let mut table = Table::new("", &columns);
    for result in &campaign.cells {
        table.rows.push(vec![
            result.cell.program.as_str().into(),
            result.cell.label().into(),
            Span::verdict(result.verdict).into(),
            format!("{} / {}", result.invalid, result.runs).into(),
            cell_note(result),
        ]);
    }
    table
}

fn list_failures(result: &CellResult) -> Text {
    let mut list = Text::default();
    list.push_list(result.failures.iter().map(|failure| {
        let status = if failure.accepted.is_some() {
            " (known)"
        } else {
            ""
        };
        Span::from(format!("{} {}{status}", failure.runs, failure.finding))
            .with_link(anomaly_link(&failure.id, &failure.finding.key))
    }));
    list
}

/// Returns the number of runs with each failure, and any other remarks about a cell.
pub(in crate::render) fn cell_note(result: &CellResult) -> Text {
    let mut note = list_failures(result);
    let remarks = result.remarks();
    if !remarks.is_empty() {
        if !result.failures.is_empty() {
            note.push("; ");
        }
        note.push(remarks);
    }
    note
}
