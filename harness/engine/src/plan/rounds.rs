//! The rounds of a plan. In each, clients send requests under faults, the faults heal, and the
//! nodes are read.
//!
//! A later update or message often repairs an earlier loss, so only the end of a round reveals it.
//! Small rounds find most bugs, and a few large ones find those that need a backlog. Sizes and
//! times are therefore drawn on logarithmic scales.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use workloads::options::MAX_DURATION_S;
use workloads::random::Seed;

use super::{Plan, PlanError};

/// The mean numbers of operations in the smallest and in the largest round.
const MIN_OPS: f64 = 3.0;
const MAX_OPS: f64 = 600.0;
/// The exponent that favors small rounds, beyond the logarithmic scale.
const SIZE_SKEW: f64 = 1.5;
/// The limit on a round's operations times its seconds. A node may resend each of them for as long
/// as the round lasts.
const MAX_OP_SECONDS: f64 = 900.0;
/// The ratio of the longest round to the shortest one.
const LENGTH_RANGE: f64 = 200.0;
/// The highest rate that the option `rate` allows.
const MAX_RATE: f64 = 1e6;
/// The most keys of one kind, unless `key_count` is set.
const MAX_KEYS: usize = 6;

/// The length and the load of a main phase.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Round {
    /// Its position among the drawn rounds, from 1. Shrinking does not change it. The only round of
    /// a run without the option `rounds` has the number 0.
    pub number: u32,
    /// The time for which clients send requests.
    pub length_ns: u64,
    /// The nodes whose clients send nothing. An update on a node often makes it catch up.
    pub quiet_nodes: Vec<usize>,
    /// Operations per second across all clients, if none were quiet.
    pub rate: f64,
    /// The most keys of one kind that the clients write.
    pub key_count: usize,
}

impl Round {
    /// Derives the round's own seed, so that its choices do not depend on earlier rounds.
    pub(crate) fn seed(&self, base: Seed) -> Seed {
        if self.number == 0 {
            return base;
        }
        Seed(base.stream(&format!("round/{}", self.number)).next_u64())
    }
}

impl Plan {
    /// Returns the round at `index`, or `None` after the last one.
    #[must_use]
    pub fn round(&self, index: usize) -> Option<Round> {
        if self.rounds.is_empty() && index == 0 {
            return Some(Round {
                number: 0,
                length_ns: (self.options.time_limit * 1e9) as u64,
                quiet_nodes: Vec::new(),
                rate: self.options.rate,
                key_count: usize::MAX,
            });
        }
        self.rounds.get(index).cloned()
    }

    /// Returns the number of operations that clients invoke on average if none has to wait.
    pub(super) fn planned_ops(&self) -> f64 {
        (0..)
            .map_while(|index| self.round(index))
            .map(|round| round.rate * round.length_ns as f64 / 1e9)
            .sum()
    }

    /// Returns the time for which clients send requests, plus the recovery between rounds.
    #[must_use]
    pub fn duration_s(&self) -> f64 {
        if self.rounds.is_empty() {
            return self.options.time_limit;
        }
        let seconds = |round: &Round| round.length_ns as f64 / 1e9 + self.options.recovery;
        self.rounds.iter().map(seconds).sum()
    }

    /// Draws `count` rounds that cover all sizes. The small ones come first, because their failures
    /// are the easiest to understand.
    pub(super) fn draw_rounds(&self, count: u32) -> Vec<Round> {
        (1..=count)
            .map(|number| self.draw_round(number, count))
            .collect()
    }

