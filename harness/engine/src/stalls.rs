//! The long stalls of exploration. Like faults, they belong to the main phase.

use workloads::event::NodeEventKind;

use super::phases::Phase;
use super::{Engine, TimeNs, Timer};

impl Engine<'_> {
    /// Returns the time by which a long stall that starts now must end.
    #[must_use]
    pub fn stall_deadline_ns(&self) -> TimeNs {
        match self.cx.phase {
            Phase::Main { end_ns } if self.cx.now_ns < end_ns => end_ns,
            // The phase lasts as long as its tests.
            Phase::Main { .. } => TimeNs::MAX,
            _ => 0,
        }
    }

    /// Returns whether any thread is in a long stall.
    pub(super) fn is_stalled(&self) -> bool {
        self.cx.now_ns < self.stalled_until_ns
    }

    pub(super) fn on_stall(&mut self, process: usize, duration_ns: TimeNs) {
        let end_ns = self.cx.now_ns + duration_ns;
        self.stalled_until_ns = self.stalled_until_ns.max(end_ns);
        self.cx.timers.schedule(end_ns, Timer::Phase);
        for node in &mut self.nodes {
            node.timeout_extension_ns += duration_ns;
        }

        // A client can hold up the requests to any node.
        let layout = &self.plan.layout;
        let node_ids = &layout.ids[..layout.node_count];
        let nodes = match node_ids.get(layout.processes[process].host) {
            Some(id) => vec![id.clone()],
            None => node_ids.to_vec(),
        };
        self.cx
            .record_node_event(process, NodeEventKind::Stalled { duration_ns, nodes });
    }

    /// Postpones the timeout of a start or a task by the stalls during it. Returns whether there
    /// were any.
    pub(super) fn try_extend_timeout(&mut self, process: usize) -> bool {
        let node = &mut self.nodes[process];
        let extension_ns = std::mem::take(&mut node.timeout_extension_ns);
        if extension_ns > 0 {
            self.cx
                .schedule_in(extension_ns, Timer::ReadyTimeout(process, node.incarnation));
        }
        extension_ns > 0
    }
}
