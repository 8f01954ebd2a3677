//! The pauses of the option `max_idle`, in which no client sends a request.

use std::ops::Range;

use super::{Plan, Round};

/// The range of the mean number of requests between two pauses.
const BURST_OPS: (f64, f64) = (2.0, 18.0);

/// The pauses of a round, in order. Times count from its start.
#[derive(Debug, Default)]
pub(crate) struct IdlePeriods(Vec<Range<u64>>);

impl Plan {
    /// Draws the pauses of `round`. A shorter round has the first ones of a longer one.
    pub(crate) fn idle_periods(&self, round: &Round) -> IdlePeriods {
        let Some(max_idle_s) = self.options.max_idle.filter(|_| round.rate > 0.0) else {
            return IdlePeriods::default();
        };

        let random = &mut round.seed(self.seed).stream("idle");
        let mut periods = Vec::new();
        let mut end_ns = 0_u64;
        while end_ns < round.length_ns {
            let ops = BURST_OPS.0 + (BURST_OPS.1 - BURST_OPS.0) * random.next_f64();
            let start_ns = end_ns.saturating_add((ops / round.rate * 1e9) as u64);
            end_ns = start_ns.saturating_add(random.between(1, (max_idle_s * 1e9) as u64));
            periods.push(start_ns..end_ns);
        }
        IdlePeriods(periods)
    }
}

impl IdlePeriods {
    fn find(&self, at_ns: u64) -> Option<&Range<u64>> {
        let index = self.0.partition_point(|period| period.end <= at_ns);
        self.0.get(index).filter(|period| period.contains(&at_ns))
    }

    /// Returns the time for a request that is due at `at_ns`. The client's clock stops in a pause.
    pub(crate) fn postpone(&self, mut at_ns: u64) -> u64 {
        while let Some(period) = self.find(at_ns) {
            at_ns = at_ns.saturating_add(period.end - period.start);
        }
        at_ns
    }

    pub(super) fn contains(&self, at_ns: u64) -> bool {
        self.find(at_ns).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_keeps_its_distance_from_the_start_of_a_pause() {
        let periods = IdlePeriods(vec![10..100, 105..200]);
        let postponed = [9, 10, 14, 16, 100].map(|at_ns| periods.postpone(at_ns));
        assert_eq!(postponed, [9, 100, 104, 201, 100]);
    }
}
