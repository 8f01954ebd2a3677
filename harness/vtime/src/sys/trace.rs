//! Wrappers for `ptrace` and related calls: tracee stops, memory and signals.
#![expect(
    unsafe_code,
    reason = "the wrappers in nix for ptrace, waitpid and kill do not support real-time signals"
)]

use std::io::{self, IoSlice, IoSliceMut};

use libc::{c_int, c_void, pid_t};
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;

use super::procfs;
use crate::command::ExitStatus;

/// A real (not virtual) thread ID.
pub(crate) type Tid = pid_t;

const PTRACE_GETSIGMASK: u32 = 0x420a;
const PTRACE_SETSIGMASK: u32 = 0x420b;
const UNUSED: usize = 0;
const OPTIONS: c_int = libc::PTRACE_O_TRACESYSGOOD
    | libc::PTRACE_O_TRACECLONE
    | libc::PTRACE_O_TRACEFORK
    | libc::PTRACE_O_TRACEVFORK
    | libc::PTRACE_O_TRACEVFORKDONE
    | libc::PTRACE_O_TRACEEXEC
    | libc::PTRACE_O_TRACESECCOMP
    | libc::PTRACE_O_EXITKILL;

/// The reason why a tracee stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Stop {
    /// Seccomp stop: the tracee is about to make a system call that the filter traps.
    Seccomp,
    /// System call entry or exit stop, requested with `PTRACE_SYSCALL`.
    Syscall,
    /// The tracee created a thread or process with `clone`, `fork` or `vfork`.
    Clone {
        /// The new thread.
        child: Tid,
        /// Whether the parent blocks until the child execs or exits, as with `vfork`.
        is_vfork: bool,
    },
    /// The tracee called `execve`. All other threads of its process are gone.
    Exec,
    /// The tracee's `vfork` child has called `execve` or exited.
    VforkDone,
    /// Signal-delivery stop: the tracee is about to receive this signal.
    Signal(c_int),
    /// The tracee exited or was killed by a signal.
    Exited(ExitStatus),
}

/// The result of waiting for a tracee.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WaitResult {
    /// The tracee stopped or terminated.
    Stop(Stop),
    /// A signal to the tracer interrupted the wait (`EINTR`).
    Interrupted,
    /// The thread no longer exists.
    Gone,
}

/// Sets the `ptrace` options of a stopped tracee. Its children inherit them.
pub(crate) fn set_options(tid: Tid) -> io::Result<()> {
    // SAFETY: this request takes no pointers.
    unsafe { ptrace(libc::PTRACE_SETOPTIONS, tid, UNUSED, OPTIONS as usize) }
}

/// Resumes a stopped tracee with `PTRACE_CONT`, delivering `signal` unless it is 0.
pub(crate) fn cont(tid: Tid, signal: c_int) {
    // SAFETY: this request takes no pointers.
    let _result = unsafe { ptrace(libc::PTRACE_CONT, tid, UNUSED, signal as usize) };
}

/// Resumes a stopped tracee for one instruction (`PTRACE_SINGLESTEP`).
pub(crate) fn single_step(tid: Tid, signal: c_int) {
    // SAFETY: this request takes no pointers.
    let _result = unsafe { ptrace(libc::PTRACE_SINGLESTEP, tid, UNUSED, signal as usize) };
}

/// Resumes a stopped tracee until the next system call entry or exit (`PTRACE_SYSCALL`).
pub(crate) fn cont_to_syscall(tid: Tid, signal: c_int) {
    // SAFETY: this request takes no pointers.
    let _result = unsafe { ptrace(libc::PTRACE_SYSCALL, tid, UNUSED, signal as usize) };
}

/// Returns the signal mask of a stopped tracee. Bit 0 represents signal 1.
pub(crate) fn signal_mask(tid: Tid) -> u64 {
    let mut mask = 0u64;
    // SAFETY: `mask` is writable for the given 8 bytes.
    let _result = unsafe { ptrace(PTRACE_GETSIGMASK, tid, 8, (&raw mut mask) as usize) };
    mask
}

/// Sets the signal mask of a stopped tracee.
pub(crate) fn set_signal_mask(tid: Tid, mask: u64) {
    // SAFETY: `mask` is readable for the given 8 bytes.
    let _result = unsafe { ptrace(PTRACE_SETSIGMASK, tid, 8, (&raw const mask) as usize) };
}

/// Returns the mask of signals that are pending for a thread or its process.
pub(crate) fn pending_signals(tid: Tid) -> u64 {
    status_masks(tid, &["SigPnd:", "ShdPnd:"])
}

/// Returns the mask of signals that a thread's process has a handler for.
pub(crate) fn caught_signals(tid: Tid) -> u64 {
    status_masks(tid, &["SigCgt:"])
}

/// Returns the mask of signals that have their default action in a thread's process.
pub(crate) fn default_signals(tid: Tid) -> u64 {
    !status_masks(tid, &["SigCgt:", "SigIgn:"])
}

