//! The `sync` check. A sync must report correctly whether the digests match, list all local
//! elements, and merge the remote elements. The `transferred` check accepts three counts,
//! because the task does not say which elements that field counts.

use checker::canonical_json;
use checker::formatting::pluralize;
use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};
use protocol::number;
use serde_json::Value;

use super::digests::{DigestIndex, ObservedDigest};
use super::elements::BitSet;
use super::tracker::{SetBounds, SetTracker, known_elements};
use crate::builtin::format_range;
use crate::event::Event;
use crate::monitor::Monitor;
use crate::timeline::FaultTimeline;

/// Checks each `digest_sync` response against the bounds on the node's set.
#[derive(Debug, Default)]
pub(super) struct SyncCheck {
    tracker: SetTracker,
    digests: DigestIndex,
    /// Whether this is the `transferred` check.
    checks_counts: bool,
    anomalies: AnomalyCollector,
    match_count: u64,
    mismatch_count: u64,
}

/// The parsed `local_messages` list of a sync response.
struct LocalMessages {
    set: BitSet,
    /// The first item that no client sent or that is not an integer.
    phantom: Option<Value>,
    length: u64,
}

impl SyncCheck {
    /// Returns the `transferred` check.
    pub(super) fn for_counts() -> Self {
        Self {
            checks_counts: true,
            ..Self::default()
        }
    }

    fn on_digest(&mut self, op: &Operation, bounds: &SetBounds) {
        let Some(count) = op.completion.value.get("count").and_then(number::to_u64) else {
            return;
        };

        self.digests.insert(ObservedDigest {
            op: op.invocation.index,
            node: op.invocation.node.clone(),
            digest: canonical_json(&op.completion.value["digest"]),
            bounds: bounds.with_count(count),
        });
    }

    fn on_sync(&mut self, op: &Operation, bounds: &SetBounds) {
        let is_match = op.completion.value.get("match") == Some(&Value::Bool(true));
        if is_match {
            self.match_count += 1;
        } else {
            self.mismatch_count += 1;
        }

        let anomaly = if self.checks_counts {
            if is_match {
                return;
            }
            self.check_transferred(op, bounds)
        } else if is_match {
            self.check_match(op, bounds)
        } else {
            self.check_mismatch(op, bounds)
        };
        if let Some(anomaly) = anomaly {
            self.anomalies.push(anomaly);
        }
    }

    fn check_match(&self, op: &Operation, bounds: &SetBounds) -> Option<Anomaly> {
        let remote = &op.invocation.value["remote_digest"];
        let digest = canonical_json(remote);
        let node = &op.invocation.node;
        if !self.digests.contains(&digest) {
            let summary = format!(
                "Wrong digest comparison: {node} reported a match for digest {remote}, which no \
                 node had returned. Compare remote_digest with the digest of your own set."
            );
            return Some(Anomaly::new(AnomalyKind::WrongMatch, summary).with_op(op));
        }

        let interner = &self.tracker.interner;
        if let Some(observed) = self.digests.find_collision(&digest, bounds) {
            let summary = format!(
                "Wrong digest comparison: {node} reported a match for digest {remote}, but {} \
                 returned that digest in op {} for a set containing {}. {node}'s set is {}.",
                observed.node,
                observed.op + 1,
                interner.format_set(&observed.bounds.certain),
                interner.format_set(&bounds.certain),
            );
            return Some(wrong_match_anomaly(summary, op, observed));
        }

        let sent = self.remote_messages(op).unwrap_or_default();
        let new_elements = self.tracker.new_elements(node, &sent);
        let before = SetBounds {
            certain: bounds.certain.clone(),
            possible: bounds.possible.difference(&new_elements),
        };
        if let Some(observed) = self.digests.find_collision(&digest, &before) {
            let summary = format!(
                "Wrong digest comparison: {node} reported a match for digest {remote}, although it \
                 did not have {} until this request. Compare the digests before you add \
                 remote_messages.",
                interner.format_set(&observed.bounds.certain.difference(&before.possible)),
            );
            return Some(wrong_match_anomaly(summary, op, observed));
        }

        if let Some(list) = self.local_messages(op)
            && list.length > 0
        {
            let summary = format!(
                "Unnecessary transfer: {node} returned match true with {} in local_messages, \
                 expected none. Send the set only when the digests differ.",
                pluralize(list.length, "element")
            );
            return Some(Anomaly::new(AnomalyKind::WrongTransferred, summary).with_op(op));
        }

        let transferred = transferred_count(op).unwrap_or(0);
        if transferred != 0 {
            let summary = format!(
                "Wrong transfer count: {node} returned match true with transferred {transferred}, \
                 expected 0. Nothing is transferred when the digests match."
            );
            return Some(Anomaly::new(AnomalyKind::WrongTransferred, summary).with_op(op));
        }
        None
    }

