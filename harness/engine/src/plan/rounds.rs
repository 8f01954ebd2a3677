//! The rounds of a plan. In each, clients send requests under faults, the faults heal, and the
//! nodes are read.
//!
//! A later update or message often repairs an earlier loss, so only the end of a round reveals it.
//! Small rounds find most bugs, and a few large ones find those that need a backlog. Sizes and
//! times are therefore drawn on logarithmic scales.
//!
//! A bug of safety needs something else to be repeated: requests that compete for a fresh object.
//! Where nothing has to converge, a round is a batch of such conflicts. Other rounds have a few.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use workloads::Workload;
use workloads::options::MAX_DURATION_S;
use workloads::random::{RandomStream, Seed};

use super::conflicts::{Conflicts, MAX_CONFLICTS, REQUESTS_PER_CONFLICT};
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
/// The most conflicts in a round that tests an ending.
const MAX_CONFLICTS_BEFORE_ENDING: f64 = 3.0;
/// The range of the requests in a batch, for each client. A larger batch waits for busy clients.
const BATCH_TURNS: (f64, f64) = (0.75, 1.75);
/// The fewest conflicts of the largest batch, however few clients there are.
const MIN_LARGEST_BATCH: f64 = 12.0;
/// The ratio of the longest batch to the shortest one.
const BATCH_LENGTH_RANGE: f64 = 50.0;
/// The range of the part of a round in which its conflicts start. The faults last longer, so that
/// they also hit the retries and the repairs.
const SPANS: (f64, f64) = (0.1, 0.6);
/// The range of the other operations of a batch. Within it, they have the rate of the workload,
/// whose checks may need that.
const BATCH_OPS: (f64, f64) = (6.0, 200.0);
/// A cluster of this size has the largest rounds. Beyond it, an operation costs more messages.
const MAX_NODES_OF_LARGEST_ROUND: usize = 5;

/// What the rounds of a plan repeat.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RoundKind {
    /// The last updates before replicas must converge.
    Ending,
    /// Many conflicts at once.
    Batch,
}

impl RoundKind {
    pub(super) fn of(workload: &Workload) -> Self {
        if workload.requires_convergence() {
            Self::Ending
        } else {
            Self::Batch
        }
    }
}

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
    /// The conflicts, whose requests come in addition to those of `rate`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub conflicts: Option<Conflicts>,
    /// Whether its first messages have no latency, unless the run sets one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_instant: bool,
}

