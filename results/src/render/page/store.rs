//! The first page of `serve`.

use checker::Verdict;
use maud::html;

use super::frame::{Links, badge, page, table};
use crate::quote::{beginning, shorten};
use crate::render::text::counted;
use crate::store::Listed;

const VERDICTS: [Verdict; 3] = [Verdict::Invalid, Verdict::Unknown, Verdict::Valid];

/// The newest runs of a store, of `count` in all, and its gradings and campaigns: each with its
/// path, and with how much of how much is done if it is under way.
#[must_use]
pub fn store_page(groups: &[(String, Option<[usize; 2]>)], runs: &[Listed], count: u32) -> String {
    let links = Links::default();
    let groups = groups.iter().map(|(path, progress)| {
        html! {
            th scope="row" { a href=(links.to(path)) { (path) } }
            td {
                @if let Some([done, all]) = progress {
                    label { progress value=(done) max=(all) {} " " (done) " of " (all) }
                } @else { "finished" }
            }
        }
    });
    let rows = runs.iter().rev().map(|run| {
        let verdict = VERDICTS.into_iter().find(|one| one.word() == run.verdict);
        html! {
            th scope="row" {
                @if run.seed.is_empty() { "unfinished" }
                @else {
                    a href=(links.to(&run.path)) {
                        (run.workload) ", seed " (crate::seed::display(&run.seed))
                    }
                }
            }
            td { (shorten(&run.program, 60)) }
            td { (badge(verdict.unwrap_or(Verdict::Unknown))) }
            td.wide.soft { (beginning(&run.summary, 140)) }
        }
    });
    let body = html! {
        div.text {
            p.about { span { "Splitbrain" } }
            h1 { (counted(count.into(), "run")) }
            nav.names aria-label="Filter" {
                a href="/" { "all" }
                @for one in VERDICTS { " " a href={ "/?" (one.word()) } { (one.label()) } }
            }
            (table("Campaigns and graded suites", &["directory", "progress"], groups))
            (table("Recent runs", &["run", "program", "result", "summary"], rows))
        }
    };
    page("Splitbrain", &body)
}
