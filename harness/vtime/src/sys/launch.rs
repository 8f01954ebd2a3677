//! Spawns a tracee: forks, sets up the child, installs the seccomp filter and calls `execve`.
#![expect(
    unsafe_code,
    reason = "only async-signal-safe libc calls are allowed between fork and execve"
)]

use std::ffi::{CStr, CString, c_char};
use std::fs::File;
use std::io::{self, Read};
use std::os::fd::{AsRawFd, OwnedFd};

use libc::{c_ulong, pid_t, sock_filter};
use nix::sys::prctl;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::SigSet;
use sandbox::{ForkResult, InitProcess, Sandbox};

use super::trace::{self, Stop, WaitResult};

const ADDR_NO_RANDOMIZE: c_ulong = 0x0004_0000;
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

/// A report that the child writes to a pipe: `[step, errno, flags]`.
///
/// `step` identifies the failed step (see the `match` in `launch`), and is 0 just before `execve`.
/// Bit 0 of `flags` means that ASLR is disabled, and bit 1 that reads of the timestamp counter are
/// trapped.
type ChildReport = [i32; 3];

/// Spawns a program and returns once it is in its `PTRACE_EVENT_EXEC` stop.
pub(crate) fn launch(launch: &LaunchConfig<'_>) -> Result<Tracee, LaunchError> {
    let (report_reader, report_writer) = super::fd::pipe().map_err(step_error(LaunchStep::Fork))?;
    let args = null_terminated_pointers(launch.args);
    let env = null_terminated_pointers(launch.env);
    // SAFETY: the child makes only async-signal-safe calls until it execs or exits.
    let (tid, init) =
        match unsafe { Sandbox::fork(launch.sandbox) }.map_err(step_error(LaunchStep::Fork))? {
            // SAFETY: this is the child. `args` and `env` are null-terminated, and point to the
            // strings in `launch`, which outlives the call.
            ForkResult::Child => unsafe { exec_child(launch, &args, &env, &report_writer) },
            ForkResult::Parent { child, init } => (child, init),
        };
    drop(report_writer);
    let result = wait_for_exec(tid, launch);
    if result.is_err() {
        trace::kill(tid, libc::SIGKILL);
        while !matches!(
            trace::wait(tid),
            WaitResult::Gone | WaitResult::Stop(Stop::Exited(_))
        ) {}
    }
    let [step, errno, flags] = read_report(report_reader.into());
    let step = match (result, step) {
        (Ok(()), _) => {
            return Ok(Tracee {
                tid,
                init,
                aslr_disabled: flags & 1 != 0,
                traps_tsc: flags & 2 != 0,
            });
        }
        (Err(Some(error)), _) => return Err(error),
        (_, 1) => LaunchStep::Filter,
        (_, 2) => LaunchStep::Chdir,
        (_, 3) => LaunchStep::Exec,
        (_, 5) => LaunchStep::Sandbox,
        (_, 6) => LaunchStep::Stdio,
        _ => LaunchStep::Trace,
    };
    Err(LaunchError { step, errno })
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
                if std::mem::take(&mut is_first) {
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
    let (mut latest, mut fields) = ([-1, 0, 0], [[0; 4]; 3]);
    while pipe.read_exact(fields.as_flattened_mut()).is_ok() {
        latest = fields.map(i32::from_ne_bytes);
    }
    latest
}

fn null_terminated_pointers(strings: &[CString]) -> Vec<*const c_char> {
    let terminator = std::iter::once(std::ptr::null());
    strings
        .iter()
        .map(|s| s.as_ptr())
        .chain(terminator)
        .collect()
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
        let report_fd = report_pipe.as_raw_fd();
        let send_report = |step: i32, flags: i32| {
            let report: ChildReport = [step, *libc::__errno_location(), flags];
            libc::write(report_fd, report.as_ptr().cast(), size_of::<ChildReport>());
        };
        if launch
            .sandbox
            .is_some_and(|sandbox| sandbox.confine().is_err())
        {
            send_report(5, 0);
            libc::_exit(126);
        }
        // Rust's runtime keeps descriptors 0 to 2 open, so no pipe has one of these numbers.
        for (end, fd) in [launch.stdin, launch.stdout, launch.stderr]
            .into_iter()
            .zip(0..)
        {
            if libc::dup2(end.as_raw_fd(), fd) != fd {
                send_report(6, 0);
                libc::_exit(126);
            }
        }
        libc::syscall(libc::SYS_close_range, 3, report_fd - 1, 0);
        libc::syscall(libc::SYS_close_range, report_fd + 1, u32::MAX, 0);
        reset_signals();
        // Without a tracer, the child would stay stopped forever, so it must die with its parent.
        // If the parent died before the `prctl`, the report's pipe has no reader, and writing to it
        // kills the child with `SIGPIPE`. Later reports supersede this one.
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
        send_report(4, 0);
        libc::setsid();
        libc::umask(0o022);
        fix_limits();
        let persona = libc::personality(0xffff_ffff);
        let aslr_disabled =
            persona >= 0 && libc::personality(persona as c_ulong | ADDR_NO_RANDOMIZE) >= 0;
        let tsc = libc::prctl(libc::PR_SET_TSC, TSC_SIGSEGV, 0, 0, 0) == 0;
        // `Sandbox::confine` has already changed to the working directory, whose path may differ
        // inside the sandbox.
        if launch.sandbox.is_none() && libc::chdir(launch.directory.as_ptr()) != 0 {
            send_report(2, 0);
            libc::_exit(126);
        }
        if libc::ptrace(libc::PTRACE_TRACEME, 0, 0, 0) != 0 {
            send_report(4, 0);
            libc::_exit(126);
        }
        libc::kill(libc::getpid(), libc::SIGSTOP);
        if !install_filter(launch.filter) {
            send_report(1, 0);
            libc::_exit(126);
        }
        send_report(0, i32::from(aslr_disabled) | i32::from(tsc) << 1);
        libc::execve(launch.program.as_ptr(), args.as_ptr(), env.as_ptr());
        send_report(3, 0);
        libc::_exit(127)
    }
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
        let (load, equal, ret) = (0x20, 0x15, 0x06);
        let program = [
            (load, 0, 0, 0),
            (equal, 0, 4, libc::SYS_ptrace as u32),
            (load, 0, 0, 16),
            (equal, 1, 0, requests[0]),
            (equal, 0, 1, requests[1]),
            (ret, 0, 0, libc::SECCOMP_RET_ERRNO | errno as u32),
            (ret, 0, 0, libc::SECCOMP_RET_ALLOW),
        ]
        .map(|(code, jt, jf, k)| libc::sock_filter { code, jt, jf, k });
        let thread = std::thread::spawn(move || {
            // The filter affects only this thread and its children.
            assert!(super::install_filter(&program));
            probe_with_program("/bin/true").map(drop)
        });
        thread.join().expect("the probe thread does not panic")
    }

    #[test]
    fn probe_fails_under_binary_translation() {
        if !support::host::require_virtual_time() {
            return;
        }
        assert!(probe_with_blocked_requests([u32::MAX; 2], libc::EIO).is_ok());
        // Rosetta rejects both requests that read registers. QEMU rejects every request, including
        // `PTRACE_TRACEME`.
        for (requests, errno) in [([12, 0x4204], libc::EIO), ([0, 0], libc::ENOSYS)] {
            let result = probe_with_blocked_requests(requests, errno);
            let mentions_emulator = matches!(&result, Err(Error::Unavailable { reason: what, .. })
                if what.contains("Rosetta or QEMU"));
            assert!(mentions_emulator, "{result:?}");
        }
    }
}
