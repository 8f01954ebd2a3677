//! Spawns a tracee: forks, sets up the child, installs the seccomp filter and calls `execve`.
#![expect(
    unsafe_code,
    reason = "only async-signal-safe libc calls are allowed between fork and execve"
)]

use std::ffi::{CStr, CString, c_char};
use std::fs::File;
use std::io::{self, Read};
use std::os::fd::{AsFd, AsRawFd, OwnedFd};

use libc::{c_ulong, pid_t, sock_filter};
use nix::errno::Errno;
use nix::sys::prctl;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::SigSet;
use sandbox::{ForkResult, InitProcess, Sandbox};

use super::trace::{self, Stop, WaitResult};

const ADDR_NO_RANDOMIZE: c_ulong = 0x0004_0000;
/// The argument with which `personality` only returns the current value.
const QUERY_PERSONALITY: c_ulong = 0xffff_ffff;
const TSC_SIGSEGV: c_ulong = 2;
/// Fixed stack size limit, because the address space layout depends on `RLIMIT_STACK`.
const STACK_BYTES: u64 = 8 << 20;
/// Fixed limit on open files, by which servers size their tables.
pub(crate) const OPEN_FILES: u64 = 4096;

/// Parameters of the child process, all allocated before the fork.
pub(crate) struct LaunchConfig<'a> {
    pub(crate) program: &'a CStr,
    pub(crate) args: &'a [CString],
    pub(crate) env: &'a [CString],
    pub(crate) directory: &'a CStr,
    pub(crate) stdin: &'a OwnedFd,
    pub(crate) stdout: &'a OwnedFd,
    pub(crate) stderr: &'a OwnedFd,
    pub(crate) filter: &'a [sock_filter],
    pub(crate) sandbox: Option<&'a Sandbox>,
    /// Checks that the registers of the stopped child are readable, which fails under Rosetta.
    pub(crate) check_registers: fn(pid_t) -> io::Result<()>,
}

/// A child that has called `execve` and is stopped before the program's first instruction.
pub(crate) struct Tracee {
    pub(crate) tid: pid_t,
    /// The sandbox's init process, which keeps the child's namespaces alive.
    pub(crate) init: Option<InitProcess>,
    /// Whether address space randomization is disabled.
    pub(crate) aslr_disabled: bool,
    /// Whether reads of the CPU's timestamp counter are trapped.
    pub(crate) traps_tsc: bool,
}

/// The launch step that failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LaunchStep {
    Fork,
    Sandbox,
    Stdio,
    Trace,
    Registers,
    Filter,
    Chdir,
    Exec,
}

/// A failed launch step and its `errno`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct LaunchError {
    pub(crate) step: LaunchStep,
    pub(crate) errno: i32,
}

/// A report that the child writes to a pipe.
#[derive(Default)]
struct ChildReport {
    /// The step that failed, or `None` just before `execve`.
    failed_step: Option<LaunchStep>,
    errno: i32,
    aslr_disabled: bool,
    traps_tsc: bool,
}

impl ChildReport {
    /// The size of an encoded report.
    const BYTES: usize = 7;

    /// The steps that can fail in the child.
    const STEPS: [LaunchStep; 6] = [
        LaunchStep::Sandbox,
        LaunchStep::Stdio,
        LaunchStep::Trace,
        LaunchStep::Filter,
        LaunchStep::Chdir,
        LaunchStep::Exec,
    ];

    /// Describes a step that has failed with the current `errno`. Async-signal-safe.
    fn failure(step: LaunchStep) -> Self {
        Self {
            failed_step: Some(step),
            errno: Errno::last_raw(),
            ..Self::default()
        }
    }

