//! The pages of `splitbrain serve` that list results: the overview, the runs, the batches, and the
//! history of one campaign. All state is in the URL, so every view can be bookmarked.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use checker::Verdict;
use checker::formatting::pluralize;
use maud::{Markup, html};
use serde::Deserialize;

use super::chart::{Bar, BarChart, verdict_colour};
use super::layout::{LinkBase, badge, encode, page, verdict_bar};
use super::table::{Cell, Controls, SortLink, table, table_script};
use crate::outcome::{STAFF_REPORT_FILE, SUBMISSIONS_DIR};
use crate::quote::{escape_and_truncate_end, escape_and_truncate_middle};
use crate::store::{
    BatchKind, IndexedBatch, IndexedNames, IndexedRun, RunFilter, RunPage, SortKey,
};

const RUNS_PER_PAGE: u32 = 50;
/// Number of batches on the overview, and of campaign names with a card.
const MAX_RECENT: usize = 9;
/// Number of campaigns in a card's history.
const MAX_CARD_HISTORY: usize = 14;
/// Number of campaigns in the chart of a history.
const MAX_CHART_HISTORY: usize = 60;
/// Number of rows in a full table of batches.
const MAX_BATCHES: usize = 1000;
/// The order of the verdicts in tiles and charts.
const WORST_FIRST: [Verdict; 3] = [Verdict::Invalid, Verdict::Unknown, Verdict::Valid];

/// The query string of a dashboard page. Empty strings mean that a parameter is absent.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct DashboardQuery {
    /// `runs`, `results`, or empty for the overview.
    view: String,
    /// The name of the campaign whose history is shown.
    campaign: String,
    q: String,
    verdict: String,
    workload: String,
    anomaly: String,
    within: String,
    sort: SortKey,
    ascending: bool,
    /// The 0-based page number.
    page: u32,
}

impl DashboardQuery {
    /// Returns the URL of the list of the runs below the directory `path`.
    #[must_use]
    pub fn runs_url(path: &str) -> String {
        format!("/?view=runs&within={}", encode(path))
    }

    /// Returns the URL of the history of the campaign `name`.
    #[must_use]
    pub fn history_url(name: &str) -> String {
        format!("/?campaign={}", encode(name))
    }

    /// Returns the filter for the runs on this page.
    #[must_use]
    pub fn to_filter(&self) -> RunFilter {
        RunFilter {
            since_s: i64::MIN,
            text: non_empty(self.q.trim()),
            verdict: non_empty(self.verdict.trim()),
            workload: non_empty(self.workload.trim()),
            cause: non_empty(self.anomaly.trim()),
            within: non_empty(&self.within),
            sort: self.sort,
            is_ascending: self.ascending,
            offset: self.page.saturating_mul(RUNS_PER_PAGE),
            limit: RUNS_PER_PAGE,
            ..RunFilter::default()
        }
    }

    /// Returns the URL of a page of the runs that match this query.
    fn page_url(&self, page: u32) -> String {
        let mut url = "/?view=runs".to_owned();
        for (name, text) in [
            ("q", &self.q),
            ("verdict", &self.verdict),
            ("workload", &self.workload),
            ("anomaly", &self.anomaly),
            ("within", &self.within),
        ] {
            if !text.is_empty() {
                url += &format!("&{name}={}", encode(text));
            }
        }

        let sort: &str = self.sort.into();
        format!("{url}&sort={sort}&ascending={}&page={page}", self.ascending)
    }

    /// Returns the link that sorts the runs by `key`, or reverses them if they are sorted by it.
    fn sort_link(&self, key: SortKey) -> SortLink {
        let is_current = self.sort == key;
        let order = if !is_current {
            "none"
        } else if self.ascending {
            "ascending"
        } else {
            "descending"
        };

        let mut target = self.clone();
        target.sort = key;
        target.ascending = if is_current {
            !self.ascending
        } else {
            matches!(key, SortKey::Workload | SortKey::Program)
        };
        SortLink {
            url: target.page_url(0),
            order,
        }
    }
}

/// Returns the value of a query parameter, or `None` if it is absent.
fn non_empty(text: &str) -> Option<String> {
    if text.is_empty() {
        None
    } else {
        Some(text.to_owned())
    }
}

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
    /// Renders the page.
    #[must_use]
    pub fn render(&self) -> String {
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
                } @else {
                    (self.overview())
                }
            }
            (table_script())
        };
        page("Splitbrain", &body)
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
                p { a href="/?view=results" { "Show all " (self.batches.len()) } }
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
            form.filters action="/" role="search" {
                input type="hidden" name="view" value="runs";
                input type="hidden" name="verdict" value=(query.verdict);
                input type="hidden" name="within" value=(query.within);
                input type="search" name="q" value=(query.q)
                    placeholder="Search" aria-label="Search runs";
                (dropdown("workload", "all workloads", &query.workload, &self.names.workloads))
                (dropdown("anomaly", "all anomalies", &query.anomaly, &self.names.anomalies))
                button { "Search" }
            }
        }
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

fn format_time(time_ms: i64, format: &str) -> String {
    let time = jiff::Timestamp::from_millisecond(time_ms).unwrap_or_default();
    time.to_zoned(jiff::tz::TimeZone::system())
        .strftime(format)
        .to_string()
}

