//! The grace period at the end of a run.

use std::time::Duration;

use super::World;
use crate::command::{Event, EventKind, Progress};
use crate::sys::watchdog::coarse_time_ms;

impl World {
    /// Closes every node's stdin and runs the nodes until they have exited. Passes their events to
    /// `on_event`. Gives up after `grace` of virtual time, or after `grace` of real time without an
    /// exit.
    ///
    /// Virtual time and the diagnostics are restored afterward, so they exclude the grace period.
    /// After this call, the world should be used only to kill the remaining nodes.
    pub fn shut_down(&mut self, grace: Duration, mut on_event: impl FnMut(Event)) {
        let (now_ns, diagnostics) = (self.now_ns, self.diagnostics.clone());
        for node in 0..self.nodes.len() {
            self.resume(node);
            self.close_stdin(node);
        }
        let end_ns = now_ns + grace.as_nanos() as u64;
        let (mut last_exit_ms, mut events) = (coarse_time_ms(), Vec::new());
        while u128::from(coarse_time_ms() - last_exit_ms) < grace.as_millis() {
            let progress = self.run(&mut events);
            if events
                .iter()
                .any(|e| matches!(e.kind, EventKind::Exited(_)))
            {
                last_exit_ms = coarse_time_ms();
            }
            events.drain(..).for_each(&mut on_event);
            if progress == Progress::Quiescent {
                match self.next_deadline_ns().filter(|at_ns| *at_ns <= end_ns) {
                    Some(at_ns) => self.advance_to(at_ns),
                    None => break,
                }
            }
        }
        (self.now_ns, self.diagnostics) = (now_ns, diagnostics);
    }
}
