//! The pages of `splitbrain serve` that list results: the overview, the runs, the batches, and the
//! history of one campaign. All state is in the URL, so every view can be bookmarked.

mod entries;
mod query;

use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use checker::formatting::pluralize;
use maud::{Markup, html};

use super::chart::{Bar, BarChart, verdict_colour};
use super::layout::command_block;
use super::page::HtmlPage;
use super::table::{Controls, table, table_script};
use crate::store::{BatchKind, IndexedBatch, IndexedNames, RunPage, SortKey, format_time};
use entries::{batch_table, campaign_card, run_row};
pub use query::DashboardQuery;
use query::RUNS_PER_PAGE;

/// Number of batches on the overview, and of campaign names with a card.
const MAX_RECENT: usize = 9;
/// Number of campaigns in the chart of a history.
const MAX_CHART_HISTORY: usize = 60;
/// Number of rows in a full table of batches.
const MAX_BATCHES: usize = 1000;
/// The order of the verdicts in tiles and charts.
const WORST_FIRST: [Verdict; 3] = [Verdict::Invalid, Verdict::Unknown, Verdict::Valid];

/// The contents of a dashboard page.
#[derive(Debug)]
pub struct Dashboard {
    /// The view and the filters.
    pub query: DashboardQuery,
    /// The runs that match `query`.
    pub runs: RunPage,
    /// All campaigns, classes and grades, newest first.
    pub batches: Vec<IndexedBatch>,
    /// The names of all workloads and all kinds of anomalies.
    pub names: IndexedNames,
    /// Whether the index is still being updated, so that results may be missing.
    pub is_indexing: bool,
}

impl Dashboard {
    /// Returns the page. Its links are relative to the server's front page.
    #[must_use]
    pub fn to_page(&self) -> HtmlPage {
        let query = &self.query;
        let body = html! {
            div.text.broad {
                @if self.is_indexing {
                    p.notice { "Reading the results. Some may still be missing." }
                }
                @if !query.campaign.is_empty() {
                    (self.history(&query.campaign))
                } @else if query.view == "results" {
                    h1 { "Campaigns, classes and grades" }
                    (batch_table(self.batches.iter().take(MAX_BATCHES), Controls::SortAndSearch))
                } @else if query.view == "runs" {
                    h1 {
                        "Runs"
                        @if !query.within.is_empty() { " in " (query.within) }
                    }
                    (self.verdict_tiles())
                    (self.run_list())
                } @else if self.batches.is_empty() && self.runs.total == 0 {
                    (getting_started())
                } @else {
                    (self.overview())
                }
            }
            (table_script())
        };
        HtmlPage::new("Splitbrain", body)
    }

    fn overview(&self) -> Markup {
        let mut names: Vec<&str> = Vec::new();
        let mut by_name: BTreeMap<&str, Vec<&IndexedBatch>> = BTreeMap::new();
        for batch in self.campaigns() {
            let history = by_name.entry(&batch.name).or_default();
            if history.is_empty() {
                names.push(&batch.name);
            }
            history.push(batch);
        }
        html! {
            h1 { "Results" }
            (self.verdict_tiles())
            div.charts.triple {
                @for name in names.iter().take(MAX_RECENT) { (campaign_card(&by_name[name])) }
            }
            @if !self.batches.is_empty() {
                h2 { "Campaigns, classes and grades" }
                (batch_table(self.batches.iter().take(MAX_RECENT), Controls::Sort))
            }
            @if self.batches.len() > MAX_RECENT {
                p { a href="?view=results" { "Show all " (self.batches.len()) } }
            }
            h2 { "Runs" }
            (self.run_list())
        }
    }

    /// Returns the readable campaigns that are not shards, newest first.
    fn campaigns(&self) -> impl Iterator<Item = &IndexedBatch> {
        self.batches.iter().filter(|batch| {
            batch.kind == BatchKind::Campaign && batch.verdict.is_some() && batch.shard.is_none()
        })
    }