    /// Sends the report with a single `write`. Async-signal-safe.
    fn send(&self, pipe: &OwnedFd) {
        let mut bytes = [0; Self::BYTES];
        bytes[0] = self.failed_step.map_or(u8::MAX, |step| step as u8);
        bytes[1] = u8::from(self.aslr_disabled);
        bytes[2] = u8::from(self.traps_tsc);
        bytes[3..].copy_from_slice(&self.errno.to_ne_bytes());
        let _result = nix::unistd::write(pipe, &bytes);
    }

    fn from_bytes(bytes: [u8; Self::BYTES]) -> Self {
        let [code, aslr_disabled, traps_tsc, errno @ ..] = bytes;
        Self {
            failed_step: Self::STEPS.into_iter().find(|step| *step as u8 == code),
            errno: i32::from_ne_bytes(errno),
            aslr_disabled: aslr_disabled != 0,
            traps_tsc: traps_tsc != 0,
        }
    }
}

/// Spawns a program and returns once it is in its `PTRACE_EVENT_EXEC` stop.
pub(crate) fn launch(launch: &LaunchConfig<'_>) -> Result<Tracee, LaunchError> {
    let (report_reader, report_writer) = super::fd::pipe().map_err(step_error(LaunchStep::Fork))?;
    let args = null_terminated_pointers(launch.args);
    let env = null_terminated_pointers(launch.env);
    let kept_fds = [launch.stdin, launch.stdout, launch.stderr, &report_writer].map(AsFd::as_fd);

    // SAFETY: the child makes only async-signal-safe calls until it execs or exits, and uses no
    // other descriptors.
    let fork_result = unsafe { Sandbox::fork(launch.sandbox, &kept_fds) };
    let (tid, init) = match fork_result.map_err(step_error(LaunchStep::Fork))? {
        // SAFETY: this is the child. `args` and `env` are null-terminated, and point to the
        // strings in `launch`, which outlives the call.
        ForkResult::Child => unsafe { exec_child(launch, &args, &env, &report_writer) },
        ForkResult::Parent { child, init } => (child, init),
    };
    drop(report_writer);

    let result = wait_for_exec(tid, launch);
    if result.is_err() {
        kill_and_reap(tid);
    }

    let report = read_report(report_reader.into());
    match result {
        Ok(()) => Ok(Tracee {
            tid,
            init,
            aslr_disabled: report.aslr_disabled,
            traps_tsc: report.traps_tsc,
        }),
        Err(Some(error)) => Err(error),
        Err(None) => Err(LaunchError {
            step: report.failed_step.unwrap_or(LaunchStep::Trace),
            errno: report.errno,
        }),
    }
}

/// Kills the child and waits until it is gone.
fn kill_and_reap(tid: pid_t) {
    trace::kill(tid, libc::SIGKILL);
    loop {
        match trace::wait(tid) {
            WaitResult::Gone | WaitResult::Stop(Stop::Exited(_)) => return,
            WaitResult::Interrupted | WaitResult::Stop(_) => {}
        }
    }
}

/// Runs the child from its first stop to its exec stop. Returns `Err(None)` if the child has
/// exited, in which case its report holds the cause.
fn wait_for_exec(tid: pid_t, launch: &LaunchConfig<'_>) -> Result<(), Option<LaunchError>> {
    let mut is_first = true;
    loop {
        match trace::wait(tid) {
            WaitResult::Interrupted => {}
            WaitResult::Stop(Stop::Exec) => return Ok(()),
            WaitResult::Gone | WaitResult::Stop(Stop::Exited(_)) => return Err(None),
            WaitResult::Stop(_) => {
                if is_first {
                    is_first = false;
                    trace::set_options(tid).map_err(step_error(LaunchStep::Trace))?;
                    (launch.check_registers)(tid).map_err(step_error(LaunchStep::Registers))?;
                }
                trace::cont(tid, 0);
            }
        }
    }
}

fn step_error(step: LaunchStep) -> impl Fn(io::Error) -> LaunchError {
    move |error| LaunchError {
        step,
        errno: error.raw_os_error().unwrap_or(0),
    }
}

