//! Handlers for trapped system calls, with one module per family.
//!
//! `table` has one row per call. `filter` derives the seccomp filter from it, `dispatch` runs the
//! row's handler, and `blocked` continues a call that had to wait.
//!
//! Each call is handled on entry, while the tracee is stopped. The handler emulates the call,
//! passes it to the kernel, or blocks the thread. The kernel never decides which thread wakes.

mod aio;
pub(crate) mod blocked;
pub(crate) mod changes;
mod clocks;
mod closed;
mod commands;
mod condition;
mod directories;
mod disk;
mod dispatch;
pub(crate) mod fd_probe;
mod fifos;
mod files;
pub(crate) mod filter;
mod futexes;
mod hooks;
mod host;
pub(crate) mod injected_io;
mod ipc;
mod layers;
mod metadata;
mod multiplex;
mod net;
mod nonblocking;
mod paths;
mod pids;
mod pipes;
mod poll_calls;
mod process_groups;
mod procfs;
mod quotas;
mod reads;
mod requests;
mod signals;
mod sleeps;
mod table;
mod timers;
pub(crate) mod unsupported;
mod users;
mod wait;
mod writes;

use std::mem::offset_of;
use std::path::PathBuf;

use crate::arch;
use crate::command::TimeNs;
use crate::memory::TraceeMemory;
use crate::model::signals::signal_bit;
use crate::sys::trace::Tid;
use crate::tracer::World;
use crate::tracer::fields::read_u64;
use crate::tracer::state::{Fixups, Thread, ThreadId, WaitReason};
pub(crate) use aio::complete_requests;
pub(crate) use condition::Features;
pub(crate) use dispatch::{dispatch, observes_sockets, rewrite_metadata};
use paths::PathArg;

/// The action to take for a trapped system call.
#[derive(Debug)]
pub(crate) enum SyscallAction {
    /// Skip the call and return this value. A negative value is a negated errno.
    Return(i64),
    /// Let the kernel execute the call.
    PassThrough,
    /// Let the kernel execute the call, then fix up its arguments or results on exit.
    PassWithFixups(Fixups),
    /// Let the kernel create a thread or process, and check the result if that fails.
    Fork,
    /// Block the thread, with an optional deadline.
    Block(WaitReason, Option<TimeNs>),
    /// Return 0 and yield to other threads.
    Yield,
    /// Returns 0 after a stall of this length.
    Stall(TimeNs),
    /// The thread exits.
    ExitThread,
    /// The whole process exits.
    ExitProcess,
}

/// Returns an action that fails the call with `errno`.
pub(crate) fn fail_with(errno: i32) -> SyscallAction {
    SyscallAction::Return(-i64::from(errno))
}

/// Returns the action for an emulated call: success if its output was written, or else `EFAULT`.
fn succeed_if(is_written: bool) -> SyscallAction {
    if is_written {
        SyscallAction::Return(0)
    } else {
        fail_with(libc::EFAULT)
    }
}

/// A range of a tracee's memory, as in `struct iovec`. Both values are untrusted.
#[derive(Clone, Copy, Default)]
struct Buffer {
    address: u64,
    length: u64,
}

/// The form in which a call that reads or writes takes its data.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Transfer {
    /// One buffer, as in `read`.
    Buffer,
    /// An `iovec` array, as in `readv`.
    Vector,
    /// One buffer and a socket address, as in `recvfrom`.
    Addressed,
    /// A `msghdr`, as in `recvmsg`.
    Message,
    /// An `mmsghdr` array, as in `recvmmsg`.
    Batch,
    /// Another descriptor, as in `sendfile`.
    File,
}

impl Transfer {
    /// Returns the `MSG_*` flags of a call.
    fn flags(self, call: &Syscall) -> i32 {
        match self {
            Self::Addressed | Self::Batch => call.int_arg(3),
            Self::Message => call.int_arg(2),
            Self::Buffer | Self::Vector | Self::File => 0,
        }
    }
}

/// The position of a temporary signal mask among the arguments of a system call.
#[derive(Clone, Copy)]
enum MaskArg {
    /// The index of a pointer to the mask.
    Direct(usize),
    /// The index of a pointer to such a pointer.
    Indirect(usize),
}

impl MaskArg {
    /// Returns the mask of the thread's current call, if it has one.
    fn read(self, thread: &Thread) -> Option<u64> {
        let dereference = |pointer| match pointer {
            0 => None,
            _ => TraceeMemory(thread.tid).read_u64(pointer),
        };
        let pointer = match self {
            Self::Direct(index) => thread.registers.arg(index),
            Self::Indirect(index) => dereference(thread.registers.arg(index))?,
        };

        let mask = dereference(pointer)?;
        Some(mask & !signal_bit(libc::SIGKILL) & !signal_bit(libc::SIGSTOP))
    }
}

