//! Runs with many long faults of several kinds, as with Jepsen's combined nemesis.
//!
//! Bugs in replication often need several failovers in a row, or a follower that must catch up from
//! a snapshot. So the faults outlast an election and follow the leader, and the load grows until
//! logs are compacted.

use super::calibration::round;
use super::search::Search;
use super::swarm::{draw_one, log_uniform};
use crate::fault::{Fault, ProcessState};
use crate::options::{NemesisTarget, RunOptions};
use crate::random::{RandomStream, Seed};

/// The mean length of the faults in the first run. Most systems fail over within 10 s.
pub(super) const FIRST_OUTAGE_S: f64 = 12.0;
/// Its range in later runs.
const OUTAGE_RANGE_S: (f64, f64) = (3.0, 40.0);
/// The usual and the minimum length of a run, as multiples of the length of a fault.
const OUTAGES_PER_RUN: f64 = 10.0;
const MIN_OUTAGES_PER_RUN: f64 = 5.0;
/// The maximum number of operations in a run, which is meant to trigger log compaction.
const MAX_OPS: f64 = 20_000.0;

impl Search<'_> {
    /// Returns the options of the harsh run with the number `turn`.
    pub(super) fn draw_harsh(&self, turn: u32, seed: Seed) -> RunOptions {
        let random = &mut seed.stream("search/harsh");
        let options = &self.cell.options;
        let nemesis = self.draw_kinds(turn, random);

        let (min_s, max_s) = OUTAGE_RANGE_S;
        let wanted_s = match turn {
            0 => FIRST_OUTAGE_S,
            _ => log_uniform(random, min_s, max_s),
        };
        let time_limit = if self.cell.is_fixed("time_limit") {
            options.time_limit
        } else {
            round((OUTAGES_PER_RUN * wanted_s).min(self.profile.max_run_s()))
        };
        let outage_s = round(wanted_s.min(time_limit / MIN_OUTAGES_PER_RUN));

        RunOptions {
            rate: round(self.count_ops(turn) / time_limit),
            time_limit,
            // Each kind has its own schedule. All are healed for about a third of the time.
            nemesis_interval: round(outage_s * (nemesis.len() + 1) as f64 / 2.0),
            nemesis_duration: Some(outage_s),
            nemesis,
            nemesis_target: self.draw_targets(random),
            recovery: options.recovery + outage_s.ceil(),
            ..options.clone()
        }
    }

    /// Draws up to three kinds that can cause a failover, and sometimes one of the others.
    fn draw_kinds(&self, turn: u32, random: &mut RandomStream) -> Vec<Fault> {
        let causes_failover = |fault: &Fault| {
            let is_stopped = fault.definition().process_state != ProcessState::Running;
            fault.repeats() && (is_stopped || matches!(fault, Fault::Partition | Fault::Command))
        };
        let choices = self.cell.options.nemesis.iter().copied();
        let (mut kinds, others): (Vec<_>, Vec<_>) = choices.partition(causes_failover);

        // The first kinds are those that Jepsen's tests use most.
        if turn == 0 {
            kinds.sort_unstable();
            kinds.truncate(3);
        } else {
            random.shuffle(&mut kinds);
            kinds.truncate(draw_one(random, &[1, 2, 3]));
        }
        let adds_other = random.random_ratio(1, 2);
        if kinds.is_empty() || (turn > 0 && adds_other) {
            kinds.extend(random.choose(&others));
        }
        kinds.sort_unstable();
        kinds
    }

    fn draw_targets(&self, random: &mut RandomStream) -> Vec<NemesisTarget> {
        use NemesisTarget::{All, Leader, Majority, Node};

        let mut targets = vec![Node, Leader];
        targets.extend(draw_one(random, &[None, None, Some(Majority), Some(All)]));
        targets.retain(|target| self.has_target(*target));
        targets
    }

    /// Returns the number of operations, on a logarithmic scale from that of a simple run to the
    /// most that is worth its CPU time. The van der Corput sequence covers the scale in a few runs.
    fn count_ops(&self, turn: u32) -> f64 {
        let options = &self.cell.options;
        let fewest = options.rate * options.time_limit;
        let most = MAX_OPS.min(options.rate * self.profile.max_load_s());

        let position = f64::from(turn.reverse_bits()) / f64::from(u32::MAX);
        fewest * (most / fewest).max(1.0).powf(position)
    }
}
