//! The tracer's state for each node, process and thread.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fs::File;
use std::os::fd::OwnedFd;
use std::path::PathBuf;
use std::rc::Rc;

use bytes::BytesMut;

use super::instrumentation::Instrumentation;
use crate::arch::Registers;
use crate::command::{ExitStatus, TimeNs};
use crate::debuggee::ClockLoop;
use crate::image::page::PageState;
use crate::model::aio::AioState;
use crate::model::burst::Burst;
use crate::model::clock::{NodeClock, RESOLUTION_NS};
use crate::model::entropy::Entropy;
use crate::model::go_heap::HeapCounter;
use crate::model::go_monitor::GoMonitor;
use crate::model::load::Load;
use crate::model::poll_backoff::PollBackoff;
use crate::model::signals::{SignalActions, ThreadSignals};
use crate::model::switch_log::SwitchIndex;
use crate::model::timers::TimerQueue;
use crate::sys::trace::Tid;

/// The tracer's knowledge of whether a process runs the Go runtime.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) enum GoRuntime {
    /// No thread has slept like Go's monitor thread yet.
    #[default]
    Unknown,
    /// The executable is not recognized as a Go program.
    Absent,
    /// The process is a Go program with this monitor thread.
    Present(ThreadId, GoMonitor),
}

/// Identifier of a thread within a `World`. Never reused.
pub(crate) type ThreadId = u32;
/// Identifier of a process within a `World`. Never reused.
pub(crate) type ProcessId = u32;

/// The initial value of [`Thread::wake_yields`] for a busy thread. A few yields hand over a lock.
/// Without a limit, two threads that pass work back and forth would form a lock convoy.
pub(crate) const MAX_WAKE_YIELDS: u8 = 6;

/// A traced thread.
pub(crate) struct Thread {
    pub(crate) tid: Tid,
    pub(crate) process: ProcessId,
    pub(crate) state: ThreadState,
    /// Action to take when the thread is next scheduled.
    pub(crate) resume: ResumeAction,
    /// Registers saved on entry to the most recent intercepted system call.
    pub(crate) registers: Registers,
    /// Whether the thread is stopped at entry to the system call in `registers`. If `false`, it was
    /// rewound to just before the system call instruction to run an injected call.
    pub(crate) at_syscall_entry: bool,
    /// Whether to pass the next intercepted system call straight to the kernel.
    pub(crate) pass_next_syscall: bool,
    /// Whether the thread is about to repeat a call that has waited for traffic within its host.
    pub(crate) has_awaited_loopback: bool,
    /// Whether the thread has executed a new program, which starts once all other threads wait.
    pub(crate) is_loading: bool,
    /// Bytes transferred so far, if the current system call is split into chunks.
    pub(crate) bytes_written: u64,
    /// Deadline of the current wait, in virtual time.
    pub(crate) deadline_ns: Option<TimeNs>,
    /// File descriptors that can end the wait. If empty, the call itself must be rechecked.
    pub(crate) watched_fds: Vec<WatchedFd>,
    /// The thread's end of a FIFO, held while `open` waits for the other end to be opened.
    pub(crate) pending_fifo_fd: Option<i32>,
    /// Fixups to apply when the current system call returns.
    pub(crate) fixups: Fixups,
    /// The `clear_child_tid` address, which is zeroed and woken as a futex on thread exit.
    pub(crate) clear_child_tid: u64,
    pub(crate) signals: ThreadSignals,
    /// Number of attempts at the current call that blocked in the kernel. Determines the backoff.
    pub(crate) blocked_attempts: u32,
    /// CPU time of the thread's process when the thread was last preempted, in ticks of 10 ms.
    pub(crate) preempted_at_ticks: Option<u64>,
    /// The addresses of the thread's known spin loops, and whether each leaves the memory
    /// unchanged.
    pub(crate) spin_loops: BTreeMap<u64, bool>,
    /// Number of CPU-bound time slices in which the thread read a clock.
    pub(crate) slices_with_clock_reads: u32,
    /// The time in the clock page when the thread was last interrupted.
    pub(crate) sampled_ns: TimeNs,
    /// Number of upcoming futex calls after which the thread yields. It is set when the thread uses
    /// up a time slice or runs ahead of the global clock, and cleared when it blocks, except on a
    /// futex.
    pub(crate) wake_yields: u8,
    pub(crate) burst: Burst,
    /// The global time slice count when the thread last ran.
    pub(crate) last_slice: u64,
    /// The global time at which the thread blocked, until it runs again.
    pub(crate) blocked_at_ns: Option<TimeNs>,
    /// The number of the system call in which it last blocked.
    pub(crate) blocked_in: i64,
    /// Whether the thread has been stalled since it last ran.
    pub(crate) was_stalled: bool,
    /// The latest switch that the hook in Python has made in this thread.
    pub(crate) python_switch: Option<SwitchIndex>,
    /// Whether the time slice ends when the current system call returns.
    pub(crate) must_yield: bool,
    /// The global time slice count when the thread was last parked to retry a blocked call.
    pub(crate) last_attempt_slice: Option<u64>,
}

