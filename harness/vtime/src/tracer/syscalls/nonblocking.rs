//! Blocking system calls that cannot be polled: file locks, message queues and semaphores.
//!
//! Each has a non-blocking variant. The tracee executes that variant instead, and retries it after
//! other threads have run, until it no longer would block.

use super::multiplex::WaitProgress;
use super::{Syscall, SyscallAction, fifos};
use crate::arch::legacy;
use crate::command::TimeNs;
use crate::image::page;
use crate::tracer::World;
use crate::tracer::state::{ThreadId, WaitReason};

/// The size of `struct sembuf`: `sem_num`, `sem_op` and `sem_flg`, 2 bytes each.
const SEMBUF_BYTES: usize = 6;
/// The maximum number of `sembuf` entries that are copied to the scratch area.
const MAX_SEMBUFS: usize = 300;

/// The non-blocking variant of a system call.
struct NonBlockingCall {
    args: [u64; 6],
    number: i64,
    /// The errno that means that the call would block.
    would_block_errno: i32,
}

/// Tries the non-blocking variant of the call, and blocks the thread if it would block.
pub(super) fn handle(world: &mut World, call: &Syscall) -> SyscallAction {
    let Some(attempt) = NonBlockingCall::from_syscall(world, call) else {
        return SyscallAction::PassThrough;
    };
    match attempt.try_execute(world, call) {
        Some(result) => SyscallAction::Return(result),
        None => match deadline(world, call) {
            Ok(until_ns) => SyscallAction::Block(WaitReason::Retry, until_ns),
            Err(errno) => super::fail_with(errno),
        },
    }
}

/// Retries the system call of a blocked thread.
pub(crate) fn poll_wait(world: &mut World, id: ThreadId) -> WaitProgress {
    let call = Syscall::from_thread(world, id, true);
    if matches!(call.number, legacy::SYS_open | libc::SYS_openat) {
        return fifos::poll_wait(world, id);
    }
    let attempt = NonBlockingCall::from_syscall(world, &call);
    match attempt.and_then(|attempt| attempt.try_execute(world, &call)) {
        Some(result) => WaitProgress::Complete(result),
        None => WaitProgress::Pending,
    }
}

/// Returns the errno with which the system call fails on timeout.
pub(crate) fn timeout_errno(call: i64) -> i32 {
    if call == libc::SYS_semtimedop {
        libc::EAGAIN
    } else {
        libc::ETIMEDOUT
    }
}

/// Returns whether a signal handler interrupts the system call even with `SA_RESTART`.
pub(crate) fn is_never_restarted(call: i64) -> bool {
    matches!(
        call,
        libc::SYS_semop | libc::SYS_semtimedop | libc::SYS_msgrcv | libc::SYS_msgsnd
    )
}

impl NonBlockingCall {
    /// Returns `None` if the call is already non-blocking or cannot be made non-blocking.
    fn from_syscall(world: &World, call: &Syscall) -> Option<Self> {
        let has_page = world.thread_process(call.thread).page.is_some();
        let (mut args, mut number) = (call.args, call.number);
        let would_block_errno = match call.number {
            libc::SYS_flock if call.int_arg(1) & libc::LOCK_NB == 0 => {
                args[1] |= libc::LOCK_NB as u64;
                libc::EWOULDBLOCK
            }
            libc::SYS_fcntl if matches!(call.int_arg(1), libc::F_SETLKW | libc::F_OFD_SETLKW) => {
                let is_ofd_lock = call.int_arg(1) == libc::F_OFD_SETLKW;
                args[1] = if is_ofd_lock {
                    libc::F_OFD_SETLK
                } else {
                    libc::F_SETLK
                } as u64;
                libc::EAGAIN
            }
            libc::SYS_msgrcv if call.int_arg(4) & libc::IPC_NOWAIT == 0 => {
                args[4] |= libc::IPC_NOWAIT as u64;
                libc::ENOMSG
            }
            libc::SYS_msgsnd if call.int_arg(3) & libc::IPC_NOWAIT == 0 => {
                args[3] |= libc::IPC_NOWAIT as u64;
                libc::EAGAIN
            }
            libc::SYS_mq_timedsend | libc::SYS_mq_timedreceive if has_page => {
                // An absolute timeout of zero has already expired.
                call.memory.write(page::SCRATCH, &[0; 16]).then_some(())?;
                args[4] = page::SCRATCH;
                libc::ETIMEDOUT
            }
            libc::SYS_semop | libc::SYS_semtimedop if has_page => {
                write_nowait_sembufs(call)?;
                (args[1], number) = (page::SCRATCH, libc::SYS_semop);
                libc::EAGAIN
            }
            _ => return None,
        };
        Some(Self {
            args,
            number,
            would_block_errno,
        })
    }

    /// Injects the system call and returns its result, or `None` if it would block.
    fn try_execute(&self, world: &mut World, call: &Syscall) -> Option<i64> {
        let result = world.inject(call.thread, self.number, self.args);
        // If the thread has exited, the result does not matter.
        let result = result.unwrap_or(0);
        (result != -i64::from(self.would_block_errno)).then_some(result)
    }
}

/// Copies the semaphore operations to the scratch area with `IPC_NOWAIT` set. Returns `None` if one
/// of them already has that flag, or if they cannot be copied.
fn write_nowait_sembufs(call: &Syscall) -> Option<()> {
    let count = usize::try_from(call.args[2]).ok()?;
    let mut operations = (count <= MAX_SEMBUFS)
        .then(|| call.memory.read_vec(call.args[1], count * SEMBUF_BYTES))
        .flatten()?;
    for operation in operations.chunks_exact_mut(SEMBUF_BYTES) {
        let flags = i16::from_le_bytes([operation[4], operation[5]]);
        let no_wait = i16::try_from(libc::IPC_NOWAIT).ok()?;
        if flags & no_wait != 0 {
            return None;
        }
        operation[4..].copy_from_slice(&(flags | no_wait).to_le_bytes());
    }
    call.memory.write(page::SCRATCH, &operations).then_some(())
}

/// Returns the deadline of the call, if any, or an errno if the timeout is invalid or has expired.
fn deadline(world: &mut World, call: &Syscall) -> Result<Option<TimeNs>, i32> {
    let timeout_ptr = match call.number {
        libc::SYS_semtimedop => call.args[3],
        libc::SYS_mq_timedsend | libc::SYS_mq_timedreceive => call.args[4],
        _ => 0,
    };
    if timeout_ptr == 0 {
        return Ok(None);
    }
    let ns = call
        .memory
        .read_timespec_ns(timeout_ptr)
        .ok_or(libc::EINVAL)?;
    let until_ns = match call.number {
        libc::SYS_semtimedop => world.relative_deadline_ns(call.thread, ns),
        _ => world.absolute_deadline_ns(call.thread, libc::CLOCK_REALTIME, ns),
    };
    if until_ns <= world.thread_process(call.thread).local_ns {
        return Err(timeout_errno(call.number));
    }
    Ok(Some(until_ns))
}
