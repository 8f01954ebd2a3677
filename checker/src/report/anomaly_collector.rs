//! Collects the anomalies of a check, counting all of them but keeping only the first few.

use crate::report::anomaly::Anomaly;
use crate::report::check_result::CheckResult;
use crate::report::evidence::Evidence;

/// The number of anomalies reserved for each kind, so that a frequent kind cannot crowd out a rare
/// one.
const MIN_KEPT_PER_KIND: usize = 3;

/// A bounded collection of anomalies, in reporting order. A faulty node can cause millions of
/// anomalies. All are counted, but only the first few of each kind are stored, and at most
/// [`CheckResult::MAX_ANOMALIES`] are reported.
#[derive(Debug, Clone, PartialEq)]
pub struct AnomalyCollector<T = Anomaly> {
    /// The stored anomalies grouped by kind, with the most informative kind first.
    groups: Vec<Vec<T>>,
    count: u64,
}

impl<T> Default for AnomalyCollector<T> {
    fn default() -> Self {
        Self {
            groups: Vec::new(),
            count: 0,
        }
    }
}

impl<T> AnomalyCollector<T> {
    /// Creates an empty collector.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Counts an anomaly and adds it to the last group. Calls `build` only if that group is not yet
    /// full.
    pub fn push_with(&mut self, build: impl FnOnce() -> T) {
        self.count += 1;
        if self.groups.is_empty() {
            self.groups.push(Vec::new());
        }
        if let Some(group) = self.groups.last_mut()
            && group.len() < CheckResult::MAX_ANOMALIES
        {
            group.push(build());
        }
    }

    /// Returns whether no anomalies were counted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.count == 0
    }

    /// Appends the anomalies of `lower_priority`, which are reported after those of `self`.
    #[must_use]
    pub fn chain(mut self, lower_priority: Self) -> Self {
        self.count += lower_priority.count;
        self.groups.extend(lower_priority.groups);
        self
    }

    /// Returns the total number of anomalies, including those that were not stored.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.count
    }

    /// Returns the stored anomalies.
    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut T> {
        self.groups.iter_mut().flatten()
    }

    /// Returns the anomalies to report. Each kind gets a minimum share, and the remaining capacity
    /// goes to the most informative kinds.
    pub(crate) fn into_vec(self) -> Vec<T> {
        let reserved_count: usize = self
            .groups
            .iter()
            .map(|group| group.len().min(MIN_KEPT_PER_KIND))
            .sum();
        let mut capacity = CheckResult::MAX_ANOMALIES.saturating_sub(reserved_count);

        let mut kept = Vec::new();
        for mut group in self.groups {
            let extra = group.len().saturating_sub(MIN_KEPT_PER_KIND).min(capacity);
            capacity -= extra;
            group.truncate(MIN_KEPT_PER_KIND + extra);
            kept.extend(group);
        }
        kept.truncate(CheckResult::MAX_ANOMALIES);
        kept
    }
}

impl AnomalyCollector {
    /// Counts `anomaly` and adds it to the group of its kind, unless that group is full. Kinds are
    /// reported in order of first occurrence.
    pub fn push(&mut self, anomaly: Anomaly) {
        self.count += 1;
        let is_same_kind = |group: &&mut Vec<Anomaly>| {
            group
                .first()
                .is_some_and(|first| first.kind == anomaly.kind)
        };
        match self.groups.iter_mut().find(is_same_kind) {
            Some(group) if group.len() < CheckResult::MAX_ANOMALIES => group.push(anomaly),
            Some(_) => {}
            None => self.groups.push(vec![anomaly]),
        }
    }

    /// Creates a collector that stores `anomalies` as a sample of `count` anomalies in total.
    pub(crate) fn from_sample(anomalies: Vec<Anomaly>, count: u64) -> Self {
        Self {
            groups: vec![anomalies],
            count,
        }
    }

    /// Converts the anomalies into an invalid result. If there are none, the result is that of
    /// [`CheckResult::from_evidence`].
    #[must_use]
    pub fn into_result(
        self,
        name: &str,
        valid_summary: &str,
        evidence: Result<Evidence, &str>,
    ) -> CheckResult {
        match self.into_failure(name) {
            Some(failure) => CheckResult {
                examined: evidence.ok(),
                ..failure
            },
            None => CheckResult::from_evidence(name, valid_summary, evidence),
        }
    }