    fn history(&self, name: &str) -> Markup {
        let campaigns: Vec<&IndexedBatch> = self
            .campaigns()
            .filter(|batch| batch.name == name)
            .collect();

        // Failures are at the bottom of each bar, where they are easiest to compare.
        let layers = WORST_FIRST.map(|verdict| (verdict.label(), verdict_colour(verdict)));
        let mut bars = Vec::new();
        for campaign in campaigns.iter().take(MAX_CHART_HISTORY).rev() {
            let counts = WORST_FIRST.map(|verdict| campaign.counts[verdict as usize]);
            bars.push(Bar {
                label: format_time(campaign.time_ms, "%b %-d"),
                counts: counts.to_vec(),
            });
        }
        let chart = BarChart {
            title: "Runs in each campaign",
            x_label: "date",
            y_label: "runs",
            layers: &layers,
            bars,
        };

        html! {
            h1 { "History of " (name) }
            (chart.render())
            (batch_table(campaigns.into_iter().take(MAX_BATCHES), Controls::SortAndSearch))
        }
    }

    /// Renders the number of runs with each verdict, as links that filter by it.
    fn verdict_tiles(&self) -> Markup {
        let counts = self.runs.counts;
        html! {
            div.tiles {
                (self.verdict_tile("", "runs", counts.iter().sum()))
                @for verdict in WORST_FIRST {
                    (self.verdict_tile(verdict.as_str(), verdict.label(), counts[verdict as usize]))
                }
            }
        }
    }

    /// Renders a link to the runs with `verdict`, or to all runs if it is empty.
    fn verdict_tile(&self, verdict: &str, label: &str, count: u64) -> Markup {
        let target = DashboardQuery {
            verdict: verdict.to_owned(),
            ..self.query.clone()
        };
        let is_current = !verdict.is_empty() && self.query.verdict == verdict;
        let class = if count > 0 { verdict } else { "" };

        html! {
            a href=(target.page_url(0)) aria-current=[is_current.then_some("true")] {
                b class=(class) { (count) } (label)
            }
        }
    }

    fn run_list(&self) -> Markup {
        let head = ["run", "result", "program", "time", "anomalies"];
        let sort_keys = [
            SortKey::Workload,
            SortKey::Verdict,
            SortKey::Program,
            SortKey::Time,
            SortKey::Anomalies,
        ];
        let links = sort_keys.map(|key| self.query.sort_link(key));
        let rows: Vec<_> = self.runs.runs.iter().map(run_row).collect();

        html! {
            (self.filter_form())
            (table("Runs", &head, Controls::Links(&links), &rows))
            (self.pagination())
        }
    }

    /// Renders the links to the adjacent pages of runs, and the range of this page.
    fn pagination(&self) -> Markup {
        let query = &self.query;
        let total = self.runs.total;
        let skipped = u64::from(query.page) * u64::from(RUNS_PER_PAGE);
        let last = skipped + self.runs.runs.len() as u64;

        html! {
            p.names {
                @if query.page > 0 { a href=(query.page_url(query.page - 1)) { "Previous" } }
                @if last < total { a href=(query.page_url(query.page + 1)) { "Next" } }
                span.soft {
                    @if self.runs.runs.is_empty() {
                        "No runs match."
                    } @else {
                        (skipped + 1) " to " (last) " of " (pluralize(total, "run"))
                    }
                }
            }
        }
    }

    fn filter_form(&self) -> Markup {
        let query = &self.query;
        html! {
            form.filters role="search" autocomplete="off" {
                input type="hidden" name="view" value="runs";
                input type="hidden" name="verdict" value=(query.verdict);
                input type="hidden" name="within" value=(query.within);
                input type="hidden" name="sort" value=(<&str>::from(query.sort));
                input type="hidden" name="ascending" value=(query.ascending);
                input type="search" name="q" value=(query.q)
                    placeholder="Search" aria-label="Search runs";
                (dropdown("workload", "all workloads", &query.workload, &self.names.workloads))
                (dropdown("anomaly", "all anomalies", &query.anomaly, &self.names.anomalies))
                button { "Search" }
            }
        }
    }
}

fn getting_started() -> Markup {
    html! {
        h1 { "No results yet" }
        p { "Tests, grades and campaigns appear here as they run. To try one:" }
        (command_block("splitbrain test -w echo --bin splitbrain -- node echo"))
    }
}

/// Renders a filter that submits its form when it changes. `any_label` stands for no filter.
fn dropdown(name: &str, any_label: &str, current: &str, choices: &BTreeSet<String>) -> Markup {
    html! {
        select name=(name) aria-label=(name) onchange="form.submit()" {
            option value="" { (any_label) }
            @for choice in choices { option selected[choice == current] { (choice) } }
        }
    }
}
