//! Chooses the threads that are late in a run without exploration.
//!
//! Work takes no virtual time, so a background thread would always finish before the next request.
//! On a busy machine it waits for a CPU. A node therefore has busy spells, in which some of the
//! threads that others wake stay suspended until the spell ends.

use std::collections::BTreeMap;
use std::ops::Range;

use super::entropy::stable_hash;
use crate::command::TimeNs;

/// The longest time for which a thread is late. Every check allows for that much in real time too,
/// so it excuses nothing.
const MAX_LATENESS_NS: TimeNs = 40_000_000;

const SPELL_LENGTHS_NS: Range<TimeNs> = MAX_LATENESS_NS / 4..MAX_LATENESS_NS;

/// A thread is late at one in this many wake-ups.
const LATE_ONE_IN: u64 = 4;

/// The pause after a spell, as a multiple of its length.
const PAUSE_FACTOR: u64 = 3;

/// The latest busy spell of each node.
#[derive(Debug, Default)]
pub(crate) struct BusySpells(BTreeMap<usize, Range<TimeNs>>);

impl BusySpells {
    /// Returns the time by which the wake-up `id` is late, if it is. No spell lasts beyond
    /// `deadline_ns`.
    pub(crate) fn draw(
        &mut self,
        id: u64,
        node: usize,
        now_ns: TimeNs,
        deadline_ns: TimeNs,
    ) -> Option<TimeNs> {
        if !id.is_multiple_of(LATE_ONE_IN) {
            return None;
        }

        let spell = self.0.entry(node).or_default();
        if now_ns >= spell.end + (spell.end - spell.start) * PAUSE_FACTOR {
            let Range { start, end } = SPELL_LENGTHS_NS;
            let length_ns = start + stable_hash(&[id], b"spell") % (end - start);
            *spell = now_ns..now_ns + length_ns;
        }
        let end_ns = spell.end.min(deadline_ns);
        (now_ns < end_ns).then(|| end_ns - now_ns)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STEP_NS: TimeNs = 100_000;
    const DEADLINE_NS: TimeNs = 10_000_000_000;

    #[test]
    fn delays_of_a_chain_of_threads_do_not_add_up() {
        let mut spells = BusySpells::default();
        let mut now_ns = 0;
        let mut total_ns = 0;
        while now_ns < 2 * DEADLINE_NS {
            let start_ns = now_ns;
            for hop in 0..20 {
                let id = stable_hash(&[start_ns, hop], b"");
                now_ns += spells.draw(id, 0, now_ns, DEADLINE_NS).unwrap_or(0);
            }
            assert!(now_ns - start_ns <= MAX_LATENESS_NS);
            assert!(now_ns == start_ns || now_ns <= DEADLINE_NS);
            total_ns += now_ns - start_ns;
            now_ns += STEP_NS;
        }
        assert!((DEADLINE_NS / 5..DEADLINE_NS / 3).contains(&total_ns));
    }
}
