//! Chooses the time for which exploration suspends a thread.
//!
//! Time advances only when all threads are blocked, so the shortest stall already lets every other
//! thread go first. It acts like a priority change point of PCT (Burckhardt et al., 2010). Long
//! stalls also let timers go first, as in the chaos mode of rr.

use std::collections::BTreeMap;

use super::entropy::stable_hash;
use crate::command::TimeNs;

const MICROSECOND_NS: TimeNs = 1_000;
const MILLISECOND_NS: TimeNs = 1_000_000;

/// The length from which a stall is long. Checks must be told about those.
pub(crate) const LONG_STALL_NS: TimeNs = 2 * MILLISECOND_NS;

/// The limits on one stall, of which each run uses one. A bug needs the right order of magnitude.
const SCALES_MS: [u64; 6] = [0, 0, 16, 128, 1_024, 4_096];

/// The sum of the short stalls that a node may have in a row.
const SHORT_BURST_NS: TimeNs = 10 * MILLISECOND_NS;

/// In the long run, short stalls take one part in this many of a node's time.
const SHORT_SHARE_DIVISOR: u64 = 10;

/// Limit on the counters of sites. A program can have any number of sites.
const SITE_BUCKETS: u64 = 1 << 16;

/// The budgets of stalls in one run.
#[derive(Debug)]
pub(crate) struct StallLengths {
    scale_ns: TimeNs,
    long_budget_ns: TimeNs,
    /// The time by which every long stall must have ended.
    pub(crate) deadline_ns: TimeNs,
    /// The number of chances that each site has had for a long stall.
    chances: BTreeMap<u64, u64>,
    /// For each node, the time at which it has earned the short stalls that it has had.
    earned_at_ns: BTreeMap<usize, TimeNs>,
}

impl StallLengths {
    pub(crate) fn new(seed: u64, long_budget_ns: TimeNs) -> Self {
        let index = stable_hash(&[seed], b"scale") as usize % SCALES_MS.len();
        Self {
            scale_ns: SCALES_MS[index] * MILLISECOND_NS,
            long_budget_ns,
            deadline_ns: 0,
            chances: BTreeMap::new(),
            earned_at_ns: BTreeMap::new(),
        }
    }

    /// Returns the length of the switch `id`. `site` is a hash of its place in the program.
    pub(crate) fn draw(&mut self, id: u64, site: u64, node: usize, now_ns: TimeNs) -> TimeNs {
        let random = stable_hash(&[id], b"length");
        match self.draw_long(random, site, now_ns) {
            Some(stall_ns) => stall_ns,
            None => self.draw_short(random, node, now_ns),
        }
    }

    /// Shortens a long stall that would not end by the deadline.
    pub(crate) fn limit(&self, stall_ns: TimeNs, now_ns: TimeNs) -> TimeNs {
        let remaining_ns = self.deadline_ns.saturating_sub(now_ns);
        stall_ns.min(remaining_ns.max(LONG_STALL_NS - 1))
    }

    /// The n-th switch at a site is long with probability 1/2n. Code that runs once is therefore
    /// tested about as well as a loop.
    fn draw_long(&mut self, random: u64, site: u64, now_ns: TimeNs) -> Option<TimeNs> {
        let max_ns = self.limit(self.scale_ns.min(self.long_budget_ns), now_ns);
        if max_ns <= LONG_STALL_NS {
            return None;
        }

        let chances = self.chances.entry(site % SITE_BUCKETS).or_default();
        *chances += 1;
        if !random.is_multiple_of(2 * *chances) {
            return None;
        }

        let stall_ns = LONG_STALL_NS + (random >> 24) % (max_ns - LONG_STALL_NS);
        self.long_budget_ns -= stall_ns;
        Some(stall_ns)
    }

    /// Draws 1 µs to 1 ms on a logarithmic scale, or up to 8 µs if the node has had its share.
    fn draw_short(&mut self, random: u64, node: usize, now_ns: TimeNs) -> TimeNs {
        let earned_at_ns = self.earned_at_ns.entry(node).or_default();
        if *earned_at_ns > now_ns + SHORT_BURST_NS * SHORT_SHARE_DIVISOR {
            return MICROSECOND_NS << ((random >> 32) % 4);
        }

        let stall_ns = MICROSECOND_NS << ((random >> 32) % 11);
        *earned_at_ns = now_ns.max(*earned_at_ns) + stall_ns * SHORT_SHARE_DIVISOR;
        stall_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND_NS: TimeNs = 1_000 * MILLISECOND_NS;

    #[test]
    fn long_stalls_keep_to_the_budget_and_the_deadline() {
        let mut longest_ns = 0;
        for seed in 0..50 {
            let mut lengths = StallLengths::new(seed, 3 * SECOND_NS);
            lengths.deadline_ns = 5 * SECOND_NS;

            let mut total_ns = 0;
            for step in 0..100 {
                let now_ns = step * SECOND_NS / 10;
                let stall_ns = lengths.draw(seed * 100 + step, step, 0, now_ns);
                if stall_ns >= LONG_STALL_NS {
                    assert!(now_ns + stall_ns <= lengths.deadline_ns);
                    total_ns += stall_ns;
                    longest_ns = longest_ns.max(stall_ns);
                }
            }
            assert!(total_ns <= 3 * SECOND_NS);
        }
        assert!(longest_ns > 2 * SECOND_NS);
    }

    #[test]
    fn short_stalls_do_not_add_up_to_a_pause() {
        let mut lengths = StallLengths::new(1, 0);
        let mut now_ns = 0;
        for id in 0..1_000 {
            now_ns += lengths.draw(id, 0, 0, now_ns);
        }
        assert!(
            (SHORT_BURST_NS..2 * SHORT_BURST_NS).contains(&now_ns),
            "{now_ns}"
        );
    }
}
