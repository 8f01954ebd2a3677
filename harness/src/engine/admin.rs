//! The admin client `c0` and its pending requests.

use std::collections::BTreeMap;
use std::sync::Arc;

/// The client `c0`, through which the harness sends `init` and setup requests.
pub(super) struct AdminClient {
    pub(super) id: Arc<str>,
    /// The destination node of each request, indexed by `msg_id - 1`.
    pub(super) destinations: Vec<usize>,
    /// The requests that await a response, keyed by `msg_id`.
    pub(super) pending: BTreeMap<u64, PendingRequest>,
}

/// A request that has not received a response yet.
pub(super) struct PendingRequest {
    pub(super) node: usize,
    pub(super) incarnation: u32,
    pub(super) is_init: bool,
    pub(super) reply_kind: &'static str,
}

impl AdminClient {
    /// Creates a client that has sent no requests.
    pub(super) fn new() -> Self {
        Self {
            id: "c0".into(),
            destinations: Vec::new(),
            pending: BTreeMap::new(),
        }
    }

    /// Returns the node to which the request `msg_id` was sent.
    pub(super) fn destination(&self, msg_id: u64) -> Option<usize> {
        let position = usize::try_from(msg_id.checked_sub(1)?).ok()?;
        self.destinations.get(position).copied()
    }

    /// Returns the `msg_id` of the pending request to this incarnation of a node, if there is
    /// exactly one.
    pub(super) fn sole_pending_id(&self, node: usize, incarnation: u32) -> Option<u64> {
        let mut ids = self
            .pending
            .iter()
            .filter(|(_, p)| p.node == node && p.incarnation == incarnation)
            .map(|(id, _)| *id);
        ids.next().filter(|_| ids.next().is_none())
    }

    /// Returns whether a request to this incarnation of a node is pending.
    pub(super) fn is_waiting_for(&self, node: usize, incarnation: u32) -> bool {
        self.pending
            .values()
            .any(|p| p.node == node && p.incarnation == incarnation)
    }

    /// Returns the `msg_id` and the expected response type of the pending setup request to this
    /// incarnation of a node.
    pub(super) fn pending_setup(
        &self,
        node: usize,
        incarnation: u32,
    ) -> Option<(u64, &'static str)> {
        let mut requests = self.pending.iter();
        requests
            .find(|(_, p)| p.node == node && p.incarnation == incarnation && !p.is_init)
            .map(|(msg_id, pending)| (*msg_id, pending.reply_kind))
    }
}