/// Returns the union of signal masks in `/proc/TID/status`.
fn status_masks(tid: Tid, names: &[&str]) -> u64 {
    let status = procfs::read_text(tid, "status").unwrap_or_default();
    let mut union = 0;
    for name in names {
        if let Some(value) = status.lines().find_map(|line| line.strip_prefix(name))
            && let Ok(mask) = u64::from_str_radix(value.trim(), 16)
        {
            union |= mask;
        }
    }
    union
}

/// Returns whether a stopped thread or its process has a queued signal, or that is unknown. This is
/// much cheaper than [`pending_signals`].
pub(crate) fn may_have_pending_signal(tid: Tid) -> bool {
    const PEEKSIGINFO_SHARED: u32 = 1;
    may_have_queued_signal(tid, 0) || may_have_queued_signal(tid, PEEKSIGINFO_SHARED)
}

/// Returns whether the signal queue that `flags` selects has an entry or is unreadable.
fn may_have_queued_signal(tid: Tid, flags: u32) -> bool {
    // `struct ptrace_peeksiginfo_args`: a 64-bit offset, the flags and the number of signals.
    let args: [u32; 4] = [0, 0, flags, 1];
    let args_address = args.as_ptr() as usize;
    let mut info: SignalInfo = [0; 128];
    let info_address = info.as_mut_ptr() as usize;

    // SAFETY: `args` is readable, and `info` has room for the one `siginfo_t` that it requests.
    let result = unsafe { ptrace(libc::PTRACE_PEEKSIGINFO, tid, args_address, info_address) };
    result.is_err() || info != [0; 128]
}

/// The raw bytes of a `siginfo_t`.
pub(crate) type SignalInfo = [u8; 128];

/// Returns the `siginfo_t` of the signal that caused the tracee's current stop.
pub(crate) fn signal_info(tid: Tid) -> Option<SignalInfo> {
    let mut info: SignalInfo = [0; 128];
    let address = info.as_mut_ptr() as usize;
    // SAFETY: `info` is writable and has the size of a `siginfo_t`.
    unsafe { ptrace(libc::PTRACE_GETSIGINFO, tid, UNUSED, address) }.ok()?;
    Some(info)
}

/// Replaces the `siginfo_t` of the signal that caused the tracee's current stop.
pub(crate) fn set_signal_info(tid: Tid, info: &SignalInfo) {
    let address = info.as_ptr() as usize;
    // SAFETY: `info` has the size of a `siginfo_t` and is only read.
    let _result = unsafe { ptrace(libc::PTRACE_SETSIGINFO, tid, UNUSED, address) };
}

/// Waits until the tracee stops or terminates.
pub(crate) fn wait(tid: Tid) -> WaitResult {
    let mut status = 0;
    // SAFETY: `status` is valid for writes. `__WNOTHREAD` excludes the children of other threads.
    let result = unsafe { libc::waitpid(tid, &raw mut status, libc::__WALL | libc::__WNOTHREAD) };
    if result == tid {
        WaitResult::Stop(decode_status(tid, status))
    } else if io::Error::last_os_error().raw_os_error() == Some(libc::EINTR) {
        WaitResult::Interrupted
    } else {
        WaitResult::Gone
    }
}

fn decode_status(tid: Tid, status: c_int) -> Stop {
    if libc::WIFEXITED(status) {
        return Stop::Exited(ExitStatus::Code(libc::WEXITSTATUS(status)));
    }
    if libc::WIFSIGNALED(status) {
        return Stop::Exited(ExitStatus::Signal(libc::WTERMSIG(status)));
    }

    let signal = libc::WSTOPSIG(status);
    match status >> 16 {
        libc::PTRACE_EVENT_SECCOMP => Stop::Seccomp,
        libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK => Stop::Clone {
            child: event_message(tid),
            is_vfork: false,
        },
        libc::PTRACE_EVENT_VFORK => Stop::Clone {
            child: event_message(tid),
            is_vfork: true,
        },
        libc::PTRACE_EVENT_VFORK_DONE => Stop::VforkDone,
        libc::PTRACE_EVENT_EXEC => Stop::Exec,
        _ if signal == libc::SIGTRAP | 0x80 => Stop::Syscall,
        _ => Stop::Signal(signal),
    }
}

/// Returns the `ptrace` event message, which is the new thread's ID after a clone or fork.
fn event_message(tid: Tid) -> Tid {
    let mut value: libc::c_ulong = 0;
    let address = (&raw mut value) as usize;
    // SAFETY: `value` is a writable `c_ulong`.
    let _result = unsafe { ptrace(libc::PTRACE_GETEVENTMSG, tid, UNUSED, address) };
    value as Tid
}

