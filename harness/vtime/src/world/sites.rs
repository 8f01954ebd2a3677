//! Patches system call sites so that frequent calls are handled in the tracee, without a ptrace
//! stop. See `image/sites.rs`.

use super::World;
use super::table::{State, ThreadId, Wait};
use crate::arch::sites::{self, SITE_END};
use crate::command::Schedule;
use crate::image::sites::{AREA_BYTES, COPY_BYTES};
use crate::memory::Memory;
use crate::raw::trace;

/// Number of patchable system calls that a process must make before patching is worthwhile.
const FEW_CALLS: u32 = 32;

impl World {
    /// Patches the site of the thread's current system call, if possible. Patching is disabled
    /// during schedule exploration, which needs a stop at every intercepted call.
    pub(super) fn settle_in_place(&mut self, id: ThreadId) {
        let registers = self.thread(id).registers;
        let (call, after) = (registers.call(), registers.instruction());
        let is_fair = matches!(self.settings.schedule, Schedule::Fair);
        let process = self.process_of_mut(id);
        if !sites::CALLS.contains(&call) || !is_fair || process.page.is_none() {
            return;
        }
        process.sites.calls += 1;
        if process.sites.calls < FEW_CALLS || !process.sites.seen.insert(after) {
            return;
        }
        if !self.shares_memory(id) {
            let site_at = after.wrapping_sub(SITE_END);
            // Unrecognized code is left unpatched.
            let _settled = self.settle(id, call, site_at);
        }
    }

    fn settle(&mut self, id: ThreadId, call: i64, site_at: u64) -> Option<()> {
        let memory = Memory(self.thread(id).tid);
        let area = sites::area(site_at)?;
        let bytes = memory.bytes(site_at)?;
        let known = self.process_of(id).sites.next.get(&area).copied();
        let copy_at = known.unwrap_or(area);
        let change = sites::change(call, site_at, bytes, copy_at)?;
        if let Some(copy) = &change.copy {
            if known.is_none() {
                self.map(id, area)?;
            }
            let next = copy_at + COPY_BYTES;
            if next > area + AREA_BYTES || !trace::write_code(memory.0, copy_at, copy) {
                return None;
            }
            self.process_of_mut(id).sites.next.insert(area, next);
        }
        trace::poke(memory.0, change.at, &change.code).then_some(())
    }

    /// Injects an `mmap` call that allocates an area for trampolines.
    fn map(&mut self, id: ThreadId, area: u64) -> Option<()> {
        const READ_WRITE_EXECUTE: u64 = 7;
        const PRIVATE_ANONYMOUS: u64 = 0x22;
        const FIXED_IF_FREE: u64 = 0x10_0000;
        let kind = PRIVATE_ANONYMOUS | FIXED_IF_FREE;
        let args = [area, AREA_BYTES, READ_WRITE_EXECUTE, kind, u64::MAX, 0];
        (self.inject(id, libc::SYS_mmap, args) == Some(area.cast_signed())).then_some(())
    }

    /// Returns whether the process is a `vfork` child that still shares its parent's memory.
    fn shares_memory(&self, id: ThreadId) -> bool {
        let process = self.thread(id).process;
        let waits = State::Parked(Wait::Birth(process));
        self.threads.values().any(|t| t.state == waits)
    }
}
