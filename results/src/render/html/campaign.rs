//! The HTML report of a campaign. Its size depends on the number of cells, not on the number of
//! runs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use checker::formatting::pluralize;
use maud::{Markup, html};

use super::layout::{LinkBase, badge, encode, headline, page, render_code_spans, tiles};
use super::table::{Cell, table_script, titled_table};
use crate::campaign::{
    CampaignDocument, Category, CellResult, ChangeStatus, Changes, RUNS_DIR, Records,
};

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
) -> String {
    let programs: BTreeSet<&String> = campaign.cells.iter().map(|one| &one.cell.program).collect();
    let about = [
        campaign.name.clone(),
        records.manifest.origin.to_string(),
        pluralize(programs.len(), "program"),
    ];
    let sum = |count: fn(&CellResult) -> usize| campaign.cells.iter().map(count).sum::<usize>();
    let (failed, unknown) = (sum(|it| it.invalid), sum(|it| it.unknown + it.untested));
    let figures = [
        (
            (sum(|it| it.runs) - failed - unknown).to_string(),
            "passed",
            "valid",
        ),
        (
            failed.to_string(),
            "failed",
            if failed > 0 { "invalid" } else { "soft" },
        ),
        (
            unknown.to_string(),
            "inconclusive",
            if unknown > 0 { "unknown" } else { "soft" },
        ),
        (sum(|it| it.flaky).to_string(), "flaky", "soft"),
    ];
    let controls = campaign.controls.iter().map(|control| {
        vec![
            Cell::new(&control.program),
            Cell::new(&control.workload),
            Cell::new(if control.must_fail { "FAIL" } else { "PASS" }),
            Cell::new(
                control
                    .behaves
                    .map_or("undecided", |did| if did { "yes" } else { "no" }),
            ),
        ]
    });
    let (headline, rest) = headline(&about, campaign.verdict, &campaign.summary);
    let body = html! {
        div.text {
            (headline)
            @if !rest.is_empty() { p.notice { (render_code_spans(rest)) } }
            (tiles(&figures))
            (anomaly_table(campaign, links))
            @if let Some(changes) = changes { (changes_section(changes)) }
            (cell_table(campaign, links))
            (fault_matrix(records))
            (flaky_and_slow_tables(campaign, records))
            (titled_table("Self-checks", &["program", "workload", "expected", "as expected"], controls))
        }
        (table_script())
    };
    page(
        &format!("{}: {}", campaign.verdict.label(), campaign.name),
        &body,
    )
}

/// Returns the URL that opens the run `id` at its first anomaly of the given kind.
fn anomaly_url(links: &LinkBase, id: &str, kind: &str) -> String {
    format!(
        "{}#{}",
        links.report_url(format!("{RUNS_DIR}/{id}")),
        encode(kind)
    )
}

fn anomaly_table(campaign: &CampaignDocument, links: &LinkBase) -> Markup {
    let rows = campaign.anomalies.iter().map(|anomaly| {
        let (example, category) = (&anomaly.example, anomaly.category);
        let class = if category == Category::Safety { "invalid" } else { "unknown" };
        let description = html! {
            a href=(anomaly_url(links, &example.id, &anomaly.kind)) {
                (example.program) ", " (example.workload) ", seed " (crate::seed::display(&example.seed))
            }
            div.soft { (render_code_spans(&example.summary)) }
            @if let Some(note) = anomaly.common_faults_note() { div.soft { (note) } }
        };
        vec![
            Cell::number(&anomaly.kind, 0),
            Cell::number(html! { span class=(class) { (category.label()) } }, category as u8),
            Cell::number(anomaly.runs, anomaly.runs),
            Cell::wide(description),
        ]
    });
    titled_table(
        "Anomalies",
        &["anomaly", "category", "runs", "example"],
        rows,
    )
}

