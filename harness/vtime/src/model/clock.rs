//! Virtual clocks: converts between the world's time and a node's skewed clock readings.

use hardware::ClockSkew;

use super::entropy::stable_hash;
use crate::command::{DEFAULT_DATE_NS, TimeNs};

/// Initial value of the monotonic clock, as if the machine had been up for a while.
pub(crate) const MONOTONIC_START_NS: u64 = 1_000_000_000_000;

/// The resolution of the time at which a process starts to run, and at which its output appears.
pub(crate) const RESOLUTION_NS: TimeNs = 1_000;

/// The number of clock reads in a row that are nearly free.
const FREE_READS: TimeNs = 900;

/// The time of a clock read in a process that calibrates a loop against the clock.
///
/// Computing takes no virtual time. .NET times a loop of `pause` instructions for up to this long,
/// and multiplies its length by the share of time that is missing. Any shorter read therefore makes
/// the loop grow exponentially, and such reads in all programs would let a log line move a run.
pub(crate) const CALIBRATING_READ_NS: u16 = 4_000;

/// Timed waits end at a multiple of this time, which is Linux's default timer slack.
pub(crate) const TIMER_SLACK_NS: TimeNs = 50_000;

/// ID of `CLOCK_SGI_CYCLE`, which Linux no longer supports.
const CLOCK_SGI_CYCLE: i32 = 10;

const MILLION: i128 = 1_000_000;

/// Returns the time that a read of the clock `id` takes at `local_ns`. So does `page.S` in `arch`.
///
/// Every read returns a new value. Runtimes read `CLOCK_MONOTONIC` and CPU time for their own
/// purposes, as CPython does in `print`. That takes too little time to move anything.
pub(crate) fn read_cost_ns(id: i32, local_ns: TimeNs) -> TimeNs {
    let is_cheap = id == libc::CLOCK_MONOTONIC || ClockKind::from_id(id) == ClockKind::Cpu;
    let fraction_ns = local_ns % RESOLUTION_NS;
    if !is_cheap {
        RESOLUTION_NS - fraction_ns
    } else if fraction_ns < FREE_READS {
        1
    } else {
        RESOLUTION_NS
    }
}

/// Like [`read_cost_ns`], in a loop that does nothing but read clocks. The time of day takes the
/// shortest step that changes a floating-point timestamp.
pub(crate) fn loop_read_cost_ns(id: i32) -> TimeNs {
    if id == libc::CLOCK_MONOTONIC {
        128
    } else {
        256
    }
}

/// Returns the extra cost of the clock read that ends a time slice. Without it, a coarse clock
/// would always tick at the same point of a loop, and MariaDB would never find its resolution.
pub(crate) fn busy_read_jitter_ns(now_ns: TimeNs) -> TimeNs {
    stable_hash(&[now_ns], b"") % 4 * RESOLUTION_NS
}

/// Returns the time at which a wait with this deadline ends. A few more clock reads before the wait
/// rarely change it.
pub(crate) fn add_timer_slack(deadline_ns: TimeNs) -> TimeNs {
    deadline_ns.saturating_add(TIMER_SLACK_NS - deadline_ns % TIMER_SLACK_NS)
}

/// The kind of clock that a clock ID refers to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ClockKind {
    /// Time of day.
    Wall,
    /// Time since an arbitrary starting point.
    Monotonic,
    /// CPU time of a process or thread.
    Cpu,
}

impl ClockKind {
    /// Returns whether `id` is a valid clock ID. Negative IDs are treated as CPU-time clocks.
    pub(crate) fn is_valid_id(id: i32) -> bool {
        id < 0 || (id <= libc::CLOCK_TAI && id != CLOCK_SGI_CYCLE)
    }

    /// Classifies a `clock_gettime` clock ID.
    pub(crate) fn from_id(id: i32) -> Self {
        match id {
            libc::CLOCK_REALTIME
            | libc::CLOCK_REALTIME_COARSE
            | libc::CLOCK_TAI
            | libc::CLOCK_REALTIME_ALARM => Self::Wall,
            libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID => Self::Cpu,
            id if id < 0 => Self::Cpu,
            _ => Self::Monotonic,
        }
    }
}

