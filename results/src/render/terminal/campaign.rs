//! The terminal report of a campaign.

use std::collections::BTreeMap;

use super::grid::{Cell, Grid};
use super::run::join_sections;
use super::style::{Style, Tone};
use super::text::{footer_line, wrap_to_terminal};
use crate::campaign::{CampaignDir, CampaignDocument};
use crate::quote::escape_and_truncate_end;

/// The maximum number of failures that are described above the table.
const MAX_DETAILED_FAILURES: usize = 3;

/// Renders a campaign: the first failures with their replay commands, a row per cell, and the
/// verdict.
#[must_use]
pub fn campaign_report(campaign: &CampaignDocument, dir: CampaignDir<'_>, style: Style) -> String {
    let mut causes = BTreeMap::new();
    let mut grid = Grid::new(&["program", "workload", "result", "failed", "note"]).align_right(3);
    for result in &campaign.cells {
        grid.push(vec![
            result.cell.program.as_str().into(),
            result.cell.label().into(),
            Cell::new(Tone::from_verdict(result.verdict), result.verdict.label()),
            format!("{} / {}", result.invalid, result.runs).into(),
            result.note().into(),
        ]);
        if let Some(first) = result
            .failures
            .first()
            .filter(|_| causes.len() < MAX_DETAILED_FAILURES)
        {
            let text = wrap_to_terminal(
                &format!(
                    "{}, seed {}: {}",
                    result.cell.program,
                    crate::seed::display(&first.seed),
                    escape_and_truncate_end(&first.summary, 300)
                ),
                style,
            );
            let replay = format!("splitbrain replay {}", dir.run_path(&first.id).display());
            let description = text + &footer_line("Replay:", &replay, style);
            causes
                .entry((&result.cell.program, &first.cause))
                .or_insert(description);
        }
    }
    let passed = campaign
        .controls
        .iter()
        .filter(|control| control.behaves == Some(true))
        .count();
    let mut verdict = format!("{}: {}", campaign.verdict.label(), campaign.summary);
    if !campaign.controls.is_empty() {
        verdict += &format!(
            " {passed} of {} self-checks passed.",
            campaign.controls.len()
        );
    }
    let verdict = wrap_to_terminal(&verdict, style);
    join_sections(
        causes
            .into_values()
            .chain([grid.render(style, 0), verdict])
            .collect(),
    )
}
