//! Read and receive calls, which are passed to the kernel once they would not block.

use std::mem::offset_of;

use libc::POLLIN;

use super::fd_probe::FdProbe;
use super::{Buffer, Syscall, SyscallAction, Transfer, fail_with, fd_probe, net};
use crate::tracer::World;
use crate::tracer::state::{Fixups, SiginfoLocation};

/// A node's stdin is known to be a pipe, so its file type needs no lookup.
const STDIN: i32 = 0;

/// Maximum number of random bytes returned by one read.
const MAX_RANDOM_BYTES: usize = 1 << 16;

/// Handles a read or receive call. Blocks the thread until the descriptor is readable,
/// unless the call is non-blocking.
pub(super) fn handle(world: &mut World, call: &Syscall, transfer: Transfer) -> SyscallAction {
    let fd = call.int_arg(0);
    let needs_lookup = fd != STDIN || (!call.is_retry && has_random_device(world, call));
    if needs_lookup {
        let target = fd_probe::fd_target(call, fd);
        if is_random_device(&target) && matches!(transfer, Transfer::Buffer | Transfer::Vector) {
            return read_random(world, call, transfer);
        }
        if let Some(action) = net::receive(world, call, transfer, &target) {
            return action;
        }
        // Regular files never block for long, but FIFOs do.
        if target.starts_with(b"/") && !fd_probe::is_fifo(call, fd) {
            return SyscallAction::PassThrough;
        }
    }

    // A read of urgent data never blocks.
    if transfer.flags(call) & libc::MSG_OOB != 0 {
        return pass_to_kernel(world, call, transfer);
    }

    let probe = FdProbe::new(world, call, fd);
    if is_known_to_block(world, call) {
        return probe.block(world, call, POLLIN);
    }

    let events = match fresh_events(world, call) {
        Some(events) => events,
        None => probe.poll(world, call, POLLIN),
    };
    if events > 0 {
        if events == libc::POLLHUP {
            // The end of a pipe counts as it does in the clock page.
            world.charge_empty_poll(call.thread);
        } else {
            world.thread_process_mut(call.thread).poll_backoff.reset();
        }
        if waits_for_all(call, transfer)
            && !probe.is_nonblocking(world, call)
            && probe.socket_type(world, call) == libc::SOCK_STREAM
        {
            return receive_all(world, call, probe);
        }
        return pass_to_kernel(world, call, transfer);
    }

    if transfer.flags(call) & libc::MSG_DONTWAIT != 0 || probe.is_nonblocking(world, call) {
        world.charge_empty_poll(call.thread);
        return SyscallAction::PassThrough;
    }
    probe.block(world, call, POLLIN)
}

/// Returns whether the clock page has just found the descriptor empty and blocking. A program that
/// lies about this is woken as soon as the descriptor is readable.
fn is_known_to_block(world: &World, call: &Syscall) -> bool {
    let page = world.thread_process(call.thread).page;
    !call.is_retry && call.number == libc::SYS_read && page.is_some_and(|page| page.is_read_blocked)
}

/// Returns the events that woke the caller, unless another thread may have taken the data since.
fn fresh_events(world: &World, call: &Syscall) -> Option<i16> {
    let [watched] = &world.thread(call.thread).watched_fds[..] else {
        return None;
    };
    let is_next_slice = watched.polled_slice + 1 == world.stats.time_slices;
    (call.is_retry && is_next_slice && watched.ready_events != 0).then_some(watched.ready_events)
}

/// Handles `pread`.
pub(super) fn pread(world: &mut World, call: &Syscall) -> SyscallAction {
    read_at_offset(world, call, Transfer::Buffer)
}

/// Handles `preadv` and `preadv2`.
pub(super) fn preadv(world: &mut World, call: &Syscall) -> SyscallAction {
    read_at_offset(world, call, Transfer::Vector)
}

/// Handles a read at an offset, which never blocks.
fn read_at_offset(world: &mut World, call: &Syscall, transfer: Transfer) -> SyscallAction {
    let fd = call.int_arg(0);
    if has_random_device(world, call) && is_random_device(&fd_probe::fd_target(call, fd)) {
        read_random(world, call, transfer)
    } else {
        SyscallAction::PassThrough
    }
}

/// Returns whether the caller's node has ever opened a random device.
fn has_random_device(world: &World, call: &Syscall) -> bool {
    world.nodes[world.node_index(call.thread)].has_random_device
}