    /// Converts the anomalies into an invalid result, if there are any. Its summary describes the
    /// first anomaly and counts the others.
    #[must_use]
    pub fn into_failure(self, name: &str) -> Option<CheckResult> {
        let count = self.count;
        let kept = self.into_vec();
        let summary = kept.first()?.summary.clone();
        let mut result = CheckResult::invalid(name, summary, kept);
        result.more_anomalies = count - 1;
        Some(result)
    }
}

impl Extend<Anomaly> for AnomalyCollector {
    fn extend<I: IntoIterator<Item = Anomaly>>(&mut self, anomalies: I) {
        for anomaly in anomalies {
            self.push(anomaly);
        }
    }
}

impl From<Vec<Anomaly>> for AnomalyCollector {
    fn from(anomalies: Vec<Anomaly>) -> Self {
        let count = anomalies.len() as u64;
        Self::from_sample(anomalies, count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::AnomalyKind::{
        self, Diverged, LongFork, LostAdd, NoOrder, StaleRead, TooSlow,
    };
    use crate::report::verdict::Verdict;

    /// Returns the number of reported anomalies of one kind.
    fn count_kind(result: &CheckResult, kind: AnomalyKind) -> usize {
        result
            .anomalies
            .iter()
            .filter(|anomaly| anomaly.kind == kind)
            .count()
    }

    #[test]
    fn counts_all_anomalies_but_keeps_a_limited_number() {
        let mut collector = AnomalyCollector::new();
        for n in 0..50 {
            collector.push_with(|| Anomaly::new(StaleRead, format!("number {n}")));
        }
        let result = collector.into_failure("odds").expect("there are anomalies");
        assert_eq!(result.verdict(), Verdict::Invalid);
        assert_eq!(result.full_summary(), "number 0 (49 more anomalies)");
        assert_eq!(result.anomalies.len(), CheckResult::MAX_ANOMALIES);
    }

    #[test]
    fn frequent_kind_does_not_hide_rare_kind() {
        let mut collector = AnomalyCollector::new();
        collector.extend((0..50).map(|n| Anomaly::new(StaleRead, format!("number {n}"))));
        collector.push(Anomaly::new(LongFork, "one"));
        assert_eq!(collector.count(), 51);
        let result = collector.into_failure("odds").expect("there are anomalies");
        assert_eq!(result.full_summary(), "number 0 (50 more anomalies)");
        assert_eq!(result.anomalies.len(), CheckResult::MAX_ANOMALIES);
        assert_eq!(
            result.anomalies.last().map(|anomaly| anomaly.kind),
            Some(LongFork)
        );
    }

    #[test]
    fn unused_capacity_goes_to_next_kind() {
        let mut collector = AnomalyCollector::new();
        for (kind, count) in [(LostAdd, 10), (Diverged, 90), (NoOrder, 1)] {
            collector.extend((0..count).map(|_| Anomaly::new(kind, "")));
        }
        let result = collector.into_failure("odds").expect("there are anomalies");
        assert_eq!(count_kind(&result, LostAdd), 10);
        assert_eq!(count_kind(&result, Diverged), 9);
        assert_eq!(count_kind(&result, NoOrder), 1);
    }

    #[test]
    fn only_a_pass_needs_evidence() {
        let verdict = |anomalies: Vec<Anomaly>, count| {
            let evidence = Evidence::new(count, "number").ok_or("there was no number");
            let result = AnomalyCollector::from(anomalies).into_result("odds", "", evidence);
            result.verdict()
        };

        assert_eq!(verdict(vec![], 1), Verdict::Valid);
        assert_eq!(verdict(vec![], 0), Verdict::Unknown);
        assert_eq!(
            verdict(vec![Anomaly::new(StaleRead, "3")], 0),
            Verdict::Invalid
        );
    }

    #[test]
    fn chained_collectors_each_keep_their_share() {
        let many = |kind: AnomalyKind, count: u64| {
            let mut collector = AnomalyCollector::new();
            for _ in 0..count {
                collector.push_with(|| Anomaly::new(kind, ""));
            }
            collector
        };
        let collector = many(LostAdd, 90)
            .chain(many(StaleRead, 1))
            .chain(many(TooSlow, 90));
        let result = collector.into_failure("odds").expect("there are anomalies");
        assert_eq!(result.anomalies.len(), CheckResult::MAX_ANOMALIES);
        assert_eq!(count_kind(&result, LostAdd), 16);
        assert_eq!(count_kind(&result, StaleRead), 1);
        assert_eq!(count_kind(&result, TooSlow), 3);
    }
}
