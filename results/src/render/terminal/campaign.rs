//! The terminal report of a campaign.

use checker::formatting::{format_truncated_list, pluralize};

use super::grid::{Cell, Grid};
use super::style::{Style, Tone};
use super::text::{footer_line, join_sections, wrap_to_terminal};
use crate::campaign::{
    AnomalyCount, CampaignDir, CampaignDocument, CellResult, Changes, FaultRow, InjectionOutcome,
    Origin, Trigger,
};
use crate::quote::{escape_and_truncate_end, escape_control};
use crate::run_dir::replay_command;

/// Renders a campaign: each kind of anomaly with an example, the changes since the previous
/// campaign, a row per cell, and the verdict. Reads the changes from `dir`.
#[must_use]
pub fn campaign_report(
    campaign: &CampaignDocument,
    origin: &Origin,
    dir: CampaignDir<'_>,
    style: Style,
) -> String {
    let mut sections = Vec::new();
    for anomaly in &campaign.anomalies {
        sections.push(render_anomaly(anomaly, dir, style));
    }
    if let Some(changes) = dir.read_changes() {
        sections.push(render_changes(&changes, style));
    }
    for result in &campaign.cells {
        sections.push(render_fault_table(result, dir, style));
    }
    sections.push(render_cells(campaign, style));

    let started = footer_line("Started:", &origin.to_string(), style);
    let coverage = campaign
        .coverage
        .describe()
        .map(|line| wrap_to_terminal(&line, style));
    sections.push(render_verdict(campaign, style) + &coverage.concat() + &started);
    join_sections(sections)
}

/// Renders the table of roles and faults. Each result other than a pass has a footnote.
fn render_fault_table(result: &CellResult, dir: CampaignDir<'_>, style: Style) -> String {
    if result.fault_table.is_empty() {
        return String::new();
    }

    let mut grid = Grid::new(&FaultRow::HEAD);
    let mut footnotes = Vec::new();
    for row in &result.fault_table {
        let mut cells = vec![row.role.as_str().into(), row.fault.as_str().into()];
        for column in row.columns() {
            let Some(entry) = column else {
                cells.push(Cell::default());
                continue;
            };
            let mut label = entry.label();
            if entry.outcome > InjectionOutcome::Passed {
                let mark = format!("[{}]", footnotes.len() + 1);
                label += &format!(" {mark}");
                footnotes.push(format!(
                    "{mark} {}\n",
                    replay_command(&dir.run_path(&entry.id))
                ));
            }
            cells.push(Cell::new(
                entry
                    .outcome
                    .severity()
                    .map_or(Tone::Faint, Tone::from_verdict),
                label,
            ));
        }
        grid.push(cells);
    }

    wrap_to_terminal(&format!("{}:", result.fault_table_title()), style)
        + &grid.render(style, 0)
        + &footnotes.concat()
}

/// Renders a table with one row per cell.
fn render_cells(campaign: &CampaignDocument, style: Style) -> String {
    let mut grid = Grid::new(&["program", "workload", "result", "failed", "note"]).align_right(3);
    for result in &campaign.cells {
        grid.push(vec![
            result.cell.program.as_str().into(),
            result.cell.label().into(),
            Cell::new(Tone::from_verdict(result.verdict), result.verdict.label()),
            format!("{} / {}", result.invalid, result.runs).into(),
            result.note().into(),
        ]);
    }
    grid.render(style, 0)
}

/// Renders the verdict, the summary and the number of self-checks that passed.
fn render_verdict(campaign: &CampaignDocument, style: Style) -> String {
    let mut text = format!("{}: {}", campaign.verdict.label(), campaign.summary);
    let controls = &campaign.controls;
    if !controls.is_empty() {
        let passed = controls
            .iter()
            .filter(|control| control.behaves == Some(true))
            .count();
        text += &format!(" {passed} of {} self-checks passed.", controls.len());
    }
    wrap_to_terminal(&text, style)
}

fn render_anomaly(anomaly: &AnomalyCount, dir: CampaignDir<'_>, style: Style) -> String {
    const MAX_SUMMARY_CHARS: usize = 400;
    const MAX_TRIGGERS: usize = 5;

    let key = anomaly.key.to_string();
    let kind = escape_control(&key);
    let example = &anomaly.example;
    let title = format!(
        "{kind}: {} ({})",
        pluralize(anomaly.runs, "run"),
        anomaly.category.label()
    );
    let description = format!(
        "{}, seed {}: {}",
        example.program,
        crate::seed::display(&example.seed),
        escape_and_truncate_end(&example.summary, MAX_SUMMARY_CHARS)
    );
    let replay = replay_command(&dir.run_path(&example.id));

    let mut text = style.paint(Tone::Strong, wrap_to_terminal(&title, style).trim_end()) + "\n";
    text += &wrap_to_terminal(&description, style);
    if !anomaly.triggers.is_empty() {
        let triggers =
            format_truncated_list(anomaly.triggers.iter().map(Trigger::describe), MAX_TRIGGERS);
        text += &wrap_to_terminal(&format!("Fails with {}.", escape_control(&triggers)), style);
    }
    if let Some(note) = anomaly.describe_consequences() {
        text += &wrap_to_terminal(&note, style);
    }
    text += &footer_line("Replay:", &replay, style);

    // Other faults may cause the same symptom through another bug.
    for trigger in anomaly.triggers.iter().take(MAX_TRIGGERS) {
        if trigger.id != example.id && trigger.faults != anomaly.triggers[0].faults {
            let replay = replay_command(&dir.run_path(&trigger.id));
            text += &footer_line(
                "",
                &format!("{replay}  # {}", trigger.faults.join(", ")),
                style,
            );
        }
    }
    text
}

fn render_changes(changes: &Changes, style: Style) -> String {
    let head = ["change", "anomaly", "program", "workload", "before", "now"];
    let mut grid = Grid::new(&head).align_right(4).align_right(5);
    for change in &changes.changes {
        grid.push(vec![
            change.status.label().into(),
            change.key.to_string().into(),
            change.program.as_str().into(),
            change.workload.as_str().into(),
            change.runs_before.to_string().into(),
            change.runs_now.to_string().into(),
        ]);
    }
    wrap_to_terminal(&changes.summary(), style) + &grid.render(style, 0)
}