/// A file descriptor that a parked thread is waiting on.
pub(crate) struct WatchedFd {
    /// The descriptor's number in the tracee.
    pub(crate) fd: i32,
    /// The `poll` events that end the wait.
    pub(crate) events: i16,
    /// The tracer's duplicate, which keeps the file open as the kernel would during the call.
    pub(crate) descriptor: Rc<OwnedFd>,
    /// The events that the latest search for threads to wake has found.
    pub(crate) ready_events: i16,
    /// The global time slice count at that search.
    pub(crate) polled_slice: u64,
}

impl WatchedFd {
    pub(crate) fn new(fd: i32, events: i16, descriptor: Rc<OwnedFd>) -> Self {
        Self {
            fd,
            events,
            descriptor,
            ready_events: 0,
            polled_slice: 0,
        }
    }
}

/// Scheduling state of a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ThreadState {
    /// Currently running.
    Running,
    /// Runnable and waiting to be scheduled.
    Ready,
    /// Blocked for the given reason.
    Parked(WaitReason),
    /// Exited, but remains a zombie until the other threads of its process exit.
    Zombie,
}

/// The reason that a thread is parked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WaitReason {
    /// Waiting for a futex wake.
    Futex,
    /// Sleeping until a deadline.
    Sleep,
    /// Waiting for a file descriptor to become ready.
    Io,
    /// Waiting for buffer space in a pipe or socket, after a write blocked in the kernel.
    BufferSpace,
    /// Waiting for a resource such as a lock or a message. The call is retried.
    Retry,
    /// Waiting for a child to exit.
    Child,
    /// Waiting for a signal.
    Signal,
    /// Waiting for the global clock to catch up with the process's local time.
    GlobalClock,
    /// The thread has been rewound, and repeats its system call at its deadline.
    Postponed,
    /// Waiting for a sync to complete.
    Disk,
    /// Waiting for the given `vfork` child to exec or exit.
    Vfork(ProcessId),
    /// Waiting to resume after being preempted or blocking in a call that is not modeled.
    Kernel,
}

impl WaitReason {
    /// Returns whether a thread in this wait can run an injected system call.
    pub(crate) fn allows_injection(self) -> bool {
        !matches!(
            self,
            Self::GlobalClock | Self::Disk | Self::Kernel | Self::BufferSpace | Self::Vfork(_)
        )
    }

    /// Returns whether the tracer has to poll in order to notice the end of this wait.
    pub(crate) fn needs_polling(self) -> bool {
        matches!(
            self,
            Self::Io | Self::BufferSpace | Self::Child | Self::Retry
        )
    }
}

/// The action to take when a thread is next scheduled.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ResumeAction {
    /// Continue from the current stop.
    Continue,
    /// Handle the system call that the thread blocked in again.
    RetrySyscall,
}

