//! The first page of `serve`.

use maud::html;

use super::frame::{Links, page, table};
use crate::quote::{beginning, shorten};
use crate::store::Listed;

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
                } @else { "ended" }
            }
        }
    });
    let rows = runs.iter().rev().map(|run| {
        html! {
            th scope="row" {
                @if run.seed.is_empty() { "unfinished" }
                @else { a href=(links.to(&run.path)) { (run.workload) ", seed " (run.seed) } }
            }
            td { (shorten(&run.program, 60)) }
            td { span class={ "badge " (run.verdict) } { (run.verdict) } }
            td.wide.soft { (beginning(&run.summary, 140)) }
        }
    });
    let body = html! {
        div.text {
            p.about { span { "Splitbrain" } }
            h1 { (count) " runs" }
            nav.names aria-label="Filter" {
                a href="/" { "all" }
                @for word in ["invalid", "unknown", "valid"] { " " a href={ "/?" (word) } { (word) } }
            }
            (table("Campaigns and gradings", &["directory", "progress"], groups))
            (table("Newest runs", &["run", "program", "result", "why"], rows))
        }
    };
    page("Splitbrain", &body)
}
