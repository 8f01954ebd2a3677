//! Blocking system calls that cannot be polled: file locks, message queues and semaphores.
//!
//! Each has a non-blocking variant. The tracee executes that variant instead, and retries it after
//! other threads have run, until it no longer would block.

use super::{Syscall, SyscallAction};
use crate::command::TimeNs;
use crate::image::page;
use crate::tracer::World;
use crate::tracer::fields::{read_i16, write_i16};
use crate::tracer::state::WaitReason;

/// The size of `struct sembuf`: `sem_num`, `sem_op` and `sem_flg`, 2 bytes each.
const SEMBUF_BYTES: usize = 6;
const SEM_FLG_OFFSET: usize = 4;
/// The maximum number of `sembuf` entries that are copied to the scratch area.
const MAX_SEMBUFS: usize = 300;

/// The non-blocking variant of a system call.
struct NonBlockingCall {
    args: [u64; 6],
    number: i64,
    /// The errno that means that the call would block.
    would_block_errno: i32,
}

/// A blocking call that has a non-blocking variant.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RetriedCall {
    Flock,
    Fcntl,
    Msgrcv,
    Msgsnd,
    /// `mq_timedsend` or `mq_timedreceive`.
    PosixQueue,
    Semop,
    Semtimedop,
}

impl RetriedCall {
    /// Returns the errno with which the call fails on timeout.
    pub(super) fn timeout_errno(self) -> i32 {
        if self == Self::Semtimedop {
            libc::EAGAIN
        } else {
            libc::ETIMEDOUT
        }
    }

    /// Returns the address of the call's timeout, or 0 if it has none.
    fn timeout_address(self, call: &Syscall) -> u64 {
        match self {
            Self::Semtimedop => call.args[3],
            Self::PosixQueue => call.args[4],
            Self::Flock | Self::Fcntl | Self::Msgrcv | Self::Msgsnd | Self::Semop => 0,
        }
    }

    /// Returns whether the call may block with these arguments, and can be made non-blocking.
    fn needs_variant(self, world: &World, call: &Syscall) -> bool {
        match self {
            // Even with `LOCK_NB`, a busy lock may belong to a process outside of the run.
            Self::Flock => true,
            Self::Fcntl => matches!(call.int_arg(1), libc::F_SETLKW | libc::F_OFD_SETLKW),
            Self::Msgrcv => call.int_arg(4) & libc::IPC_NOWAIT == 0,
            Self::Msgsnd => call.int_arg(3) & libc::IPC_NOWAIT == 0,
            Self::PosixQueue | Self::Semop | Self::Semtimedop => {
                world.thread_process(call.thread).page.is_some()
            }
        }
    }
}

/// Tries the non-blocking variant of the call, and blocks the thread if it would block.
pub(super) fn handle(world: &mut World, call: &Syscall, retried: RetriedCall) -> SyscallAction {
    let Some(attempt) = NonBlockingCall::from_syscall(world, call, retried) else {
        return SyscallAction::PassThrough;
    };
    if let Some(result) = attempt.try_execute(world, call) {
        return SyscallAction::Return(result);
    }
    if retried == RetriedCall::Flock {
        super::quotas::on_busy_lock(world, call);
        if call.int_arg(1) & libc::LOCK_NB != 0 {
            return super::fail_with(libc::EWOULDBLOCK);
        }
    }

    match deadline(world, call, retried) {
        Ok(until_ns) => SyscallAction::Block(WaitReason::Retry, until_ns),
        Err(errno) => super::fail_with(errno),
    }
}

/// Retries the call of a blocked thread. Returns its result, or `None` if it would still block.
pub(super) fn retry(world: &mut World, call: &Syscall, retried: RetriedCall) -> Option<i64> {
    NonBlockingCall::from_syscall(world, call, retried)?.try_execute(world, call)
}

impl NonBlockingCall {
    /// Returns `None` if the call is already non-blocking or cannot be made non-blocking.
    fn from_syscall(world: &World, call: &Syscall, retried: RetriedCall) -> Option<Self> {
        if !retried.needs_variant(world, call) {
            return None;
        }

        let mut args = call.args;
        let mut number = call.number;
        let would_block_errno = match retried {
            RetriedCall::Flock => {
                args[1] |= libc::LOCK_NB as u64;
                libc::EWOULDBLOCK
            }
            RetriedCall::Fcntl => {
                let command = if call.int_arg(1) == libc::F_OFD_SETLKW {
                    libc::F_OFD_SETLK
                } else {
                    libc::F_SETLK
                };
                args[1] = command as u64;
                libc::EAGAIN
            }
            RetriedCall::Msgrcv => {
                args[4] |= libc::IPC_NOWAIT as u64;
                libc::ENOMSG
            }
            RetriedCall::Msgsnd => {
                args[3] |= libc::IPC_NOWAIT as u64;
                libc::EAGAIN
            }
            RetriedCall::PosixQueue => {
                // An absolute timeout of zero has already expired.
                if !call.memory.write(page::SCRATCH, &[0; 16]) {
                    return None;
                }
                args[4] = page::SCRATCH;
                libc::ETIMEDOUT
            }
            RetriedCall::Semop | RetriedCall::Semtimedop => {
                write_nowait_sembufs(call)?;
                args[1] = page::SCRATCH;
                number = libc::SYS_semop;
                libc::EAGAIN
            }
        };

        Some(Self {
            args,
            number,
            would_block_errno,
        })
    }

    /// Injects the system call and returns its result, or `None` if it would block.
    fn try_execute(&self, world: &mut World, call: &Syscall) -> Option<i64> {
        // If the thread has exited, the result does not matter.
        let result = world
            .inject(call.thread, self.number, self.args)
            .unwrap_or(0);
        let would_block = result == -i64::from(self.would_block_errno);
        if would_block { None } else { Some(result) }
    }
}

/// Copies the semaphore operations to the scratch area with `IPC_NOWAIT` set. Returns `None` if one
/// of them already has that flag, or if they cannot be copied.
fn write_nowait_sembufs(call: &Syscall) -> Option<()> {
    const NO_WAIT: i16 = libc::IPC_NOWAIT as i16;

    let [_, sops, nsops, ..] = call.args;
    let count = usize::try_from(nsops).ok()?;
    if count > MAX_SEMBUFS {
        return None;
    }

    let mut operations = call.memory.read_vec(sops, count * SEMBUF_BYTES)?;
    for operation in operations.as_chunks_mut::<SEMBUF_BYTES>().0 {
        let flags = read_i16(operation, SEM_FLG_OFFSET);
        if flags & NO_WAIT != 0 {
            return None;
        }
        write_i16(operation, SEM_FLG_OFFSET, flags | NO_WAIT);
    }
    call.memory.write(page::SCRATCH, &operations).then_some(())
}

/// Returns the deadline of the call, if any, or an errno if the timeout is invalid or has expired.
fn deadline(
    world: &mut World,
    call: &Syscall,
    retried: RetriedCall,
) -> Result<Option<TimeNs>, i32> {
    let address = retried.timeout_address(call);
    if address == 0 {
        return Ok(None);
    }

    let ns = call.memory.read_timespec_ns(address).ok_or(libc::EINVAL)?;
    let until_ns = if retried == RetriedCall::PosixQueue {
        world.absolute_deadline_ns(call.thread, libc::CLOCK_REALTIME, ns)
    } else {
        world.relative_deadline_ns(call.thread, ns)
    };
    if until_ns <= world.thread_process(call.thread).local_ns {
        return Err(retried.timeout_errno());
    }
    Ok(Some(until_ns))
}
