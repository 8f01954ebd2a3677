//! A periodic timer that interrupts waits for a tracee, and readings of its state from `/proc`.
#![expect(unsafe_code, reason = "nix does not support real-time signals")]

use std::io;
use std::time::Duration;

use nix::errno::Errno;
use nix::sys::signal::{SigEvent, SigSet, SigevNotify};
use nix::sys::timer::{Expiration, Timer, TimerSetTimeFlags};
use nix::time::{ClockId, clock_gettime};
use nix::unistd::gettid;

use super::procfs;

/// Interval between ticks, in milliseconds.
pub(crate) const TICK_MS: u64 = 10;

/// A timer that interrupts this thread's blocking calls every [`TICK_MS`]. Its signal is unblocked
/// only while it is enabled, so that the thread's other work, such as moving files, does not fail
/// with `EINTR`.
pub(crate) struct Ticker {
    _timer: Timer,
    signals: SigSet,
    is_enabled: bool,
}

impl Ticker {
    /// Creates a ticker for the calling thread, with its signal blocked.
    pub(crate) fn new() -> io::Result<Self> {
        let signal = libc::SIGRTMAX() - 3;
        let signals = install_noop_handler(signal)?;
        signals.thread_block()?;

        let mut event = SigEvent::new(SigevNotify::SigevNone).sigevent();
        event.sigev_notify = libc::SIGEV_THREAD_ID;
        event.sigev_signo = signal;
        event.sigev_notify_thread_id = gettid().as_raw();

        let mut timer = Timer::new(ClockId::CLOCK_MONOTONIC, SigEvent::from(&event))?;
        let interval = Expiration::Interval(Duration::from_millis(TICK_MS).into());
        timer.set(interval, TimerSetTimeFlags::empty())?;
        Ok(Self {
            _timer: timer,
            signals,
            is_enabled: false,
        })
    }

    /// Sets whether ticks interrupt blocking calls, and returns the previous setting.
    pub(crate) fn set_enabled(&mut self, is_enabled: bool) -> bool {
        if is_enabled != self.is_enabled {
            let _result = if is_enabled {
                self.signals.thread_unblock()
            } else {
                self.signals.thread_block()
            };
        }
        std::mem::replace(&mut self.is_enabled, is_enabled)
    }
}

/// Makes `signal` interrupt blocking calls without any other effect. Returns a set that contains
/// only this signal.
fn install_noop_handler(signal: libc::c_int) -> io::Result<SigSet> {
    // SAFETY: a zeroed `sigaction` is valid, and an empty handler is async-signal-safe.
    Errno::result(unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        action.sa_sigaction = noop_handler as *const () as usize;
        libc::sigaction(signal, &raw const action, std::ptr::null_mut())
    })?;

    let mut set = *SigSet::empty().as_ref();
    // SAFETY: `set` was initialized by `sigemptyset`, and `sigaddset` keeps it valid.
    unsafe {
        libc::sigaddset(&raw mut set, signal);
        Ok(SigSet::from_sigset_t_unchecked(set))
    }
}

extern "C" fn noop_handler(_signal: libc::c_int) {}

/// Returns `CLOCK_MONOTONIC_COARSE` in milliseconds. Reading this clock does not execute `rdtsc`.
pub(crate) fn coarse_time_ms() -> u64 {
    clock_gettime(ClockId::CLOCK_MONOTONIC_COARSE)
        .map_or(0, |time| Duration::from(time).as_millis() as u64)
}

/// Returns the real time in ticks.
pub(crate) fn current_tick() -> u64 {
    coarse_time_ms() / TICK_MS
}

/// A thread's state and CPU time, as reported by `/proc`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ThreadStat {
    /// State code: `R` running, `S` sleeping, `D` disk sleep, `t` tracing stop, `Z` zombie.
    pub(crate) state: char,
    /// CPU time in ticks of 10 ms.
    pub(crate) cpu_ticks: u64,
}

impl ThreadStat {
    /// Returns whether the thread runs, or waits for a CPU or a disk.
    pub(crate) fn is_busy(&self) -> bool {
        matches!(self.state, 'R' | 'D')
    }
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
    const FIELDS_BETWEEN_STATE_AND_UTIME: usize = 10;

    let stat = procfs::read_text(tid, "stat").ok()?;
    // The name is in parentheses, and can itself contain spaces and parentheses.
    let after_name = stat.rsplit(')').next()?;

    let mut fields = after_name.split_ascii_whitespace();
    let state = fields.next()?.chars().next()?;
    let cpu_ticks = fields
        .skip(FIELDS_BETWEEN_STATE_AND_UTIME)
        .take(field_count)
        .filter_map(|field| field.parse::<u64>().ok())
        .sum();
    Some(ThreadStat { state, cpu_ticks })
}

/// Returns the result of `inspect` if the thread sleeps throughout that call. Otherwise the files
/// in `/proc` may describe different system calls, or none.
pub(crate) fn inspect_sleeping<T>(tid: i32, inspect: impl FnOnce() -> T) -> Option<T> {
    let before = context_switches_if_asleep(tid)?;
    let result = inspect();
    let after = context_switches_if_asleep(tid)?;
    (before == after).then_some(result)
}

/// Returns the number of a sleeping thread's context switches, which differs for each sleep.
fn context_switches_if_asleep(tid: i32) -> Option<u64> {
    let status = procfs::read_text(tid, "status").ok()?;
    let mut count = 0;
    for (name, value) in status.lines().filter_map(|line| line.split_once(":\t")) {
        match name {
            "State" if !value.starts_with('S') => return None,
            "voluntary_ctxt_switches" | "nonvoluntary_ctxt_switches" => {
                count += value.parse::<u64>().ok()?;
            }
            _ => {}
        }
    }
    Some(count)
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::thread;

    use super::*;

    #[test]
    fn running_thread_is_not_inspected() {
        assert_eq!(inspect_sleeping(gettid().as_raw(), || ()), None);
    }

    #[test]
    fn inspection_is_discarded_if_the_thread_wakes_and_sleeps_again() {
        let (wake, wakeups) = mpsc::channel();
        let (report, reports) = mpsc::channel();
        thread::spawn(move || {
            for () in wakeups {
                report.send(gettid().as_raw()).unwrap();
            }
        });
        let wake_briefly = || {
            wake.send(()).unwrap();
            let tid = reports.recv().unwrap();
            // Unlike the state, this file changes only once the thread has left the CPU.
            while procfs::read_text(tid, "syscall").unwrap() == "running\n" {
                thread::yield_now();
            }
            tid
        };

        let tid = wake_briefly();
        while inspect_sleeping(tid, || ()).is_none() {
            thread::yield_now();
        }

        assert_eq!(inspect_sleeping(tid, wake_briefly), None);
    }
}
