//! The `sync` check. A sync must report correctly whether the digests match, list all local
//! elements, and merge the remote elements. The `transferred` check is separate, because the task
//! text does not say which elements that field counts.

use checker::canonical_json;
use checker::formatting::pluralize;
use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult};
use protocol::number;
use serde_json::Value;

use super::digests::{DigestIndex, ObservedDigest};
use super::elements::BitSet;
use super::tracker::{SetBounds, SetTracker, parse_elements};
use crate::event::Event;
use crate::monitor::Monitor;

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
        let matched = op.completion.value.get("match") == Some(&Value::Bool(true));
        self.match_count += u64::from(matched);
        self.mismatch_count += u64::from(!matched);
        let anomaly = match (self.checks_counts, matched) {
            (false, true) => self.check_match(op, bounds),
            (false, false) => self.check_mismatch(op, bounds),
            (true, true) => None,
            (true, false) => self.check_transferred(op, bounds, self.local_messages(op).as_ref()),
        };
        self.anomalies.extend(anomaly);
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
        if let Some(observed) = self.digests.find_collision(&digest, bounds) {
            let format_certain =
                |bounds: &SetBounds| self.tracker.interner.format_set(&bounds.certain);
            let summary = format!(
                "Wrong digest comparison: {node} reported a match for digest {remote}, but {} \
                 returned that digest in op {} for a set containing {}. {node}'s set is {}.",
                observed.node,
                observed.op + 1,
                format_certain(&observed.bounds),
                format_certain(bounds),
            );
            return Some(with_op_index(
                Anomaly::new(AnomalyKind::WrongMatch, summary).with_op(op),
                observed.op,
            ));
        }
        if let Some(list) = self.local_messages(op).filter(|list| list.length > 0) {
            let summary = format!(
                "Unnecessary transfer: {node} returned match true with {} in local_messages, \
                 expected none. Send the set only when the digests differ.",
                pluralize(list.length, "element")
            );
            return Some(Anomaly::new(AnomalyKind::WrongTransferred, summary).with_op(op));
        }
        let transferred = transferred_count(op).unwrap_or(0);
        (transferred != 0).then(|| {
            let summary = format!(
                "Wrong transfer count: {node} returned match true with transferred {transferred}, \
                 expected 0. Nothing is transferred when the digests match."
            );
            Anomaly::new(AnomalyKind::WrongTransferred, summary).with_op(op)
        })
    }

    fn check_mismatch(&self, op: &Operation, bounds: &SetBounds) -> Option<Anomaly> {
        let remote = canonical_json(&op.invocation.value["remote_digest"]);
        let own = bounds.exact().and_then(|set| self.digests.get_by_set(set));
        if let Some(observed) = own.filter(|told| told.digest == remote) {
            let summary = format!(
                "Wrong digest comparison: {} reported a mismatch for digest {}. That is \
                 the digest of its own set {}, as returned by {} in op {}.",
                op.invocation.node,
                op.invocation.value["remote_digest"],
                self.tracker.interner.format_set(&bounds.certain),
                observed.node,
                observed.op + 1,
            );
            return Some(with_op_index(
                Anomaly::new(AnomalyKind::WrongMatch, summary).with_op(op),
                observed.op,
            ));
        }
        self.check_list(op, bounds, &self.local_messages(op)?)
    }

    fn local_messages(&self, op: &Operation) -> Option<LocalMessages> {
        let listed = op.completion.value.get("local_messages")?;
        let values = listed.as_array()?;
        let lookup_id = |element: Option<u64>| self.tracker.interner.get(element?);
        let ids: Vec<Option<usize>> = parse_elements(listed).map(lookup_id).collect();
        let phantom = ids.iter().position(Option::is_none);
        Some(LocalMessages {
            set: ids.iter().flatten().copied().collect(),
            phantom: phantom.and_then(|i| values.get(i)).cloned(),
            length: values.len() as u64,
        })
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
        (!missing.is_empty()).then(|| self.missing_elements_anomaly(op, bounds, list, &missing))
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
        let (kind, hint) = if missing.is_subset(&remote)
            && local_only == list.set
            && !remote.is_empty()
        {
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
        sent.as_array()?;
        let ids = parse_elements(sent).filter_map(|e| self.tracker.interner.get(e?));
        Some(ids.collect())
    }

    fn check_transferred(
        &self,
        op: &Operation,
        bounds: &SetBounds,
        list: Option<&LocalMessages>,
    ) -> Option<Anomaly> {
        let transferred = transferred_count(op)?;
        let remote = self.remote_messages(op);
        // A digest-only sync may report that nothing has been transferred yet.
        if remote.is_none() && transferred == 0 {
            return None;
        }
        let remote = remote.unwrap_or_default();
        let count_missing = |local: &BitSet| local.difference(&remote).len();
        let (min, max) = match list {
            Some(list) => (count_missing(&list.set), count_missing(&list.set)),
            None => (
                count_missing(&bounds.certain),
                count_missing(&bounds.possible),
            ),
        };
        let expected = match min == max {
            true => format!("{min}"),
            false => format!("{min} to {max}"),
        };
        (!(min..=max).contains(&transferred)).then(|| {
            let summary = format!(
                "Wrong transfer count: {} returned transferred {transferred} for a sync with {}, \
                 expected {expected} (the number of its own elements that the other side was \
                 missing).",
                op.invocation.node,
                self.tracker.interner.format_set(&remote),
            );
            Anomaly::new(AnomalyKind::WrongTransferred, summary).with_op(op)
        })
    }
}

fn transferred_count(op: &Operation) -> Option<u64> {
    number::to_u64(op.completion.value.get("transferred")?)
}

fn with_op_index(mut anomaly: Anomaly, op: u64) -> Anomaly {
    anomaly.ops.push(op);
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

    fn on_event(&mut self, event: &Event) {
        let bounds = self.tracker.on_event(event);
        let (Event::Complete(op), Some(bounds)) = (event, bounds) else {
            return;
        };
        match op.invocation.f.as_str() {
            "digest" if op.is_ok() => self.on_digest(op, &bounds),
            "digest_sync" if op.is_ok() => self.on_sync(op, &bounds),
            _ => {}
        }
    }

    fn finish(&mut self) -> CheckResult {
        let pass_summary = format!(
            "Every sync returned a correct {} ({}, {} with matching digests).",
            if self.checks_counts {
                "count"
            } else {
                "response"
            },
            pluralize(self.match_count + self.mismatch_count, "sync"),
            self.match_count
        );
        let anomalies = std::mem::take(&mut self.anomalies);
        anomalies
            .into_result(self.name(), &pass_summary)
            .require_coverage(
                self.match_count + self.mismatch_count,
                "no digest_sync succeeded",
            )
            .require_coverage(
                self.mismatch_count + u64::from(!self.checks_counts),
                "no sync had different digests",
            )
            .with_stat("syncs_with_match", self.match_count)
            .with_stat("syncs_with_difference", self.mismatch_count)
    }
}
