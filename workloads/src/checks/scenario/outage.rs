//! Tells a test that could not reach its server from one that has seen a wrong result.
//!
//! Both fail. The distinction only decides under which heading they are listed.

use std::collections::BTreeSet;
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
    /// The other hosts that have received nothing since one of their connections failed.
    disconnected: BTreeSet<Arc<str>>,
}

impl Outages {
    pub(super) fn new(layout: &Layout) -> Self {
        Self {
            servers: layout.ids[..layout.node_count].to_vec(),
            disconnected: BTreeSet::new(),
        }
    }

    pub(super) fn on_message(&mut self, message: &MessageEvent) {
        let has_failed = message.note.as_ref().is_some_and(MessageNote::is_drop);
        if message.kind == MessageEventKind::Deliver {
            self.disconnected.remove(&message.dest);
        } else if has_failed {
            self.disconnected.insert(message.src.clone());
        }
    }

    /// Returns whether the last thing that `task` has seen of the network is a connection error,
    /// which a fault explains. It can then not be failing because of a wrong response.
    pub(super) fn has_cut_off(&self, task: &str, faults: &FaultTimeline, now_ns: u64) -> bool {
        let blocks_requests = |window: &FaultWindow| {
            let kind = window.spec.kind;
            let is_stopped = kind.definition().process_state != ProcessState::Running;
            let hits_server = self.servers.iter().any(|host| window.targets(host));
            window.is_planned() && (!kind.targets_nodes() || (is_stopped && hits_server))
        };
        let mut recent_faults = faults.since(now_ns.saturating_sub(STARTUP_NS));
        self.disconnected.contains(task) && recent_faults.any(blocks_requests)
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