    fn check_mismatch(&self, op: &Operation, bounds: &SetBounds) -> Option<Anomaly> {
        let remote = canonical_json(&op.invocation.value["remote_digest"]);
        if let Some(set) = bounds.exact()
            && let Some(observed) = self.digests.get_by_set(set)
            && observed.digest == remote
        {
            let summary = format!(
                "Wrong digest comparison: {} reported a mismatch for digest {}. That is \
                 the digest of its own set {}, as returned by {} in op {}.",
                op.invocation.node,
                op.invocation.value["remote_digest"],
                self.tracker.interner.format_set(&bounds.certain),
                observed.node,
                observed.op + 1,
            );
            return Some(wrong_match_anomaly(summary, op, observed));
        }

        let list = self.local_messages(op)?;
        self.check_list(op, bounds, &list)
    }

    fn local_messages(&self, op: &Operation) -> Option<LocalMessages> {
        let items = op.completion.value.get("local_messages")?.as_array()?;
        let mut list = LocalMessages {
            set: BitSet::default(),
            phantom: None,
            length: items.len() as u64,
        };

        for item in items {
            if let Some(element) = number::to_i64(item)
                && let Some(id) = self.tracker.interner.get(element)
            {
                list.set.insert(id);
            } else if list.phantom.is_none() {
                list.phantom = Some(item.clone());
            }
        }
        Some(list)
    }

    fn check_list(
        &self,
        op: &Operation,
        bounds: &SetBounds,
        list: &LocalMessages,
    ) -> Option<Anomaly> {
        let node = &op.invocation.node;
        let interner = &self.tracker.interner;
        let extra = list.set.difference(&bounds.possible);
        if list.phantom.is_some() || !extra.is_empty() {
            let extra = match &list.phantom {
                Some(element) => element.to_string(),
                None => interner.format_set(&extra),
            };
            let summary = format!(
                "Unexpected element: {node} returned {extra} in local_messages, which no client \
                 had sent to it."
            );
            return Some(Anomaly::new(AnomalyKind::PhantomElement, summary).with_op(op));
        }

        if list.set.len() < list.length {
            let summary = format!(
                "Duplicate element: {node} returned the same element twice in local_messages."
            );
            return Some(Anomaly::new(AnomalyKind::WrongLocalMessages, summary).with_op(op));
        }

        let missing = bounds.certain.difference(&list.set);
        if missing.is_empty() {
            return None;
        }
        Some(self.missing_elements_anomaly(op, bounds, list, &missing))
    }

    /// Builds the anomaly for a list that omits elements that the node certainly had.
    fn missing_elements_anomaly(
        &self,
        op: &Operation,
        bounds: &SetBounds,
        list: &LocalMessages,
        missing: &BitSet,
    ) -> Anomaly {
        let node = &op.invocation.node;
        let remote = self.remote_messages(op).unwrap_or_default();
        let local_only = list.set.difference(&remote);
        let lists_only_difference =
            missing.is_subset(&remote) && local_only == list.set && !remote.is_empty();

        let (kind, hint) = if lists_only_difference {
            let hint = "local_messages must contain the whole local set, including elements that \
                        the other side already has.";
            (AnomalyKind::WrongLocalMessages, hint)
        } else if missing.is_subset(&self.tracker.synced_elements(node)) {
            let hint = "The node received the missing elements in an earlier digest_sync. After a \
                sync, the node must hold the union of both sets.";
            (AnomalyKind::MissingUnion, hint)
        } else {
            let hint = self
                .tracker
                .restarts
                .hint(node)
                .unwrap_or("Acknowledged elements must not be lost.");
            (AnomalyKind::LostElement, hint)
        };

        let summary = format!(
            "Missing elements: {node} omitted {} from local_messages, although it had {}. {hint}",
            self.tracker.interner.format_set(missing),
            self.tracker.interner.format_set(&bounds.certain),
        );
        Anomaly::new(kind, summary).with_op(op)
    }

