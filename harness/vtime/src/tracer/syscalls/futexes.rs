//! Emulates futex waits and wake-ups, as specified by futex(2).

use super::unsupported::record_refusal;
use super::{Syscall, SyscallAction, fail_with};
use crate::model::futex::{FutexKey, WakeOp};
use crate::sys::procfs;
use crate::tracer::mappings::Mapping;
use crate::tracer::state::WaitReason;
use crate::tracer::{World, go_runtime};

/// Selects the command bits of a futex operation, without the private and clock flags.
const COMMAND_MASK: i32 = 127;

/// Emulates `futex`. Unsupported commands fail with `ENOSYS` and mark the run as nondeterministic.
pub(super) fn futex(world: &mut World, call: &Syscall) -> SyscallAction {
    let bits = call.args[5] as u32;
    match call.int_arg(1) & COMMAND_MASK {
        libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET if bits == 0 => fail_with(libc::EINVAL),
        libc::FUTEX_WAIT => wait(world, call, u32::MAX),
        libc::FUTEX_WAIT_BITSET => wait(world, call, bits),
        libc::FUTEX_WAKE => wake(world, call, u32::MAX),
        libc::FUTEX_WAKE_BITSET => wake(world, call, bits),
        libc::FUTEX_REQUEUE => requeue(world, call),
        libc::FUTEX_CMP_REQUEUE => {
            let [address, .., expected] = call.args;
            if call.memory.read_u32(address) != Some(expected as u32) {
                return fail_with(libc::EAGAIN);
            }
            requeue(world, call)
        }
        libc::FUTEX_WAKE_OP => wake_op(world, call),
        command => {
            let feature = format!("futex operation {command}");
            record_refusal(world, call.thread, &feature, libc::ENOSYS);
            fail_with(libc::ENOSYS)
        }
    }
}

/// Wakes some waiters of the first futex, and moves others to the second.
fn requeue(world: &mut World, call: &Syscall) -> SyscallAction {
    let [address, _, _, _, address2, _] = call.args;
    let [_, _, max_woken, max_moved, ..] = call.int_args();
    if max_woken < 0 || max_moved < 0 {
        return fail_with(libc::EINVAL);
    }

    let from = key(world, call, address);
    let to = key(world, call, address2);
    let requeued = world
        .futexes
        .requeue(from, to, max_woken as u32, max_moved as u32);
    for &id in &requeued.woken {
        world.complete_wait(id, 0);
    }

    // The man page says that `FUTEX_REQUEUE` counts only woken waiters, but the kernel also counts
    // requeued ones.
    SyscallAction::Return(requeued.woken.len() as i64 + i64::from(requeued.moved))
}

fn wait(world: &mut World, call: &Syscall, bits: u32) -> SyscallAction {
    let [address, _, expected, timeout, ..] = call.args;
    match call.memory.read_u32(address) {
        None => return fail_with(libc::EFAULT),
        Some(actual) if actual != expected as u32 => {
            // Advance the clock, so that a retry loop cannot stall virtual time.
            world.charge_time(call.thread, crate::model::clock::RESOLUTION_NS);
            return fail_with(libc::EAGAIN);
        }
        Some(_) => {}
    }

    let mut deadline_ns = None;
    if timeout != 0 {
        let Some(timeout_ns) = call.memory.read_timespec_ns(timeout) else {
            return fail_with(libc::EINVAL);
        };
        let end_ns = wait_deadline_ns(world, call, timeout_ns);
        if end_ns <= world.thread_process(call.thread).local_ns {
            return fail_with(libc::ETIMEDOUT);
        }
        deadline_ns = Some(end_ns);
    }

    if is_robust_mutex(call) {
        let node = world.node_index(call.thread);
        let note = "waited for a robust mutex, but virtual time does not report its owner's death";
        world.diagnostics.record_note(Some(node), note);
    }
    let key = key(world, call, address);
    world.futexes.wait(key, call.thread, bits);
    SyscallAction::Block(WaitReason::Futex, deadline_ns)
}

