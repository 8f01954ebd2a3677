//! The pages of `splitbrain serve` that list results: the overview, the runs, the batches, and the
//! history of one campaign. All state is in the URL, so every view can be bookmarked.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use checker::Verdict;
use checker::formatting::pluralize;
use maud::{Markup, html};
use serde::Deserialize;

use super::chart::{bar_chart, verdict_colour};
use super::layout::{LinkBase, VERDICTS, badge, encode, page, verdict_bar};
use super::table::{Cell, Controls, table, table_script};
use crate::outcome::{STAFF_REPORT_FILE, SUBMISSIONS_DIR};
use crate::quote::{escape_and_truncate_end, escape_and_truncate_middle};
use crate::store::{BatchKind, IndexedBatch, IndexedRun, RunFilter, RunPage, SortKey};

const RUNS_PER_PAGE: u32 = 50;
/// Number of batches on the overview, and of campaign names with a card.
const MAX_RECENT: usize = 9;
/// Number of campaigns in a card's history.
const MAX_CARD_HISTORY: usize = 14;
/// Number of campaigns in the chart of a history.
const MAX_CHART_HISTORY: usize = 60;
/// Number of rows in a full table of batches.
const MAX_BATCHES: usize = 1000;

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
        let given = |text: &String| Some(text.trim().to_owned()).filter(|it| !it.is_empty());
        RunFilter {
            since_s: i64::MIN,
            text: given(&self.q),
            verdict: given(&self.verdict),
            workload: given(&self.workload),
            cause: given(&self.anomaly),
            within: Some(self.within.clone()).filter(|path| !path.is_empty()),
            sort: self.sort,
            is_ascending: self.ascending,
            offset: self.page.saturating_mul(RUNS_PER_PAGE),
            limit: RUNS_PER_PAGE,
            ..RunFilter::default()
        }
    }

    /// Returns the URL of the first page of runs, after applying `change` to this query.
    fn url(&self, change: impl FnOnce(&mut Self)) -> String {
        let mut next = Self {
            page: 0,
            ..self.clone()
        };
        change(&mut next);
        let Self {
            q,
            verdict,
            workload,
            anomaly,
            within,
            sort,
            ascending,
            page,
            ..
        } = &next;
        let texts = [
            ("q", q),
            ("verdict", verdict),
            ("workload", workload),
            ("anomaly", anomaly),
            ("within", within),
        ];
        let given = texts.iter().filter(|(_, text)| !text.is_empty());
        let given: String = given
            .map(|(name, text)| format!("&{name}={}", encode(text)))
            .collect();
        let sort: &str = sort.into();
        format!("/?view=runs{given}&sort={sort}&ascending={ascending}&page={page}")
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
    pub names: [BTreeSet<String>; 2],
    /// Whether the index is still being updated, so that results may be missing.
    pub is_indexing: bool,
}

impl Dashboard {
    /// Renders the page.
    #[must_use]
    pub fn render(&self) -> String {
        let (view, campaign) = (&*self.query.view, &self.query.campaign);
        let body = html! {
            div.text.broad {
                @if self.is_indexing { p.notice { "Reading the results. Some may still be missing." } }
                @if !campaign.is_empty() { (self.history(campaign)) }
                @else if view == "results" {
                    h1 { "Campaigns, classes and grades" }
                    (batch_table(self.batches.iter().take(MAX_BATCHES), Controls::SortAndSearch))
                } @else if view == "runs" {
                    h1 {
                        "Runs"
                        @if !self.query.within.is_empty() { " in " (self.query.within) }
                    }
                    (self.verdict_tiles()) (self.run_list())
                } @else { (self.overview()) }
            }
            (table_script())
        };
        page("Splitbrain", &body)
    }

