//! The `bandwidth` check: digests stay small as the set grows, and nodes that are in sync do not
//! exchange their sets.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyCollector, AnomalyKind, CheckResult, Evidence};

use super::elements::BitSet;
use super::tracker::{SetBounds, SetTracker};
use crate::event::{Event, MessageEvent, MessageEventKind};
use crate::monitor::Monitor;
use crate::timeline::FaultTimeline;

/// The size up to which any digest is small. SHA-512 takes 128 hexadecimal digits.
const SMALL_DIGEST_BYTES: u64 = 256;
/// The number of elements below which a set is too small to be told from a digest.
pub(super) const MIN_ELEMENTS: u64 = 100;
/// The time in which nodes that are in sync may finish the exchanges that they began earlier.
const SETTLE_NS: u64 = 6_000_000_000;

/// Measures the digests, and the messages between nodes that all have every element.
#[derive(Debug, Default)]
pub(super) struct BandwidthCheck {
    node_count: usize,
    tracker: SetTracker,
    /// The nodes whose `count` has shown that they have every element.
    complete_nodes: BTreeSet<String>,
    /// The first digest which showed that all nodes are complete, with no fault since.
    in_sync_since: Option<Operation>,
    /// Whether a message has been dropped. Its retry may come arbitrarily late, so each link then
    /// gets [`SETTLE_NS`] from its first transfer.
    has_dropped: bool,
    /// The time of the first transfer on each link since the nodes are in sync.
    first_transfer_ns: BTreeMap<(Arc<str>, Arc<str>), u64>,
    first_digest_bytes: Option<u64>,
    /// The digest of the largest set.
    largest_set: Option<DigestSample>,
    /// The number and the total size of the messages between settled nodes.
    idle_messages: u64,
    idle_bytes: u64,
    needless_transfer: Option<Anomaly>,
}

/// A digest request, and the size of the set that it describes.
#[derive(Debug)]
struct DigestSample {
    op: Operation,
    count: u64,
}

impl BandwidthCheck {
    pub(super) fn new(node_count: usize) -> Self {
        Self {
            node_count,
            ..Self::default()
        }
    }

    fn on_digest(&mut self, op: &Operation, bounds: &SetBounds) {
        let claimed = op.completion.value["count"].as_u64().unwrap_or_default();
        let count = claimed.min(bounds.possible.len()).max(bounds.certain.len());
        self.first_digest_bytes.get_or_insert(digest_bytes(op));
        let is_largest = self
            .largest_set
            .as_ref()
            .is_none_or(|largest| count > largest.count);
        if is_largest {
            self.largest_set = Some(DigestSample {
                op: op.clone(),
                count,
            });
        }

        if count == self.tracker.attempted.len() {
            self.complete_nodes.insert(op.invocation.node.clone());
        }
        if self.complete_nodes.len() == self.node_count && count >= MIN_ELEMENTS {
            self.in_sync_since.get_or_insert_with(|| op.clone());
        }
    }

    fn on_peer_message(&mut self, message: &MessageEvent) {
        let Some(since) = &self.in_sync_since else {
            return;
        };
        let body = message.body.get();
        let carried = self.count_elements_in(body);
        let total = self.tracker.attempted.len();
        let is_transfer = 2 * carried >= total;

        let mut start_ns = since.completion.time_ns;
        if is_transfer && self.has_dropped {
            let link = (Arc::clone(&message.src), Arc::clone(&message.dest));
            start_ns = *self
                .first_transfer_ns
                .entry(link)
                .or_insert(message.time_ns);
        }
        if message.time_ns < start_ns + SETTLE_NS {
            return;
        }

        self.idle_messages += 1;
        self.idle_bytes += body.len() as u64;
        if is_transfer && self.needless_transfer.is_none() {
            let summary = format!(
                "Unnecessary transfer: {} sent {carried} elements ({} bytes) to {} at {:.1} s, \
                 although every node has had all {total} since {:.1} s.",
                message.src,
                body.len(),
                message.dest,
                message.time_ns as f64 / 1e9,
                since.completion.time_ns as f64 / 1e9,
            );
            let mut anomaly = Anomaly::new(AnomalyKind::WastedBandwidth, summary).with_op(since);
            anomaly.nodes = vec![message.src.to_string()];
            anomaly.messages.push(message.id);
            self.needless_transfer = Some(anomaly);
        }
    }

