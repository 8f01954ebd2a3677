//! Continues, times out or interrupts the system call of a blocked thread, as its row specifies.

use libc::{POLLIN, POLLOUT, c_short};

use super::dispatch::read_call;
use super::fd_probe::FdProbe;
use super::table::{self, Row, Wait};
use super::{Syscall, aio, fifos, multiplex, nonblocking, wait};
use crate::tracer::World;
use crate::tracer::state::{Thread, ThreadId, ThreadState, WaitReason};

/// The outcome of rechecking a blocked system call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WaitProgress {
    /// The call is still blocked.
    Pending,
    /// The call completes with this return value.
    Complete(i64),
    /// Handle the call again once the thread is scheduled. Another thread may take the data first.
    Retry,
}

fn current_row(thread: &Thread) -> &'static Row {
    table::row(thread.registers.syscall_number())
}

/// Checks whether a thread's [`Wait`] is over, and writes any ready events to the tracee.
pub(crate) fn recheck(world: &mut World, id: ThreadId) -> WaitProgress {
    let call = read_call(world, id, true);
    let Some(wait) = table::row(call.number).wait else {
        return WaitProgress::Pending;
    };

    let result = match wait {
        Wait::Readable => return recheck_descriptor(world, &call, POLLIN),
        Wait::Writable | Wait::Connected => return recheck_descriptor(world, &call, POLLOUT),
        Wait::Poll(poll) => multiplex::retry(world, &call, poll),
        Wait::Retry(retried) => nonblocking::retry(world, &call, retried),
        Wait::Completions => aio::try_reap(world, &call),
        Wait::Fifo => fifos::try_open(world, &call),
    };
    result.map_or(WaitProgress::Pending, WaitProgress::Complete)
}

fn recheck_descriptor(world: &mut World, call: &Syscall, wanted: c_short) -> WaitProgress {
    // A thread that watches its descriptor is rechecked only once that is ready.
    if let [watched] = &world.thread(call.thread).watched_fds[..]
        && watched.events == wanted
    {
        return WaitProgress::Retry;
    }

    let probe = FdProbe::new(world, call, call.int_arg(0));
    if probe.poll(world, call, wanted) == 0 {
        WaitProgress::Pending
    } else {
        WaitProgress::Retry
    }
}

/// Returns whether the thread is blocked in a call that only waits for data.
pub(crate) fn is_reading(thread: &Thread) -> bool {
    thread.state == ThreadState::Parked(WaitReason::Io)
        && matches!(current_row(thread).wait, Some(Wait::Readable))
}

/// Returns whether the thread's wait for a child can complete.
pub(crate) fn is_child_ready(world: &World, id: ThreadId) -> bool {
    wait::is_ready(world, &read_call(world, id, true))
}

/// Writes the output of a call whose [`Wait`] has timed out, and returns its result.
pub(crate) fn time_out(world: &mut World, id: ThreadId) -> i64 {
    let thread = world.thread(id);
    let errno = match current_row(thread).wait {
        Some(Wait::Poll(poll)) => {
            let call = read_call(world, id, true);
            multiplex::clear_fd_sets(&call, poll);
            multiplex::write_remaining_timeout(world, &call, poll);
            return 0;
        }
        Some(Wait::Readable | Wait::Writable) if thread.bytes_written > 0 => {
            return thread.bytes_written.cast_signed();
        }
        Some(Wait::Readable | Wait::Writable) => libc::EAGAIN,
        Some(Wait::Completions) => return aio::reap(world, &read_call(world, id, true)),
        Some(Wait::Connected) => libc::EINPROGRESS,
        Some(Wait::Retry(retried)) => retried.timeout_errno(),
        Some(Wait::Fifo) | None => libc::ETIMEDOUT,
    };
    -i64::from(errno)
}

/// Updates the timeout argument of a call whose wait is over, if the kernel would.
pub(crate) fn write_remaining_timeout(world: &World, id: ThreadId) {
    if let Some(Wait::Poll(poll)) = current_row(world.thread(id)).wait {
        multiplex::write_remaining_timeout(world, &read_call(world, id, true), poll);
    }
}

/// Returns whether a signal handler with `SA_RESTART` restarts the thread's [`Wait`].
pub(crate) fn is_restartable(thread: &Thread) -> bool {
    current_row(thread).is_restartable
}

/// Returns the temporary signal mask passed to the current system call, as in `ppoll`, if any.
pub(crate) fn temporary_signal_mask(thread: &Thread) -> Option<u64> {
    current_row(thread).signal_mask?.read(thread)
}
