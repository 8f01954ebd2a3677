//! A tick that interrupts waiting for a traced thread, and the processor time of a thread.
#![expect(
    unsafe_code,
    reason = "POSIX timers and signal handlers have no safe form in std"
)]

use std::fs;
use std::io;

/// How often.
pub(crate) const TICK_MS: u64 = 10;

/// While it lives, waits of this thread are interrupted every [`TICK_MS`], but only between
/// [`Ticker::begin`] and [`Ticker::end`]: what else the thread does, such as moving files, must not
/// fail because of it.
pub(crate) struct Ticker {
    timer: libc::timer_t,
    signal: libc::c_int,
}

impl Ticker {
    /// A ticker for the calling thread.
    pub(crate) fn start() -> io::Result<Self> {
        let signal = libc::SIGRTMAX() - 3;
        // SAFETY: zeroed structures are valid; the handler does nothing; pointers live long enough.
        unsafe {
            let mut action: libc::sigaction = std::mem::zeroed();
            action.sa_sigaction = nothing as *const () as usize;
            if libc::sigaction(signal, &raw const action, std::ptr::null_mut()) != 0 {
                return Err(io::Error::last_os_error());
            }
            let mut event: libc::sigevent = std::mem::zeroed();
            event.sigev_notify = libc::SIGEV_THREAD_ID;
            event.sigev_signo = signal;
            event.sigev_notify_thread_id = libc::syscall(libc::SYS_gettid) as i32;
            let mut timer: libc::timer_t = std::ptr::null_mut();
            if libc::timer_create(libc::CLOCK_MONOTONIC, &raw mut event, &raw mut timer) != 0 {
                return Err(io::Error::last_os_error());
            }
            let every = libc::timespec {
                tv_sec: 0,
                tv_nsec: (TICK_MS * 1_000_000).cast_signed(),
            };
            let spec = libc::itimerspec {
                it_interval: every,
                it_value: every,
            };
            libc::timer_settime(timer, 0, &raw const spec, std::ptr::null_mut());
            let ticker = Self { timer, signal };
            ticker.end();
            Ok(ticker)
        }
    }

    /// From now on waits are interrupted.
    pub(crate) fn begin(&self) {
        self.mask(libc::SIG_UNBLOCK);
    }

    /// From now on nothing is.
    pub(crate) fn end(&self) {
        self.mask(libc::SIG_BLOCK);
    }

    fn mask(&self, how: libc::c_int) {
        // SAFETY: a valid set; only this thread's mask changes.
        unsafe {
            let mut set: libc::sigset_t = std::mem::zeroed();
            libc::sigemptyset(&raw mut set);
            libc::sigaddset(&raw mut set, self.signal);
            libc::pthread_sigmask(how, &raw const set, std::ptr::null_mut());
        }
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        // SAFETY: made by timer_create and deleted once.
        unsafe { libc::timer_delete(self.timer) };
    }
}

extern "C" fn nothing(_signal: libc::c_int) {}

/// The machine's monotonic clock as of the kernel's last tick, which is read without `rdtsc`.
pub(crate) fn coarse_time_ms() -> u64 {
    let mut time = libc::timespec {
        tv_sec: 0,
        tv_nsec: 0,
    };
    // SAFETY: a valid structure.
    unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC_COARSE, &raw mut time) };
    (time.tv_sec * 1_000 + time.tv_nsec / 1_000_000).cast_unsigned()
}

/// What a thread is doing, as /proc tells.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Doing {
    /// `R` running, `S` sleeping, `D` waiting for a disk, `t` stopped, `Z` gone.
    pub(crate) state: char,
    /// Processor time in ticks of 10 ms.
    pub(crate) cpu_ticks: u64,
}

/// What a thread is doing; `None` when it is gone.
pub(crate) fn doing(tid: i32) -> Option<Doing> {
    read_stat(tid, 2)
}

/// Processor time that a process and the children that it has waited for have had, in ticks of
/// 10 ms.
pub(crate) fn process_ticks(tid: i32) -> u64 {
    read_stat(tid, 4).map_or(0, |doing| doing.cpu_ticks)
}

/// The state, and the sum of the first `times` of these processor times: user, system, user of
/// children, system of children.
fn read_stat(tid: i32, times: usize) -> Option<Doing> {
    let stat = fs::read_to_string(format!("/proc/{tid}/stat")).ok()?;
    let mut fields = stat.rsplit(')').next()?.split_ascii_whitespace();
    let state = fields.next()?.chars().next()?;
    let times = fields.skip(10).take(times);
    Some(Doing {
        state,
        cpu_ticks: times.filter_map(|f| f.parse::<u64>().ok()).sum(),
    })
}