/// Fixups to apply when a system call returns.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Fixups {
    /// Original values of the arguments that the tracer replaced.
    pub(crate) args: [Option<u64>; 6],
    /// Replacement for the return value of a call that succeeds.
    pub(crate) result: Option<i64>,
    /// Address and value of an `int` to write to tracee memory if the call succeeds.
    pub(crate) memory: Option<(u64, i32)>,
    /// Location of signal information whose sender ID must be virtualized.
    pub(crate) sender: Option<SiginfoLocation>,
    /// Whether the call returns file metadata that must be virtualized.
    pub(crate) metadata: bool,
    /// Whether the call creates a thread or process, so that `EAGAIN` may be the machine's fault.
    pub(crate) is_fork: bool,
    /// Whether the call may pass descriptors. Linux limits the descriptors in flight per user.
    pub(crate) sends_descriptors: bool,
    /// The time until which the thread then waits for its disk.
    pub(crate) disk_wait_ns: Option<TimeNs>,
}

impl Fixups {
    /// Returns the value that replaces `returned`, if any. Only an error replaces 0, with which
    /// `wait4` reports that it has found no process.
    pub(crate) fn replacement_for(&self, returned: i64) -> Option<i64> {
        self.result
            .filter(|result| returned > 0 || (returned == 0 && *result < 0))
    }
}

/// Address in tracee memory of a structure that identifies a signal's sender.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SiginfoLocation {
    /// A `siginfo_t`.
    Siginfo(u64),
    /// A buffer of `signalfd_siginfo` records read from a signalfd.
    Signalfd(u64),
}

/// A traced process.
pub(crate) struct Process {
    pub(crate) node: usize,
    /// Real thread ID of the thread group leader.
    pub(crate) tid: Tid,
    pub(crate) parent: Option<ProcessId>,
    pub(crate) threads: BTreeSet<ThreadId>,
    /// Virtual process group ID.
    pub(crate) group: i32,
    /// Virtual session ID.
    pub(crate) session: i32,
    /// A pidfd for duplicating the process's file descriptors, or `None` if unavailable.
    pub(crate) pidfd: Option<OwnedFd>,
    /// Whether descriptors must be polled through system calls injected into the tracee, because
    /// this process or an ancestor created a signalfd, or a thread does not share the
    /// descriptor table of a live leader.
    pub(crate) needs_injected_polls: bool,
    /// The least time that a clock read takes.
    pub(crate) least_read_ns: u16,
    /// Local virtual time, which runs ahead of the global clock as the process does work.
    pub(crate) local_ns: TimeNs,
    /// The time at which the process was created.
    pub(crate) started_ns: TimeNs,
    /// Virtual CPU time that the process has used.
    pub(crate) cpu_ns: TimeNs,
    /// Last known contents of the clock page, or `None` if the process has no clock page.
    pub(crate) page: Option<PageState>,
    /// Last known clock offsets in the clock page, indexed by clock ID.
    pub(crate) page_clock_offsets: [u64; 12],
    /// The current value for `PageState::calls`.
    pub(crate) page_calls: u16,
    /// The records of the directories that are being listed, by file descriptor number.
    pub(crate) listings: BTreeMap<i32, Vec<Vec<u8>>>,
    pub(crate) sites: PatchState,
    /// The address of the program's entry point (`AT_ENTRY`).
    pub(crate) entry: u64,
    pub(crate) go_runtime: GoRuntime,
    pub(crate) heap_counter: Option<HeapCounter>,
    pub(crate) instrumentation: Instrumentation,
    pub(crate) entropy: Entropy,
    pub(crate) signal_actions: SignalActions,
    pub(crate) poll_backoff: PollBackoff,
    pub(crate) load: Load,
    /// Whether the process has ever yielded. `PageState::has_runnable_sibling` is only computed
    /// once it has.
    pub(crate) has_yielded: bool,
    /// The process's timerfds, by file descriptor number.
    pub(crate) timer_fds: BTreeMap<i32, TimerFd>,
    /// `ITIMER_VIRTUAL` and `ITIMER_PROF` by their signals. They count `cpu_ns`.
    pub(crate) cpu_timers: TimerQueue<i32>,
    /// POSIX timers, by timer ID.
    pub(crate) posix_timers: BTreeMap<i32, PosixTimer>,
    pub(crate) next_timer_id: i32,
    pub(crate) aio: AioState,
    /// The set of signals that the tracer or a program has sent to the process.
    pub(crate) expected_signals: u64,
    /// The status that the kernel has reported for the leader. The exit may not be handled yet.
    pub(crate) reaped_status: Option<ExitStatus>,
    /// Exit status, kept from the time the process exits until its parent reaps it.
    pub(crate) exit_status: Option<ExitStatus>,
}

