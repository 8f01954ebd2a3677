//! Tracks restarts, so that advice mentions persistence only for a node that has been restarted.

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::event::{Event, NodeEventKind};

/// The nodes that have been restarted so far.
#[derive(Debug, Default)]
pub(super) struct Restarts(BTreeSet<Arc<str>>);

impl Restarts {
    pub(super) fn on_event(&mut self, event: &Event) {
        if let Event::Node(event) = event
            && let NodeEventKind::Starting(2..) = event.kind
        {
            self.0.insert(Arc::clone(&event.node));
        }
    }

    /// Returns advice about data that `node` has lost, if a restart may be the cause.
    pub(super) fn hint(&self, node: &str) -> Option<&'static str> {
        self.0.contains(node).then_some(
            "The node was restarted earlier. To survive a crash, it must save its data in its \
             working directory.",
        )
    }
}
