//! Counts of completed and failed requests, with the evidence for a report.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use checker::history::{OpError, Operation};
use checker::report::{Anomaly, AnomalyKind};

/// Number of failed requests that are tolerated in addition to the threshold, so that a leader
/// change does not fail a short run.
const SLACK: u64 = 2;

/// Maximum number of characters that are quoted from the text of an error.
const MAX_ERROR_CHARS: usize = 100;

/// Completion and error counts for a group of requests.
#[derive(Debug, Default)]
pub(super) struct RequestTally {
    total: u64,
    /// The number of failed requests and the first error, by error name.
    errors: BTreeMap<String, (u64, OpError)>,
    /// The failed requests that were sent first, in order. They are one more than the slack.
    first_failures: Vec<Operation>,
}

impl RequestTally {
    /// Counts a request, and records its error unless it was completed.
    pub(super) fn record(&mut self, op: &Operation, is_completed: bool) {
        self.total += 1;
        if is_completed {
            return;
        }
        let Some(error) = &op.completion.error else {
            return;
        };

        let (count, _) = self
            .errors
            .entry(error.name.to_string())
            .or_insert_with(|| (0, error.clone()));
        *count += 1;
        self.first_failures.push(op.clone());
        self.first_failures.sort_by_key(|op| op.invocation.index);
        self.first_failures.truncate(SLACK as usize + 1);
    }

    /// Returns the number of requests.
    pub(super) fn total(&self) -> u64 {
        self.total
    }

    /// Returns the number of requests that were not completed.
    pub(super) fn failed(&self) -> u64 {
        self.errors.values().map(|(count, _)| count).sum()
    }

    /// Returns the fraction of requests that were completed, or 1 if there were none.
    pub(super) fn completed_fraction(&self) -> f64 {
        match self.total {
            0 => 1.0,
            total => (total - self.failed()) as f64 / total as f64,
        }
    }

    /// Returns the number of requests that may fail. A threshold of 1 has no slack.
    pub(super) fn allowed_failures(&self, threshold: f64) -> u64 {
        if threshold < 1.0 {
            let required = (self.total as f64 * threshold).ceil() as u64;
            SLACK + self.total - required
        } else {
            0
        }
    }

    /// Returns an anomaly if too many requests failed. `threshold` is the fraction that must
    /// complete. The summary names the group with `requests`, such as "read requests", and appends
    /// `conditions`, such as " with no fault active".
    pub(super) fn violation(
        &self,
        threshold: f64,
        requests: &str,
        conditions: &str,
    ) -> Option<Anomaly> {
        let failed = self.failed();
        let allowed = self.allowed_failures(threshold);
        if failed <= allowed {
            return None;
        }

        let total = self.total;
        Some(self.to_anomaly(&format!(
            "Unavailable: {failed} of {total} {requests} failed{conditions}, expected at most \
             {allowed}."
        )))
    }

    /// Builds an anomaly whose summary is `headline`, the error counts (most common first), and the
    /// first failed request.
    pub(super) fn to_anomaly(&self, headline: &str) -> Anomaly {
        let mut errors: Vec<_> = self.errors.values().collect();
        errors.sort_by_key(|(count, _)| Reverse(*count));
        let counts: Vec<String> = errors
            .iter()
            .map(|(count, error)| format!("{count} x {}", describe_error(error)))
            .collect();

        let mut anomaly = Anomaly::new(AnomalyKind::Unavailable, headline);
        if let Some(first) = self.first_failures.first() {
            let request = &first.invocation;
            let error = first.completion.error.as_ref();
            anomaly.summary += &format!(
                " Errors: {}. First failure: op {}, {} on {} at {:.3} s ({}).",
                counts.join(", "),
                request.index + 1,
                request.f,
                request.node,
                request.time_ns as f64 / 1e9,
                error.map_or("", |error| error.name.as_ref()),
            );
        }
        anomaly = self.first_failures.iter().fold(anomaly, Anomaly::with_op);
        // A single failure on another node does not show that it is unavailable too.
        anomaly.nodes.truncate(1);
        anomaly
    }
}

/// Formats an error as `error 11 (temporarily-unavailable) "no leader"`.
fn describe_error(error: &OpError) -> String {
    let OpError { code, name, .. } = error;
    let text: String = error.message().chars().take(MAX_ERROR_CHARS).collect();
    match code {
        Some(code) if text.is_empty() => format!("error {code} ({name})"),
        Some(_) if error.is_http_status() => text,
        Some(code) => format!("error {code} ({name}) {text:?}"),
        None if text.is_empty() => name.to_string(),
        None => format!("{name} ({text})"),
    }
}