impl Process {
    /// Advances the local time to `time_ns` if it is behind.
    pub(crate) fn idle_until(&mut self, time_ns: TimeNs) {
        self.load.on_idle(time_ns.saturating_sub(self.local_ns));
        self.local_ns = self.local_ns.max(time_ns);
    }

    /// Returns the local time as others see it.
    pub(crate) fn event_time_ns(&self) -> TimeNs {
        self.local_ns - self.local_ns % RESOLUTION_NS
    }
}

/// State of system call site patching for one process.
#[derive(Clone, Default)]
pub(crate) struct PatchState {
    /// Number of intercepted system calls that were candidates for patching.
    pub(crate) calls: u32,
    /// Sites already considered for patching, by the address after the system call instruction.
    pub(crate) seen: BTreeSet<u64>,
    /// Maps the start address of each trampoline area to the address of its next free slot.
    pub(crate) next_slots: BTreeMap<u64, u64>,
    /// Whether another process may use the same trampolines and clock page (`CLONE_VM`).
    pub(crate) is_shared: bool,
}

/// A timer created by `timerfd_create`.
pub(crate) struct TimerFd {
    /// The tracer's duplicate of the file descriptor, or `None` if it cannot be duplicated.
    pub(crate) descriptor: Option<Rc<OwnedFd>>,
    /// The `eventfd-id` of the underlying file, used to detect reuse of the descriptor number.
    pub(crate) eventfd_id: u64,
}

/// A timer created by `timer_create`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct PosixTimer {
    pub(crate) clock: i32,
    pub(crate) signal: i32,
    /// The `sigev_value` passed to the signal handler.
    pub(crate) value: u64,
    /// Virtual ID of the thread to signal, or `None` to signal the process.
    pub(crate) thread: Option<i32>,
    pub(crate) overruns: i32,
}

/// A System V shared memory segment, semaphore set or message queue.
pub(crate) struct IpcObject {
    /// The number of `shmctl`, `semctl` or `msgctl`.
    pub(crate) control_call: i64,
    /// The key that the node gave, or `None` if the object has been removed.
    pub(crate) key: Option<i32>,
    /// The kernel's ID.
    pub(crate) id: i64,
}

/// The owner of an entry in the timer queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum TimerKey {
    /// The deadline of a parked thread.
    Thread(ThreadId),
    /// The end of a stall, during which a runnable thread is not in the run queue.
    Stall(ThreadId),
    /// The end of the time that a busy process has been charged.
    Busy(ProcessId),
    /// A timerfd, identified by its process and file descriptor number.
    TimerFd(ProcessId, i32),
    /// The timer shared by `setitimer` and `alarm`.
    Alarm(ProcessId),
    /// A POSIX timer created by `timer_create`, identified by its process and timer ID.
    Posix(ProcessId, i32),
    /// The next completion of an AIO request.
    Aio(ProcessId),
}

