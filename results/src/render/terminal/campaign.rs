//! The terminal report of a campaign.

use checker::formatting::pluralize;

use super::grid::{Cell, Grid};
use super::style::{Style, Tone};
use super::text::{footer_line, join_sections, wrap_to_terminal};
use crate::campaign::{AnomalyCount, CampaignDir, CampaignDocument, Changes, Origin};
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
    let anomalies = campaign.anomalies.iter();
    let mut parts: Vec<String> = anomalies.map(|it| render_anomaly(it, dir, style)).collect();
    parts.extend(
        dir.read_changes()
            .map(|changes| render_changes(&changes, style)),
    );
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
    let mut verdict = format!("{}: {}", campaign.verdict.label(), campaign.summary);
    if !campaign.controls.is_empty() {
        let passed = campaign
            .controls
            .iter()
            .filter(|it| it.behaves == Some(true))
            .count();
        verdict += &format!(
            " {passed} of {} self-checks passed.",
            campaign.controls.len()
        );
    }
    let started = footer_line("Started:", &origin.to_string(), style);
    parts.extend([
        grid.render(style, 0),
        wrap_to_terminal(&verdict, style) + &started,
    ]);
    join_sections(parts)
}

fn render_anomaly(anomaly: &AnomalyCount, dir: CampaignDir<'_>, style: Style) -> String {
    let (kind, example) = (escape_control(&anomaly.kind), &anomaly.example);
    let title = format!(
        "{kind}: {} ({})",
        pluralize(anomaly.runs, "run"),
        anomaly.category.label()
    );
    let description = format!(
        "{}, seed {}: {}",
        example.program,
        crate::seed::display(&example.seed),
        escape_and_truncate_end(&example.summary, 300)
    );
    let faults = anomaly.common_faults_note();
    let path = dir.run_path(&example.id);
    let replay = replay_command(&path);
    style.paint(Tone::Strong, &title)
        + "\n"
        + &wrap_to_terminal(&description, style)
        + &faults.map_or_else(String::new, |note| wrap_to_terminal(&note, style))
        + &footer_line("Replay:", &replay, style)
}

fn render_changes(changes: &Changes, style: Style) -> String {
    let head = ["change", "anomaly", "program", "workload", "before", "now"];
    let mut grid = Grid::new(&head).align_right(4).align_right(5);
    for change in &changes.changes {
        grid.push(vec![
            change.status.label().into(),
            change.kind.as_str().into(),
            change.program.as_str().into(),
            change.workload.as_str().into(),
            change.runs_before.to_string().into(),
            change.runs_now.to_string().into(),
        ]);
    }
    wrap_to_terminal(&changes.summary(), style) + &grid.render(style, 0)
}