fn is_random_device(path: &[u8]) -> bool {
    matches!(path, b"/dev/urandom" | b"/dev/random")
}

fn waits_for_all(call: &Syscall, transfer: Transfer) -> bool {
    const FLAGS: i32 = libc::MSG_WAITALL | libc::MSG_DONTWAIT | libc::MSG_PEEK;
    transfer == Transfer::Addressed && transfer.flags(call) & FLAGS == libc::MSG_WAITALL
}

/// Continues a `recv` with `MSG_WAITALL`, which would block in the kernel for the missing bytes.
fn receive_all(world: &mut World, call: &Syscall, probe: FdProbe) -> SyscallAction {
    let [fd, address, length, ..] = call.args;
    let before = world.thread(call.thread).bytes_written;
    let flags = libc::MSG_DONTWAIT as u64;
    let args = [fd, address + before, length - before, flags, 0, 0];
    let result = world.inject(call.thread, call.number, args).unwrap_or(0);
    let total = before + u64::try_from(result).unwrap_or(0);
    world.thread_mut(call.thread).bytes_written = total;

    if result > 0 && total < length {
        probe.block(world, call, POLLIN)
    } else if total == 0 {
        SyscallAction::Return(result)
    } else {
        SyscallAction::Return(total.cast_signed())
    }
}

/// Passes a call on a ready descriptor to the kernel. For a signalfd read, the sender's PID in the
/// result is virtualized afterwards.
fn pass_to_kernel(world: &mut World, call: &Syscall, transfer: Transfer) -> SyscallAction {
    if let Some(length_pointer) = source_length_pointer(call, transfer)
        && let Some(inode) = fd_probe::socket_inode(&fd_probe::fd_target(call, call.int_arg(0)))
    {
        // TCP reports no source address, whereas the Unix socket behind it would report the hub.
        if world.network.socket(inode).is_some() {
            call.memory.write(length_pointer, &0u32.to_le_bytes());
            return SyscallAction::PassWithFixups(Fixups {
                memory: Some((length_pointer, 0)),
                ..Fixups::default()
            });
        }
        let may_block = transfer.flags(call) & libc::MSG_WAITALL != 0;
        if world.network.unix_names().entry_count() > 0 && !may_block {
            return net::receive_with_sender(world, call, transfer).unwrap_or_else(fail_with);
        }
    }

    let process = world.thread_process(call.thread);
    if transfer == Transfer::Buffer
        && process.needs_injected_polls
        && fd_probe::fd_target(call, call.int_arg(0)) == b"anon_inode:[signalfd]"
    {
        return SyscallAction::PassWithFixups(Fixups {
            sender: Some(SiginfoLocation::Signalfd(call.args[1])),
            ..Fixups::default()
        });
    }
    SyscallAction::PassThrough
}

/// Returns the location of the address length, if the call asks for the source address.
pub(super) fn source_length_pointer(call: &Syscall, transfer: Transfer) -> Option<u64> {
    match transfer {
        Transfer::Addressed => {
            let [.., src_addr, addrlen] = call.args;
            (src_addr != 0).then_some(addrlen)
        }
        Transfer::Message => {
            let header = call.args[1];
            let name = call.memory.read_u64(header)?;
            (name != 0).then(|| header + offset_of!(libc::msghdr, msg_namelen) as u64)
        }
        Transfer::Buffer | Transfer::Vector | Transfer::Batch | Transfer::File => None,
    }
}

/// Emulates a read from a random device with the process's seeded byte stream.
fn read_random(world: &mut World, call: &Syscall, transfer: Transfer) -> SyscallAction {
    let [_, address, count, ..] = call.args;
    let buffers = if transfer == Transfer::Vector {
        match call.read_iovecs(address, count) {
            Ok(buffers) => buffers,
            Err(errno) => return fail_with(errno),
        }
    } else {
        vec![call.buffer_arg(1)]
    };

    let entropy = &mut world.thread_process_mut(call.thread).entropy;
    let mut total = 0;
    for Buffer { address, length } in buffers {
        let mut bytes = vec![0; (length as usize).min(MAX_RANDOM_BYTES - total)];
        entropy.fill(&mut bytes);
        if !call.memory.write(address, &bytes) {
            return fail_with(libc::EFAULT);
        }
        total += bytes.len();
    }
    SyscallAction::Return(total as i64)
}
