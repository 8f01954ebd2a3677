//! The HTML report of a campaign. Its size depends on the number of cells, not on the number of
//! runs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use checker::formatting::pluralize;
use maud::{Markup, html};

use super::blocks::render_blocks;
use super::layout::{
    LinkBase, headline, render_code_spans, running_headline, split_first_sentence,
};
use super::page::HtmlPage;
use super::table::{Cell, table_script, titled_table};
use crate::campaign::{CampaignDocument, CellResult, Changes, Records};
use crate::progress::Progress;
use crate::render::blocks::campaign::{blocks, running_blocks};

/// The number of rows in the tables of slowest runs and flakiest cells.
const MAX_RANKED_ROWS: usize = 5;

/// Renders the HTML report of a campaign, with the `changes` since the previous one if there is
/// one.
#[must_use]
pub fn campaign_page(
    campaign: &CampaignDocument,
    records: &Records,
    changes: Option<&Changes>,
    links: &LinkBase,
) -> HtmlPage {
    let about = about(campaign, records);
    let (_, notice) = split_first_sentence(&campaign.summary);

    let body = html! {
        div.text {
            (headline(&about, campaign.verdict, &campaign.summary))
            @if !notice.is_empty() { p.notice { (render_code_spans(notice)) } }
            (run_count_tiles(&campaign.cells))
            p.prose { (campaign.coverage.describe().join(" ")) }
            (render_blocks(&blocks(campaign, &records.manifest, changes), links))
            (fault_matrix(records))
            (flaky_cells_table(campaign))
            (slowest_runs_table(records))
            (control_table(campaign))
        }
        (table_script())
    };
    let title = format!("{}: {}", campaign.verdict.label(), campaign.name);
    HtmlPage::new(title, body)
}

/// Renders the page of a campaign that is still running.
#[must_use]
pub fn running_campaign_page(
    campaign: &CampaignDocument,
    records: &Records,
    links: &LinkBase,
) -> HtmlPage {
    let progress = Progress::of_campaign(records).to_string();
    let body = html! {
        div.text {
            (running_headline(&about(campaign, records), &progress))
            (run_count_tiles(&campaign.cells))
            (render_blocks(&running_blocks(campaign, records.manifest.budget.is_some()), links))
            (fault_matrix(records))
        }
        (table_script())
    };
    HtmlPage::new(format!("Running: {}", campaign.name), body)
}

fn about(campaign: &CampaignDocument, records: &Records) -> [String; 3] {
    let programs = BTreeSet::from_iter(campaign.cells.iter().map(|result| &result.cell.program));
    [
        campaign.name.clone(),
        records.manifest.origin.to_string(),
        pluralize(programs.len(), "program"),
    ]
}

/// Renders the number of runs with each outcome, as a row of large numbers.
fn run_count_tiles(cells: &[CellResult]) -> Markup {
    let runs: usize = cells.iter().map(|cell| cell.runs).sum();
    let failed: usize = cells.iter().map(|cell| cell.invalid).sum();
    let unknown: usize = cells.iter().map(|cell| cell.unknown + cell.untested).sum();
    let flaky: usize = cells.iter().map(|cell| cell.flaky).sum();

    let failed_class = if failed > 0 { "invalid" } else { "soft" };
    let unknown_class = if unknown > 0 { "unknown" } else { "soft" };
    html! {
        div.tiles {
            div { b.valid { (runs - failed - unknown) } "passed" }
            div { b class=(failed_class) { (failed) } "failed" }
            div { b class=(unknown_class) { (unknown) } "inconclusive" }
            div { b.soft { (flaky) } "flaky" }
        }
    }
}

