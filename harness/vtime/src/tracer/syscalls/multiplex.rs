//! I/O multiplexing: `poll`, `select` and `epoll`.

use libc::{POLLERR, POLLHUP, POLLIN, POLLNVAL, POLLOUT, POLLPRI};

use super::fd_probe::FdProbe;
use super::injected_io::{MAX_POLL_FDS, fd_set_size};
use super::poll_calls::{Interface, PollCall, TimeoutArg, pollfd};
use super::{Syscall, SyscallAction, fail_with, injected_io};
use crate::command::TimeNs;
use crate::sys::fd;
use crate::sys::trace::{may_have_pending_signal, pending_signals};
use crate::tracer::fields::{read_i16, read_i32, write_i16};
use crate::tracer::state::{WaitReason, WatchedFd};
use crate::tracer::{World, go_runtime};

const MAX_EPOLL_EVENTS: usize = 4096;

/// Handles `poll`, `select`, `epoll_wait` and their variants. Blocks the thread if no descriptor is
/// ready and the timeout is not zero.
pub(super) fn handle(world: &mut World, call: &Syscall, poll: PollCall) -> SyscallAction {
    if let Some(mask) = poll.signal_mask
        && let Some(blocked) = mask.read(world.thread(call.thread))
        && may_have_pending_signal(call.tid())
        && pending_signals(call.tid()) & !blocked != 0
    {
        // An unblocked signal is pending, so the kernel runs its handler and returns at once.
        return SyscallAction::PassThrough;
    }

    let mut watched = Vec::new();
    match poll_nonblocking(world, call, poll, &mut watched) {
        Err(errno) => fail_with(errno),
        Ok(0) => {
            // If any descriptor could not be duplicated, watch none. Only retrying the call can
            // then detect readiness.
            let all_watched: Option<Vec<WatchedFd>> = watched.into_iter().collect();
            world.thread_mut(call.thread).watched_fds = all_watched.unwrap_or_default();
            wait(world, call, poll)
        }
        Ok(count) => {
            world.thread_process_mut(call.thread).poll_backoff.reset();
            SyscallAction::Return(count)
        }
    }
}

/// Repeats the poll of a blocked thread. Returns its result, or `None` if nothing is ready.
pub(super) fn retry(world: &mut World, call: &Syscall, poll: PollCall) -> Option<i64> {
    match poll_nonblocking(world, call, poll, &mut Vec::new()) {
        Ok(0) => None,
        Ok(count) => Some(count),
        Err(errno) => Some(-i64::from(errno)),
    }
}

/// Clears the `select` descriptor sets after a timeout, to report that nothing is ready.
pub(super) fn clear_fd_sets(call: &Syscall, poll: PollCall) {
    if poll.interface != Interface::Select {
        return;
    }
    let [_, readfds, writefds, exceptfds, ..] = call.args;
    for address in [readfds, writefds, exceptfds] {
        if address != 0 {
            call.memory.write(address, &vec![0; fd_set_size(call)]);
        }
    }
}

/// Writes the remaining time to the timeout argument of `select`, `pselect6` or `ppoll`, as the
/// kernel does.
pub(super) fn write_remaining_timeout(world: &World, call: &Syscall, poll: PollCall) {
    if poll.interface == Interface::Epoll {
        return;
    }
    let Some(deadline_ns) = world.thread(call.thread).deadline_ns else {
        return;
    };

    let remaining_ns = world.remaining_ns(call.thread, deadline_ns);
    match poll.timeout {
        TimeoutArg::Timeval(index) => {
            call.memory.write_timeval(call.args[index], remaining_ns);
        }
        TimeoutArg::Timespec(index) => {
            call.memory.write_timespec(call.args[index], remaining_ns);
        }
        TimeoutArg::Milliseconds(_) => {}
    }
}

/// Polls without blocking and writes the results to the tracee. Returns the number of ready
/// descriptors, or an errno. Adds the descriptors to `watched` in case the call has to block.
fn poll_nonblocking(
    world: &mut World,
    call: &Syscall,
    poll_call: PollCall,
    watched: &mut WatchList,
) -> Result<i64, i32> {
    if !world.can_poll_directly(call.thread) {
        if poll_call.interface == Interface::Epoll && is_idle_epoll(world, call) {
            return Ok(0);
        }
        return injected_io::poll_nonblocking(world, call, poll_call);
    }

    match poll_call.interface {
        Interface::Poll => poll(world, call, watched),
        Interface::Select => select(world, call, watched),
        Interface::Epoll => epoll(world, call, watched),
    }
}

/// Returns whether the call is a blocked `epoll_wait` that certainly has no events. This spares
/// most injected calls in processes with a signalfd, such as every process of PostgreSQL.
///
/// Signals are checked first. If the tracer polled a signalfd that is ready for the tracee, the
/// kernel would remove it from the epoll's ready list, and the event would be lost.
fn is_idle_epoll(world: &World, call: &Syscall) -> bool {
    if !call.is_retry || !world.machine.capabilities.has_pidfd_getfd {
        return false;
    }
    let Some(pidfd) = &world.thread_process(call.thread).pidfd else {
        return false;
    };
    if may_have_pending_signal(call.tid()) {
        return false;
    }

    let epfd = call.int_arg(0);
    fd::pidfd_getfd(pidfd, epfd).is_ok_and(|epoll| fd::poll(&epoll, POLLIN) == 0)
}