fn changes_section(changes: &Changes) -> Markup {
    let rows = changes.changes.iter().map(|change| {
        let class = match change.status {
            ChangeStatus::New => "invalid",
            ChangeStatus::Fixed => "valid",
            ChangeStatus::StillFailing | ChangeStatus::NotTested => "unknown",
        };
        vec![
            Cell::number(
                html! { span class=(class) { (change.status.label()) } },
                change.status as u8,
            ),
            Cell::new(&change.kind),
            Cell::new(&change.program),
            Cell::new(&change.workload),
            Cell::number(change.runs_before, change.runs_before),
            Cell::number(change.runs_now, change.runs_now),
        ]
    });
    let head = [
        "change",
        "anomaly",
        "program",
        "workload",
        "runs before",
        "runs now",
    ];
    html! { (titled_table("Changes", &head, rows)) p.soft { (changes.summary()) } }
}

fn cell_table(campaign: &CampaignDocument, links: &LinkBase) -> Markup {
    let rows = campaign.cells.iter().map(|one| {
        let examples = html! {
            @for it in &one.failures {
                a href=(anomaly_url(links, &it.id, &it.cause)) { (it.runs) " " (it.cause) } " "
            }
            @if one.flaky + one.untested > 0 || !one.not_done.is_empty() {
                div.soft { (one.note()) }
            }
        };
        vec![
            Cell::new(&one.cell.program),
            Cell::new(one.cell.label()),
            Cell::number(badge(one.verdict), one.verdict as u8),
            Cell::number(format!("{} / {}", one.invalid, one.runs), one.invalid),
            Cell::wide(examples),
        ]
    });
    titled_table(
        "Programs",
        &["program", "workload", "result", "failed", "anomalies"],
        rows,
    )
}

/// Renders a table of failure rates by workload and enabled fault.
fn fault_matrix(records: &Records) -> Markup {
    let mut counts: BTreeMap<&str, BTreeMap<&str, [u32; 2]>> = BTreeMap::new();
    for (cell, run) in records.non_control_runs() {
        let row = counts.entry(&cell.workload).or_default();
        for fault in run
            .faults
            .iter()
            .map(String::as_str)
            .chain(run.faults.is_empty().then_some(""))
        {
            let [failed, all] = row.entry(fault).or_default();
            (*failed, *all) = (
                *failed + u32::from(run.verdict == Verdict::Invalid),
                *all + 1,
            );
        }
    }
    let faults: BTreeSet<&str> = counts.values().flat_map(BTreeMap::keys).copied().collect();
    let names = faults
        .iter()
        .map(|fault| if fault.is_empty() { "no fault" } else { fault });
    let head: Vec<&str> = ["workload"].into_iter().chain(names).collect();
    let rows = counts.iter().map(|(workload, row)| {
        let rates = faults.iter().map(|fault| match row.get(fault) {
            Some([failed, all]) => {
                let percent = (100 * failed).div_ceil(*all);
                let rate = html! {
                    span.rate style={ "--rate:" (percent) } { b { (percent) "%" } " " (failed) "/" (all) }
                };
                Cell::new(rate)
            }
            None => Cell::new(html! { span.soft { "not run" } }),
        });
        [Cell::new(workload)].into_iter().chain(rates).collect()
    });
    titled_table("Failure rate by fault", &head, rows)
}

fn flaky_and_slow_tables(campaign: &CampaignDocument, records: &Records) -> Markup {
    let mut flaky: Vec<&CellResult> = campaign.cells.iter().filter(|one| one.flaky > 0).collect();
    flaky.sort_by_key(|one| Reverse(1000 * one.flaky / one.runs));
    let flaky = flaky.iter().take(MAX_RANKED_ROWS).map(|one| {
        let count = Cell::number(format!("{} of {}", one.flaky, one.invalid), one.flaky);
        vec![
            Cell::new(&one.cell.program),
            Cell::new(one.cell.label()),
            count,
        ]
    });
    let mut slow: Vec<_> = records.non_control_runs().collect();
    slow.sort_by_key(|(_, run)| Reverse(run.wall_ms));
    let slow = slow.iter().take(MAX_RANKED_ROWS).map(|(cell, run)| {
        vec![
            Cell::new(&cell.program),
            Cell::new(cell.label()),
            Cell::new(crate::seed::display(&run.seed)),
            Cell::new(run.faults.join(", ")),
            Cell::number(format!("{} ms", run.wall_ms), run.wall_ms),
        ]
    });
    html! {
        (titled_table("Flaky failures", &["program", "workload", "not reproduced on retry"], flaky))
        (titled_table("Slowest runs", &["program", "workload", "seed", "faults", "time"], slow))
    }
}
