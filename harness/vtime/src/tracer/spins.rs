//! Suspends a thread that waits in a loop without system calls, at a reproducible point.
//!
//! If an iteration changes neither the registers nor the memory, it does not matter how many
//! iterations ran before the watchdog noticed. The thread is stepped to a point that depends only
//! on the loop, so the run stays deterministic. A loop that also counts in memory, as MongoDB's
//! lock statistics do, is treated alike. Its run replays unless the count matters, and says so.

use std::fs::File;
use std::os::unix::fs::FileExt;

use super::World;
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

/// Steps through an interrupted thread, and returns whether its registers repeat periodically.
/// Returns `None` if it was suspended, or if another event came first and has been handled.
pub(super) fn examine_loop(world: &mut World, id: ThreadId) -> Option<bool> {
    let (tid, mut states) = (world.thread(id).tid, Vec::new());
    while states.len() < TRACE_STEPS {
        let registers = arch::get_registers(tid)?;
        // A system call might block.
        if TraceeMemory(tid).read_array(registers.instruction_pointer())
            == Some(arch::SYSCALL_INSTRUCTION)
            || states.is_empty() && registers.was_interrupted(TraceeMemory(tid))
        {
            return Some(false);
        }
        states.push((registers.instruction_pointer(), registers.values()));
        step(world, id, 1)?;
    }
    let Some(period) = (1..TRACE_STEPS / 2).find(|it| states.starts_with(&states[*it..])) else {
        return Some(false);
    };
    let start = (0..period).min_by_key(|it| &states[*it..*it + period])?;
    let (node, total_ns) = (world.node_index(id), world.thread(id).burst.suspended_ns);
    tracing::debug!(node, tid, period, total_ns, "found a spin loop");
    let mut delay_ns = total_ns + INITIAL_DELAY_NS;
    if total_ns >= MAX_TOTAL_DELAY_NS {
        return Some(true);
    } else if !changes_nothing(world, id, states[start].0, period)? {
        let reason = "ran in a loop that counts in memory, and the count varies between runs";
        world.diagnostics.record_nondeterminism(Some(node), reason);
        delay_ns = delay_ns.min(MAX_COUNTING_DELAY_NS);
    }
    // The point varies, because the thread may hold a lock at some of them.
    let offset = stable_hash(&[total_ns], b"") as usize % period;
    step(
        world,
        id,
        (start + offset + period - TRACE_STEPS % period) % period,
    )?;
    world.read_clock_page(id);
    let thread = world.thread_mut(id);
    (thread.burst.suspended_ns, thread.burst.compute_ticks) = (total_ns + delay_ns, 0);
    (thread.wake_yields, thread.last_attempt_slice) = (MAX_WAKE_YIELDS, None);
    thread.preempted_at_ticks.get_or_insert(0);
    world.park(
        id,
        WaitReason::Kernel,
        Some(world.thread_process(id).local_ns + delay_ns),
    );
    None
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

fn step(world: &mut World, id: ThreadId, count: usize) -> Option<()> {
    (0..count).try_for_each(|_| {
        trace::single_step(world.thread(id).tid, 0);
        world.wait_for_signal(id, libc::SIGTRAP).then_some(())
    })
}

/// Hashes a thread's floating-point registers, and the writable pages that are in use. See
/// `pagemap` in proc(5).
fn hash_memory(tid: Tid) -> Option<blake3::Hash> {
    let page_bytes = trace::page_bytes();
    let (maps, pagemap) = (
        procfs::read_text(tid, "maps").ok()?,
        File::open(format!("/proc/{tid}/pagemap")).ok()?,
    );
    let mut remaining_bytes = MAX_MAPPING_BYTES;
    let mut hasher = blake3::Hasher::new();
    for (range, _) in maps
        .lines()
        .filter_map(|it| it.split_once(' '))
        .filter(|it| it.1.starts_with("rw"))
    {
        let [start, end] = <[_; 2]>::from(range.split_once('-')?)
            .map(|it| u64::from_str_radix(it, 16).unwrap_or(0));
        let bytes = end - start;
        remaining_bytes = remaining_bytes.checked_sub(bytes)?;
        let mut entries = vec![[0; 8]; (bytes / page_bytes) as usize];
        pagemap
            .read_exact_at(entries.as_flattened_mut(), start / page_bytes * 8)
            .ok()?;
        // The two highest bits mean that a page is present or swapped out.
        for (index, _) in (0..).zip(entries).filter(|(_, it)| it[7] >> 6 != 0) {
            hasher.update(
                &TraceeMemory(tid).read_vec(start + index * page_bytes, page_bytes as usize)?,
            );
        }
    }
    Some(hasher.update(&arch::float_registers(tid)).finalize())
}