/// A node's clocks, expressed relative to the world's time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct NodeClock {
    skew: ClockSkew,
    /// Drift before `since_ns`, kept because a process's local time may still be earlier than
    /// `since_ns`.
    previous_drift_ppm: i64,
    /// World time at which the current skew took effect.
    since_ns: TimeNs,
    /// Monotonic clock reading at `since_ns`.
    monotonic_base_ns: u64,
    /// The wall clock at the start of the world. Changing the skew does not affect it.
    wall_start_ns: u64,
}

impl Default for NodeClock {
    fn default() -> Self {
        Self::with_offset(0)
    }
}

impl NodeClock {
    /// Creates wall and monotonic clocks that are permanently ahead by `offset_ns`.
    pub(crate) fn with_offset(offset_ns: u64) -> Self {
        Self {
            skew: ClockSkew::default(),
            previous_drift_ppm: 0,
            since_ns: 0,
            monotonic_base_ns: MONOTONIC_START_NS + offset_ns,
            wall_start_ns: DEFAULT_DATE_NS + offset_ns,
        }
    }

    /// Moves the wall clock for good.
    pub(crate) fn shift_wall_clock(&mut self, ns: i64) {
        self.wall_start_ns = self.wall_start_ns.saturating_add_signed(ns);
    }

    /// Advances the monotonic clock, as if the machine had booted earlier.
    pub(crate) fn add_uptime(&mut self, ns: u64) {
        self.monotonic_base_ns += ns;
    }

    /// Applies `skew` from `now_ns` on. Only the wall clock jumps: it is reset to the correct time
    /// plus the new offset. The monotonic clock keeps its accumulated drift.
    pub(crate) fn set_skew(&mut self, skew: ClockSkew, now_ns: TimeNs) {
        *self = Self {
            skew,
            previous_drift_ppm: self.skew.drift_ppm,
            since_ns: now_ns,
            monotonic_base_ns: self.monotonic_ns(now_ns),
            wall_start_ns: self.wall_start_ns,
        };
    }

    /// Returns the monotonic clock reading at world time `at_ns`.
    pub(crate) fn monotonic_ns(&self, at_ns: TimeNs) -> u64 {
        clamp_to_u64(i128::from(self.monotonic_base_ns) + self.elapsed_ns(at_ns))
    }

    /// Returns the wall clock reading at world time `at_ns`.
    pub(crate) fn wall_ns(&self, at_ns: TimeNs) -> u64 {
        clamp_to_u64(self.wall_base_ns() + self.elapsed_ns(at_ns))
    }

    /// Returns the wall clock reading at the start of the current skew.
    fn wall_base_ns(&self) -> i128 {
        i128::from(self.wall_start_ns) + i128::from(self.since_ns) + i128::from(self.skew.offset_ns)
    }

    /// Returns the time elapsed on the node's clocks since the start of the current skew.
    fn elapsed_ns(&self, at_ns: TimeNs) -> i128 {
        let elapsed = i128::from(at_ns) - i128::from(self.since_ns);
        let drift_ppm = if elapsed < 0 {
            self.previous_drift_ppm
        } else {
            self.skew.drift_ppm
        };
        elapsed * (MILLION + i128::from(drift_ppm)) / MILLION
    }

    /// Returns the world time at which the given clock reads `reading_ns`.
    pub(crate) fn to_world_time_ns(self, kind: ClockKind, reading_ns: u64) -> TimeNs {
        let base = match kind {
            ClockKind::Wall => self.wall_base_ns(),
            ClockKind::Monotonic | ClockKind::Cpu => i128::from(self.monotonic_base_ns),
        };
        let elapsed = i128::from(reading_ns) - base;
        clamp_to_u64(i128::from(self.since_ns) + self.remove_drift(elapsed))
    }

    /// Converts a duration on the node's clock to a duration in world time.
    pub(crate) fn to_world_duration_ns(self, duration_ns: u64) -> TimeNs {
        clamp_to_u64(self.remove_drift(i128::from(duration_ns)))
    }