/// Returns the child's last report.
fn read_report(mut pipe: File) -> ChildReport {
    let mut latest = ChildReport::default();
    let mut bytes = [0; ChildReport::BYTES];
    while pipe.read_exact(&mut bytes).is_ok() {
        latest = ChildReport::from_bytes(bytes);
    }
    latest
}

fn null_terminated_pointers(strings: &[CString]) -> Vec<*const c_char> {
    let mut pointers: Vec<_> = strings.iter().map(|string| string.as_ptr()).collect();
    pointers.push(std::ptr::null());
    pointers
}

/// Sets up the forked child and calls `execve`. Reports the failed step and exits on error.
///
/// # Safety
/// Must be called only in a forked child, because it closes descriptors that it does not own.
/// `args` and `env` must be null-terminated arrays of pointers to C strings.
unsafe fn exec_child(
    launch: &LaunchConfig<'_>,
    args: &[*const c_char],
    env: &[*const c_char],
    report_pipe: &OwnedFd,
) -> ! {
    // SAFETY: only async-signal-safe calls, on memory allocated before the fork.
    unsafe {
        if let Some(sandbox) = launch.sandbox
            && sandbox.confine().is_err()
        {
            exit_child(LaunchStep::Sandbox, report_pipe);
        }

        // Rust's runtime keeps descriptors 0 to 2 open, so no pipe has one of these numbers.
        for (end, fd) in [(launch.stdin, 0), (launch.stdout, 1), (launch.stderr, 2)] {
            if libc::dup2(end.as_raw_fd(), fd) != fd {
                exit_child(LaunchStep::Stdio, report_pipe);
            }
        }
        let report_fd = report_pipe.as_raw_fd();
        libc::syscall(libc::SYS_close_range, 3, report_fd - 1, 0);
        libc::syscall(libc::SYS_close_range, report_fd + 1, u32::MAX, 0);
        reset_signals();

        // Without a tracer, the child would stay stopped forever, so it must die with its parent.
        // If the parent died before the `prctl`, the report's pipe has no reader, and writing to it
        // kills the child with `SIGPIPE`. Later reports supersede this one.
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
        ChildReport::failure(LaunchStep::Trace).send(report_pipe);

        libc::setsid();
        libc::umask(0o022);
        fix_limits();
        let persona = libc::personality(QUERY_PERSONALITY);
        let aslr_disabled =
            persona >= 0 && libc::personality(persona as c_ulong | ADDR_NO_RANDOMIZE) >= 0;
        let traps_tsc = libc::prctl(libc::PR_SET_TSC, TSC_SIGSEGV, 0, 0, 0) == 0;

        // `Sandbox::confine` has already changed to the working directory, whose path may differ
        // inside the sandbox.
        if launch.sandbox.is_none() && libc::chdir(launch.directory.as_ptr()) != 0 {
            exit_child(LaunchStep::Chdir, report_pipe);
        }

        if libc::ptrace(libc::PTRACE_TRACEME, 0, 0, 0) != 0 {
            exit_child(LaunchStep::Trace, report_pipe);
        }
        libc::kill(libc::getpid(), libc::SIGSTOP);
        if !install_filter(launch.filter) {
            exit_child(LaunchStep::Filter, report_pipe);
        }

        let report = ChildReport {
            failed_step: None,
            errno: Errno::last_raw(),
            aslr_disabled,
            traps_tsc,
        };
        report.send(report_pipe);
        libc::execve(launch.program.as_ptr(), args.as_ptr(), env.as_ptr());
        exit_child(LaunchStep::Exec, report_pipe)
    }
}

/// Reports that `step` has failed with the current `errno`, and exits. Async-signal-safe.
fn exit_child(step: LaunchStep, report_pipe: &OwnedFd) -> ! {
    ChildReport::failure(step).send(report_pipe);
    let exit_code = if step == LaunchStep::Exec { 127 } else { 126 };
    // SAFETY: the call takes no pointers.
    unsafe { libc::_exit(exit_code) }
}