    /// Returns the request's `remote_messages` as a set, or `None` if it was null.
    fn remote_messages(&self, op: &Operation) -> Option<BitSet> {
        let sent = &op.invocation.value["remote_messages"];
        if !sent.is_array() {
            return None;
        }
        Some(known_elements(sent, &self.tracker.interner))
    }

    fn check_transferred(&self, op: &Operation, bounds: &SetBounds) -> Option<Anomaly> {
        let transferred = transferred_count(op)?;
        let remote = match self.remote_messages(op) {
            Some(remote) => remote,
            // A digest-only sync may report that nothing has been transferred yet.
            None if transferred == 0 => return None,
            None => BitSet::default(),
        };

        let list = self.local_messages(op);
        let smallest_set = list.as_ref().map_or(&bounds.certain, |list| &list.set);
        let largest_set = list.as_ref().map_or(&bounds.possible, |list| &list.set);
        let min_sent = smallest_set.difference(&remote).len();
        let max_sent = largest_set.difference(&remote).len();
        let min_received = self.tracker.count_sent_once(&op.invocation.node, &remote);
        let max_received = remote.difference(&bounds.certain).len();
        let readings = [
            min_sent..=max_sent,
            min_received..=max_received,
            min_sent + min_received..=max_sent + max_received,
        ];
        if readings.iter().any(|counts| counts.contains(&transferred)) {
            return None;
        }

        let summary = format!(
            "Wrong transfer count: {} returned transferred {transferred} for a sync with {}, \
             expected {} (the elements that the other side was missing), {} (those that it was \
             missing itself) or their sum.",
            op.invocation.node,
            self.tracker.interner.format_set(&remote),
            format_range(min_sent, max_sent),
            format_range(min_received, max_received),
        );
        Some(Anomaly::new(AnomalyKind::WrongTransferred, summary).with_op(op))
    }
}

fn transferred_count(op: &Operation) -> Option<u64> {
    number::to_u64(op.completion.value.get("transferred")?)
}

/// Builds the anomaly for a sync whose `match` contradicts the digest in `observed`.
fn wrong_match_anomaly(summary: String, op: &Operation, observed: &ObservedDigest) -> Anomaly {
    let mut anomaly = Anomaly::new(AnomalyKind::WrongMatch, summary).with_op(op);
    anomaly.ops.push(observed.op);
    anomaly
}

impl Monitor for SyncCheck {
    fn name(&self) -> &'static str {
        if self.checks_counts {
            "transferred"
        } else {
            "sync"
        }
    }

    fn on_event(&mut self, event: &Event, _: &FaultTimeline) {
        let bounds = self.tracker.on_event(event);
        if let Event::Complete(op) = event
            && let Some(bounds) = bounds
            && op.is_ok()
        {
            match op.invocation.f.as_str() {
                "digest" => self.on_digest(op, &bounds),
                "digest_sync" => self.on_sync(op, &bounds),
                _ => {}
            }
        }
    }

    fn is_violated(&self) -> bool {
        !self.anomalies.is_empty()
    }

    fn finish(&mut self) -> CheckResult {
        let sync_count = self.match_count + self.mismatch_count;
        let subject = if self.checks_counts {
            "count"
        } else {
            "response"
        };

        let pass_summary = format!(
            "Every sync returned a correct {subject} ({} with matching digests).",
            self.match_count
        );

        let evidence = if self.checks_counts && sync_count > 0 {
            Evidence::new(self.mismatch_count, "transfer").ok_or("no sync had different digests")
        } else {
            Evidence::new(sync_count, "sync").ok_or("no digest_sync succeeded")
        };
        std::mem::take(&mut self.anomalies)
            .into_result(self.name(), &pass_summary, evidence)
            .with_stat("syncs_with_match", self.match_count)
            .with_stat("syncs_with_difference", self.mismatch_count)
    }
}
