//! Waits for a stop that is due at once, such as the end of an injected call or of a process.
//!
//! A program can break that expectation, and so can a `SIGKILL` from outside. These waits therefore
//! have a limit. `stalls` watches the threads that run their own code.

use super::World;
use super::state::ProcessId;
use crate::failure::ProgramFault;
use crate::sys::procfs;
use crate::sys::trace::{self, Stop, Tid, WaitResult};
use crate::sys::watchdog::{TICK_MS, ThreadStat, thread_stat};

/// The ticks for which a thread may sleep or compute instead of stopping. Waiting for a CPU or a
/// disk does not count, because that depends on the load of the machine.
const MAX_TICKS: u64 = 5_000 / TICK_MS;

impl World {
    /// Returns the next stop of the thread `tid` of `process`, or `None` if the thread is gone.
    /// Abandons the process if the stop does not come, and then returns its exit.
    pub(super) fn next_stop(&mut self, process: ProcessId, tid: Tid) -> Option<Stop> {
        let was_enabled = self.watchdog.set_ticking(true);
        let stop = self.wait_with_limit(process, tid);
        self.watchdog.set_ticking(was_enabled);

        if let Some(Stop::Exited(exit)) = stop
            && tid == self.tasks.process(process).tid
        {
            self.tasks.process_mut(process).reaped_status = Some(exit);
        }
        stop
    }

    fn wait_with_limit(&mut self, process: ProcessId, tid: Tid) -> Option<Stop> {
        let mut idle_ticks = 0;
        let mut first_sample = None;
        loop {
            match trace::wait(tid) {
                WaitResult::Stop(stop) => return Some(stop),
                WaitResult::Gone => return None,
                WaitResult::Interrupted => {}
            }
            reap_dead_siblings(self.tasks.process(process).tid, tid);

            let busy_sample = thread_stat(tid).filter(ThreadStat::is_busy);
            if busy_sample.is_none() {
                idle_ticks += 1;
            }
            let cpu_ticks_so_far = match busy_sample {
                Some(sample) => {
                    let first = first_sample.get_or_insert(sample);
                    sample.cpu_ticks.saturating_sub(first.cpu_ticks)
                }
                None => 0,
            };

            if idle_ticks + cpu_ticks_so_far > MAX_TICKS {
                // The next wait returns the exit of the killed process.
                let call = procfs::read_text(tid, "syscall").unwrap_or_default();
                self.abandon(process, &format!("thread {tid} did not stop: {call}"));
            }
        }
    }

    /// Waits until an exiting thread has terminated. A thread that stops instead is not resumed,
    /// because its system calls would go unchecked.
    pub(super) fn wait_for_exit(&mut self, process: ProcessId, tid: Tid) {
        loop {
            match self.next_stop(process, tid) {
                None | Some(Stop::Exited(_)) => return,
                Some(_) => self.tasks.send_sigkill(process),
            }
        }
    }

    /// Kills a process that the tracer can no longer control, and ends the run.
    pub(super) fn abandon(&mut self, id: ProcessId, reason: &str) {
        if !self.tasks.is_dying(id) {
            tracing::debug!(
                pid = self.tasks.process(id).tid,
                reason,
                "abandoning a process"
            );
            self.failures.record(ProgramFault::Uncontrollable);
        }
        self.tasks.send_sigkill(id);
    }
}

/// Reaps the dead threads of a process, except for `leader` and `awaited`. Until then, the kernel
/// neither reports the exit of the leader nor completes an `execve`.
fn reap_dead_siblings(leader: Tid, awaited: Tid) {
    for tid in trace::thread_ids(leader) {
        let is_sibling = tid != leader && tid != awaited;
        if is_sibling && thread_stat(tid).is_some_and(|stat| stat.state == 'Z') {
            trace::wait(tid);
        }
    }
}
