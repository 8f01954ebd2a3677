//! Suspends a thread that waits in a loop without system calls, at a reproducible point.
//!
//! If an iteration changes neither the registers nor the memory, it does not matter how many
//! iterations ran before the watchdog noticed. The thread is stepped to a point that depends only
//! on the loop, so the run stays deterministic. A loop that also counts in memory, as MongoDB's
//! lock statistics do, is treated alike. Its run replays unless the count matters, and says so.

use std::fs::File;
use std::os::unix::fs::FileExt;

use super::World;
use super::mappings::Mapping;
use super::state::{MAX_WAKE_YIELDS, ThreadId, WaitReason};
use crate::arch;
use crate::command::TimeNs;
use crate::memory::TraceeMemory;
use crate::model::entropy::stable_hash;
use crate::sys::procfs;
use crate::sys::trace::{self, Tid};

/// The number of instructions in which a loop must repeat twice to count as spinning.
const TRACE_STEPS: usize = 3072;
/// The first suspension. Each further one in a row is twice as long.
const INITIAL_DELAY_NS: TimeNs = 1_000_000;
/// The longest suspension of a loop that changes memory, and therefore may be computing.
const MAX_COUNTING_DELAY_NS: TimeNs = 16_000_000;
/// The total suspension after which a loop may be endless, and is preempted instead.
const MAX_TOTAL_DELAY_NS: TimeNs = 1_000_000_000;
/// Limit on the writable mappings that are compared. Sanitizers reserve terabytes.
const MAX_MAPPING_BYTES: u64 = 64 << 30;

/// The size of an entry in `/proc/PID/pagemap`.
const PAGEMAP_ENTRY_BYTES: usize = 8;
/// The bits of such an entry that mean that the page is present or swapped out.
const PAGE_IN_USE: u64 = 0b11 << 62;

/// The state of a thread before one instruction.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct CpuState {
    instruction_pointer: u64,
    registers: Vec<u64>,
}

/// Steps through an interrupted thread, and returns whether its registers repeat periodically.
/// Returns `None` if it was suspended, or if another event came first and has been handled.
pub(super) fn examine_loop(world: &mut World, id: ThreadId) -> Option<bool> {
    let tid = world.thread(id).tid;
    let memory = TraceeMemory(tid);
    let mut states = Vec::new();
    while states.len() < TRACE_STEPS {
        let registers = arch::get_registers(tid)?;
        let instruction_pointer = registers.instruction_pointer();
        // A system call might block.
        if memory.read_array(instruction_pointer) == Some(arch::SYSCALL_INSTRUCTION) {
            return Some(false);
        }
        if states.is_empty() && registers.was_interrupted(memory) {
            return Some(false);
        }

        states.push(CpuState {
            instruction_pointer,
            registers: registers.values(),
        });
        step(world, id, 1)?;
    }

    let is_period = |&shift: &usize| states.starts_with(&states[shift..]);
    let Some(period) = (1..TRACE_STEPS / 2).find(is_period) else {
        return Some(false);
    };
    // The smallest rotation of the loop does not depend on where the thread was interrupted.
    let start = (0..period).min_by_key(|&index| &states[index..index + period])?;

    let node = world.node_index(id);
    let total_ns = world.thread(id).burst.suspended_ns;
    tracing::debug!(node, tid, period, total_ns, "found a spin loop");
    if total_ns >= MAX_TOTAL_DELAY_NS {
        return Some(true);
    }

    let mut delay_ns = total_ns + INITIAL_DELAY_NS;
    let is_pure = changes_nothing(world, id, states[start].instruction_pointer, period)?;
    if !is_pure {
        let reason = "ran in a loop that counts in memory, and the count varies between runs";
        world.diagnostics.record_nondeterminism(Some(node), reason);
        delay_ns = delay_ns.min(MAX_COUNTING_DELAY_NS);
    }

    // The point varies, because the thread may hold a lock at some of them.
    let target = start + stable_hash(&[total_ns], b"") as usize % period;
    let current = TRACE_STEPS % period;
    step(world, id, (target + period - current) % period)?;
    suspend(world, id, delay_ns);
    None
}

/// Parks a spinning thread for `delay_ns`.
fn suspend(world: &mut World, id: ThreadId, delay_ns: TimeNs) {
    world.read_clock_page(id);

    let thread = world.thread_mut(id);
    thread.burst.suspended_ns += delay_ns;
    thread.burst.compute_ticks = 0;
    thread.wake_yields = MAX_WAKE_YIELDS;
    thread.last_attempt_slice = None;
    thread.preempted_at_ticks.get_or_insert(0);

    let deadline_ns = world.thread_process(id).local_ns + delay_ns;
    world.park(id, WaitReason::Kernel, Some(deadline_ns));
}

/// Returns whether an iteration of the loop at `address` leaves the memory as it was.
fn changes_nothing(world: &mut World, id: ThreadId, address: u64, period: usize) -> Option<bool> {
    if let Some(known) = world.thread(id).spin_loops.get(&address) {
        return Some(*known);
    }
    let before = hash_memory(world.thread(id).tid);
    step(world, id, period)?;
    let is_same = before.is_some() && before == hash_memory(world.thread(id).tid);
    world.thread_mut(id).spin_loops.insert(address, is_same);
    Some(is_same)
}

/// Executes `count` instructions. Returns `None` if another event came first and has been handled.
fn step(world: &mut World, id: ThreadId, count: usize) -> Option<()> {
    for _ in 0..count {
        trace::single_step(world.thread(id).tid, 0);
        let has_stepped = world.wait_for_signal(id, libc::SIGTRAP);
        // The instruction may have been a breakpoint of exploration.
        if !has_stepped || world.on_breakpoint(id).is_some() {
            return None;
        }
    }
    Some(())
}

/// Hashes a thread's floating-point registers, and the writable pages that are in use. See
/// `pagemap` in proc(5).
fn hash_memory(tid: Tid) -> Option<blake3::Hash> {
    let page_bytes = trace::page_bytes();
    let maps = procfs::read_text(tid, "maps").ok()?;
    let pagemap = File::open(format!("/proc/{tid}/pagemap")).ok()?;

    let mut remaining_bytes = MAX_MAPPING_BYTES;
    let mut hasher = blake3::Hasher::new();
    for mapping in maps.lines().filter_map(Mapping::parse) {
        if !mapping.is_read_write() {
            continue;
        }
        let bytes = mapping.end - mapping.start;
        remaining_bytes = remaining_bytes.checked_sub(bytes)?;

        let mut entries = vec![[0; PAGEMAP_ENTRY_BYTES]; (bytes / page_bytes) as usize];
        let offset = mapping.start / page_bytes * PAGEMAP_ENTRY_BYTES as u64;
        pagemap
            .read_exact_at(entries.as_flattened_mut(), offset)
            .ok()?;

        for (index, entry) in entries.into_iter().enumerate() {
            if u64::from_le_bytes(entry) & PAGE_IN_USE != 0 {
                let address = mapping.start + index as u64 * page_bytes;
                let page = TraceeMemory(tid).read_vec(address, page_bytes as usize)?;
                hasher.update(&page);
            }
        }
    }

    hasher.update(&arch::float_registers(tid));
    Some(hasher.finalize())
}
