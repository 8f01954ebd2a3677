//! Emulates futex waits and wake-ups, as specified by futex(2).

use super::{Syscall, SyscallAction, fail_with};
use crate::model::futex::{FutexKey, WakeOp};
use crate::sys::procfs;
use crate::tracer::state::WaitReason;
use crate::tracer::{World, go_runtime};

/// Selects the command bits of a futex operation, without the private and clock flags.
const COMMAND_MASK: i32 = 127;

/// Emulates `futex`. Unsupported commands fail with `ENOSYS` and mark the run as nondeterministic.
pub(super) fn futex(world: &mut World, call: &Syscall) -> SyscallAction {
    let [address, _, value, _, address2, _] = call.args;
    let value = value as u32;
    let bits = call.args[5] as u32;
    let limit = call.args[3] as u32;
    match call.int_arg(1) & COMMAND_MASK {
        libc::FUTEX_WAIT_BITSET | libc::FUTEX_WAKE_BITSET if bits == 0 => fail_with(libc::EINVAL),
        libc::FUTEX_WAIT => wait(world, call, u32::MAX),
        libc::FUTEX_WAIT_BITSET => wait(world, call, bits),
        libc::FUTEX_WAKE => wake(world, call, u32::MAX),
        libc::FUTEX_WAKE_BITSET => wake(world, call, bits),
        command @ (libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE) => {
            if command == libc::FUTEX_CMP_REQUEUE && call.memory.read_u32(address) != Some(bits) {
                return fail_with(libc::EAGAIN);
            }
            if value.cast_signed() < 0 || limit.cast_signed() < 0 {
                return fail_with(libc::EINVAL);
            }
            let (from, to) = (key(world, call, address), key(world, call, address2));
            let requeued = world.futexes.requeue(from, to, value, limit);
            let woken = requeued.woken.len() as i64;
            requeued
                .woken
                .into_iter()
                .for_each(|id| world.complete_wait(id, 0));
            // The man page says that `FUTEX_REQUEUE` counts only woken waiters, but the kernel also
            // counts requeued ones.
            SyscallAction::Return(woken + i64::from(requeued.moved))
        }
        libc::FUTEX_WAKE_OP => wake_op(world, call),
        command => {
            let node = world.node_index(call.thread);
            let reason =
                format!("used futex operation {command}, which virtual time does not support");
            world.diagnostics.record_nondeterminism(Some(node), reason);
            fail_with(libc::ENOSYS)
        }
    }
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
    let deadline_ns = if timeout == 0 {
        None
    } else {
        let Some(ns) = call.memory.read_timespec_ns(timeout) else {
            return fail_with(libc::EINVAL);
        };
        let is_wall = call.int_arg(1) & libc::FUTEX_CLOCK_REALTIME != 0;
        let clock = if is_wall {
            libc::CLOCK_REALTIME
        } else {
            libc::CLOCK_MONOTONIC
        };
        Some(if call.int_arg(1) & COMMAND_MASK == libc::FUTEX_WAIT {
            world.relative_deadline_ns(call.thread, ns)
        } else {
            world.absolute_deadline_ns(call.thread, clock, ns)
        })
    };
    if deadline_ns.is_some_and(|ns| ns <= world.thread_process(call.thread).local_ns) {
        return fail_with(libc::ETIMEDOUT);
    }
    if is_robust_mutex(call) {
        let (node, note) = (
            world.node_index(call.thread),
            "waited for a robust mutex, but virtual time does not report its owner's death",
        );
        world.diagnostics.record_note(Some(node), note);
    }
    let key = key(world, call, address);
    world.futexes.wait(key, call.thread, bits);
    SyscallAction::Block(WaitReason::Futex, deadline_ns)
}

/// Returns whether a wait follows the robust futex ABI: the futex is shared, and its value is
/// `FUTEX_WAITERS` plus the thread ID of the owner.
fn is_robust_mutex(call: &Syscall) -> bool {
    const PID_MAX_LIMIT: u32 = 1 << 22;
    let owner = call.args[2] as u32 ^ libc::FUTEX_WAITERS;
    call.int_arg(1) & libc::FUTEX_PRIVATE_FLAG == 0 && (1..PID_MAX_LIMIT).contains(&owner)
}

fn wake(world: &mut World, call: &Syscall, bits: u32) -> SyscallAction {
    let key = key(world, call, call.args[0]);
    let woken = wake_key(world, key, call.args[2] as u32, bits);
    if woken > 0 {
        go_runtime::record_go_handoff(world, call.thread);
    }
    SyscallAction::Return(woken)
}

/// Wakes up to `count` waiters. As in the kernel, a zero or negative count is treated as 1.
fn wake_key(world: &mut World, key: FutexKey, count: u32, bits: u32) -> i64 {
    let count = count.cast_signed().max(1).cast_unsigned();
    let woken = world.futexes.wake(key, count, bits);
    let count = woken.len() as i64;
    for id in woken {
        world.complete_wait(id, 0);
    }
    count
}

fn wake_op(world: &mut World, call: &Syscall) -> SyscallAction {
    let [address, _, value, limit, address2, operation] = call.args;
    let Some(operation) = WakeOp::decode(operation as u32) else {
        return fail_with(libc::ENOSYS);
    };
    let Some(old) = call.memory.read_u32(address2) else {
        return fail_with(libc::EFAULT);
    };
    if !call
        .memory
        .write(address2, &operation.apply(old).to_le_bytes())
    {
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
    if !is_private && node_has_other_processes(world, call) {
        shared_key(world, call, address).unwrap_or(FutexKey::Private { process, address })
    } else {
        FutexKey::Private { process, address }
    }
}

fn node_has_other_processes(world: &World, call: &Syscall) -> bool {
    let node = world.node_index(call.thread);
    world
        .tasks
        .processes()
        .values()
        .filter(|p| p.node == node && p.exit_status.is_none())
        .count()
        > 1
}

/// Returns the device, inode and offset that back `address`, if it is in a shared mapping.
fn shared_key(world: &World, call: &Syscall, address: u64) -> Option<FutexKey> {
    let maps = world
        .failures
        .check_resources(procfs::read_text(call.memory.0, "maps"))?;
    maps.lines().find_map(|line| {
        let mut fields = line.split_ascii_whitespace();
        let (from, to) = fields.next()?.split_once('-')?;
        let hex = |text: &str| u64::from_str_radix(text, 16).ok();
        let (from, to) = (hex(from)?, hex(to)?);
        let shared = fields.next()?.ends_with('s');
        let start = hex(fields.next()?)?;
        let (major, minor) = fields.next()?.split_once(':')?;
        let inode = fields.next()?.parse().ok()?;
        ((from..to).contains(&address) && shared).then_some(FutexKey::Shared {
            device: hex(major)? << 32 | hex(minor)?,
            inode,
            offset: start + address.checked_sub(from)?,
        })
    })
}
