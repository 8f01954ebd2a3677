//! CPU time accounting for nodes.

use std::time::Duration;

use super::World;
use super::state::TimerKey;
use crate::sys::watchdog::{TICK_MS, process_cpu_ticks};

impl World {
    /// Returns the CPU time that the node's processes have used since it was started, including
    /// that of children reaped by their parents. Reads one `/proc` file per process.
    #[must_use]
    pub fn cpu_time(&self, node: usize) -> Duration {
        let processes = self.processes.values().filter(|p| p.node == node);
        let ticks: u64 = processes.map(|p| process_cpu_ticks(p.tid)).sum();
        Duration::from_millis(ticks * TICK_MS)
    }

    /// Returns the host's process IDs of the node's processes.
    #[must_use]
    pub fn pids(&self, node: usize) -> Vec<i32> {
        let processes = self.processes.values().filter(|p| p.node == node);
        processes.map(|p| p.tid).collect()
    }

    /// Returns and resets the CPU time that the node has spent in long computations. A long
    /// computation is a time slice without a system call and without a clock read.
    pub fn take_compute_time(&mut self, node: usize) -> Duration {
        Duration::from_millis(std::mem::take(&mut self.nodes[node].compute_ticks) * TICK_MS)
    }

    /// Sets the CPU time for which a thread may compute while virtual time stands still, unless it
    /// is evidently waiting. After that it is preempted, and the run is not exact.
    pub fn set_compute_allowance(&mut self, time: Duration) {
        self.compute_allowance_ticks = self
            .compute_allowance_ticks
            .and(Some(time.as_millis() as u64 / TICK_MS));
    }

    /// Sets whether the caller is waiting for output from the node. Virtual time does not advance
    /// while an awaited node computes and [`World::is_self_contained`] is true for it. The caller
    /// must therefore detect endless loops by enforcing a limit on [`World::take_compute_time`].
    pub fn set_awaited(&mut self, node: usize, is_awaited: bool) {
        self.nodes[node].is_awaited = is_awaited;
    }

    /// Returns whether the node has one thread and no timer that sends a signal. A loop without
    /// system calls in such a node cannot be waiting for anything.
    #[must_use]
    pub fn is_self_contained(&self, node: usize) -> bool {
        let mut processes = self
            .processes
            .iter()
            .filter(|(_, p)| p.node == node && p.exit_status.is_none());
        let (Some((id, process)), None) = (processes.next(), processes.next()) else {
            return false;
        };
        process.threads.len() == 1
            && process.posix_timers.is_empty()
            && self.timers.get(TimerKey::Alarm(*id)).is_none()
    }
}
