//! A simulated node clock, with an offset and a drift.

use engine::TimeNs;
use hardware::ClockSkew;

/// The wall-clock time at the start of a run: 2024-01-01, in nanoseconds since the Unix epoch.
const START_WALL_TIME_NS: i64 = 1_704_067_200_000_000_000;

const MILLION: i128 = 1_000_000;

/// Maps the time of the run to a node's monotonic clock.
#[derive(Debug, Default)]
pub(super) struct NodeClock {
    skew: ClockSkew,
    /// The time of the run at which `skew` took effect.
    since_ns: TimeNs,
    /// The clock's reading at `since_ns`.
    base_ns: u64,
}

impl NodeClock {
    /// Replaces the offset and drift, starting at `now_ns`. The monotonic clock keeps its
    /// accumulated drift, but the wall clock is reset to the true time plus the new offset.
    pub(super) fn set_skew(&mut self, skew: ClockSkew, now_ns: TimeNs) {
        *self = Self {
            skew,
            since_ns: now_ns,
            base_ns: self.local_time_ns(now_ns),
        };
    }

    /// Returns the monotonic clock's reading when the time of the run is `now_ns`.
    pub(super) fn local_time_ns(&self, now_ns: TimeNs) -> u64 {
        let elapsed = i128::from(now_ns - self.since_ns) * self.rate_ppm() / MILLION;
        self.base_ns + saturate_to_u64(elapsed)
    }

    /// Returns the earliest time of the run at which the clock reads at least `local_ns`.
    pub(super) fn global_time_ns(&self, local_ns: u64) -> TimeNs {
        let remaining = i128::from(local_ns.saturating_sub(self.base_ns)) * MILLION;
        let rate_ppm = self.rate_ppm();
        let rounded_up_ns = (remaining + rate_ppm - 1) / rate_ppm;
        self.since_ns + saturate_to_u64(rounded_up_ns)
    }

    /// Returns the offset to add to the monotonic reading to get the node's wall-clock time.
    pub(super) fn wall_offset_ns(&self) -> i64 {
        let gained_ns = self.base_ns as i64 - self.since_ns as i64;
        START_WALL_TIME_NS + self.skew.offset_ns - gained_ns
    }

    fn rate_ppm(&self) -> i128 {
        MILLION + i128::from(self.skew.drift_ppm)
    }
}

fn saturate_to_u64(ns: i128) -> u64 {
    u64::try_from(ns.max(0)).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn skewed_clock(offset_ns: i64, drift_ppm: i64, now_ns: TimeNs) -> NodeClock {
        let mut clock = NodeClock::default();
        let change = ClockSkew {
            offset_ns,
            drift_ppm,
        };
        clock.set_skew(change, now_ns);
        clock
    }

    #[test]
    fn offset_affects_only_wall_clock_until_reset() {
        let mut clock = skewed_clock(-5, 0, 100);
        assert_eq!(clock.local_time_ns(150), 150);
        assert_eq!(clock.wall_offset_ns(), START_WALL_TIME_NS - 5);
        clock.set_skew(ClockSkew::default(), 200);
        assert_eq!(clock.wall_offset_ns(), START_WALL_TIME_NS);
    }

    #[test]
    fn reset_keeps_drift_only_in_monotonic_clock() {
        let mut clock = skewed_clock(0, 50_000, 1_000);
        assert_eq!(clock.local_time_ns(2_000), 2_050);
        clock.set_skew(ClockSkew::default(), 2_000);
        assert_eq!(clock.local_time_ns(3_000), 3_050);
        // The wall clock drops the accumulated drift and is correct again.
        assert_eq!(clock.wall_offset_ns() + 3_050, START_WALL_TIME_NS + 3_000);
    }

    proptest! {
        #[test]
        fn global_time_is_earliest_matching_instant(
            drift_ppm in -50_000i64..50_000,
            since_ns in 0u64..1_000_000_000,
            elapsed_ns in 1u64..1_000_000_000,
        ) {
            let clock = skewed_clock(0, drift_ppm, since_ns);
            let local_ns = since_ns + elapsed_ns;

            let global_ns = clock.global_time_ns(local_ns);
            prop_assert!(clock.local_time_ns(global_ns) >= local_ns);
            prop_assert!(clock.local_time_ns(global_ns - 1) < local_ns);
        }
    }
}
