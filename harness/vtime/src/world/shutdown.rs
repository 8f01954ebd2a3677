//! The grace period at the end of a run.

use std::time::Duration;

use super::World;
use crate::command::{Event, Progress, What};
use crate::raw::watch::coarse_time_ms;

impl World {
    /// Closes every node's stdin and runs the nodes until they have exited. Gives up after `grace`
    /// of virtual time, or of real time without an exit. Passes their output to `on_event`.
    ///
    /// Virtual time and the ledger are restored afterward, so they exclude the grace period. After
    /// this call, the world should be used only to kill the remaining nodes.
    pub fn shut_down(&mut self, grace: Duration, mut on_event: impl FnMut(Event)) {
        let (now_ns, ledger) = (self.now_ns, self.ledger.clone());
        for node in 0..self.nodes.len() {
            self.resume(node);
            self.close_stdin(node);
        }
        let end_ns = now_ns + grace.as_nanos() as u64;
        let (mut last_exit_ms, mut events) = (coarse_time_ms(), Vec::new());
        while u128::from(coarse_time_ms() - last_exit_ms) < grace.as_millis() {
            let progress = self.run(&mut events);
            if events.iter().any(|e| matches!(e.what, What::Exited(_))) {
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
        (self.now_ns, self.ledger) = (now_ns, ledger);
    }
}
