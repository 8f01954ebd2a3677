//! Spawns a tracee: forks, sets up the child, installs the seccomp filter and calls `execve`.
#![expect(
    unsafe_code,
    reason = "between fork and execve only raw calls are allowed"
)]

use std::ffi::{CStr, CString, c_char};
use std::io;
use std::os::fd::{AsRawFd, OwnedFd};

use libc::{c_ulong, pid_t, sock_filter};
use sandbox::{Forked, Init, Sandbox};

use super::trace::{self, Stop, Waited};
use crate::arch::Registers;

const NO_RANDOM_ADDRESSES: c_ulong = 0x0004_0000;
const TSC_SIGSEGV: c_ulong = 2;
/// Fixed stack size limit, because the address space layout depends on `RLIMIT_STACK`.
const STACK_BYTES: u64 = 8 << 20;

/// Parameters of the child process, all allocated before the fork.
pub(crate) struct Launch<'a> {
    pub(crate) program: &'a CStr,
    pub(crate) args: &'a [CString],
    pub(crate) env: &'a [CString],
    pub(crate) directory: &'a CStr,
    pub(crate) stdin: &'a OwnedFd,
    pub(crate) stdout: &'a OwnedFd,
    pub(crate) stderr: &'a OwnedFd,
    pub(crate) filter: &'a [sock_filter],
    pub(crate) sandbox: Option<&'a Sandbox>,
}

/// A child that has called `execve` and is stopped before the program's first instruction.
pub(crate) struct Launched {
    pub(crate) tid: pid_t,
    /// The sandbox's init process, which keeps the child's namespaces alive.
    pub(crate) init: Option<Init>,
    /// Whether address space randomization is disabled.
    pub(crate) fixed_addresses: bool,
    /// Whether reads of the CPU's timestamp counter are trapped.
    pub(crate) traps_tsc: bool,
}

/// The launch step that failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Step {
    Fork,
    Sandbox,
    Streams,
    Trace,
    Registers,
    Filter,
    Directory,
    Execute,
}

/// A failed launch step and its `errno`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Failed {
    pub(crate) step: Step,
    pub(crate) errno: i32,
}

/// A status or error report that the child writes to a pipe: `[step, errno, flags]`.
type Report = [i32; 3];

/// Spawns a program and returns once it is in its `PTRACE_EVENT_EXEC` stop.
pub(crate) fn launch(launch: &Launch<'_>) -> Result<Launched, Failed> {
    let (ours, theirs) = super::descriptors::pipe().map_err(failed(Step::Fork))?;
    let args = pointers(launch.args);
    let env = pointers(launch.env);
    // SAFETY: the child makes only async-signal-safe calls until it execs or exits.
    let (tid, init) = match unsafe { Sandbox::fork(launch.sandbox) }.map_err(failed(Step::Fork))? {
        // SAFETY: this is the child, and all memory it needs was allocated before the fork.
        Forked::Child => unsafe { be_born(launch, &args, &env, &theirs) },
        Forked::Parent { child, init } => (child, init),
    };
    drop(theirs);
    let followed = follow(tid);
    if followed.is_err() {
        trace::signal_process(tid, libc::SIGKILL);
        while !matches!(
            trace::wait(tid),
            Waited::Gone | Waited::Stop(Stop::Ended(_))
        ) {}
    }
    let [step, errno, flags] = read_report(&ours);
    let step = match (followed, step) {
        (Ok(()), _) => {
            return Ok(Launched {
                tid,
                init,
                fixed_addresses: flags & 1 != 0,
                traps_tsc: flags & 2 != 0,
            });
        }
        (Err(Some(failed)), _) => return Err(failed),
        (_, 1) => Step::Filter,
        (_, 2) => Step::Directory,
        (_, 3) => Step::Execute,
        (_, 5) => Step::Sandbox,
        (_, 6) => Step::Streams,
        _ => Step::Trace,
    };
    Err(Failed { step, errno })
}

/// Runs the child from its first stop to its exec stop. Returns `Err(None)` if the child has
/// exited, in which case its report holds the cause.
fn follow(tid: pid_t) -> Result<(), Option<Failed>> {
    let mut is_first = true;
    loop {
        match trace::wait(tid) {
            Waited::Interrupted => {}
            Waited::Stop(Stop::Exec) => return Ok(()),
            Waited::Gone | Waited::Stop(Stop::Ended(_)) => return Err(None),
            Waited::Stop(_) => {
                if std::mem::take(&mut is_first) {
                    trace::set_options(tid).map_err(failed(Step::Trace))?;
                    Registers::read(tid).map_err(failed(Step::Registers))?;
                }
                trace::go_on(tid, 0);
            }
        }
    }
}

fn failed(step: Step) -> impl Fn(io::Error) -> Failed {
    move |error| Failed {
        step,
        errno: error.raw_os_error().unwrap_or(0),
    }
}

fn read_report(from: &OwnedFd) -> Report {
    let mut report: Report = [-1, 0, 0];
    let mut latest = report;
    loop {
        // SAFETY: the buffer is valid for writes of the given length.
        let got = unsafe {
            libc::read(
                from.as_raw_fd(),
                report.as_mut_ptr().cast(),
                size_of::<Report>(),
            )
        };
        if got < 0 && io::Error::last_os_error().raw_os_error() == Some(libc::EINTR) {
            continue;
        }
        if usize::try_from(got) != Ok(size_of::<Report>()) {
            return latest;
        }
        latest = report;
    }
}

