//! The rule that a later write wins, unless a clock has recently been skewed.
//!
//! A write must not get a lower timestamp than an earlier write of the same key at the same node.
//! Clocks of different nodes differ slightly, and a clock may count whole seconds, so a strictly
//! greater timestamp is required only after [`CLOCK_TOLERANCE_NS`]. If two writes at one node get
//! the same timestamp, reads must show the later one.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::Operation;
use checker::report::{Anomaly, AnomalyKind};
use serde_json::Value;

use super::entry::Timestamp;
use super::write_tracker::{WriteId, merge_entries, response_entry};
use crate::builtin::op_fields::op_key;
use crate::event::Event;
use crate::timeline::FaultTimeline;

/// Maximum assumed difference between any two clocks, including their granularity. Writes that are
/// further apart must get strictly increasing timestamps.
const CLOCK_TOLERANCE_NS: u64 = 1_100_000_000;
/// Writes that are closer than this may get equal timestamps even from a high-resolution clock, and
/// either may win.
const TIE_WINDOW_NS: u64 = 20_000_000;

/// An acknowledged write.
#[derive(Debug)]
struct Write {
    /// The history index of the invocation.
    op: u64,
    node: String,
    value: Value,
    ts: Timestamp,
    start_ns: u64,
    end_ns: u64,
    /// Whether a skewed clock allows an earlier write to win.
    may_lose: bool,
    /// Index of the write with the greatest timestamp in the key's list, up to and including this
    /// write.
    max_ts_index: usize,
}

/// Checks that later writes win, based on the acknowledged writes of a run.
#[derive(Debug, Default)]
pub(super) struct OverwriteChecker {
    /// The acknowledged writes of each key, in order of completion.
    writes: BTreeMap<String, Vec<Write>>,
    /// The node, key and value of every entry that a client sent in a merge.
    offered: BTreeSet<WriteId>,
    /// Whether nodes have exchanged messages, which may bring an overwritten value back.
    has_peer_messages: bool,
}

impl OverwriteChecker {
    /// Records an event and returns the anomaly that it reveals, if any.
    pub(super) fn on_event(&mut self, event: &Event, faults: &FaultTimeline) -> Option<Anomaly> {
        match event {
            Event::Invoke(op) if op.f == "kv_merge" => {
                for (key, entry) in merge_entries(op) {
                    self.offered.insert(offer_id(&op.node, key, entry.value()));
                }
            }
            Event::Complete(op) => return self.on_complete(op, faults),
            Event::Message(message) => self.has_peer_messages |= message.is_internal,
            _ => {}
        }
        None
    }

    fn on_complete(&mut self, op: &Operation, faults: &FaultTimeline) -> Option<Anomaly> {
        if !op.is_ok() {
            return None;
        }

        let entry = response_entry(op)?;
        match op.invocation.f.as_str() {
            "write" => self.check_write(op, entry.ts, faults),
            "kv_read" => self.check_read(op, entry.value(), &entry.ts),
            _ => None,
        }
    }

    /// Compares a write with the previous write on its node, and with all writes that completed
    /// more than the clock tolerance before it.
    fn check_write(
        &mut self,
        op: &Operation,
        ts: Timestamp,
        faults: &FaultTimeline,
    ) -> Option<Anomaly> {
        let key = op_key(&op.invocation);
        let writes = self.writes.entry(key.to_owned()).or_default();
        let max_ts_index = match writes.last() {
            Some(last) if writes[last.max_ts_index].ts > ts => last.max_ts_index,
            _ => writes.len(),
        };

        // The grace period is longer than any skew, so it outlasts timestamps from the future.
        let may_lose = faults
            .excuses(op.invocation.time_ns)
            .any(|fault| fault.spec.kind.definition().skews_clocks);
        let write = Write {
            op: op.invocation.index,
            node: op.invocation.node.clone(),
            value: op.invocation.value.clone(),
            ts,
            start_ns: op.invocation.time_ns,
            end_ns: op.completion.time_ns,
            may_lose,
            max_ts_index,
        };

        let anomaly = find_earlier_winner(writes, &write).map(|earlier| {
            let summary = format!(
                "Later write lost on key {key:?}: {}. The later write should have a higher \
                 timestamp because no clock was skewed then.",
                describe_writes(earlier, &write),
            );
            lost_overwrite_anomaly(summary, op, &[earlier.op])
        });
        writes.push(write);
        anomaly
    }

    /// Finds a read of a value that its node has since overwritten with the same timestamp.
    fn check_read(&self, op: &Operation, value: &Value, ts: &Timestamp) -> Option<Anomaly> {
        let node = &op.invocation.node;
        let key = op_key(&op.invocation);
        if self.has_peer_messages || self.offered.contains(&offer_id(node, key, value)) {
            return None;
        }

        // Search backwards from the node's last write before the read, through those tied with it.
        let writes = self.writes.get(key)?;
        let mut local_writes = writes.iter().rev().filter(|write| write.node == *node);
        let later = local_writes.find(|write| write.end_ns < op.invocation.time_ns)?;
        let earlier = local_writes
            .take_while(|write| write.ts == later.ts && write.ts == *ts)
            .find(|write| write.value == *value)?;
        let is_tie = later.start_ns <= earlier.end_ns + TIE_WINDOW_NS;
        if later.may_lose || is_tie || later.value == *value {
            return None;
        }

        let summary = format!(
            "Lost overwrite on key {key:?}: {}. A read then returned {value}, expected {}.",
            describe_writes(earlier, later),
            later.value,
        );
        Some(lost_overwrite_anomaly(summary, op, &[earlier.op, later.op]))
    }
}

/// Finds one of `writes` that `write` must replace, but whose timestamp is too high for that.
fn find_earlier_winner<'a>(writes: &'a [Write], write: &Write) -> Option<&'a Write> {
    if write.may_lose {
        return None;
    }

    let older_by = |gap_ns: u64| {
        let count = writes.partition_point(|other| other.end_ns + gap_ns < write.start_ns);
        &writes[..count]
    };

    if let Some(local) = older_by(0).iter().rfind(|other| other.node == write.node)
        && local.ts > write.ts
    {
        return Some(local);
    }

    let last_old_write = older_by(CLOCK_TOLERANCE_NS).last()?;
    let highest = &writes[last_old_write.max_ts_index];
    (highest.ts >= write.ts).then_some(highest)
}

fn offer_id(node: &str, key: &str, value: &Value) -> WriteId {
    WriteId::new(node, key, value.to_string())
}

fn describe_writes(earlier: &Write, later: &Write) -> String {
    let describe_write = |write: &Write| {
        let Write {
            node, value, ts, ..
        } = write;
        format!("{node} wrote {value} with ts {ts} (op {})", write.op + 1)
    };

    let gap_ms = (later.start_ns - earlier.end_ns) / 1_000_000;
    format!(
        "{}, and {gap_ms} ms later {}",
        describe_write(earlier),
        describe_write(later)
    )
}

fn lost_overwrite_anomaly(summary: String, op: &Operation, writes: &[u64]) -> Anomaly {
    let mut anomaly = Anomaly::new(AnomalyKind::LostOverwrite, summary).with_op(op);
    anomaly.ops.extend(writes);
    anomaly
}
