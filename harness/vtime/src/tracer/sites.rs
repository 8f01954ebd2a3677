//! Patches system call sites so that frequent calls are handled in the tracee, without a ptrace
//! stop. See `image/sites.rs`.

use super::state::ThreadId;
use super::{World, go_runtime};
use crate::arch;
use crate::arch::sites::{self, SYSCALL_END_OFFSET};
use crate::command::SchedulingPolicy;
use crate::image::sites::{TRAMPOLINE_AREA_BYTES, TRAMPOLINE_BYTES};
use crate::memory::TraceeMemory;
use crate::sys::trace;

/// Number of patchable system calls that a process must make before patching is worthwhile.
const MIN_CALLS_BEFORE_PATCH: u32 = 32;

/// Patches the site of the thread's current system call, if possible. Patching is disabled
/// during schedule exploration, which needs a stop at every intercepted call.
pub(super) fn maybe_patch_call_site(world: &mut World, id: ThreadId) {
    let registers = world.thread(id).registers;
    let (call, return_address) = (registers.syscall_number(), registers.instruction_pointer());
    // The clock page handles futex calls only for the monitor thread of a Go program.
    if call == libc::SYS_futex && !go_runtime::is_go_monitor(&world.tasks, id) {
        return;
    }
    let is_fair = matches!(world.settings.schedule, SchedulingPolicy::Fair);
    let process = world.thread_process_mut(id);
    if !sites::PATCHABLE_SYSCALLS.contains(&call) || !is_fair || process.page.is_none() {
        return;
    }
    process.sites.calls += 1;
    if process.sites.calls < MIN_CALLS_BEFORE_PATCH
        || process.sites.is_shared
        || !process.sites.seen.insert(return_address)
    {
        return;
    }
    if !world.tasks.is_vfork_child(id) {
        let site_address = return_address.wrapping_sub(SYSCALL_END_OFFSET);
        // Unrecognized code is left unpatched.
        let _patched = patch_call_site(world, id, call, site_address);
    }
}

fn patch_call_site(world: &mut World, id: ThreadId, call: i64, site_address: u64) -> Option<()> {
    let memory = TraceeMemory(world.thread(id).tid);
    let area = sites::trampoline_area(site_address)?;
    let bytes = memory.read_array(site_address)?;
    let next_slot = world
        .thread_process(id)
        .sites
        .next_slots
        .get(&area)
        .copied();
    let trampoline_address = next_slot.unwrap_or(area);
    let patch = sites::build_patch(call, site_address, bytes, trampoline_address)?;
    if let Some(trampoline) = &patch.trampoline {
        if next_slot.is_none() {
            map_trampoline_area(world, id, area)?;
        }
        let next = trampoline_address + TRAMPOLINE_BYTES;
        if next > area + TRAMPOLINE_AREA_BYTES
            || !arch::write_code(memory.0, trampoline_address, trampoline)
        {
            return None;
        }
        world
            .thread_process_mut(id)
            .sites
            .next_slots
            .insert(area, next);
    }
    trace::poke(memory.0, patch.address, &patch.code).then_some(())
}

/// Injects an `mmap` call that allocates an area for trampolines.
fn map_trampoline_area(world: &mut World, id: ThreadId, area: u64) -> Option<()> {
    const READ_WRITE_EXECUTE: u64 = 7;
    const PRIVATE_ANONYMOUS: u64 = 0x22;
    const FIXED_NOREPLACE: u64 = 0x10_0000;
    let flags = PRIVATE_ANONYMOUS | FIXED_NOREPLACE;
    let args = [
        area,
        TRAMPOLINE_AREA_BYTES,
        READ_WRITE_EXECUTE,
        flags,
        u64::MAX,
        0,
    ];
    (world.inject(id, libc::SYS_mmap, args) == Some(area.cast_signed())).then_some(())
}
