//! The HTML report of a campaign. Its size depends on the number of cells, not on the number of
//! runs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use checker::formatting::pluralize;
use maud::{Markup, html};

use super::layout::{
    LinkBase, badge, encode, headline, page, render_code_spans, split_first_sentence,
};
use super::table::{Cell, table_script, titled_table};
use crate::campaign::{
    CampaignDocument, Category, CellResult, ChangeStatus, Changes, FaultRow, RUNS_DIR, Records,
};
use crate::document::FindingKey;

/// The number of rows in the tables of slowest runs and flakiest cells.
const MAX_RANKED_ROWS: usize = 5;
const MAX_TRIGGERS: usize = 12;

/// Renders the HTML report of a campaign, with the `changes` since the previous one if there is
/// one.
#[must_use]
pub fn campaign_page(
    campaign: &CampaignDocument,
    records: &Records,
    changes: Option<&Changes>,
    links: &LinkBase,
) -> String {
    let mut programs = BTreeSet::new();
    for result in &campaign.cells {
        programs.insert(result.cell.program.as_str());
    }
    let about = [
        campaign.name.clone(),
        records.manifest.origin.to_string(),
        pluralize(programs.len(), "program"),
    ];
    let (_, notice) = split_first_sentence(&campaign.summary);

    let body = html! {
        div.text {
            (headline(&about, campaign.verdict, &campaign.summary))
            @if !notice.is_empty() { p.notice { (render_code_spans(notice)) } }
            (run_count_tiles(&campaign.cells))
            p.prose { (campaign.coverage.describe().join(" ")) }
            (anomaly_table(campaign, links))
            @for result in &campaign.cells { (fault_table(result, links)) }
            @if let Some(changes) = changes { (changes_section(changes)) }
            (cell_table(campaign, links))
            (fault_matrix(records))
            (flaky_cells_table(campaign))
            (slowest_runs_table(records))
            (control_table(campaign))
        }
        (table_script())
    };
    let title = format!("{}: {}", campaign.verdict.label(), campaign.name);
    page(&title, &body)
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
    titled_table("Self-checks", &head, &rows)
}

/// Returns the URL that opens the run `id` at its first anomaly of the given kind.
fn anomaly_url(links: &LinkBase, id: &str, key: &FindingKey) -> String {
    format!(
        "{}#{}",
        links.report_url(format!("{RUNS_DIR}/{id}")),
        encode(&key.to_string())
    )
}

fn anomaly_table(campaign: &CampaignDocument, links: &LinkBase) -> Markup {
    let mut rows = Vec::new();
    for anomaly in &campaign.anomalies {
        let class = if anomaly.category <= Category::FailedTest {
            "invalid"
        } else {
            "unknown"
        };
        let category = html! { span class=(class) { (anomaly.category.label()) } };

        let example = &anomaly.example;
        let description = html! {
            a href=(anomaly_url(links, &example.id, &anomaly.key)) {
                (example.program) ", " (example.workload)
                ", seed " (crate::seed::display(&example.seed))
            }
            div.soft { (render_code_spans(&example.summary)) }
            @for trigger in anomaly.triggers.iter().take(MAX_TRIGGERS) {
                @let url = anomaly_url(links, &trigger.id, &anomaly.key);
                div { "Fails with " a href=(url) { (render_code_spans(&trigger.describe())) } }
            }
            @if let Some(note) = anomaly.describe_consequences() { div.soft { (note) } }
        };

        rows.push(vec![
            if anomaly.key.subject.is_some() {
                Cell::new(anomaly.key.to_string())
            } else {
                Cell::unbroken(&anomaly.key.kind)
            },
            Cell::number(category, anomaly.category as u8),
            Cell::number(anomaly.runs, anomaly.runs),
            Cell::wide(description),
        ]);
    }

    let head = ["anomaly", "category", "runs", "example"];
    titled_table("Anomalies", &head, &rows)
}

/// Renders the table of roles and faults. Each result links to a run.
fn fault_table(result: &CellResult, links: &LinkBase) -> Markup {
    let mut rows = Vec::new();
    for row in &result.fault_table {
        let mut cells = vec![Cell::new(&row.role), Cell::unbroken(&row.fault)];
        for column in row.columns() {
            cells.push(Cell::unbroken(html! {
                @if let Some(entry) = column {
                    @if let Some(verdict) = entry.outcome.severity() {
                        @let url = links.report_url(format!("{RUNS_DIR}/{}", entry.id));
                        a class=(verdict.as_str()) href=(url) { (entry.label()) }
                    } @else {
                        span.soft { (entry.label()) }
                    }
                }
            }));
        }
        rows.push(cells);
    }
    titled_table(&result.fault_table_title(), &FaultRow::HEAD, &rows)
}

fn changes_section(changes: &Changes) -> Markup {
    let mut rows = Vec::new();
    for change in &changes.changes {
        let class = match change.status {
            ChangeStatus::New => "invalid",
            ChangeStatus::Fixed => "valid",
            ChangeStatus::StillFailing | ChangeStatus::NotTested => "unknown",
        };
        let status = html! { span class=(class) { (change.status.label()) } };
        rows.push(vec![
            Cell::number(status, change.status as u8),
            Cell::new(change.key.to_string()),
            Cell::new(&change.program),
            Cell::new(&change.workload),
            Cell::number(change.runs_before, change.runs_before),
            Cell::number(change.runs_now, change.runs_now),
        ]);
    }

    let head = [
        "change",
        "anomaly",
        "program",
        "workload",
        "runs before",
        "runs now",
    ];
    html! {
        (titled_table("Changes", &head, &rows))
        p.soft { (changes.summary()) }
    }
}

fn cell_table(campaign: &CampaignDocument, links: &LinkBase) -> Markup {
    let mut rows = Vec::new();
    for result in &campaign.cells {
        let remarks = result.remarks();
        let examples = html! {
            @for failure in &result.failures {
                @let url = anomaly_url(links, &failure.id, &failure.key);
                a href=(url) { (failure.runs) " " (failure.key) } " "
            }
            @if !remarks.is_empty() { div.soft { (remarks) } }
        };
        let failed = format!("{} / {}", result.invalid, result.runs);
        rows.push(vec![
            Cell::new(&result.cell.program),
            Cell::new(result.cell.label()),
            Cell::number(badge(result.verdict), result.verdict as u8),
            Cell::number(failed, result.invalid),
            Cell::wide(examples),
        ]);
    }

    let head = ["program", "workload", "result", "failed", "anomalies"];
    titled_table("Programs", &head, &rows)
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

/// Renders a table of failure rates by workload and enabled fault.
fn fault_matrix(records: &Records) -> Markup {
    // This key sorts before the name of every fault.
    const NO_FAULT: &str = "";

    let mut by_workload: BTreeMap<&str, BTreeMap<&str, FailureRate>> = BTreeMap::new();
    for (cell, run) in records.non_control_runs() {
        let rates = by_workload.entry(&cell.workload).or_default();
        if run.faults.is_empty() {
            rates.entry(NO_FAULT).or_default().add(run.verdict);
        }
        for fault in &run.faults {
            rates.entry(fault).or_default().add(run.verdict);
        }
    }

    let mut faults: BTreeSet<&str> = BTreeSet::new();
    for rates in by_workload.values() {
        faults.extend(rates.keys());
    }
    let mut head = vec!["workload"];
    for &fault in &faults {
        head.push(if fault == NO_FAULT { "no fault" } else { fault });
    }

    let mut rows = Vec::new();
    for (workload, rates) in &by_workload {
        let mut row = vec![Cell::new(workload)];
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
