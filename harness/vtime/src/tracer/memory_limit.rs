//! The limit on everything that the tracer holds on behalf of programs.

use super::World;
use super::state::{Node, Process, Thread};
use crate::failure::ProgramFault;
use crate::model::footprint::{ENTRY_BYTES, Footprint, total_bytes};
use crate::sys::watchdog::coarse_time_ms;

/// The highest limit, which is also the default.
const MAX_BYTES: u64 = 512 << 20;

/// The real time between two checks, each of which visits every process and socket.
const CHECK_INTERVAL_MS: u64 = 100;

/// The limit on the footprint of a world.
pub(super) struct MemoryLimit {
    max_bytes: u64,
    next_check_ms: u64,
}

impl Default for MemoryLimit {
    fn default() -> Self {
        Self {
            max_bytes: MAX_BYTES,
            next_check_ms: 0,
        }
    }
}

impl World {
    /// Lowers the limit on what the tracer holds for all nodes together, which is 512 MiB.
    /// Exceeding it is a [`ProgramFault::TooMuchMemory`].
    pub fn limit_memory(&mut self, max_bytes: u64) {
        self.memory_limit.max_bytes = max_bytes.min(MAX_BYTES);
    }

    /// Records a failure if a check is due and the limit is exceeded.
    pub(super) fn check_memory(&mut self) {
        let now_ms = coarse_time_ms();
        if now_ms < self.memory_limit.next_check_ms {
            return;
        }
        self.memory_limit.next_check_ms = now_ms + CHECK_INTERVAL_MS;

        let max_bytes = self.memory_limit.max_bytes;
        if self.footprint_bytes() as u64 > max_bytes {
            self.record_failure(ProgramFault::TooMuchMemory(max_bytes));
        }
    }
}

impl Footprint for World {
    fn footprint_bytes(&self) -> usize {
        total_bytes(&self.nodes)
            + total_bytes(self.processes.values())
            + total_bytes(self.threads.values())
            + total_bytes(self.disks.values())
            + total_bytes(&self.opened_files)
            + self.network.footprint_bytes()
            + self.files.footprint_bytes()
            + self.executables.footprint_bytes()
    }
}

impl Footprint for Node {
    fn footprint_bytes(&self) -> usize {
        ENTRY_BYTES * self.ipc_objects.len() + total_bytes(&self.external_files)
    }
}

impl Footprint for Process {
    fn footprint_bytes(&self) -> usize {
        let entries = self.timer_fds.len() + self.posix_timers.len() + self.sites.seen.len();
        size_of::<Self>() + ENTRY_BYTES * entries + total_bytes(self.listings.values().flatten())
    }
}

impl Footprint for Thread {
    fn footprint_bytes(&self) -> usize {
        let entries = self.watched_fds.len() + self.spin_loops.len();
        size_of::<Self>() + ENTRY_BYTES * entries + self.burst.footprint_bytes()
    }
}
