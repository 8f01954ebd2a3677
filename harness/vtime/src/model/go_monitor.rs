//! Decides when the monitor thread of the Go runtime (`sysmon`) may sleep longer than it asked to.
//!
//! A Go thread needs a processor (a "P") to run goroutines, and keeps it during a blocking system
//! call. The monitor checks every 20 µs for such threads and hands their processors to other
//! threads. It also preempts busy goroutines. If it finds all processors idle, it waits on a futex
//! until the next system call wakes it. For a mostly idle program, this cycle adds two or three
//! ptrace stops to every message.
//!
//! The tracer knows when the monitor has work, so it extends all other sleeps to
//! [`EXTENDED_SLEEP_NS`]. See `sysmon` and `retake` in Go's `runtime/proc.go`.

use crate::command::TimeNs;

/// Duration of the monitor's first sleep, by which the tracer recognizes the thread.
pub(crate) const FIRST_SLEEP_NS: u64 = 20_000;

/// Duration of an extended sleep. It bounds the delay if the tracer overlooks some work, and is
/// well below common election timeouts.
const EXTENDED_SLEEP_NS: TimeNs = 50_000_000;

/// Number of sleeps that keep their duration after a thread has blocked with a processor. One check
/// may already be in progress, the next one notices the system call, and the third takes the
/// processor.
const SLEEPS_PER_HANDOFF: u8 = 2;

/// The sleep state of one process's monitor thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct GoMonitor {
    /// Number of upcoming sleeps that must not be extended.
    exact_sleeps: u8,
    /// The deadline that the monitor asked for, if its latest sleep is extended.
    requested_deadline_ns: Option<TimeNs>,
}

impl GoMonitor {
    /// Creates the state of a new monitor. Other threads may have blocked before it started.
    pub(crate) fn new() -> Self {
        Self {
            exact_sleeps: SLEEPS_PER_HANDOFF,
            requested_deadline_ns: None,
        }
    }

    /// Records that the monitor sleeps from `now_ns` to `deadline_ns`. Returns the deadline to use.
    pub(crate) fn on_sleep(&mut self, now_ns: TimeNs, deadline_ns: TimeNs) -> TimeNs {
        if self.exact_sleeps > 0 {
            self.exact_sleeps -= 1;
            self.requested_deadline_ns = None;
            return deadline_ns;
        }
        self.requested_deadline_ns = Some(deadline_ns);
        deadline_ns.max(now_ns + EXTENDED_SLEEP_NS)
    }

    /// Records that another thread was suspended while it may hold a processor. Returns the
    /// requested deadline of the monitor's latest sleep, if that sleep must no longer be extended.
    pub(crate) fn on_processor_blocked(&mut self) -> Option<TimeNs> {
        self.exact_sleeps = SLEEPS_PER_HANDOFF;
        self.requested_deadline_ns.take()
    }

    /// Records that the monitor woke a thread to give it a processor. That thread runs all waiting
    /// goroutines, so no further checks are needed.
    pub(crate) fn on_handoff(&mut self) {
        self.exact_sleeps = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extends_sleeps_once_the_monitor_has_checked() {
        let mut monitor = GoMonitor::new();
        assert_eq!(monitor.on_sleep(0, 20), 20);
        assert_eq!(monitor.on_sleep(20, 40), 40);
        assert_eq!(monitor.on_sleep(40, 60), 40 + EXTENDED_SLEEP_NS);
    }

    #[test]
    fn blocked_processor_restores_the_requested_deadline() {
        let mut monitor = GoMonitor::new();
        monitor.on_handoff();
        assert_eq!(monitor.on_sleep(0, 20), EXTENDED_SLEEP_NS);
        assert_eq!(monitor.on_processor_blocked(), Some(20));
        assert_eq!(monitor.on_sleep(20, 40), 40);
        assert_eq!(monitor.on_processor_blocked(), None);
    }

    #[test]
    fn never_shortens_a_sleep() {
        let mut monitor = GoMonitor::new();
        monitor.on_handoff();
        let deadline_ns = 2 * EXTENDED_SLEEP_NS;
        assert_eq!(monitor.on_sleep(0, deadline_ns), deadline_ns);
    }
}
