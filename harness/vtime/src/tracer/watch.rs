//! Observes the file operations and the timeouts at which the caller may aim its faults.

use std::collections::BTreeSet;
use std::path::Path;

use super::World;
use super::state::ThreadId;
use crate::command::TimeNs;
use crate::model::event_names::event_name;

const SECOND_NS: TimeNs = 1_000_000_000;

/// The time for which a thread waits after a change, so that a fault can precede its next call.
const CHANGE_DELAY_NS: TimeNs = 50_000;

/// Event loops subtract the time that has passed since a timer was set.
const TIMEOUT_TOLERANCE_NS: TimeNs = 5_000_000;

const MAX_TIMEOUT_S: u64 = 600;

/// Limit on the events of a node that wait to be reported.
const MAX_PENDING_EVENTS: usize = 1000;

impl World {
    /// Returns the timeouts of up to ten minutes with which threads have blocked, if they are whole
    /// seconds. Others are usually the remainders of those. Requires `Settings::watches_events`.
    #[must_use]
    pub fn timeouts_s(&self) -> &BTreeSet<u64> {
        &self.timeouts_s
    }

    pub(super) fn record_timeout(&mut self, id: ThreadId, deadline_ns: TimeNs) {
        if !self.settings.watches_events {
            return;
        }

        let timeout_ns = deadline_ns.saturating_sub(self.thread_process(id).local_ns);
        let seconds = timeout_ns.saturating_add(TIMEOUT_TOLERANCE_NS) / SECOND_NS;
        if (1..=MAX_TIMEOUT_S).contains(&seconds)
            && timeout_ns.abs_diff(seconds * SECOND_NS) <= TIMEOUT_TOLERANCE_NS
        {
            self.timeouts_s.insert(seconds);
        }
    }

    /// Records a change that the kernel is about to make, and delays the return of its call.
    pub(super) fn record_file_change(&mut self, id: ThreadId, verb: &str, path: &Path) {
        if self.settings.watches_events {
            let now_ns = self.thread_process(id).event_time_ns();
            self.record_file_event(id, verb, path, now_ns);
            self.change_wait_ns = Some(now_ns + CHANGE_DELAY_NS);
        }
    }

    /// Records a call that completes at `end_ns`.
    pub(super) fn record_file_event(
        &mut self,
        id: ThreadId,
        verb: &str,
        path: &Path,
        end_ns: TimeNs,
    ) {
        let node = self.node_index(id);
        let events = &mut self.nodes[node].file_events;
        if self.settings.watches_events && events.len() < MAX_PENDING_EVENTS {
            events.push((event_name(verb, path), end_ns));
        }
    }
}
