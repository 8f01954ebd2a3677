//! Statistics of a run: operation counts, message counts and latencies.

use std::collections::BTreeMap;

use checker::EventKind;
use checker::history::Operation;
use checker::report::{LatencyMs, MessageCounts, OpCounts};
use hdrhistogram::Histogram;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::event::{Event, MessageEvent, MessageEventKind};
use crate::timeline::FaultTimeline;

/// Maximum recorded latency in microseconds. Longer latencies are clamped to it.
const MAX_LATENCY_US: u64 = 3_600_000_000;

/// The statistics of a run.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Stats {
    /// The counts of all client operations.
    pub ops: OpCounts,
    /// The counts of client operations for each function.
    pub by_f: BTreeMap<String, OpCounts>,
    /// The number of client operations that were pending while a fault was active.
    pub during_faults: u64,
    /// The message counts.
    pub messages: MessageCounts,
    /// Latencies of successful operations.
    pub latency_ms: LatencyMs,
}

/// Accumulates statistics from a stream of events. Memory use does not grow with the length of the
/// run.
#[derive(Debug)]
pub(super) struct StatsCollector {
    ops: OpCounts,
    by_f: FxHashMap<String, OpCounts>,
    messages: MessageCounts,
    latency_us: Option<Histogram<u64>>,

    during_faults: u64,
    /// The processes whose pending operation has not overlapped a fault yet.
    unaffected: FxHashSet<u64>,
}

impl Default for StatsCollector {
    fn default() -> Self {
        Self {
            ops: OpCounts::default(),
            by_f: FxHashMap::default(),
            messages: MessageCounts::default(),
            // Three significant digits, up to one hour. These bounds are valid, so this cannot
            // fail.
            latency_us: Histogram::new_with_max(MAX_LATENCY_US, 3).ok(),

            during_faults: 0,
            unaffected: FxHashSet::default(),
        }
    }
}

impl StatsCollector {
    /// Updates the statistics with the next event.
    pub(super) fn on_event(&mut self, event: &Event, faults: &FaultTimeline) {
        match event {
            Event::Invoke(invocation) => {
                self.count(&invocation.f, EventKind::Invoke);
                self.unaffected.insert(invocation.process);
            }
            Event::Complete(operation) => self.on_complete(operation),
            Event::Message(message) => self.on_message(message),
            Event::Fault(_) | Event::Node(_) => {}
        }

        if faults.is_active() {
            self.during_faults += self.unaffected.len() as u64;
            self.unaffected.clear();
        }
    }

    /// Returns the number of messages that nodes have sent to nodes and services so far.
    pub(super) fn server_messages(&self) -> u64 {
        self.messages.servers
    }

    fn on_complete(&mut self, op: &Operation) {
        let kind = op.completion.kind;
        self.unaffected.remove(&op.invocation.process);
        self.count(&op.invocation.f, kind);
        if op.is_ok()
            && let Some(latencies) = &mut self.latency_us
        {
            let latency_ns = op.completion.time_ns.saturating_sub(op.invocation.time_ns);
            latencies.saturating_record(latency_ns / 1000);
        }
    }

    fn count(&mut self, f: &str, kind: EventKind) {
        self.ops.record(kind);
        match self.by_f.get_mut(f) {
            Some(counts) => counts.record(kind),
            None => self.by_f.entry(f.to_owned()).or_default().record(kind),
        }
    }

    fn on_message(&mut self, message: &MessageEvent) {
        match message.kind {
            MessageEventKind::Drop => self.messages.dropped += 1,
            MessageEventKind::Deliver => {}
            MessageEventKind::Send => {
                self.messages.all += 1;
                if message.is_internal {
                    self.messages.servers += 1;
                } else {
                    self.messages.clients += 1;
                }
            }
        }
    }

    /// Returns the statistics of all recorded events.
    #[must_use]
    pub(super) fn finish(self) -> Stats {
        let messages = MessageCounts {
            per_op: self.messages.servers as f64 / self.ops.invoked.max(1) as f64,
            ..self.messages
        };
        let mut by_f = BTreeMap::new();
        for (f, counts) in self.by_f {
            by_f.insert(f, counts);
        }

        Stats {
            ops: self.ops,
            by_f,
            during_faults: self.during_faults,
            messages,
            latency_ms: self.latency_us.as_ref().map(quantiles).unwrap_or_default(),
        }
    }
}

fn quantiles(latencies_us: &Histogram<u64>) -> LatencyMs {
    let ms = |us: u64| us as f64 / 1000.0;
    let quantile_ms = |quantile: f64| ms(latencies_us.value_at_quantile(quantile));
    LatencyMs {
        p50: quantile_ms(0.5),
        p95: quantile_ms(0.95),
        p99: quantile_ms(0.99),
        max: ms(latencies_us.max()),
    }
}