impl Round {
    fn planned_ops(&self) -> f64 {
        let Conflicts { count, span_ns } = self.conflicts.unwrap_or(Conflicts {
            count: 0,
            span_ns: self.length_ns,
        });
        self.rate * span_ns as f64 / 1e9 + f64::from(count) * REQUESTS_PER_CONFLICT
    }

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
                conflicts: None,
                is_instant: false,
            });
        }
        self.rounds.get(index).cloned()
    }

    /// Returns the number of operations that clients invoke on average if none has to wait.
    pub(super) fn planned_ops(&self) -> f64 {
        (0..)
            .map_while(|index| self.round(index))
            .map(|round| round.planned_ops())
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
    pub(super) fn draw_rounds(&self, count: u32, kind: RoundKind) -> Vec<Round> {
        let draw = |number: u32| {
            let random = &mut self.seed.stream(&format!("round/{number}/shape"));
            let position = (f64::from(number - 1) + random.next_f64()) / f64::from(count);
            let mut round = match kind {
                RoundKind::Batch => self.draw_batch(number, position, random),
                RoundKind::Ending if self.options.explore.is_some() => {
                    self.draw_batch(number, position, random)
                }
                RoundKind::Ending => self.draw_ending(number, position, random),
            };
            round.is_instant = random.random_ratio(1, 8);
            round
        };
        (1..=count).map(draw).collect()
    }

    /// Draws a round of conflicts, with some other operations. `position`, from 0 to 1, is its
    /// place among the sizes.
    fn draw_batch(&self, number: u32, position: f64, random: &mut RandomStream) -> Round {
        let per_turn = self.layout.clients.len() as f64 / REQUESTS_PER_CONFLICT;
        let smallest = (per_turn * BATCH_TURNS.0).max(1.0);
        let largest = (per_turn * BATCH_TURNS.1).max(MIN_LARGEST_BATCH);
        let count = (smallest * (largest / smallest).powf(position)).round();

        let longest_s = self.options.time_limit;
        let length_s = random.log_uniform(longest_s / BATCH_LENGTH_RANGE, longest_s);
        let length_ms = (1000.0 * length_s).ceil();
        let span_ms = length_ms * random.log_uniform(SPANS.0, SPANS.1);
        let ops = (self.options.rate * span_ms / 1000.0).clamp(BATCH_OPS.0, BATCH_OPS.1);

        // A node that only takes part in the conflicts of others can crash without ending them.
        let mut quiet_nodes = self.shuffle_served_nodes(random);
        let has_bystander = quiet_nodes.len() > 2 && random.random_ratio(4, 5);
        quiet_nodes.truncate(has_bystander.into());
        Round {
            number,
            length_ns: length_ms as u64 * 1_000_000,
            quiet_nodes,
            rate: round_rate(1000.0 * ops / span_ms),
            key_count: self.options.key_count.unwrap_or(MAX_KEYS),
            conflicts: Some(Conflicts {
                count: (count as u32).min(MAX_CONFLICTS),
                span_ns: (span_ms * 1e6) as u64,
            }),
            is_instant: false,
        }
    }

    /// Draws a round of ordinary operations. Half of them also have conflicts, which are all that
    /// some of the small ones have.
    fn draw_ending(&self, number: u32, position: f64, random: &mut RandomStream) -> Round {
        let growth = self.options.node_count as f64 / MAX_NODES_OF_LARGEST_ROUND as f64;
        let max_ops = (MAX_OPS / growth.max(1.0).powi(3)).max(MIN_OPS);
        let ops = MIN_OPS * (max_ops / MIN_OPS).powf(position.powf(SIZE_SKEW));

        let longest_s = self.options.time_limit.min(MAX_OP_SECONDS / ops);
        let shortest_s = longest_s.min(self.options.time_limit / LENGTH_RANGE);
        let length_ms = (1000.0 * random.log_uniform(shortest_s, longest_s)).ceil();
        let max_keys = self.options.key_count.unwrap_or(MAX_KEYS);
        let key_count = random.log_uniform(1.0, (max_keys + 1) as f64) as usize;

        let nodes = self.shuffle_served_nodes(random);
        let busy_count = random.between(1, nodes.len() as u64) as usize;
        let mut quiet_nodes = nodes[busy_count..].to_vec();
        quiet_nodes.sort_unstable();

        let length_ns = length_ms as u64 * 1_000_000;
        let conflicts = random.random_ratio(1, 2).then(|| Conflicts {
            count: random.log_uniform(1.0, MAX_CONFLICTS_BEFORE_ENDING + 1.0) as u32,
            span_ns: (random.log_uniform(SPANS.0, SPANS.1) * length_ns as f64) as u64,
        });
        let conflict_ops = conflicts.map_or(0.0, |conflicts| {
            f64::from(conflicts.count) * REQUESTS_PER_CONFLICT
        });
        let ops = (ops - conflict_ops).max(0.0) * nodes.len() as f64 / busy_count as f64;
        let span_ns = conflicts.map_or(length_ns, |conflicts| conflicts.span_ns);
        Round {
            number,
            length_ns,
            quiet_nodes,
            rate: round_rate(1e9 * ops / span_ns as f64),
            key_count,
            conflicts,
            is_instant: false,
        }
    }

    /// Returns the nodes that have a client, in a random order.
    fn shuffle_served_nodes(&self, random: &mut RandomStream) -> Vec<usize> {
        let clients = self.layout.clients.iter();
        let mut nodes = Vec::from_iter(BTreeSet::from_iter(clients.map(|client| client.nodes[0])));
        random.shuffle(&mut nodes);
        nodes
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
                && round.key_count > 0
                && round.conflicts.is_none_or(|conflicts| {
                    conflicts.count <= MAX_CONFLICTS
                        && conflicts.span_ns as f64 <= MAX_DURATION_S * 1e9
                        && round.planned_ops() <= MAX_RATE
                });
            if !is_valid {
                let message = format!("round {} has a value that is out of range", round.number);
                return Err(PlanError::Invalid(message));
            }
            previous = round.number;
        }
        Ok(())
    }
}

/// Rounds a rate up to three decimals.
fn round_rate(rate: f64) -> f64 {
    ((1000.0 * rate).ceil() / 1000.0).min(MAX_RATE)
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
