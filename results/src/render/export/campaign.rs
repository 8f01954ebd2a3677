//! The findings of a campaign and its tables of roles and faults, in Markdown.

use checker::formatting::format_list;

use super::text::{code_block, escape_markdown};
use crate::campaign::{
    AnomalyCount, CampaignDir, CampaignDocument, CellResult, FaultRow, InjectionOutcome, Trigger,
};
use crate::run_dir::replay_command;

/// Returns the sections that follow the table of cells.
pub(super) fn markdown_sections(campaign: &CampaignDocument, dir: CampaignDir<'_>) -> Vec<String> {
    let mut sections = vec![format!("\n{}\n", campaign.coverage.describe().join(" "))];
    sections.extend(campaign.anomalies.iter().map(finding));
    for result in &campaign.cells {
        if !result.fault_table.is_empty() {
            sections.push(fault_table(result, dir));
        }
    }
    sections
}

fn finding(anomaly: &AnomalyCount) -> String {
    let mut text = format!(
        "\n- **{}** ({}): {}",
        escape_markdown(&anomaly.key.to_string()),
        anomaly.category.label(),
        escape_markdown(&anomaly.example.summary)
    );
    let triggers = Vec::from_iter(anomaly.triggers.iter().map(Trigger::describe));
    if !triggers.is_empty() {
        text += &format!(" Fails with {}.", escape_markdown(&format_list(&triggers)));
    }
    text + "\n"
}

fn fault_table(result: &CellResult, dir: CampaignDir<'_>) -> String {
    let mut text = format!(
        "\n### {}\n\n| {} |\n|{}\n",
        escape_markdown(&result.fault_table_title()),
        FaultRow::HEAD.join(" | "),
        "---|".repeat(FaultRow::HEAD.len())
    );

    let mut footnotes = Vec::new();
    for row in &result.fault_table {
        text += &format!(
            "| {} | {} |",
            escape_markdown(&row.role),
            escape_markdown(&row.fault)
        );
        for column in row.columns() {
            text += &match column {
                Some(entry) if entry.outcome > InjectionOutcome::Passed => {
                    let mark = format!("[{}]", footnotes.len() + 1);
                    footnotes.push(format!(
                        "{mark} {}",
                        replay_command(&dir.run_path(&entry.id))
                    ));
                    format!(" **{}** {mark} |", entry.label())
                }
                Some(entry) => format!(" {} |", entry.label()),
                None => " |".to_owned(),
            };
        }
        text.push('\n');
    }
    text + "\n" + &code_block(footnotes.iter().map(String::as_str))
}
