//! The view and the filters of a dashboard page, and the URLs that change them.

use serde::Deserialize;

use crate::render::html::layout::encode;
use crate::render::html::table::SortLink;
use crate::store::{RunFilter, SortKey};

pub(super) const RUNS_PER_PAGE: u32 = 50;

/// The query string of a dashboard page. Empty strings mean that a parameter is absent.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct DashboardQuery {
    /// `runs`, `results`, or empty for the overview.
    pub(super) view: String,
    /// The name of the campaign whose history is shown.
    pub(super) campaign: String,
    pub(super) q: String,
    pub(super) verdict: String,
    pub(super) workload: String,
    pub(super) anomaly: String,
    pub(super) within: String,
    pub(super) sort: SortKey,
    pub(super) ascending: bool,
    /// The 0-based page number.
    pub(super) page: u32,
    /// On the page of a result, the path of the result to compare it with.
    pub before: String,
}

impl DashboardQuery {
    /// Returns the URL of the list of the runs below the directory `path`.
    #[must_use]
    pub fn runs_url(path: &str) -> String {
        format!("?view=runs&within={}", encode(path))
    }

    /// Returns the URL of the history of the campaign `name`.
    #[must_use]
    pub fn history_url(name: &str) -> String {
        format!("?campaign={}", encode(name))
    }

    /// Returns the query string that compares a result with the one at `path`.
    #[must_use]
    pub fn comparison_url(path: &str) -> String {
        format!("?before={}", encode(path))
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
    pub(super) fn page_url(&self, page: u32) -> String {
        let mut url = "?view=runs".to_owned();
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
    pub(super) fn sort_link(&self, key: SortKey) -> SortLink {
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