/// Restores the default action of every signal, and unblocks all of them. Async-signal-safe.
fn reset_signals() {
    for signal in 1..=64 {
        // SAFETY: `SIG_DFL` installs no handler.
        unsafe { libc::signal(signal, libc::SIG_DFL) };
    }
    let _result = SigSet::empty().thread_set_mask();
}

/// Applies [`STACK_BYTES`] and [`OPEN_FILES`], if the hard limits allow it. Async-signal-safe.
fn fix_limits() {
    let _result = setrlimit(Resource::RLIMIT_NOFILE, OPEN_FILES, OPEN_FILES);
    if let Ok((_, hard)) = getrlimit(Resource::RLIMIT_STACK) {
        let _result = setrlimit(Resource::RLIMIT_STACK, STACK_BYTES.min(hard), hard);
    }
}

/// Sets `no_new_privs` and installs a seccomp filter. Returns `false` and sets `errno` on failure.
fn install_filter(program: &[sock_filter]) -> bool {
    if prctl::set_no_new_privs().is_err() {
        return false;
    }
    let program = libc::sock_fprog {
        len: program.len() as u16,
        filter: program.as_ptr().cast_mut(),
    };
    // SAFETY: the BPF program is valid for the given length, and the kernel verifies it.
    unsafe {
        libc::syscall(
            libc::SYS_seccomp,
            libc::SECCOMP_SET_MODE_FILTER,
            0,
            &raw const program,
        ) == 0
    }
}

#[cfg(test)]
mod tests {
    use crate::command::Error;
    use crate::probe::probe_with_program;

    /// Runs the probe on a thread whose seccomp filter fails these `ptrace` requests with `errno`.
    fn probe_with_blocked_requests(requests: [u32; 2], errno: i32) -> Result<(), Error> {
        const LOAD: u16 = 0x20;
        const JUMP_IF_EQUAL: u16 = 0x15;
        const RETURN: u16 = 0x06;
        const NUMBER_OFFSET: u32 = 0;
        const FIRST_ARG_OFFSET: u32 = 16;

        let instruction = |code, jt, jf, k| libc::sock_filter { code, jt, jf, k };
        let program = [
            instruction(LOAD, 0, 0, NUMBER_OFFSET),
            instruction(JUMP_IF_EQUAL, 0, 4, libc::SYS_ptrace as u32),
            instruction(LOAD, 0, 0, FIRST_ARG_OFFSET),
            instruction(JUMP_IF_EQUAL, 1, 0, requests[0]),
            instruction(JUMP_IF_EQUAL, 0, 1, requests[1]),
            instruction(RETURN, 0, 0, libc::SECCOMP_RET_ERRNO | errno as u32),
            instruction(RETURN, 0, 0, libc::SECCOMP_RET_ALLOW),
        ];

        let thread = std::thread::spawn(move || {
            // The filter affects only this thread and its children.
            assert!(super::install_filter(&program));
            probe_with_program("/bin/true").map(drop)
        });
        thread.join().expect("the probe thread does not panic")
    }

    #[test]
    fn probe_fails_under_binary_translation() {
        support::require!(support::host::virtual_time());
        assert!(probe_with_blocked_requests([u32::MAX; 2], libc::EIO).is_ok());
        // Rosetta rejects both requests that read registers. QEMU rejects every request, including
        // `PTRACE_TRACEME`.
        for (requests, errno) in [([12, 0x4204], libc::EIO), ([0, 0], libc::ENOSYS)] {
            let result = probe_with_blocked_requests(requests, errno);
            let Err(Error::Unavailable { reason, .. }) = &result else {
                panic!("{result:?}");
            };
            assert!(reason.contains("Rosetta or QEMU"), "{reason}");
        }
    }
}
