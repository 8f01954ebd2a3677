//! Tells a test that could not reach its server from one that has seen a wrong result.
//!
//! Both fail. The distinction only decides under which heading they are listed.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::report::AnomalyKind;

use crate::event::{MessageEvent, MessageEventKind, MessageNote};
use crate::fault::ProcessState;
use crate::timeline::{FaultTimeline, FaultWindow};
use crate::workload::scenario::Layout;

/// The time after a fault in which its server may still be starting.
const STARTUP_NS: u64 = 1_000_000_000;

/// Follows the connections of the tests to the servers.
pub(super) struct Outages {
    /// The hosts of the servers.
    servers: Vec<String>,
    /// The hosts that have received nothing since they sent a request or lost a connection. A fault
    /// explains that if it was active at any moment from this time on.
    waiting_since_ns: BTreeMap<Arc<str>, u64>,
}

impl Outages {
    pub(super) fn new(layout: &Layout) -> Self {
        Self {
            servers: layout.ids[..layout.node_count].to_vec(),
            waiting_since_ns: BTreeMap::new(),
        }
    }

    pub(super) fn on_message(&mut self, message: &MessageEvent) {
        if message.kind == MessageEventKind::Deliver {
            self.waiting_since_ns.remove(&message.dest);
            return;
        }

        let has_failed = message.note.as_ref().is_some_and(MessageNote::is_drop);
        let margin_ns = if has_failed { STARTUP_NS } else { 0 };
        let start_ns = message.time_ns.saturating_sub(margin_ns);
        self.waiting_since_ns
            .entry(message.src.clone())
            .and_modify(|since_ns| *since_ns = start_ns.min(*since_ns))
            .or_insert(start_ns);
    }

    /// Returns whether a fault has left the last request of `task` without a response. It can then
    /// not be failing because of a wrong one.
    pub(super) fn has_cut_off(&self, task: &str, faults: &FaultTimeline) -> bool {
        let blocks_requests = |window: &FaultWindow| {
            let kind = window.spec.kind;
            let is_stopped = kind.definition().process_state != ProcessState::Running;
            let hits_server = self.servers.iter().any(|host| window.targets(host));
            window.is_planned() && (!kind.targets_nodes() || (is_stopped && hits_server))
        };
        self.waiting_since_ns
            .get(task)
            .is_some_and(|&since_ns| faults.since(since_ns).any(blocks_requests))
    }
}

/// Returns the kind of anomaly for a test that has failed.
pub(super) fn classify(is_cut_off: bool) -> AnomalyKind {
    if is_cut_off {
        AnomalyKind::OutageError
    } else {
        AnomalyKind::WrongExit
    }
}
