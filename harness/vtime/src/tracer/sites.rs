//! Patches system call sites so that frequent calls are handled in the tracee, without a ptrace
//! stop. See `image/sites.rs`.

use super::state::ThreadId;
use super::{World, go_runtime};
use crate::arch;
use crate::arch::page::ADDRESS;
use crate::arch::sites::{self, SYSCALL_END_OFFSET};
use crate::command::SchedulingPolicy;
use crate::image::page::MAPPED_BYTES;
use crate::image::sites::{TRAMPOLINE_AREA_BYTES, TRAMPOLINE_BYTES};
use crate::memory::TraceeMemory;
use crate::sys::trace;

/// Number of patchable system calls that a process must make before patching is worthwhile.
const MIN_CALLS_BEFORE_PATCH: u32 = 32;

/// Patches the site of the thread's current system call, if possible. Patching is disabled
/// during schedule exploration, which needs a stop at every intercepted call.
pub(super) fn maybe_patch_call_site(world: &mut World, id: ThreadId) {
    let registers = world.thread(id).registers;
    let call = registers.syscall_number();
    // The clock page handles futex calls only for the monitor thread of a Go program.
    if call == libc::SYS_futex && !go_runtime::is_go_monitor(&world.tasks, id) {
        return;
    }

    // The page's own calls are those that it cannot handle.
    let return_address = registers.instruction_pointer();
    if (ADDRESS..ADDRESS + MAPPED_BYTES).contains(&return_address) {
        return;
    }

    let is_fair = matches!(world.settings.schedule, SchedulingPolicy::Fair);
    let process = world.thread_process_mut(id);
    if !sites::PATCHABLE_SYSCALLS.contains(&call) || !is_fair || process.page.is_none() {
        return;
    }
    process.sites.calls += 1;
    if process.sites.calls < MIN_CALLS_BEFORE_PATCH || process.sites.is_shared {
        return;
    }

    let is_new_site = process.sites.seen.insert(return_address);
    if is_new_site && !world.tasks.is_vfork_child(id) {
        let site_address = return_address.wrapping_sub(SYSCALL_END_OFFSET);
        // Unrecognized code is left unpatched.
        let _patched = patch_call_site(world, id, call, site_address);
    }
}

fn patch_call_site(world: &mut World, id: ThreadId, call: i64, site_address: u64) -> Option<()> {
    let tid = world.thread(id).tid;
    let area = sites::trampoline_area(site_address)?;
    let bytes = TraceeMemory(tid).read_array(site_address)?;
    let next_slots = &world.thread_process(id).sites.next_slots;
    let next_slot = next_slots.get(&area).copied();
    let trampoline_address = next_slot.unwrap_or(area);
    let patch = sites::build_patch(call, site_address, bytes, trampoline_address)?;

    if let Some(trampoline) = &patch.trampoline {
        if next_slot.is_none() {
            map_trampoline_area(world, id, area)?;
        }
        let trampoline_end = trampoline_address + TRAMPOLINE_BYTES;
        if trampoline_end > area + TRAMPOLINE_AREA_BYTES {
            return None;
        }
        if !arch::write_code(tid, trampoline_address, trampoline) {
            return None;
        }

        let process = world.thread_process_mut(id);
        process.sites.next_slots.insert(area, trampoline_end);
    }

    let is_patched = trace::poke(tid, patch.address, &patch.code);
    is_patched.then_some(())
}

/// Injects an `mmap` call that allocates an area for trampolines.
fn map_trampoline_area(world: &mut World, id: ThreadId, area: u64) -> Option<()> {
    let protection = (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64;
    let flags = (libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE) as u64;
    let no_fd = u64::MAX;
    let args = [area, TRAMPOLINE_AREA_BYTES, protection, flags, no_fd, 0];

    let address = world.inject(id, libc::SYS_mmap, args)?;
    (address == area.cast_signed()).then_some(())
}
