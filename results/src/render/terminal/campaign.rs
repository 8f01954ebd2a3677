//! The terminal report of a campaign.

use super::blocks::render_blocks;
use super::style::Style;
use super::text::{footer_line, join_sections, wrap_to_terminal};
use crate::campaign::{CampaignDir, CampaignDocument, Manifest};
use crate::render::blocks::campaign::blocks;

/// Renders a campaign: each finding with an example, the changes since the previous
/// campaign, a row per cell, and the verdict. Reads the changes from `dir`.
#[must_use]
pub fn campaign_report(
    campaign: &CampaignDocument,
    manifest: &Manifest,
    dir: CampaignDir<'_>,
    style: Style,
) -> String {
    let blocks = blocks(campaign, manifest, dir.read_changes().as_ref());
    let lines = campaign.coverage.describe();
    let coverage: String = lines
        .iter()
        .map(|line| wrap_to_terminal(line, style))
        .collect();
    let started = footer_line("Started:", &manifest.origin.to_string(), style);
    join_sections(vec![
        render_blocks(&blocks, dir.0, style),
        render_verdict(campaign, style) + &coverage + &started,
    ])
}

/// Renders the verdict, the summary and what the self-checks have shown.
fn render_verdict(campaign: &CampaignDocument, style: Style) -> String {
    let mut text = format!("{}: {}", campaign.verdict.label(), campaign.summary);
    if let Some(sentences) = campaign.describe_controls() {
        text += &format!(" {sentences}");
    }
    wrap_to_terminal(&text, style)
}
