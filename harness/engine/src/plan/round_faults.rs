//! Draws the faults of each round.

use workloads::fault::{Fault, FaultAction};
use workloads::options::DEFAULT_NEMESIS_DELAY_MS;
use workloads::random::RandomStream;

use super::nemesis::ROLLING_DOWNTIME_NS;
use super::{Plan, PlannedFault, Round, power};

/// The highest probability with which a round adds each further kind of fault.
const MAX_FAULT_DENSITY: f64 = 0.4;
/// The longest delay that a fault adds to a message, unless `nemesis_delay` is set.
const MAX_DELAY_MS: f64 = 5000.0;
/// The ratio of that delay to the longest one in the fastest round.
const DELAY_RANGE: f64 = 50.0;

impl Plan {
    /// Draws the faults of all rounds. Each has a fault that drops messages and one of another
    /// kind, which last until its end. It adds a random subset of the remaining kinds.
    pub(super) fn draw_round_faults(&self) -> Vec<PlannedFault> {
        let mut kinds = self.options.nemesis.clone();
        kinds.sort_unstable();
        kinds.dedup();
        self.seed.stream("round/turns").shuffle(&mut kinds);
        let (dropping, others): (Vec<Fault>, Vec<Fault>) =
            kinds.iter().partition(|kind| kind.only_drops_messages());

        let mut faults = Vec::new();
        for (index, round) in self.rounds.iter().enumerate() {
            let seed = round.seed(self.seed);
            let density = MAX_FAULT_DENSITY * seed.stream("faults").next_f64();
            for &kind in &kinds {
                let random = &mut seed.stream(&format!("faults/{kind}"));
                let must_last =
                    self.has_turn(kind, &dropping, index) || self.has_turn(kind, &others, index);
                if must_last || random.random_bool(density) {
                    faults.push(self.draw_round_fault(round, kind, must_last, random));
                }
            }
        }
        faults
    }

    /// Returns whether the round at `index` is the turn of `kind` among `kinds`. Every kind has a
    /// turn, even if there are fewer rounds.
    fn has_turn(&self, kind: Fault, kinds: &[Fault], index: usize) -> bool {
        let period = kinds.len().min(self.rounds.len());
        let position = kinds.iter().position(|&other| other == kind);
        position.is_some_and(|position| position % period == index % period)
    }

    fn draw_round_fault(
        &self,
        round: &Round,
        kind: Fault,
        must_last: bool,
        random: &mut RandomStream,
    ) -> PlannedFault {
        let begin_ns = if random.random_ratio(1, 2) {
            0
        } else {
            random.below(round.length_ns / 2)
        };
        let end_ns = if kind.is_rolling() {
            round.length_ns.min(begin_ns + ROLLING_DOWNTIME_NS as u64)
        } else if must_last || random.random_ratio(1, 2) {
            round.length_ns
        } else {
            random.between(begin_ns + 1, round.length_ns)
        };

        let max_delay_ms = self.options.nemesis_delay.unwrap_or(MAX_DELAY_MS);
        let delay_ms = random.log_uniform(max_delay_ms / DELAY_RANGE, max_delay_ms);
        let mut fault = self.sample_scaled_fault(kind, delay_ms / DEFAULT_NEMESIS_DELAY_MS, random);
        self.sharpen(&mut fault, random);

        let fault = PlannedFault {
            round: round.number,
            begin_ns,
            end_ns,
            ..fault
        };
        power::aim_at_sync(fault, random)
    }

    /// Makes a fault on links harsher than those of a long run, which must leave room for progress.
    fn sharpen(&self, fault: &mut PlannedFault, random: &mut RandomStream) {
        let FaultAction::Links { links, effect } = &mut fault.action else {
            return;
        };
        match fault.fault {
            Fault::Loss => effect.loss_percent = random.between(10, 90) as f64,
            // Other nodes can route around a single link, but not around a deaf or mute node.
            Fault::Oneway if random.random_ratio(2, 3) => {
                let (node, _) = links[0];
                let is_mute = random.random_ratio(1, 2);
                *links = self.links_of(&[node]);
                links.retain(|&(from, _)| (from == node) == is_mute);
            }
            _ => {}
        }
    }
}