    /// Converts a duration in world time to a duration on the node's clock.
    pub(crate) fn to_node_duration_ns(self, duration_ns: TimeNs) -> u64 {
        let rate = MILLION + i128::from(self.skew.drift_ppm);
        clamp_to_u64(i128::from(duration_ns) * rate / MILLION)
    }

    /// Converts a duration on the node's clock to world time, at the current drift rate.
    fn remove_drift(&self, duration_ns: i128) -> i128 {
        let rate = MILLION + i128::from(self.skew.drift_ppm);
        // Round up, so that a wait never ends before its deadline on the node's clock.
        let rounding = if duration_ns > 0 { rate - 1 } else { 0 };
        (duration_ns * MILLION + rounding) / rate
    }
}

fn clamp_to_u64(ns: i128) -> u64 {
    u64::try_from(ns.max(0)).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn only_wall_clock_jumps_and_resets_after_skew() {
        let mut clock = NodeClock::default();
        let second = 1_000_000_000;
        assert_eq!(clock.monotonic_ns(second), MONOTONIC_START_NS + second);

        clock.set_skew(
            ClockSkew {
                offset_ns: -5,
                drift_ppm: 0,
            },
            second,
        );
        assert_eq!(clock.wall_ns(second), DEFAULT_DATE_NS + second - 5);
        assert_eq!(clock.monotonic_ns(second), MONOTONIC_START_NS + second);

        clock.set_skew(
            ClockSkew {
                offset_ns: 0,
                drift_ppm: 50_000,
            },
            second,
        );
        assert_eq!(
            clock.monotonic_ns(2 * second),
            MONOTONIC_START_NS + 2 * second + second / 20
        );
        assert_eq!(
            clock.wall_ns(2 * second),
            DEFAULT_DATE_NS + 2 * second + second / 20
        );

        clock.set_skew(ClockSkew::default(), 2 * second);
        assert_eq!(
            clock.monotonic_ns(2 * second),
            MONOTONIC_START_NS + 2 * second + second / 20
        );
        assert_eq!(clock.wall_ns(2 * second), DEFAULT_DATE_NS + 2 * second);
    }

    #[test]
    fn only_busy_waiting_on_the_monotonic_clock_takes_microseconds() {
        let time_after = |reads| {
            let mut local_ns = 0;
            for _ in 0..reads {
                local_ns += read_cost_ns(libc::CLOCK_MONOTONIC, local_ns);
            }
            local_ns
        };
        assert_eq!(time_after(5), 5);
        assert_eq!(time_after(900), 900);
        assert_eq!(time_after(903), 3_900);
        assert_eq!(read_cost_ns(libc::CLOCK_REALTIME, 5), 995);
    }

    #[test]
    fn new_skew_keeps_earlier_monotonic_readings() {
        for drift_ppm in [-50_000, 50_000] {
            let mut clock = NodeClock::default();
            let before = clock.monotonic_ns(1_000_000);
            let skew = ClockSkew {
                offset_ns: 0,
                drift_ppm,
            };
            clock.set_skew(skew, 2_000_000);
            assert_eq!(clock.monotonic_ns(1_000_000), before);
        }
    }

    proptest! {
        #[test]
        fn clock_reading_round_trips(
            offset_ns in -10_000_000_000i64..10_000_000_000,
            drift_ppm in -50_000i64..50_000,
            since_ns in 0u64..1_000_000_000_000,
            elapsed_ns in 0u64..1_000_000_000_000,
            is_wall in any::<bool>(),
        ) {
            let mut clock = NodeClock::default();
            clock.set_skew(ClockSkew { offset_ns, drift_ppm }, since_ns);
            let kind = if is_wall { ClockKind::Wall } else { ClockKind::Monotonic };
            let read = |at_ns| match kind {
                ClockKind::Wall => clock.wall_ns(at_ns),
                _ => clock.monotonic_ns(at_ns),
            };

            let world_ns = since_ns + elapsed_ns;
            let reading_ns = read(world_ns);
            let converted_ns = clock.to_world_time_ns(kind, reading_ns);
            prop_assert!(converted_ns.abs_diff(world_ns) <= 1, "{converted_ns} is not {world_ns}");
            prop_assert!(read(converted_ns) >= reading_ns);
        }
    }
}