/// A system call that a tracee is entering.
#[derive(Clone)]
pub(crate) struct Syscall {
    pub(crate) thread: ThreadId,
    pub(crate) number: i64,
    /// The arguments, with the real paths and IDs of IPC objects.
    pub(crate) args: [u64; 6],
    pub(crate) memory: TraceeMemory,
    /// Whether the thread has already blocked in this call.
    pub(crate) is_retry: bool,
    /// The positions of the call's paths.
    path_args: &'static [PathArg],
    /// The real form of the call's first path argument, if any.
    pub(crate) path: Option<Vec<u8>>,
    /// That argument as the program gave it.
    given_path: Vec<u8>,
    /// The errno for a path argument that the tracer could not read.
    path_errno: Option<i32>,
}

impl Syscall {
    /// Returns the real ID of the calling thread.
    fn tid(&self) -> Tid {
        self.memory.0
    }

    /// Returns all arguments as C `int`s.
    fn int_args(&self) -> [i32; 6] {
        self.args.map(|arg| arg as i32)
    }

    /// Returns the pointer in argument `index`, with the length in the next argument.
    fn buffer_arg(&self, index: usize) -> Buffer {
        Buffer {
            address: self.args[index],
            length: self.args[index + 1],
        }
    }

    /// Returns the link in `/proc` to one of the caller's descriptors, or to `AT_FDCWD`.
    fn fd_link(&self, fd: i32) -> PathBuf {
        match fd {
            libc::AT_FDCWD => format!("/proc/{}/cwd", self.tid()).into(),
            _ => format!("/proc/{}/fd/{fd}", self.tid()).into(),
        }
    }

    /// Returns the real, absolute form of the first path argument.
    fn absolute_path(&self) -> Option<PathBuf> {
        let arg = self.path_args.first()?;
        arg.resolve(self, self.path.as_ref()?)
    }

    /// Returns the index of the first path. Panics if the call's row lists none.
    fn path_index(&self) -> usize {
        self.path_args[0].index()
    }

    /// Returns the flags of `open` or `openat`.
    fn open_flags(&self) -> i32 {
        self.int_arg(self.path_index() + 1)
    }

    /// Copies `bytes` to the buffer in argument `index`, up to the capacity in the next argument,
    /// and returns their number.
    fn return_bytes(&self, index: usize, bytes: &[u8]) -> SyscallAction {
        let buffer = self.buffer_arg(index);
        let count = bytes.len().min(buffer.length as u32 as usize);
        if self.memory.write(buffer.address, &bytes[..count]) {
            SyscallAction::Return(count as i64)
        } else {
            fail_with(libc::EFAULT)
        }
    }

    /// Passes the call to the kernel with `args`. The tracee's own are restored afterwards.
    fn pass_with_args(&self, world: &World, args: [u64; 6], mut fixups: Fixups) -> SyscallAction {
        let given = world.thread(self.thread).registers;
        let is_changed = |index: usize| args[index] != given.arg(index);

        // An injected call may have rewound the thread, so the saved registers are not current.
        if (0..args.len()).any(is_changed)
            && let Some(mut registers) = arch::get_registers(self.tid())
        {
            for index in (0..args.len()).filter(|&index| is_changed(index)) {
                registers.set_arg(index, args[index]);
                fixups.args[index] = Some(given.arg(index));
            }
            arch::set_registers(self.tid(), &registers);
        }
        SyscallAction::PassWithFixups(fixups)
    }

    /// Reads an `iovec` array. Fails with an errno.
    fn read_iovecs(&self, array: u64, count: u64) -> Result<Vec<Buffer>, i32> {
        const IOVEC_BYTES: usize = size_of::<libc::iovec>();
        if count > libc::UIO_MAXIOV as u64 {
            return Err(libc::EINVAL);
        }

        let length = count as usize * IOVEC_BYTES;
        let bytes = self.memory.read_vec(array, length).ok_or(libc::EFAULT)?;
        let (iovecs, _) = bytes.as_chunks::<IOVEC_BYTES>();
        let buffers = iovecs.iter().map(|iovec| Buffer {
            address: read_u64(iovec, offset_of!(libc::iovec, iov_base)),
            length: read_u64(iovec, offset_of!(libc::iovec, iov_len)),
        });
        Ok(buffers.collect())
    }

    /// Returns argument `index` as a C `int`.
    #[expect(
        clippy::cast_possible_truncation,
        reason = "the kernel uses only the low 32 bits"
    )]
    pub(crate) fn int_arg(&self, index: usize) -> i32 {
        self.args[index] as i32
    }
}