    /// Counts the distinct elements that occur as decimal numbers anywhere in `text`.
    fn count_elements_in(&self, text: &str) -> u64 {
        let mut elements = BitSet::default();
        for digits in text.split(|character: char| !character.is_ascii_digit()) {
            if let Ok(number) = digits.parse()
                && let Some(id) = self.tracker.interner.get(number)
            {
                elements.insert(id);
            }
        }
        elements.len()
    }

    /// Estimates the size of a JSON list of `count` elements.
    fn list_bytes(&self, count: u64) -> u64 {
        let all = &self.tracker.attempted;
        self.tracker.interner.json_bytes(all) * count.min(all.len()) / all.len().max(1)
    }

    /// Reports a digest that has grown to half the size of its set. A digest of a fixed size, such
    /// as a Bloom filter, may be larger.
    fn find_large_digest(&self, count: u64, op: &Operation) -> Option<Anomaly> {
        let bytes = digest_bytes(op);
        let list_bytes = self.list_bytes(count);
        let first_bytes = self.first_digest_bytes?;
        let limit = SMALL_DIGEST_BYTES.max(2 * first_bytes).max(list_bytes / 2);
        if count < MIN_ELEMENTS || bytes <= limit {
            return None;
        }

        let summary = format!(
            "Large digest: {} returned a digest of {bytes} bytes for {count} elements, which \
             take about {list_bytes} bytes as a list. Return a hash of a fixed size.",
            op.invocation.node
        );
        Some(Anomaly::new(AnomalyKind::WastedBandwidth, summary).with_op(op))
    }

    fn describe_savings(&self, count: u64, bytes: u64) -> String {
        let list_bytes = self.list_bytes(count);
        let percent_saved = |sent| 100 * list_bytes.saturating_sub(sent) / list_bytes.max(1);
        let traffic = match self.idle_bytes.checked_div(self.idle_messages) {
            Some(mean) => format!(
                " Messages between nodes in sync save {}% ({mean} bytes each).",
                percent_saved(mean)
            ),

            None if self.tracker.nodes_communicate => {
                " No message between idle nodes was measured.".to_owned()
            }
            None => String::new(),
        };

        format!(
            "A digest saves {}% ({bytes} bytes instead of {list_bytes}).{traffic}",
            percent_saved(bytes)
        )
    }
}

fn digest_bytes(op: &Operation) -> u64 {
    op.completion.value["digest"].to_string().len() as u64
}

impl Monitor for BandwidthCheck {
    fn name(&self) -> &'static str {
        "bandwidth"
    }

    fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        let count_before = self.tracker.attempted.len();
        let bounds = self.tracker.on_event(event).unwrap_or_default();
        match event {
            Event::Complete(op) if op.invocation.f == "digest" && op.is_ok() => {
                self.on_digest(op, &bounds);
            }
            Event::Message(message) if message.is_internal => match message.kind {
                MessageEventKind::Send => self.on_peer_message(message),
                MessageEventKind::Drop => self.has_dropped = true,
                MessageEventKind::Deliver => {}
            },
            _ => {}
        }

        let has_new_element = self.tracker.attempted.len() > count_before;
        if has_new_element || faults.is_active() {
            self.complete_nodes.clear();
            self.in_sync_since = None;
            self.first_transfer_ns.clear();
        }
    }

    fn is_optional(&self) -> bool {
        // A short run has digests, but its set is too small for the limits.
        self.largest_set.is_some()
    }

    fn finish(&mut self) -> CheckResult {
        let Some(DigestSample { op, count }) = self.largest_set.take() else {
            return CheckResult::from_evidence(self.name(), "", Err("no digest was returned"));
        };

        let anomaly = self
            .find_large_digest(count, &op)
            .or(self.needless_transfer.take());
        let summary = self.describe_savings(count, digest_bytes(&op));
        let evidence = Evidence::new(count, "element")
            .filter(|_| count >= MIN_ELEMENTS)
            .ok_or("the set stayed too small to be told from a digest");
        AnomalyCollector::from(Vec::from_iter(anomaly))
            .into_result(self.name(), &summary, evidence)
            .with_stat("digest_bytes", digest_bytes(&op))
            .with_stat("set_bytes", self.list_bytes(count))
            .with_stat("idle_messages", self.idle_messages)
            .with_stat("idle_bytes", self.idle_bytes)
    }
}