/// Converts a timeout, which is relative for `FUTEX_WAIT` and otherwise absolute, to a deadline.
fn wait_deadline_ns(world: &mut World, call: &Syscall, timeout_ns: u64) -> u64 {
    let operation = call.int_arg(1);
    if operation & COMMAND_MASK == libc::FUTEX_WAIT {
        return world.relative_deadline_ns(call.thread, timeout_ns);
    }

    let clock = if operation & libc::FUTEX_CLOCK_REALTIME != 0 {
        libc::CLOCK_REALTIME
    } else {
        libc::CLOCK_MONOTONIC
    };
    world.absolute_deadline_ns(call.thread, clock, timeout_ns)
}

/// Returns whether a wait follows the robust futex ABI: the futex is shared, and its value is
/// `FUTEX_WAITERS` plus the thread ID of the owner.
fn is_robust_mutex(call: &Syscall) -> bool {
    const PID_MAX_LIMIT: u32 = 1 << 22;
    let [_, operation, expected, ..] = call.int_args();
    let is_shared = operation & libc::FUTEX_PRIVATE_FLAG == 0;
    let owner = expected.cast_unsigned() ^ libc::FUTEX_WAITERS;
    is_shared && (1..PID_MAX_LIMIT).contains(&owner)
}

fn wake(world: &mut World, call: &Syscall, bits: u32) -> SyscallAction {
    let [address, _, count, ..] = call.args;
    let key = key(world, call, address);
    let woken = wake_key(world, key, count as u32, bits);
    if woken > 0 {
        go_runtime::record_go_handoff(world, call.thread);
    }
    SyscallAction::Return(woken)
}

/// Wakes up to `count` waiters. As in the kernel, a zero or negative count is treated as 1.
fn wake_key(world: &mut World, key: FutexKey, count: u32, bits: u32) -> i64 {
    let count = count.cast_signed().max(1).cast_unsigned();
    let woken = world.futexes.wake(key, count, bits);
    for &id in &woken {
        world.complete_wait(id, 0);
    }
    woken.len() as i64
}

fn wake_op(world: &mut World, call: &Syscall) -> SyscallAction {
    let [address, _, value, limit, address2, operation] = call.args;
    let Some(operation) = WakeOp::decode(operation as u32) else {
        return fail_with(libc::ENOSYS);
    };
    let Some(old) = call.memory.read_u32(address2) else {
        return fail_with(libc::EFAULT);
    };

    let new = operation.apply(old);
    if !call.memory.write(address2, &new.to_le_bytes()) {
        return fail_with(libc::EFAULT);
    }

    let first_key = key(world, call, address);
    let mut woken = wake_key(world, first_key, value as u32, u32::MAX);
    if operation.should_wake_second(old) {
        let second_key = key(world, call, address2);
        woken += wake_key(world, second_key, limit as u32, u32::MAX);
    }
    SyscallAction::Return(woken)
}

/// Returns the key that identifies a futex: its address, or its file offset if the memory is shared
/// between processes.
fn key(world: &World, call: &Syscall, address: u64) -> FutexKey {
    let process = world.thread(call.thread).process;
    let is_private = call.int_arg(1) & libc::FUTEX_PRIVATE_FLAG != 0;
    if !is_private
        && node_has_other_processes(world, call)
        && let Some(shared) = shared_key(world, call, address)
    {
        shared
    } else {
        FutexKey::Private { process, address }
    }
}

fn node_has_other_processes(world: &World, call: &Syscall) -> bool {
    let node = world.node_index(call.thread);
    let live_count = world
        .tasks
        .node_processes(node)
        .filter(|process| process.exit_status.is_none())
        .count();
    live_count > 1
}

/// Returns the device, inode and offset that back `address`, if it is in a shared mapping.
fn shared_key(world: &World, call: &Syscall, address: u64) -> Option<FutexKey> {
    let maps = world
        .failures
        .check_resources(procfs::read_text(call.tid(), "maps"))?;
    let mapping = maps
        .lines()
        .filter_map(Mapping::parse)
        .find(|mapping| mapping.is_shared() && (mapping.start..mapping.end).contains(&address))?;

    Some(FutexKey::Shared {
        device: mapping.device,
        inode: mapping.inode,
        offset: mapping.offset + address.checked_sub(mapping.start)?,
    })
}