    fn draw_round(&self, number: u32, count: u32) -> Round {
        let random = &mut self.seed.stream(&format!("round/{number}/shape"));
        let position = (f64::from(number - 1) + random.next_f64()) / f64::from(count);
        let ops = MIN_OPS * (MAX_OPS / MIN_OPS).powf(position.powf(SIZE_SKEW));

        let longest_s = self.options.time_limit.min(MAX_OP_SECONDS / ops);
        let shortest_s = longest_s.min(self.options.time_limit / LENGTH_RANGE);
        let length_ms = (1000.0 * random.log_uniform(shortest_s, longest_s)).ceil();
        let max_keys = self.options.key_count.unwrap_or(MAX_KEYS);
        let key_count = random.log_uniform(1.0, (max_keys + 1) as f64) as usize;

        let served_nodes =
            BTreeSet::from_iter(self.layout.clients.iter().map(|client| client.nodes[0]));
        let mut nodes = Vec::from_iter(served_nodes);
        random.shuffle(&mut nodes);
        let busy_count = random.between(1, nodes.len() as u64) as usize;
        let mut quiet_nodes = nodes[busy_count..].to_vec();
        quiet_nodes.sort_unstable();

        let rate = 1000.0 * ops / length_ms * nodes.len() as f64 / busy_count as f64;
        Round {
            number,
            length_ns: length_ms as u64 * 1_000_000,
            quiet_nodes,
            rate: ((1000.0 * rate).ceil() / 1000.0).min(MAX_RATE),
            key_count,
        }
    }

    /// Returns a copy with only those rounds, and their faults.
    #[must_use]
    pub fn with_rounds(&self, kept: &[Round]) -> Self {
        let mut faults = self.faults.clone();
        faults.retain(|fault| kept.iter().any(|round| round.number == fault.round));

        let mut plan = self.with_faults(faults);
        if let Some(longest_ns) = kept.iter().map(|round| round.length_ns).max() {
            plan.options.time_limit = longest_ns as f64 / 1e9;
        }
        plan.has_reduced_load |= kept.len() < self.rounds.len();
        plan.rounds = kept.to_vec();
        plan
    }

    pub(super) fn validate_rounds(&self) -> Result<(), PlanError> {
        let mut previous = 0;
        for round in &self.rounds {
            let is_valid = round.number > previous
                && round.length_ns as f64 <= MAX_DURATION_S * 1e9
                && (0.0..=MAX_RATE).contains(&round.rate)
                && round.key_count > 0;
            if !is_valid {
                let message = format!("round {} has a value that is out of range", round.number);
                return Err(PlanError::Invalid(message));
            }
            previous = round.number;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use workloads::RunOptions;
    use workloads::fault::Fault;

    use super::*;
    use crate::plan::PlannedFault;

    fn generate(seed: u64, rounds: u32, time_limit: f64) -> Plan {
        let options = RunOptions {
            workload: "g-counter".to_owned(),
            node_count: 3,
            rounds: Some(rounds),
            time_limit,
            ..RunOptions::default()
        };
        Plan::generate(Vec::new(), Seed(seed), options).expect("a plan")
    }

    #[test]
    fn every_round_has_clients_and_drops_messages_until_its_end() {
        for seed in 0..50 {
            for (count, time_limit) in [(1, 45.0), (2, 0.001), (20, 45.0), (30, 1e6)] {
                let plan = generate(seed, count, time_limit);
                assert_eq!(plan.validate(), Ok(()));
                assert_eq!(plan.rounds.len(), count as usize);

                for round in &plan.rounds {
                    let faults = plan.with_rounds(std::slice::from_ref(round)).faults;
                    let lasts = |fault: &&PlannedFault| fault.end_ns == round.length_ns;
                    let mut lasting = faults.iter().filter(lasts);
                    assert!(lasting.any(|fault| fault.fault.only_drops_messages()));
                    assert!(faults.iter().all(|fault| fault.end_ns <= round.length_ns));
                    assert!(round.length_ns as f64 <= time_limit * 1e9);
                    assert!(round.quiet_nodes.len() < 3);
                }
            }
        }
    }

    #[test]
    fn faults_are_exactly_those_of_the_workload() {
        let workload = workloads::workload_by_name("g-counter").expect("built in");
        for count in [1, 2, 20] {
            let plan = generate(7, count, 45.0);
            let kinds = BTreeSet::from_iter(plan.faults.iter().map(|fault| fault.fault));
            assert_eq!(kinds, BTreeSet::from_iter(workload.faults.clone()));
            assert!(!kinds.contains(&Fault::Kill));
        }
    }
}
