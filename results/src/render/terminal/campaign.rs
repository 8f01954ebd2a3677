//! The terminal report of a campaign.

use super::blocks::render_blocks;
use super::style::Style;
use super::text::{footer_line, join_sections, wrap_to_terminal};
use crate::campaign::{CampaignDir, CampaignDocument, Origin};
use crate::render::blocks::campaign::blocks;

/// Renders a campaign: each kind of anomaly with an example, the changes since the previous
/// campaign, a row per cell, and the verdict. Reads the changes from `dir`.
#[must_use]
pub fn campaign_report(
    campaign: &CampaignDocument,
    origin: &Origin,
    dir: CampaignDir<'_>,
    style: Style,
) -> String {
    let blocks = blocks(campaign, dir.read_changes().as_ref());
    let lines = campaign.coverage.describe();
    let coverage: String = lines
        .iter()
        .map(|line| wrap_to_terminal(line, style))
        .collect();
    let started = footer_line("Started:", &origin.to_string(), style);
    join_sections(vec![
        render_blocks(&blocks, dir.0, style),
        render_verdict(campaign, style) + &coverage + &started,
    ])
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