/// A node: one program and its process tree. The entry persists across restarts.
#[derive(Default)]
pub(crate) struct Node {
    /// The virtual CPU time of all processes that the node has had.
    pub(crate) cpu_ns: TimeNs,
    pub(crate) clock_loop: ClockLoop,
    /// Number of times that the node has been started.
    pub(crate) start_count: u32,
    /// Number of processes created since the node last started.
    pub(crate) process_count: u32,
    /// The process that `World::start` spawned, or `None` if the node is not running.
    pub(crate) main: Option<ProcessId>,
    /// The init process that keeps the node's namespaces alive, if it has any.
    pub(crate) init: Option<sandbox::InitProcess>,
    /// Whether the node is prevented from leaving files outside its directory.
    pub(crate) is_confined: bool,
    /// Whether the sandbox relies on the tracer to check the addresses of Unix sockets.
    pub(crate) forbids_unix_sockets: bool,
    /// See `Command::shm_parent`.
    pub(crate) shm_parent: Option<PathBuf>,
    /// See `Sandbox::tmp_entries`.
    pub(crate) tmp_entries: Option<Vec<PathBuf>>,
    /// The temporary directories that the sandbox has mounted. These handles keep them alive.
    pub(crate) tmp_dirs: BTreeMap<&'static str, cap_std::fs::Dir>,
    /// The latest temporary directory in which the node has opened a file for writing.
    pub(crate) used_tmp_dir: Option<&'static str>,
    /// The time at which the node's machine last lost power.
    pub(crate) power_lost_ns: Option<TimeNs>,
    /// The threads that `F_SETOWN` has named.
    pub(crate) sigio_owners: BTreeSet<ThreadId>,
    /// The System V objects since the last start, indexed by the IDs that the node sees.
    pub(crate) ipc_objects: Vec<IpcObject>,
    /// Whether the node has opened `/dev/urandom` or `/dev/random`.
    pub(crate) has_random_device: bool,
    pub(crate) stdin: Option<File>,
    /// Input that does not yet fit in the stdin pipe.
    pub(crate) stdin_buffer: VecDeque<u8>,
    /// Whether to close stdin once the buffered input has been written.
    pub(crate) stdin_closing: bool,
    pub(crate) stdout: Option<File>,
    pub(crate) stderr: Option<File>,
    /// Output that has been read from stdout but not yet reported.
    pub(crate) stdout_buffer: BytesMut,
    pub(crate) stderr_buffer: BytesMut,
    pub(crate) paused: bool,
    /// The lengths of the long stalls that have not been reported yet.
    pub(crate) long_stalls_ns: Vec<TimeNs>,
    /// The length of an `EventKind::Late` that has not been reported yet.
    pub(crate) lateness_ns: Option<TimeNs>,
    /// The thread that has run last, and the global time at which it did.
    pub(crate) last_run: Option<(ThreadId, TimeNs)>,
    /// Whether an `EventKind::Wakeup` has not been reported yet.
    pub(crate) has_wakeup: bool,
    pub(crate) clock: NodeClock,
    /// The latest deadline that a wait or a timer has given as a reading of the wall clock.
    pub(crate) wall_deadline_ns: TimeNs,
    /// The top of the node's own files, with symlinks resolved.
    pub(crate) directory: PathBuf,
    /// CPU time spent without system calls and not yet reported, in ticks of 10 ms.
    pub(crate) compute_ticks: u64,
    /// The time that its threads have yet to pay. See `World::charge_computation`.
    pub(crate) unpaid_ns: TimeNs,
    /// Whether the caller is waiting for the node's output. See `World::set_awaited`.
    pub(crate) is_awaited: bool,
    /// Files that the node wrote outside its directory. Some may have been deleted since.
    pub(crate) external_files: BTreeSet<PathBuf>,

    /// Whether the stdout pipe may have data to read.
    pub(crate) stdout_readable: bool,
    /// Whether the stderr pipe may have data to read.
    pub(crate) stderr_readable: bool,
    /// Exit status of the main process, until it is reported.
    pub(crate) exit_status: Option<ExitStatus>,
    /// Whether its processes were asked to exit. The node then ends with the last of them.
    pub(crate) is_terminating: bool,
    /// The contents of each `EventKind::TestRecord` that has not been reported yet.
    pub(crate) test_records: Vec<String>,
    /// The contents of each `EventKind::FileEvent` that has not been reported yet.
    pub(crate) file_events: Vec<(String, TimeNs)>,
}
