//! The lines that would accept the findings of a campaign, and the entries that it has not found.

use std::collections::BTreeSet;

use checker::formatting::format_truncated_list;
use workloads::campaign::AcceptedFinding;

use super::Block;
use crate::campaign::{CampaignDocument, Finding};
use crate::quote::escape_control;

const MAX_LISTED: usize = 10;

/// Returns the advice about `file`, which lists the accepted findings. Its name is empty for the
/// results of versions that had none.
pub(super) fn blocks(campaign: &CampaignDocument, file: &str) -> Vec<Block> {
    let file = escape_control(file);
    let mut blocks = Vec::new();
    if !campaign.not_found.is_empty() {
        let findings = campaign.not_found.iter().map(Finding::from);
        let names = findings.map(|finding| escape_control(&finding.to_string()).into_owned());
        let list = format_truncated_list(names, MAX_LISTED);
        blocks.push(Block::Paragraph(format!(
            "Accepted, but not found: {list}. Remove what is fixed from {file}, so that a \
             regression fails."
        )));
    }

    let entries = missing_entries(campaign);
    if !entries.is_empty() && !file.is_empty() && !campaign.void {
        blocks.push(Block::Paragraph(format!(
            "To accept a finding until it is fixed, add its lines to {file}, with a reason:"
        )));
        let tables = Vec::from_iter(entries.iter().map(AcceptedFinding::to_lines));
        blocks.push(Block::Code(tables.join(&String::new())));
    }
    blocks
}

/// Returns entries for the first findings that have none. They name the program or the workload
/// only if the campaign has several.
fn missing_entries(campaign: &CampaignDocument) -> Vec<AcceptedFinding> {
    let cells = campaign.cells.iter().map(|result| &result.cell);
    let programs = BTreeSet::from_iter(cells.clone().map(|cell| &cell.program));
    let workloads = BTreeSet::from_iter(cells.map(|cell| &cell.workload));

    let mut entries = Vec::new();
    // A baseline that fails usually shows a mistake in the scenario.
    for result in campaign
        .cells
        .iter()
        .filter(|result| !result.baseline_failed)
    {
        for failure in &result.failures {
            let entry = AcceptedFinding {
                program: (programs.len() > 1).then(|| result.cell.program.clone()),
                workload: (workloads.len() > 1).then(|| result.cell.workload.clone()),
                ..failure.finding.to_accepted()
            };
            let is_missing = failure.is_conclusive() && failure.accepted.is_none();
            if is_missing && entries.len() < MAX_LISTED && !entries.contains(&entry) {
                entries.push(entry);
            }
        }
    }
    entries
}
