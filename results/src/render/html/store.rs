//! The index page of `splitbrain serve`.

use checker::Verdict;
use checker::formatting::pluralize;
use maud::html;

use super::layout::{LinkBase, badge, page, table};
use crate::quote::{escape_and_truncate_end, escape_and_truncate_middle};
use crate::store::IndexedRun;

const VERDICTS: [Verdict; 3] = [Verdict::Invalid, Verdict::Unknown, Verdict::Valid];

/// Renders the index page of a store. `groups` lists the paths of campaigns and graded suites, with
/// `[done, total]` for those still running. `runs` holds the most recent runs, oldest first, and
/// `count` is the total number of runs.
#[must_use]
pub fn store_page(
    groups: &[(String, Option<[usize; 2]>)],
    runs: &[IndexedRun],
    count: u32,
) -> String {
    let links = LinkBase::default();
    let groups = groups.iter().map(|(path, progress)| {
        html! {
            th scope="row" { a href=(links.report_url(path)) { (path) } }
            td {
                @if let Some([done, all]) = progress {
                    label { progress value=(done) max=(all) {} " " (done) " of " (all) }
                } @else { "finished" }
            }
        }
    });
    let rows = runs.iter().rev().map(|run| {
        let verdict = VERDICTS.into_iter().find(|one| one.as_str() == run.verdict);
        html! {
            th scope="row" {
                @if run.seed.is_empty() { "unfinished" }
                @else {
                    a href=(links.report_url(&run.path)) {
                        (run.workload) ", seed " (crate::seed::display(&run.seed))
                    }
                }
            }
            td { (escape_and_truncate_middle(&run.program, 60)) }
            td { (badge(verdict.unwrap_or(Verdict::Unknown))) }
            td.wide.soft { (escape_and_truncate_end(&run.summary, 140)) }
        }
    });
    let body = html! {
        div.text {
            p.about { span { "Splitbrain" } }
            h1 { (pluralize(count, "run")) }
            nav.names aria-label="Filter" {
                a href="/" { "all" }
                @for one in VERDICTS { " " a href={ "/?" (one.as_str()) } { (one.label()) } }
            }
            (table("Campaigns and graded suites", &["directory", "progress"], groups))
            (table("Recent runs", &["run", "program", "result", "summary"], rows))
        }
    };
    page("Splitbrain", &body)
}
