//! The HTML report of a campaign. Its size depends on the number of cells, not on the number of
//! runs.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use checker::formatting::pluralize;
use maud::{Markup, html};

use super::layout::{LinkBase, badge, headline, page, render_code_spans, table};
use crate::campaign::{CampaignDocument, CellResult, RUNS_DIR, Records};

/// The number of rows in the tables of slowest runs and flakiest cells.
const MAX_RANKED_ROWS: usize = 5;

/// Renders the HTML report of a campaign. If `previous` is given, also lists the failures that are
/// new since then.
#[must_use]
pub fn campaign_page(
    campaign: &CampaignDocument,
    records: &Records,
    previous: Option<&CampaignDocument>,
    links: &LinkBase,
) -> String {
    let programs: BTreeSet<&String> = campaign.cells.iter().map(|one| &one.cell.program).collect();
    let about = [campaign.name.clone(), pluralize(programs.len(), "program")];
    let cells = campaign.cells.iter().map(|one| {
        html! {
            (cell_columns(one))
            td { (badge(one.verdict)) }
            td.number { (one.invalid) " / " (one.runs) }
            td.wide {
                (one.note())
                @for failure in &one.failures {
                    div.soft {
                        a href=(links.report_url(format!("{RUNS_DIR}/{}", failure.id))) {
                            "seed " (crate::seed::display(&failure.seed))
                        }
                        " " (render_code_spans(&failure.summary))
                    }
                }
            }
        }
    });
    let controls = campaign.controls.iter().map(|control| {
        html! {
            th scope="row" { (control.program) }
            td { (control.workload) }
            td { @if control.must_fail { "FAIL" } @else { "PASS" } }
            td { (control.behaves.map_or("undecided", |did| if did { "yes" } else { "no" })) }
        }
    });
    let body = html! {
        div.text {
            (headline(&about, campaign.verdict, &campaign.summary))
            @if let Some(previous) = previous { (new_failures(campaign, previous, links)) }
            (fault_matrix(records))
            (table("Programs", &["program", "workload", "result", "failed", "first failures"], cells))
            (flaky_and_slow_tables(campaign, records))
            (table("Self-checks", &["program", "workload", "expected", "as expected"], controls))
        }
    };
    page(
        &format!("{}: {}", campaign.verdict.label(), campaign.name),
        &body,
    )
}

fn cell_columns(one: &CellResult) -> Markup {
    html! { th scope="row" { (one.cell.program) } td { (one.cell.label()) } }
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
        html! {
            th scope="row" { (workload) }
            @for fault in &faults {
                @if let Some([failed, all]) = row.get(fault) {
                    @let percent = (100 * failed).div_ceil(*all);
                    td.rate style={ "--rate:" (percent) } {
                        b { (percent) "%" } br; (failed) " of " (all)
                    }
                } @else { td.soft { "not run" } }
            }
        }
    });
    table("Failure rate by fault", &head, rows)
}

fn new_failures(
    campaign: &CampaignDocument,
    previous: &CampaignDocument,
    links: &LinkBase,
) -> Markup {
    let key = |one: &CellResult, cause: &str| {
        (one.cell.program.clone(), one.cell.label(), cause.to_owned())
    };
    let known: BTreeSet<_> = previous
        .cells
        .iter()
        .flat_map(|one| {
            one.failures
                .iter()
                .map(move |failure| key(one, &failure.cause))
        })
        .collect();
    let all = campaign
        .cells
        .iter()
        .flat_map(|one| one.failures.iter().map(move |failure| (one, failure)));
    let rows = all
        .filter(|(one, failure)| !known.contains(&key(one, &failure.cause)))
        .map(|(one, failure)| {
            html! {
                (cell_columns(one))
                td { a href=(links.report_url(format!("{RUNS_DIR}/{}", failure.id))) { (failure.cause) } }
            }
        });
    match rows.clone().next() {
        Some(_) => table(
            "New failures since the previous campaign",
            &["program", "workload", "cause"],
            rows,
        ),
        None => html! { p { "No new failures since the previous campaign." } },
    }
}

fn flaky_and_slow_tables(campaign: &CampaignDocument, records: &Records) -> Markup {
    let mut flaky: Vec<&CellResult> = campaign.cells.iter().filter(|one| one.flaky > 0).collect();
    flaky.sort_by_key(|one| Reverse(1000 * one.flaky / one.runs));
    let flaky = flaky.iter().take(MAX_RANKED_ROWS).map(|one| {
        html! {
            (cell_columns(one)) td.number { (one.flaky) " of " (one.invalid) }
        }
    });
    let mut slow: Vec<_> = records.non_control_runs().collect();
    slow.sort_by_key(|(_, run)| Reverse(run.wall_ms));
    let slow = slow.iter().take(MAX_RANKED_ROWS).map(|(cell, run)| {
        html! {
            th scope="row" { (cell.program) }
            td { (cell.label()) }
            td { (crate::seed::display(&run.seed)) }
            td { (run.faults.join(", ")) }
            td.number { (run.wall_ms) " ms" }
        }
    });
    html! {
        (table("Flaky failures", &["program", "workload", "not reproduced on retry"], flaky))
        (table("Slowest runs", &["program", "workload", "seed", "faults", "time"], slow))
    }
}
