//! The birth of a traced program: fork, what must be set in the child, the filter, and execve.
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
/// Addresses depend on the limit of the stack.
const STACK_BYTES: u64 = 8 << 20;

/// What a child needs, all made before it is forked.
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

/// A child that has executed its program and is stopped before its first instruction.
pub(crate) struct Launched {
    pub(crate) tid: pid_t,
    /// Keeps its namespaces.
    pub(crate) init: Option<Init>,
    /// Whether its addresses are the same every time.
    pub(crate) fixed_addresses: bool,
    /// Whether reading the processor's time stamp is trapped.
    pub(crate) traps_tsc: bool,
}

/// Which step of a child failed.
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

/// A step that failed, and the number of its error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Failed {
    pub(crate) step: Step,
    pub(crate) errno: i32,
}

/// What the child tells before it executes its program, or why it does not: (step, errno, flags).
type Report = [i32; 3];

/// Starts a program; returns when it is stopped at the event of its execve.
pub(crate) fn launch(launch: &Launch<'_>) -> Result<Launched, Failed> {
    let (ours, theirs) = super::descriptors::pipe().map_err(failed(Step::Fork))?;
    let args = pointers(launch.args);
    let env = pointers(launch.env);
    // SAFETY: the child makes only async-signal-safe calls until it executes or exits.
    let (tid, init) = match unsafe { Sandbox::fork(launch.sandbox) }.map_err(failed(Step::Fork))? {
        // SAFETY: this is the child; all memory it needs was made before.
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

/// From the child's first stop to the event of its execve. The error is `None` when the child has
/// ended: its report says why.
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
        // SAFETY: a valid buffer of that length.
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

/// The child's way from fork to execve.
unsafe fn be_born(
    launch: &Launch<'_>,
    args: &[*const c_char],
    env: &[*const c_char],
    report_to: &OwnedFd,
) -> ! {
    // SAFETY: raw, async-signal-safe calls on memory made before the fork.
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
        // Without its tracer it would stay stopped for ever. If that is gone already, this report
        // ends it by SIGPIPE; a later one replaces it.
        libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
        say(4, 0);
        libc::setsid();
        libc::umask(0o022);
        limit_stack();
        let now = libc::personality(0xffff_ffff);
        let fixed = now >= 0 && libc::personality(now as c_ulong | NO_RANDOM_ADDRESSES) >= 0;
        let tsc = libc::prctl(libc::PR_SET_TSC, TSC_SIGSEGV, 0, 0, 0) == 0;
        // A sandbox has already changed to the directory, which may have another path inside.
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
    // SAFETY: valid structures; called between fork and execve.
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
    // SAFETY: a valid structure.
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
    // SAFETY: the program is valid memory of that length, and the kernel checks it.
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

    /// What the probe finds in a thread to which the kernel refuses these requests of ptrace.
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
            // SAFETY: plain numbers, and a filter that only this thread and its children get.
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
        // Rosetta refuses both ways to read registers; QEMU refuses all, so also to be traced.
        for (requests, errno) in [([12, 0x4204], libc::EIO), ([0, 0], libc::ENOSYS)] {
            let found = probed_without(requests, errno);
            let is_told = matches!(&found, Err(Error::Unavailable { what, .. })
                if what.contains("Rosetta or QEMU"));
            assert!(is_told, "{found:?}");
        }
    }
}