/// Reads the tracee's memory. Returns `false` if any part of the range is unreadable.
pub(crate) fn read_memory(tid: Tid, address: u64, buffer: &mut [u8]) -> bool {
    let remote = RemoteIoVec {
        base: address as usize,
        len: buffer.len(),
    };
    let local = IoSliceMut::new(buffer);
    process_vm_readv(Pid::from_raw(tid), &mut [local], &[remote]) == Ok(remote.len)
}

/// Writes the tracee's memory. Returns `false` if any part of the range is not writable.
pub(crate) fn write_memory(tid: Tid, address: u64, bytes: &[u8]) -> bool {
    let remote = RemoteIoVec {
        base: address as usize,
        len: bytes.len(),
    };
    let local = IoSlice::new(bytes);
    process_vm_writev(Pid::from_raw(tid), &[local], &[remote]) == Ok(remote.len)
}

/// Writes `bytes` as 8-byte words with `PTRACE_POKEDATA`, which also works on read-only pages. The
/// kernel flushes the range from the instruction cache. Returns `false` if a write fails or the
/// length is not a multiple of 8.
pub(crate) fn poke(tid: Tid, address: u64, bytes: &[u8]) -> bool {
    let (words, rest) = bytes.as_chunks();
    if !rest.is_empty() {
        return false;
    }

    for (index, word) in words.iter().enumerate() {
        let word_address = address as usize + 8 * index;
        let value = usize::from_le_bytes(*word);
        // SAFETY: the address is in the tracee, and the word is passed by value.
        let result = unsafe { ptrace(libc::PTRACE_POKEDATA, tid, word_address, value) };
        if result.is_err() {
            return false;
        }
    }
    true
}

/// Sends a signal to one thread.
pub(crate) fn tgkill(process: Tid, thread: Tid, signal: c_int) {
    // SAFETY: all arguments are integers.
    unsafe { libc::syscall(libc::SYS_tgkill, process, thread, signal) };
}

/// Sends a signal to a process.
pub(crate) fn kill(process: Tid, signal: c_int) {
    // SAFETY: all arguments are integers.
    unsafe { libc::kill(process, signal) };
}

/// Queues an `SI_TIMER` signal that carries the POSIX timer's ID and its `sigev_value`. The signal
/// goes to `thread`, or to the whole process if that is `None`.
pub(crate) fn queue_timer_signal(
    process: Tid,
    thread: Option<Tid>,
    signal: c_int,
    timer: i32,
    value: u64,
) -> nix::Result<()> {
    let mut info = [0u8; 128];
    info[0..4].copy_from_slice(&signal.to_le_bytes());
    info[8..12].copy_from_slice(&libc::SI_TIMER.to_le_bytes());
    info[16..20].copy_from_slice(&timer.to_le_bytes());
    info[24..32].copy_from_slice(&value.to_le_bytes());

    let info = info.as_ptr();
    // SAFETY: the buffer has the size of a `siginfo_t` and outlives the calls.
    let result = unsafe {
        match thread {
            Some(tid) => libc::syscall(libc::SYS_rt_tgsigqueueinfo, process, tid, signal, info),
            None => libc::syscall(libc::SYS_rt_sigqueueinfo, process, signal, info),
        }
    };
    nix::errno::Errno::result(result).map(drop)
}

/// Makes a `ptrace` request.
///
/// # Safety
/// If the request treats `address` or `data` as a pointer into the tracer, it must be valid for the
/// reads or writes that ptrace(2) describes for that request.
pub(crate) unsafe fn ptrace(
    request: libc::c_uint,
    tid: Tid,
    address: usize,
    data: usize,
) -> io::Result<()> {
    // SAFETY: the caller guarantees that the arguments are valid for the request.
    let result = unsafe { libc::ptrace(request, tid, address as *mut c_void, data as *mut c_void) };
    if result < 0 {
        Err(io::Error::last_os_error())
    } else {
        Ok(())
    }
}

/// Returns the ID of a thread in its own PID namespace.
pub(crate) fn namespace_tid(tid: Tid) -> Option<Tid> {
    let status = procfs::read_text(tid, "status").ok()?;
    let ids = status
        .lines()
        .find_map(|line| line.strip_prefix("NSpid:"))?;
    ids.split_ascii_whitespace().next_back()?.parse().ok()
}

/// Returns the threads that the kernel lists for a process, including dead ones.
pub(crate) fn thread_ids(process: Tid) -> Vec<Tid> {
    let Ok(entries) = std::fs::read_dir(format!("/proc/{process}/task")) else {
        return Vec::new();
    };

    let mut tids = Vec::new();
    for entry in entries.flatten() {
        if let Ok(tid) = entry.file_name().to_string_lossy().parse() {
            tids.push(tid);
        }
    }
    tids
}

/// Returns the size of a page of memory.
pub(crate) fn page_bytes() -> u64 {
    // SAFETY: the call takes no pointers.
    unsafe { libc::sysconf(libc::_SC_PAGESIZE) as u64 }
}
