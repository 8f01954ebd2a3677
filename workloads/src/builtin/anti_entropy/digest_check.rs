//! The `digest` check: digests must be equal if and only if the sets are equal, and the reported
//! counts must be correct.

use checker::canonical_json;
use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};
use protocol::number;

use super::digests::{DigestIndex, ObservedDigest};
use super::tracker::{SetBounds, SetTracker};
use crate::builtin::format_range;
use crate::event::Event;
use crate::monitor::Monitor;
use crate::timeline::FaultTimeline;

/// Checks each digest response against the bounds on the node's set and against earlier digests.
#[derive(Debug, Default)]
pub(super) struct DigestCheck {
    tracker: SetTracker,
    digests: DigestIndex,
    anomalies: AnomalyCollector,
    digest_count: u64,
    exact_set_count: u64,
}

impl DigestCheck {
    fn check_digest(&mut self, op: &Operation, bounds: &SetBounds) {
        let Some(count) = op.completion.value.get("count").and_then(number::to_u64) else {
            return;
        };

        self.digest_count += 1;
        if !(bounds.certain.len()..=bounds.possible.len()).contains(&count) {
            let anomaly = self.wrong_count_anomaly(op, count, bounds);
            self.anomalies.push(anomaly);
            return;
        }

        let observed = ObservedDigest {
            op: op.invocation.index,
            node: op.invocation.node.clone(),
            digest: canonical_json(&op.completion.value["digest"]),
            bounds: bounds.with_count(count),
        };

        if observed.bounds.exact().is_some() {
            self.exact_set_count += 1;
        }

        if let Some(earlier) = self.find_contradiction(&observed) {
            let anomaly = self.mismatch_anomaly(op, &observed, earlier);
            self.anomalies.push(anomaly);
        }
        self.digests.insert(observed);
    }

    /// Finds an earlier observation of the same digest for a different set, or of a different
    /// digest for the same set.
    fn find_contradiction(&self, observed: &ObservedDigest) -> Option<&ObservedDigest> {
        let collision = self
            .digests
            .find_collision(&observed.digest, &observed.bounds);
        if collision.is_some() {
            return collision;
        }

        let set = observed.bounds.exact()?;
        self.digests
            .get_by_set(set)
            .filter(|earlier| earlier.digest != observed.digest)
    }

    fn mismatch_anomaly(
        &self,
        op: &Operation,
        observed: &ObservedDigest,
        other: &ObservedDigest,
    ) -> Anomaly {
        let interner = &self.tracker.interner;
        let nodes = if other.node == observed.node {
            observed.node.clone()
        } else {
            format!("{} and {}", other.node, observed.node)
        };

        let summary = if other.digest == observed.digest {
            let only_earlier = other.bounds.certain.difference(&observed.bounds.possible);
            let only_later = observed.bounds.certain.difference(&other.bounds.possible);
            format!(
                "Digest collision: {nodes} returned the digest {} for different sets. Only the set \
                 at op {} has {}, and only the set at op {} has {}.",
                observed.digest,
                other.op + 1,
                interner.format_set(&only_earlier),
                observed.op + 1,
                interner.format_set(&only_later),
            )
        } else {
            format!(
                "Digest mismatch: {nodes} returned different digests for the same set {}: {} (op \
                 {}) and {} (op {}).",
                interner.format_set(&observed.bounds.certain),
                other.digest,
                other.op + 1,
                observed.digest,
                observed.op + 1,
            )
        };

        let mut anomaly = Anomaly::new(AnomalyKind::DigestMismatch, summary).with_op(op);
        anomaly.ops.push(other.op);
        if other.node != observed.node {
            anomaly.nodes.push(other.node.clone());
        }
        anomaly
    }

    fn wrong_count_anomaly(&self, op: &Operation, count: u64, bounds: &SetBounds) -> Anomaly {
        let min = bounds.certain.len();
        let expected = format_range(min, bounds.possible.len());
        let node = &op.invocation.node;
        let synced = self.tracker.synced_elements(node);
        let unsynced_count = bounds.certain.difference(&synced).len();
        let may_omit_synced = !synced.is_empty() && count >= unsynced_count;

        let (kind, hint) = if count < min && may_omit_synced {
            let hint = "The count omits elements received in a sync. After digest_sync, the node \
                        must hold the union of both sets.";
            (AnomalyKind::MissingUnion, hint)
        } else if count < min {
            let hint = self
                .tracker
                .restarts
                .hint(node)
                .unwrap_or("Acknowledged elements are missing.");
            (AnomalyKind::WrongCount, hint)
        } else {
            let hint = "`count` is the size of the set.";
            (AnomalyKind::WrongCount, hint)
        };
        let summary =
            format!("Wrong count: {node} returned count {count}, expected {expected}. {hint}");
        Anomaly::new(kind, summary).with_op(op)
    }
}

impl Monitor for DigestCheck {
    fn name(&self) -> &'static str {
        "digest"
    }

    fn on_event(&mut self, event: &Event, _: &FaultTimeline) {
        let bounds = self.tracker.on_event(event);
        if let Event::Complete(op) = event
            && let Some(bounds) = bounds
            && op.invocation.f == "digest"
            && op.is_ok()
        {
            self.check_digest(op, &bounds);
        }
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let pass_summary = "Digests matched if and only if the sets were equal.";
        let anomalies = std::mem::take(&mut self.anomalies);
        let evidence = Evidence::new(self.digest_count, "digest").ok_or("no digest was returned");
        anomalies
            .into_result(self.name(), pass_summary, evidence)
            .with_stat("digests", self.digest_count)
            .with_stat("digests_of_known_sets", self.exact_set_count)
    }
}
