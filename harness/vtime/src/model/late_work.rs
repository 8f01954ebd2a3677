//! Chooses the threads that are late in a run without exploration.
//!
//! Work takes no virtual time, so a background thread would always finish before the next request.
//! On a busy machine it waits for a CPU. Only one thread of a node is late at a time, so that the
//! others can serve that request.

use std::collections::BTreeMap;
use std::ops::Range;

use super::entropy::stable_hash;
use crate::command::TimeNs;

/// The longest time for which a thread is late. Every check allows for that much in real time too,
/// so it excuses nothing.
const MAX_LATENESS_NS: TimeNs = 40_000_000;

const LATENESS_NS: Range<TimeNs> = MAX_LATENESS_NS / 4..MAX_LATENESS_NS;

/// A thread is late at one in this many wake-ups.
const LATE_ONE_IN: u64 = 4;

/// The time from one late wake-up to the next, as a multiple of its lateness.
const INTERVAL_FACTOR: u64 = 4;

/// For each node, the time from which one of its threads can be late again.
#[derive(Debug, Default)]
pub(crate) struct LateWakeups(BTreeMap<usize, TimeNs>);

impl LateWakeups {
    /// Returns the time by which the wake-up `id` is late, if it is. No thread is late beyond
    /// `deadline_ns`.
    pub(crate) fn draw(
        &mut self,
        id: u64,
        node: usize,
        now_ns: TimeNs,
        deadline_ns: TimeNs,
    ) -> Option<TimeNs> {
        let next_ns = self.0.entry(node).or_default();
        if !id.is_multiple_of(LATE_ONE_IN) || !(*next_ns..deadline_ns).contains(&now_ns) {
            return None;
        }

        let Range { start, end } = LATENESS_NS;
        let lateness_ns = start + stable_hash(&[id], b"lateness") % (end - start);
        *next_ns = now_ns + lateness_ns * INTERVAL_FACTOR;
        Some(lateness_ns.min(deadline_ns - now_ns))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STEP_NS: TimeNs = 100_000;
    const DEADLINE_NS: TimeNs = 10_000_000_000;

    #[test]
    fn delays_of_a_chain_of_threads_do_not_add_up() {
        let mut wakeups = LateWakeups::default();
        let mut now_ns = 0;
        let mut total_ns = 0;
        while now_ns < 2 * DEADLINE_NS {
            let start_ns = now_ns;
            for hop in 0..20 {
                let id = stable_hash(&[start_ns, hop], b"");
                now_ns += wakeups.draw(id, 0, now_ns, DEADLINE_NS).unwrap_or(0);
            }
            assert!(now_ns - start_ns <= MAX_LATENESS_NS);
            assert!(now_ns == start_ns || now_ns <= DEADLINE_NS);
            total_ns += now_ns - start_ns;
            now_ns += STEP_NS;
        }
        assert!((DEADLINE_NS / 5..DEADLINE_NS / 3).contains(&total_ns));
    }
}
