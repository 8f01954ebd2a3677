//! The report of a campaign.

use std::collections::BTreeMap;

use super::super::style::{Style, Tone};
use super::super::text::{footer_line, wrapped};
use super::grid::{Cell, Grid};
use super::run::join;
use crate::campaign::{CampaignDir, CampaignDocument};
use crate::quote::beginning;

/// Maximum number of failures that are told in a sentence.
const MAX_TOLD: usize = 3;

/// The first failures with the commands that repeat them, a row for each cell, and the verdict.
#[must_use]
pub fn campaign_report(campaign: &CampaignDocument, dir: CampaignDir<'_>, style: Style) -> String {
    let mut causes = BTreeMap::new();
    let mut grid = Grid::new(&["program", "workload", "result", "failed", "note"]).right(3);
    for one in &campaign.cells {
        grid.push(vec![
            one.cell.program.as_str().into(),
            one.cell.label().into(),
            Cell::new(Tone::of(one.verdict), one.verdict.label()),
            format!("{} / {}", one.invalid, one.runs).into(),
            one.note().into(),
        ]);
        if let Some(first) = one.failures.first().filter(|_| causes.len() < MAX_TOLD) {
            let text = wrapped(
                &format!(
                    "{}, seed {}: {}",
                    one.cell.program,
                    crate::seed::display(&first.seed),
                    beginning(&first.summary, 300)
                ),
                style,
            );
            let replay = format!("splitbrain replay {}", dir.run(&first.id).display());
            let told = text + &footer_line("Replay:", &replay, style);
            causes
                .entry((&one.cell.program, &first.cause))
                .or_insert(told);
        }
    }
    let behaved = campaign
        .controls
        .iter()
        .filter(|control| control.behaves == Some(true))
        .count();
    let mut verdict = format!("{}: {}", campaign.verdict.label(), campaign.summary);
    if !campaign.controls.is_empty() {
        verdict += &format!(
            " {behaved} of {} self-checks passed.",
            campaign.controls.len()
        );
    }
    let verdict = wrapped(&verdict, style);
    join(
        causes
            .into_values()
            .chain([grid.render(style, 0), verdict])
            .collect(),
    )
}
