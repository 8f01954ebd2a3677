//! The client `c0`, and which of its requests are open.

use std::collections::BTreeMap;
use std::sync::Arc;

/// The client `c0`: the harness itself, which sends `init` and set-up requests.
pub(super) struct Admin {
    pub(super) id: Arc<str>,
    /// The node that each request went to; the first one has the msg_id 1.
    pub(super) sent_to: Vec<usize>,
    pub(super) pending: BTreeMap<u64, Pending>,
}

/// A request that was not answered yet.
pub(super) struct Pending {
    pub(super) node: usize,
    pub(super) incarnation: u32,
    pub(super) is_init: bool,
    pub(super) reply_kind: &'static str,
}

impl Admin {
    pub(super) fn new() -> Self {
        Self {
            id: "c0".into(),
            sent_to: Vec::new(),
            pending: BTreeMap::new(),
        }
    }

    /// To which node the request with this number went.
    pub(super) fn sent_to(&self, msg_id: u64) -> Option<usize> {
        let position = usize::try_from(msg_id.checked_sub(1)?).ok()?;
        self.sent_to.get(position).copied()
    }

    /// The only open request to this node in its present life, if there is exactly one.
    pub(super) fn only_pending(&self, node: usize, incarnation: u32) -> Option<u64> {
        let mut ids = self
            .pending
            .iter()
            .filter(|(_, p)| p.node == node && p.incarnation == incarnation)
            .map(|(id, _)| *id);
        ids.next().filter(|_| ids.next().is_none())
    }

    /// Returns whether this incarnation of a node has a request to answer.
    pub(super) fn is_waiting_for(&self, node: usize, incarnation: u32) -> bool {
        self.pending
            .values()
            .any(|p| p.node == node && p.incarnation == incarnation)
    }

    /// The open set-up request of a node in its present life: its number and the answer to it.
    pub(super) fn set_up_of(&self, node: usize, incarnation: u32) -> Option<(u64, &'static str)> {
        let mut open = self.pending.iter();
        open.find(|(_, p)| p.node == node && p.incarnation == incarnation && !p.is_init)
            .map(|(msg_id, pending)| (*msg_id, pending.reply_kind))
    }
}