/// Renders the result of each self-check.
fn control_table(campaign: &CampaignDocument) -> Markup {
    let mut rows = Vec::new();
    for control in &campaign.controls {
        let expected = if control.must_fail { "FAIL" } else { "PASS" };
        let as_expected = match control.behaves {
            Some(true) => "yes",
            Some(false) => "no",
            None => "undecided",
        };
        rows.push(vec![
            Cell::new(&control.program),
            Cell::new(&control.workload),
            Cell::new(expected),
            Cell::new(as_expected),
        ]);
    }

    let head = ["program", "workload", "expected", "as expected"];
    html! {
        (titled_table("Self-checks", &head, &rows))
        @if let Some(text) = campaign.describe_controls() { p.prose { (text) } }
    }
}

/// The share of some runs that failed.
#[derive(Default)]
struct FailureRate {
    failed: u32,
    total: u32,
}

impl FailureRate {
    fn add(&mut self, verdict: Verdict) {
        self.total += 1;
        if verdict == Verdict::Invalid {
            self.failed += 1;
        }
    }

    fn render(&self) -> Markup {
        let percent = (100 * self.failed).div_ceil(self.total);
        html! {
            span.rate style={ "--rate:" (percent) } {
                b { (percent) "%" } " " (self.failed) "/" (self.total)
            }
        }
    }
}

/// Renders a table of failure rates by program, workload and fault that took effect.
fn fault_matrix(records: &Records) -> Markup {
    // This key sorts before the name of every fault.
    const NO_FAULT: &str = "";

    let mut by_program: BTreeMap<_, BTreeMap<&str, FailureRate>> = BTreeMap::new();
    for (cell, run) in records.non_control_runs() {
        let rates = by_program
            .entry((&cell.program, &cell.workload))
            .or_default();
        if run.effective_faults().is_empty() {
            rates.entry(NO_FAULT).or_default().add(run.verdict);
        }
        for fault in run.effective_faults() {
            rates.entry(fault).or_default().add(run.verdict);
        }
    }

    let mut faults: BTreeSet<&str> = BTreeSet::new();
    for rates in by_program.values() {
        faults.extend(rates.keys());
    }
    let mut head = vec!["program", "workload"];
    for &fault in &faults {
        head.push(if fault == NO_FAULT { "no fault" } else { fault });
    }

    let mut rows = Vec::new();
    for ((program, workload), rates) in &by_program {
        let mut row = vec![Cell::new(program), Cell::new(workload)];
        for fault in &faults {
            let content = match rates.get(fault) {
                Some(rate) => rate.render(),
                None => html! { span.soft { "not run" } },
            };
            row.push(Cell::new(content));
        }
        rows.push(row);
    }
    titled_table("Failure rate by fault", &head, &rows)
}

/// Renders the cells with the largest share of flaky runs.
fn flaky_cells_table(campaign: &CampaignDocument) -> Markup {
    let mut results: Vec<&CellResult> = campaign
        .cells
        .iter()
        .filter(|result| result.flaky > 0)
        .collect();
    results.sort_by_key(|result| Reverse(1000 * result.flaky / result.runs));

    let mut rows = Vec::new();
    for result in results.iter().take(MAX_RANKED_ROWS) {
        let share = format!("{} of {}", result.flaky, result.invalid);
        rows.push(vec![
            Cell::new(&result.cell.program),
            Cell::new(result.cell.label()),
            Cell::number(share, result.flaky),
        ]);
    }

    let head = ["program", "workload", "not reproduced on retry"];
    titled_table("Flaky failures", &head, &rows)
}

/// Renders the runs that took the most wall-clock time.
fn slowest_runs_table(records: &Records) -> Markup {
    let mut runs: Vec<_> = records.non_control_runs().collect();
    runs.sort_by_key(|(_, run)| Reverse(run.wall_ms));

    let mut rows = Vec::new();
    for (cell, run) in runs.iter().take(MAX_RANKED_ROWS) {
        rows.push(vec![
            Cell::new(&cell.program),
            Cell::new(cell.label()),
            Cell::new(crate::seed::display(&run.seed)),
            Cell::new(run.faults.join(", ")),
            Cell::number(format!("{} ms", run.wall_ms), run.wall_ms),
        ]);
    }

    let head = ["program", "workload", "seed", "faults", "time"];
    titled_table("Slowest runs", &head, &rows)
}