    fn overview(&self) -> Markup {
        let mut names: Vec<&str> = Vec::new();
        let mut by_name: BTreeMap<&str, Vec<&IndexedBatch>> = BTreeMap::new();
        for batch in self.campaigns() {
            names.extend((!by_name.contains_key(&*batch.name)).then_some(&*batch.name));
            by_name.entry(&batch.name).or_default().push(batch);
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
    fn campaigns(&self) -> impl Iterator<Item = &IndexedBatch> + Clone {
        let campaigns = self
            .batches
            .iter()
            .filter(|it| it.kind == BatchKind::Campaign);
        campaigns.filter(|it| it.verdict.is_some() && it.shard.is_none())
    }

    fn history(&self, name: &str) -> Markup {
        let all = self.campaigns().filter(|batch| batch.name == name);
        // Failures are at the bottom of each bar, where they are easiest to compare.
        let bar = |it: &IndexedBatch| {
            (
                format_time(it.time_ms, "%b %-d"),
                it.counts.into_iter().rev().collect(),
            )
        };
        let mut bars: Vec<_> = all.clone().take(MAX_CHART_HISTORY).map(bar).collect();
        bars.reverse();
        let mut layers = VERDICTS.map(|it| (it.label(), verdict_colour(it)));
        layers.reverse();
        html! {
            h1 { "History of " (name) }
            (bar_chart("Runs in each campaign", ["date", "runs"], &layers, &bars))
            (batch_table(all.take(MAX_BATCHES), Controls::SortAndSearch))
        }
    }

    /// Renders the number of runs with each verdict, as links that filter by it.
    fn verdict_tiles(&self) -> Markup {
        let (counts, query) = (self.runs.counts, &self.query);
        let by_verdict = [Verdict::Invalid, Verdict::Unknown, Verdict::Valid]
            .map(|it| (it.as_str(), it.label(), counts[it as usize]));
        html! {
            div.tiles {
                @for (verdict, label, count) in [("", "runs", counts.iter().sum())].into_iter().chain(by_verdict) {
                    @let is_current = !verdict.is_empty() && query.verdict == verdict;
                    a href=(query.url(|it| verdict.clone_into(&mut it.verdict))) aria-current=[is_current.then_some("true")] {
                        b class=(if count > 0 { verdict } else { "" }) { (count) } (label)
                    }
                }
            }
        }
    }

    fn run_list(&self) -> Markup {
        use SortKey::{Anomalies, Program, Time, Verdict, Workload};
        let (query, total) = (&self.query, self.runs.total);
        let link = |key: SortKey| {
            let is_current = query.sort == key;
            let ascending = if is_current {
                !query.ascending
            } else {
                matches!(key, Workload | Program)
            };
            let order = match (is_current, query.ascending) {
                (false, _) => "none",
                (true, true) => "ascending",
                (true, false) => "descending",
            };
            (
                query.url(|it| (it.sort, it.ascending) = (key, ascending)),
                order,
            )
        };
        let links = [Workload, Verdict, Program, Time, Anomalies].map(|key| Some(link(key)));
        let head = ["run", "result", "program", "time", "anomalies"];
        let skipped = u64::from(query.page) * u64::from(RUNS_PER_PAGE);
        let shown = skipped + self.runs.runs.len() as u64;
        html! {
            (self.filter_form())
            (table("Runs", &head, Controls::Links(&links), self.runs.runs.iter().map(run_row)))
            p.names {
                @if query.page > 0 { a href=(query.url(|it| it.page = query.page - 1)) { "Previous" } }
                @if shown < total { a href=(query.url(|it| it.page = query.page + 1)) { "Next" } }
                span.soft {
                    @if shown == skipped { "No runs match." }
                    @else { (skipped + 1) " to " (shown) " of " (pluralize(total, "run")) }
                }
            }
        }
    }

    fn filter_form(&self) -> Markup {
        let (query, [workloads, anomalies]) = (&self.query, &self.names);
        let select = |name: &str, any: &str, chosen: &String, options: &BTreeSet<String>| {
            html! {
                select name=(name) aria-label=(name) onchange="form.submit()" {
                    option value="" { (any) }
                    @for it in options { option selected[it == chosen] { (it) } }
                }
            }
        };
        html! {
            form.filters action="/" role="search" {
                @for (name, value) in [("view", "runs"), ("verdict", &query.verdict), ("within", &query.within)] {
                    input type="hidden" name=(name) value=(value);
                }
                input type="search" name="q" value=(query.q) placeholder="Search" aria-label="Search runs";
                (select("workload", "all workloads", &query.workload, workloads))
                (select("anomaly", "all anomalies", &query.anomaly, anomalies))
                button { "Search" }
            }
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
            span.chips { @for batch in history.iter().take(MAX_CARD_HISTORY).rev() {
                @let verdict = batch.verdict.unwrap_or(Verdict::Unknown);
                @let title = format!("{}: {}", format_time(batch.time_ms, "%F %R"), batch.summary);
                a class=(verdict) href=(batch_url(batch)) title=(title) aria-label=(title) {
                    (["✓", "?", "✕"][verdict as usize])
                }
            } }
            p { a href=(DashboardQuery::history_url(&latest.name)) { "History" } }
        }
    }
}

fn list_anomalies(batch: &IndexedBatch) -> String {
    checker::formatting::format_truncated_list(batch.anomalies.iter().cloned(), 4)
}

/// Renders the verdict of a batch, or its progress if it is still running.
fn status(batch: &IndexedBatch) -> Markup {
    html! {
        @match (batch.progress, batch.verdict) {
            (Some([_, 0]), _) => span.tag { "running" },
            (Some([done, all]), _) => span.tag { "running: " (done) " of " (all) },
            (None, Some(verdict)) => (badge(verdict)),
            (None, None) => span.badge.unknown { "damaged" },
        }
    }
}

fn batch_table<'a>(
    batches: impl Iterator<Item = &'a IndexedBatch>,
    controls: Controls<'_>,
) -> Markup {
    let rows = batches.map(|batch| {
        let kind: &str = batch.kind.into();
        let name = html! {
            @if batch.verdict.is_some() { a href=(batch_url(batch)) { (batch.name) } }
            @else { (batch.name) }
            " " span.tag { (kind) @if let Some(shard) = &batch.shard { " " (shard) } }
        };
        let summary = html! {
            (escape_and_truncate_end(&batch.summary, 300)) " " span.soft { (list_anomalies(batch)) }
        };
        let commit = batch.commit.as_ref().map(|commit| format!("{commit:.10}"));
        vec![
            Cell::new(name),
            Cell::number(
                status(batch),
                batch.verdict.unwrap_or(Verdict::Unknown) as u8,
            ),
            Cell::number(
                verdict_bar(batch.counts),
                batch.counts[Verdict::Invalid as usize],
            ),
            Cell::number(format_time(batch.time_ms, "%F %R"), batch.time_ms),
            Cell::new(html! { @if let Some(commit) = commit { code { (commit) } } }),
            Cell::wide(summary),
        ]
    });
    table(
        "results",
        &["name", "result", "failed", "time", "commit", "summary"],
        controls,
        rows,
    )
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
        Cell::number(name, 0),
        Cell::number(badge(run.verdict), 0),
        Cell::new(html! { span.path title=(run.program) { (describe_program(run)) } }),
        Cell::number(format_time(run.time_ms, "%F %R"), 0),
        Cell::wide(summary),
    ]
}

/// Returns the submission and the item that a run belongs to, or else its command without
/// directories.
fn describe_program(run: &IndexedRun) -> String {
    let in_class = run.path.rsplit_once(&format!("{SUBMISSIONS_DIR}/"));
    let words = run
        .program
        .split(' ')
        .filter_map(|word| word.rsplit('/').next());
    let command = Vec::from_iter(words).join(" ");
    escape_and_truncate_middle(in_class.map_or(&command, |(_, rest)| rest), 44)
}
