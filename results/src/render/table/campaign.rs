//! The report of a campaign.

use std::collections::BTreeMap;

use super::super::style::{Style, Tone};
use super::super::text::wrapped;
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
            Cell::new(Tone::of(one.verdict), one.verdict.word()),
            format!("{} / {}", one.invalid, one.runs).into(),
            one.note().into(),
        ]);
        if let Some(first) = one.failures.first().filter(|_| causes.len() < MAX_TOLD) {
            let text = wrapped(
                &format!(
                    "{}, seed {}: {}",
                    one.cell.program,
                    first.seed,
                    beginning(&first.summary, 300)
                ),
                style,
            );
            let told = format!(
                "{text}  splitbrain replay {}\n",
                dir.run(&first.id).display()
            );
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
    let controls = format!(
        "{behaved} of {} controls have failed or passed as they must.",
        campaign.controls.len()
    );
    let verdict = wrapped(
        &format!("{}: {} {controls}", campaign.verdict, campaign.summary),
        style,
    );
    join(
        causes
            .into_values()
            .chain([grid.render(style, 0), verdict])
            .collect(),
    )
}