fn pointers(strings: &[CString]) -> Vec<*const c_char> {
    let ends = std::iter::once(std::ptr::null());
    strings.iter().map(|s| s.as_ptr()).chain(ends).collect()
}

/// Sets up the forked child and calls `execve`. Reports the failed step and exits on error.
unsafe fn be_born(
    launch: &Launch<'_>,
    args: &[*const c_char],
    env: &[*const c_char],
    report_to: &OwnedFd,
) -> ! {
    // SAFETY: only async-signal-safe calls, on memory allocated before the fork.
    unsafe {
        let report_fd = report_to.as_raw_fd();
        let say = |step: i32, flags: i32| {
            let report: Report = [step, *libc::__errno_location(), flags];
            libc::write(report_fd, report.as_ptr().cast(), size_of::<Report>());
        };
        if launch
            .sandbox
            .is_some_and(|sandbox| sandbox.confine().is_err())
        {
            say(5, 0);
            libc::_exit(126);
        }
        // Rust's runtime keeps descriptors 0 to 2 open, so no pipe has one of these numbers.
        for (end, fd) in [launch.stdin, launch.stdout, launch.stderr]
            .into_iter()
            .zip(0..)
        {
            if libc::dup2(end.as_raw_fd(), fd) != fd {
                say(6, 0);
                libc::_exit(126);
            }
        }
        libc::syscall(libc::SYS_close_range, 3, report_fd - 1, 0);
        libc::syscall(libc::SYS_close_range, report_fd + 1, u32::MAX, 0);
        clean_signals();
        // Without a tracer, the child would stay stopped forever. If the tracer is already dead,
        // writing this report kills the child with `SIGPIPE`. Later reports supersede this one.
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
        say(4, 0);
        libc::setsid();
        libc::umask(0o022);
        limit_stack();
        let now = libc::personality(0xffff_ffff);
        let fixed = now >= 0 && libc::personality(now as c_ulong | NO_RANDOM_ADDRESSES) >= 0;
        let tsc = libc::prctl(libc::PR_SET_TSC, TSC_SIGSEGV, 0, 0, 0) == 0;
        // A sandbox has already changed to the directory, whose path may differ inside it.
        if launch.sandbox.is_none() && libc::chdir(launch.directory.as_ptr()) != 0 {
            say(2, 0);
            libc::_exit(126);
        }
        if libc::ptrace(libc::PTRACE_TRACEME, 0, 0, 0) != 0 {
            say(4, 0);
            libc::_exit(126);
        }
        libc::kill(libc::getpid(), libc::SIGSTOP);
        if libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || !filter(launch.filter) {
            say(1, 0);
            libc::_exit(126);
        }
        say(0, i32::from(fixed) | i32::from(tsc) << 1);
        libc::execve(launch.program.as_ptr(), args.as_ptr(), env.as_ptr());
        say(3, 0);
        libc::_exit(127)
    }
}

unsafe fn clean_signals() {
    // SAFETY: all pointers refer to valid structures. Called between fork and `execve`.
    unsafe {
        for signal in 1..=64 {
            libc::signal(signal, libc::SIG_DFL);
        }
        let mut none: libc::sigset_t = std::mem::zeroed();
        libc::sigemptyset(&raw mut none);
        libc::sigprocmask(libc::SIG_SETMASK, &raw const none, std::ptr::null_mut());
    }
}

unsafe fn limit_stack() {
    // SAFETY: `limit` is a valid `rlimit`.
    unsafe {
        let mut limit: libc::rlimit = std::mem::zeroed();
        libc::getrlimit(libc::RLIMIT_STACK, &raw mut limit);
        limit.rlim_cur = STACK_BYTES.min(limit.rlim_max);
        libc::setrlimit(libc::RLIMIT_STACK, &raw const limit);
    }
}

unsafe fn filter(program: &[sock_filter]) -> bool {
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
    use crate::probe::try_program;

    /// Runs the probe on a thread whose seccomp filter fails these `ptrace` requests with `errno`.
    fn probed_without(requests: [u32; 2], errno: i32) -> Result<(), Error> {
        let (load, equal, answer) = (0x20, 0x15, 0x06);
        let program = [
            (load, 0, 0, 0),
            (equal, 0, 4, libc::SYS_ptrace as u32),
            (load, 0, 0, 16),
            (equal, 1, 0, requests[0]),
            (equal, 0, 1, requests[1]),
            (answer, 0, 0, libc::SECCOMP_RET_ERRNO | errno as u32),
            (answer, 0, 0, libc::SECCOMP_RET_ALLOW),
        ]
        .map(|(code, jt, jf, k)| libc::sock_filter { code, jt, jf, k });
        let probing = std::thread::spawn(move || {
            // SAFETY: `prctl` takes only integers. The filter affects only this thread and its
            // children.
            unsafe {
                libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
                assert!(super::filter(&program));
            }
            try_program("/bin/true").map(drop)
        });
        probing.join().expect("it ends")
    }

    #[test]
    fn under_translation_the_probe_says_no() {
        if crate::probe().is_err() {
            return;
        }
        assert!(probed_without([u32::MAX; 2], libc::EIO).is_ok());
        // Rosetta rejects both requests that read registers. QEMU rejects every request, including
        // `PTRACE_TRACEME`.
        for (requests, errno) in [([12, 0x4204], libc::EIO), ([0, 0], libc::ENOSYS)] {
            let found = probed_without(requests, errno);
            let is_told = matches!(&found, Err(Error::Unavailable { what, .. })
                if what.contains("Rosetta or QEMU"));
            assert!(is_told, "{found:?}");
        }
    }
}
