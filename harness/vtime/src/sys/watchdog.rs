//! A periodic timer that interrupts waits for a tracee, and CPU time readings from `/proc`.
#![expect(
    unsafe_code,
    reason = "POSIX timers and signal handlers have no safe wrapper in std"
)]

use std::{fs, io};

/// Interval between ticks, in milliseconds.
pub(crate) const TICK_MS: u64 = 10;

/// A timer that interrupts this thread's blocking calls every [`TICK_MS`]. Its signal is unblocked
/// only between [`Ticker::enable`] and [`Ticker::disable`], so that the thread's other work, such
/// as moving files, does not fail with `EINTR`.
pub(crate) struct Ticker {
    timer: libc::timer_t,
    signal: libc::c_int,
}

impl Ticker {
    /// Creates a ticker for the calling thread, with its signal blocked.
    pub(crate) fn new() -> io::Result<Self> {
        let signal = libc::SIGRTMAX() - 3;
        // SAFETY: the structures are valid when zeroed, the handler is a no-op, and the pointers
        // outlive the calls.
        unsafe {
            let mut action: libc::sigaction = std::mem::zeroed();
            action.sa_sigaction = noop_handler as *const () as usize;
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
            let interval = libc::timespec {
                tv_sec: 0,
                tv_nsec: (TICK_MS * 1_000_000).cast_signed(),
            };
            let spec = libc::itimerspec {
                it_interval: interval,
                it_value: interval,
            };
            libc::timer_settime(timer, 0, &raw const spec, std::ptr::null_mut());
            let ticker = Self { timer, signal };
            ticker.disable();
            Ok(ticker)
        }
    }

    /// Unblocks the timer signal, so that ticks interrupt blocking calls.
    pub(crate) fn enable(&self) {
        self.update_signal_mask(libc::SIG_UNBLOCK);
    }

    /// Blocks the timer signal.
    pub(crate) fn disable(&self) {
        self.update_signal_mask(libc::SIG_BLOCK);
    }

    fn update_signal_mask(&self, how: libc::c_int) {
        // SAFETY: `set` is a valid signal set, and only this thread's mask changes.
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
        // SAFETY: the timer came from `timer_create` and is deleted only once.
        unsafe { libc::timer_delete(self.timer) };
    }
}

extern "C" fn noop_handler(_signal: libc::c_int) {}

/// Returns `CLOCK_MONOTONIC_COARSE` in milliseconds. Reading this clock does not execute `rdtsc`.
pub(crate) fn coarse_time_ms() -> u64 {
    let mut time = libc::timespec {
        tv_sec: 0,
        tv_nsec: 0,
    };
    // SAFETY: `time` is a valid `timespec`.
    unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC_COARSE, &raw mut time) };
    (time.tv_sec * 1_000 + time.tv_nsec / 1_000_000).cast_unsigned()
}

/// A thread's state and CPU time, as reported by `/proc`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ThreadStat {
    /// State code: `R` running, `S` sleeping, `D` disk sleep, `t` tracing stop, `Z` zombie.
    pub(crate) state: char,
    /// CPU time in ticks of 10 ms.
    pub(crate) cpu_ticks: u64,
}

/// Returns a thread's state and CPU time, or `None` if the thread no longer exists.
pub(crate) fn thread_stat(tid: i32) -> Option<ThreadStat> {
    read_stat(tid, 2)
}

/// Returns the CPU time of a process and its reaped children, in ticks of 10 ms.
pub(crate) fn process_cpu_ticks(tid: i32) -> u64 {
    read_stat(tid, 4).map_or(0, |stat| stat.cpu_ticks)
}

/// Returns the state and the sum of the first `field_count` CPU time fields, which are `utime`,
/// `stime`, `cutime` and `cstime`.
fn read_stat(tid: i32, field_count: usize) -> Option<ThreadStat> {
    let stat = fs::read_to_string(format!("/proc/{tid}/stat")).ok()?;
    let mut fields = stat.rsplit(')').next()?.split_ascii_whitespace();
    let state = fields.next()?.chars().next()?;
    let times = fields.skip(10).take(field_count);
    Some(ThreadStat {
        state,
        cpu_ticks: times.filter_map(|f| f.parse::<u64>().ok()).sum(),
    })
}