fn batch_url(batch: &IndexedBatch) -> String {
    let links = LinkBase("/".into());
    match batch.kind {
        BatchKind::Grade => links.url(Path::new(&batch.path).join(STAFF_REPORT_FILE)),
        _ => links.report_url(&batch.path),
    }
}

/// Renders the latest result of a campaign and its recent history. `history` is newest first.
fn campaign_card(history: &[&IndexedBatch]) -> Markup {
    let latest = history[0];
    html! {
        section.card {
            h3 { (status(latest)) " " a href=(batch_url(latest)) { (latest.name) } }
            p { (latest.summary) " " span.soft { (list_anomalies(latest)) } }
            span.chips {
                @for batch in history.iter().take(MAX_CARD_HISTORY).rev() { (campaign_chip(batch)) }
            }
            p { a href=(DashboardQuery::history_url(&latest.name)) { "History" } }
        }
    }
}

/// Renders a link to a campaign as the symbol of its verdict.
fn campaign_chip(batch: &IndexedBatch) -> Markup {
    let verdict = batch.verdict.unwrap_or(Verdict::Unknown);
    let symbol = match verdict {
        Verdict::Valid => "✓",
        Verdict::Unknown => "?",
        Verdict::Invalid => "✕",
    };
    let title = format!("{}: {}", format_time(batch.time_ms, "%F %R"), batch.summary);
    html! {
        a class=(verdict) href=(batch_url(batch)) title=(title) aria-label=(title) { (symbol) }
    }
}

fn list_anomalies(batch: &IndexedBatch) -> String {
    const MAX_LISTED: usize = 4;
    checker::formatting::format_truncated_list(batch.anomalies.iter().cloned(), MAX_LISTED)
}

/// Renders the verdict of a batch, or its progress if it is still running.
fn status(batch: &IndexedBatch) -> Markup {
    html! {
        @if let Some([done, planned]) = batch.progress {
            span.tag {
                "running"
                @if planned > 0 { ": " (done) " of " (planned) }
            }
        } @else if let Some(verdict) = batch.verdict {
            (badge(verdict))
        } @else {
            span.badge.unknown { "damaged" }
        }
    }
}

fn batch_table<'a>(
    batches: impl Iterator<Item = &'a IndexedBatch>,
    controls: Controls<'_>,
) -> Markup {
    let head = ["name", "result", "failed", "time", "commit", "summary"];
    let rows: Vec<_> = batches.map(batch_row).collect();
    table("results", &head, controls, &rows)
}

/// Returns the cells of a campaign, a class or a grade.
fn batch_row(batch: &IndexedBatch) -> Vec<Cell> {
    const MAX_SUMMARY_CHARS: usize = 300;

    let kind: &str = batch.kind.into();
    let name = html! {
        @if batch.verdict.is_some() {
            a href=(batch_url(batch)) { (batch.name) }
        } @else {
            (batch.name)
        }
        " "
        span.tag { (kind) @if let Some(shard) = &batch.shard { " " (shard) } }
    };
    let commit = html! {
        @if let Some(commit) = &batch.commit { code { (format!("{commit:.10}")) } }
    };
    let summary = html! {
        (escape_and_truncate_end(&batch.summary, MAX_SUMMARY_CHARS)) " "
        span.soft { (list_anomalies(batch)) }
    };

    let verdict = batch.verdict.unwrap_or(Verdict::Unknown);
    let failed = batch.counts[Verdict::Invalid as usize];
    vec![
        Cell::new(name),
        Cell::number(status(batch), verdict as u8),
        Cell::number(verdict_bar(batch.counts), failed),
        Cell::number(format_time(batch.time_ms, "%F %R"), batch.time_ms),
        Cell::new(commit),
        Cell::wide(summary),
    ]
}

fn run_row(run: &IndexedRun) -> Vec<Cell> {
    let name = html! {
        @if run.seed.is_empty() { (escape_and_truncate_middle(&run.path, 36)) }
        @else {
            a href=(LinkBase("/".into()).report_url(&run.path)) {
                (escape_and_truncate_middle(&run.workload, 28))
                ", seed " (crate::seed::display(&run.seed))
            }
        }
    };
    let summary = html! {
        @if run.verdict != Verdict::Valid {
            (run.anomalies.replace(' ', ", ")) " "
            span.soft { (escape_and_truncate_end(&run.summary, 110)) }
        }
    };
    vec![
        Cell::unbroken(name),
        Cell::unbroken(badge(run.verdict)),
        Cell::new(html! { span.path title=(run.program) { (describe_program(run)) } }),
        Cell::unbroken(format_time(run.time_ms, "%F %R")),
        Cell::wide(summary),
    ]
}

/// Returns the submission and the item that a run belongs to, or else its command without
/// directories.
fn describe_program(run: &IndexedRun) -> String {
    const MAX_CHARS: usize = 44;

    if let Some((_, path_in_class)) = run.path.rsplit_once(&format!("{SUBMISSIONS_DIR}/")) {
        return escape_and_truncate_middle(path_in_class, MAX_CHARS);
    }

    let words: Vec<&str> = run
        .program
        .split(' ')
        .filter_map(|word| word.rsplit('/').next())
        .collect();
    escape_and_truncate_middle(&words.join(" "), MAX_CHARS)
}
