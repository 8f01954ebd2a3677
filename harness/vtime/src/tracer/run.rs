//! The loop that runs threads until all are blocked, and reports their events.

use std::time::Duration;

use super::World;
use super::network::Network;
use super::state::ThreadId;
use crate::command::{Event, EventKind, Progress};
use crate::failure::ProgramFault;
use crate::model::footprint::Footprint;
use crate::sys::watchdog::coarse_time_ms;

impl World {
    /// Runs threads one at a time until none is runnable at the current virtual time, and appends
    /// the resulting events. Returns [`Progress::Unfinished`] if this takes too long, so that the
    /// caller can check for signals.
    pub fn run(&mut self, events: &mut Vec<Event>) -> Progress {
        let was_ticking = self.watchdog.set_ticking(true);
        let progress = self.run_until_quiescent(events);
        self.watchdog.set_ticking(was_ticking);
        self.check_memory();
        progress
    }

    /// Sets whether the signal that limits [`World::run`] stays unblocked between its calls, which
    /// saves two system calls each time. The caller's blocking calls can then fail with `EINTR`.
    pub fn keep_ticking(&mut self, is_ticking: bool) {
        self.watchdog.set_ticking(is_ticking);
    }

    fn run_until_quiescent(&mut self, events: &mut Vec<Event>) -> Progress {
        self.watchdog.start_run();
        self.resume_after_inspection();
        if let Some((id, samples)) = self.watchdog.take_interrupted() {
            self.handle_stops(id, samples);
        }

        loop {
            if self.watchdog.is_run_expired() {
                self.emit_excess_output(events);
                return Progress::Unfinished;
            }
            if self.scheduler.take_wakeup_check() {
                self.wake_unblocked_threads();
            }
            if let Some(id) = self.pick_next_thread() {
                self.run_thread(id);
                continue;
            }

            let woke_any = self.wake_unblocked_threads();
            if !woke_any {
                debug_assert_eq!(
                    self.watchdog.interrupted(),
                    None,
                    "no thread is still running"
                );
                self.emit_events(events);
                return Progress::Quiescent;
            }
        }
    }

    /// Dequeues the next runnable thread of a node that is not paused.
    fn pick_next_thread(&mut self) -> Option<ThreadId> {
        self.scheduler.pick_next(|id| {
            let Some(thread) = self.tasks.threads().get(&id) else {
                return false;
            };
            let process = self.tasks.process(thread.process);
            !self.nodes[process.node].paused && process.load.busy_until_ns <= self.now_ns
        })
    }

    /// Records a failure if a check is due and the tracer holds too much for the programs.
    fn check_memory(&mut self) {
        let Some(max_bytes) = self.watchdog.start_memory_check() else {
            return;
        };
        if self.footprint_bytes() as u64 > max_bytes {
            self.failures.record(ProgramFault::TooMuchMemory(max_bytes));
        }
    }

    /// Appends the events that have not been reported yet: those of sockets, and then output and
    /// exits in node order.
    fn emit_events(&mut self, events: &mut Vec<Event>) {
        self.update_network(Network::poll_sockets);
        self.network.drain_events(events);

        while let Some(index) = self.nodes.may_have_events.pop_first() {
            let has_made_room = self.nodes.drain_readable_output(index);
            if has_made_room && self.may_wait_for_output(index) {
                self.nodes.may_wake.insert(index);
            }

            let file_operations = if self.has_disk(index) {
                self.disk(index).take_log(index)
            } else {
                None
            };
            let time_ns = self.node_time_ns(index);
            let node = &mut self.nodes[index];
            let mut emit = |kind| {
                events.push(Event {
                    time_ns,
                    node: index,
                    kind,
                });
            };
            for stall_ns in node.long_stalls_ns.drain(..) {
                emit(EventKind::Stall(stall_ns));
            }
            if let Some(lateness_ns) = node.lateness_ns.take() {
                emit(EventKind::Late(lateness_ns));
            }
            if std::mem::take(&mut node.has_wakeup) {
                emit(EventKind::Wakeup);
            }
            for record in node.test_records.drain(..) {
                emit(EventKind::TestRecord(record));
            }
            if let Some(lines) = file_operations {
                emit(EventKind::FileOperations(lines));
            }
            for hit in self.disks.drain_hits(index) {
                emit(EventKind::DiskFault(hit));
            }
            if !node.stdout_buffer.is_empty() {
                emit(EventKind::Stdout(node.stdout_buffer.split().freeze()));
            }
            if !node.stderr_buffer.is_empty() {
                emit(EventKind::Stderr(node.stderr_buffer.split().freeze()));
            }
            for (name, end_ns) in node.file_events.drain(..) {
                emit(EventKind::FileEvent(name, end_ns));
            }
            for end_ns in self.disks.drain_syncs(index) {
                emit(EventKind::Sync(end_ns));
            }
            if let Some(exit) = node.exit_status.take() {
                emit(EventKind::Exited(exit));
            }
        }
    }

    /// Emits the output of nodes that have buffered `MAX_BUFFERED_OUTPUT_BYTES` or more without
    /// blocking.
    fn emit_excess_output(&mut self, events: &mut Vec<Event>) {
        for index in 0..self.nodes.len() {
            let time_ns = self.node_time_ns(index);
            let node = &mut self.nodes[index];
            if !node.has_excess_output() {
                continue;
            }
            let reason = "wrote megabytes of output without blocking, so it was read in chunks \
                        whose sizes vary between runs";
            self.diagnostics.record_nondeterminism(Some(index), reason);

            let stdout = EventKind::Stdout(node.stdout_buffer.split().freeze());
            let stderr = EventKind::Stderr(node.stderr_buffer.split().freeze());
            for kind in [stdout, stderr] {
                events.push(Event {
                    time_ns,
                    node: index,
                    kind,
                });
            }
        }
    }

    /// Closes every node's stdin and runs the nodes until they have exited. Passes their events to
    /// `on_event`. Gives up after `grace` of virtual time, or after `grace` of real time without an
    /// exit.
    ///
    /// Virtual time and the diagnostics are restored afterward, so they exclude the grace period.
    /// After this call, the world should be used only to kill the remaining nodes.
    pub fn shut_down(&mut self, grace: Duration, mut on_event: impl FnMut(Event)) {
        let saved_now_ns = self.now_ns;
        let saved_diagnostics = self.diagnostics.clone();
        for node in 0..self.nodes.len() {
            self.resume(node, self.now_ns);
            self.close_stdin(node);
        }

        let end_ns = saved_now_ns + grace.as_nanos() as u64;
        let mut last_exit_ms = coarse_time_ms();
        let mut events = Vec::new();
        while u128::from(coarse_time_ms() - last_exit_ms) < grace.as_millis() {
            let progress = self.run(&mut events);
            let has_exit = events
                .iter()
                .any(|event| matches!(event.kind, EventKind::Exited(_)));
            if has_exit {
                last_exit_ms = coarse_time_ms();
            }
            for event in events.drain(..) {
                on_event(event);
            }

            if progress == Progress::Quiescent {
                match self.next_deadline_ns() {
                    Some(next_ns) if next_ns <= end_ns => self.advance_to(next_ns),
                    _ => break,
                }
            }
        }

        self.now_ns = saved_now_ns;
        self.diagnostics = saved_diagnostics;
    }
}