/// The descriptors to watch, with `None` for each one that cannot be watched.
type WatchList = Vec<Option<WatchedFd>>;

fn poll(world: &mut World, call: &Syscall, watched: &mut WatchList) -> Result<i64, i32> {
    let [fds, nfds, ..] = call.args;
    if nfds as usize > MAX_POLL_FDS {
        return Err(libc::EINVAL);
    }
    let length = nfds as usize * pollfd::BYTES;
    let mut entries = call.memory.read_vec(fds, length).ok_or(libc::EFAULT)?;

    let mut ready = 0;
    let mut is_changed = false;
    for entry in entries.as_chunks_mut::<{ pollfd::BYTES }>().0 {
        let fd = read_i32(entry, pollfd::FD);
        let wanted = read_i16(entry, pollfd::EVENTS);
        let revents = if fd < 0 {
            0
        } else {
            let probe = FdProbe::new(world, call, fd);
            let revents = probe.poll(world, call, wanted);
            watched.push(probe.into_watch(wanted));
            revents
        };
        is_changed |= read_i16(entry, pollfd::REVENTS) != revents;
        write_i16(entry, pollfd::REVENTS, revents);
        if revents != 0 {
            ready += 1;
        }
    }

    if is_changed && (ready > 0 || !call.is_retry) {
        call.memory.write(fds, &entries);
    }
    Ok(ready)
}

fn select(world: &mut World, call: &Syscall, watched: &mut WatchList) -> Result<i64, i32> {
    let [nfds, readfds, writefds, exceptfds, ..] = call.args;
    let count = (nfds as usize).min(MAX_POLL_FDS);
    // Each set, with the event to poll for and the events that count as ready.
    let sets = [
        (readfds, POLLIN, POLLIN | POLLHUP | POLLERR),
        (writefds, POLLOUT, POLLOUT | POLLERR),
        (exceptfds, POLLPRI, POLLPRI),
    ];

    let mut results = Vec::new();
    let mut ready = 0;
    for (address, wanted, ready_mask) in sets {
        if address == 0 {
            continue;
        }
        let requested = call
            .memory
            .read_vec(address, fd_set_size(call))
            .ok_or(libc::EFAULT)?;

        let mut ready_set = vec![0u8; requested.len()];
        for fd in 0..count {
            let bit = 1 << (fd % 8);
            if requested[fd / 8] & bit == 0 {
                continue;
            }
            let probe = FdProbe::new(world, call, fd as i32);
            let events = probe.poll(world, call, wanted);
            watched.push(probe.into_watch(wanted));
            if events & POLLNVAL != 0 {
                return Err(libc::EBADF);
            }
            if events & ready_mask != 0 {
                ready_set[fd / 8] |= bit;
                ready += 1;
            }
        }
        results.push((address, ready_set));
    }

    if ready > 0 {
        for (address, ready_set) in results {
            call.memory.write(address, &ready_set);
        }
    }
    Ok(ready)
}

fn epoll(world: &World, call: &Syscall, watched: &mut WatchList) -> Result<i64, i32> {
    let [epfd, _, max_events, ..] = call.int_args();
    let events = call.args[1];
    if max_events <= 0 {
        return Err(libc::EINVAL);
    }

    let max_events = (max_events as usize).min(MAX_EPOLL_EVENTS);
    let probe = FdProbe::new(world, call, epfd);
    let (bytes, count) = probe
        .epoll_wait(max_events)
        .map_err(|error| error.raw_os_error().unwrap_or(libc::EINVAL))?;
    watched.push(probe.into_watch(POLLIN));

    if call.memory.write(events, &bytes) {
        Ok(count as i64)
    } else {
        Err(libc::EFAULT)
    }
}

/// Handles a call with no ready descriptors: blocks the thread unless the timeout is zero.
fn wait(world: &mut World, call: &Syscall, poll: PollCall) -> SyscallAction {
    let id = call.thread;
    if call.is_retry {
        let deadline_ns = world.thread(id).deadline_ns;
        return SyscallAction::Block(WaitReason::Io, deadline_ns);
    }

    match timeout(call, poll.timeout) {
        Err(()) => fail_with(libc::EINVAL),
        Ok(Some(0)) => {
            clear_fd_sets(call, poll);
            world.charge_loop_turn(id);
            SyscallAction::Return(0)
        }
        Ok(timeout_ns) => {
            world.thread_process_mut(id).poll_backoff.reset();
            let deadline_ns = timeout_ns.map(|ns| go_runtime::poll_deadline_ns(world, id, ns));
            SyscallAction::Block(WaitReason::Io, deadline_ns)
        }
    }
}

/// Returns the call's timeout in nanoseconds, or `None` if it waits indefinitely.
fn timeout(call: &Syscall, arg: TimeoutArg) -> Result<Option<TimeNs>, ()> {
    let timeout_ns = match arg {
        TimeoutArg::Milliseconds(index) => {
            let timeout_ms = u64::try_from(call.int_arg(index)).ok();
            return Ok(timeout_ms.map(|ms| ms * 1_000_000));
        }
        TimeoutArg::Timeval(index) | TimeoutArg::Timespec(index) if call.args[index] == 0 => {
            return Ok(None);
        }
        TimeoutArg::Timeval(index) => call.memory.read_timeval_ns(call.args[index]),
        TimeoutArg::Timespec(index) => call.memory.read_timespec_ns(call.args[index]),
    };
    timeout_ns.map(Some).ok_or(())
}
