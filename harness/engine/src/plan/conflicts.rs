//! The conflicts of a round, and the agenda of each client that follows from them.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};
use workloads::MAX_COMPETITORS;
use workloads::random::{RandomStream, Seed};

use super::{Plan, Round};

/// The most conflicts of a round, and the most requests that follow the competitors of one.
pub(super) const MAX_CONFLICTS: u32 = 1000;
const MAX_OBSERVERS: u64 = 2;
/// The mean number of requests in a conflict.
pub(super) const REQUESTS_PER_CONFLICT: f64 = 3.5;

/// The range of the time between two competitors, and from the first to an observer, as fractions
/// of the time in which conflicts start.
const COMPETITOR_GAPS: (f64, f64) = (0.02, 1.0);
const OBSERVER_GAPS: (f64, f64) = (0.05, 2.0);

/// The conflicts of a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Conflicts {
    /// Their number.
    pub count: u32,
    /// The time within which they start. The other operations of the round end with it.
    pub span_ns: u64,
}

/// One request on the agenda of a client. A busy client sends it later.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Turn {
    /// The time since the start of the round.
    pub(crate) at_ns: u64,
    /// `None` for an operation of the ordinary load.
    pub(crate) part: Option<Part>,
}

/// The part of a request in a conflict.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Part {
    /// The seed of the conflict, which identifies it.
    pub(crate) seed: Seed,
    /// The position among the competitors, or `None` for a request that follows them.
    pub(crate) competitor: Option<usize>,
}

impl Plan {
    /// Returns the turns of each client in `round`, ordered by time, if it has conflicts. They do
    /// not depend on any response, so shrinking can omit some and keep the others.
    pub(crate) fn agendas(&self, round: &Round) -> Option<Vec<VecDeque<Turn>>> {
        let conflicts = round.conflicts?;
        let random = &mut round.seed(self.seed).stream("conflicts");
        let clients = &self.layout.clients;
        let mut agendas = vec![VecDeque::new(); clients.len()];

        let is_busy = |&client: &usize| !round.quiet_nodes.contains(&clients[client].nodes[0]);
        let mut queue = Vec::from_iter((0..clients.len()).filter(is_busy));
        random.shuffle(&mut queue);

        let mut starts = Vec::from_iter((0..conflicts.count).map(|_| random.next_f64()));
        starts.sort_by(f64::total_cmp);
        for start in starts {
            let seed = Seed(random.next_u64());
            for (client, competitor, gap) in self.draw_parts(&mut queue, random) {
                agendas[client].push_back(Turn {
                    at_ns: ((start + gap) * conflicts.span_ns as f64) as u64,
                    part: Some(Part { seed, competitor }),
                });
            }
        }

        let idle = self.idle_periods(round);
        for &client in &queue {
            for turn in &mut agendas[client] {
                turn.at_ns = idle.postpone(turn.at_ns);
            }
            let ordinary = self.draw_ordinary_turns(round, conflicts.span_ns, client);
            agendas[client].extend(
                ordinary
                    .into_iter()
                    .filter(|turn| !idle.contains(turn.at_ns)),
            );
            let turns = agendas[client].make_contiguous();
            turns.sort_by_key(|turn| turn.at_ns);
        }
        Some(agendas)
    }

    /// Returns the client, the position and the delay of each request of a conflict. Clients are
    /// taken from the front of `queue`, and return to its back.
    fn draw_parts(
        &self,
        queue: &mut Vec<usize>,
        random: &mut RandomStream,
    ) -> Vec<(usize, Option<usize>, f64)> {
        let competitors = random.between(2, MAX_COMPETITORS as u64) as usize;
        let observers = random.between(0, MAX_OBSERVERS) as usize;
        // Only requests to one node can overlap in its threads.
        let explores = self.options.explore.is_some();
        let is_on_one_node = random.random_ratio(if explores { 4 } else { 1 }, 6);
        let is_at_once = random.random_ratio(if explores { 5 } else { 2 }, 6);

        let node_of = |client: usize| self.layout.clients[client].nodes[0];
        let mut parts: Vec<(usize, Option<usize>, f64)> = Vec::new();
        for position in 0..competitors.min(queue.len()) {
            let suits = |&client: &usize| {
                let is_used = parts.iter().any(|part| node_of(part.0) == node_of(client));
                parts.is_empty() || is_used == is_on_one_node
            };
            let unused = &queue[..queue.len() - position];
            let client = queue.remove(unused.iter().position(suits).unwrap_or(0));
            queue.push(client);

            let gap = random.log_uniform(COMPETITOR_GAPS.0, COMPETITOR_GAPS.1);
            let has_gap = position > 0 && !is_at_once;
            parts.push((client, Some(position), if has_gap { gap } else { 0.0 }));
        }

        for _ in 0..observers.min(queue.len()) {
            let gap = random.log_uniform(OBSERVER_GAPS.0, OBSERVER_GAPS.1);
            parts.push((queue[0], None, gap));
            queue.rotate_left(1);
        }
        parts
    }

    /// Draws the times of a client's operations that belong to no conflict.
    fn draw_ordinary_turns(&self, round: &Round, span_ns: u64, client: usize) -> Vec<Turn> {
        if round.rate == 0.0 {
            return Vec::new();
        }

        let random = &mut round.seed(self.seed).stream(&format!("turns/{client}"));
        let mean_ns = self.layout.clients.len() as f64 / round.rate * 1e9;
        let mut turns = Vec::new();
        let mut at_ns = random.exponential(mean_ns);
        while at_ns <= span_ns as f64 {
            turns.push(Turn {
                at_ns: at_ns as u64,
                part: None,
            });
            at_ns += random.exponential(mean_ns);
        }
        turns
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use workloads::RunOptions;
    use workloads::fault::Fault;
    use workloads::options::Concurrency;

    use super::*;

    fn generate(seed: u64, node_count: usize, time_limit: f64) -> Plan {
        let options = RunOptions {
            workload: "lin-kv".to_owned(),
            node_count,
            concurrency: Concurrency::PerNode(8),
            rounds: Some(20),
            time_limit,
            ..RunOptions::default()
        };
        Plan::generate(Vec::new(), Seed(seed), options).expect("a plan")
    }

    /// Returns the client and the time of each competitor, for all conflicts of `plan`.
    fn list_competitors(plan: &Plan) -> Vec<Vec<(usize, u64)>> {
        let mut conflicts = BTreeMap::<Seed, Vec<_>>::new();
        for round in &plan.rounds {
            let agendas = plan.agendas(round).expect("a batch");
            for (client, turns) in agendas.iter().enumerate() {
                let node = plan.layout.clients[client].nodes[0];
                assert!(turns.is_empty() || !round.quiet_nodes.contains(&node));
                assert!(turns.iter().is_sorted_by_key(|turn| turn.at_ns));
                for turn in turns {
                    if let Some(part) = turn.part.filter(|part| part.competitor.is_some()) {
                        let competitors = conflicts.entry(part.seed).or_default();
                        competitors.push((client, turn.at_ns));
                    }
                }
            }
        }
        conflicts.into_values().collect()
    }

    #[test]
    fn competitors_meet_on_one_node_or_several_and_at_once_or_apart() {
        let mut kinds = BTreeSet::new();
        for conflict in list_competitors(&generate(1, 3, 3.0)) {
            let clients = BTreeSet::from_iter(conflict.iter().map(|(client, _)| client));
            let nodes = BTreeSet::from_iter(conflict.iter().map(|(client, _)| client % 3));
            let times = BTreeSet::from_iter(conflict.iter().map(|(_, at_ns)| at_ns));
            assert_eq!(clients.len(), conflict.len());
            kinds.insert((conflict.len(), nodes.len() == 1, times.len() == 1));
        }

        assert_eq!(kinds.len(), 8, "{kinds:?}");
        assert!(kinds.iter().all(|(size, ..)| [2, 3].contains(size)));
    }

    #[test]
    fn batches_are_valid_at_any_size_and_restart_nodes_at_once() {
        for seed in 0..20 {
            for (node_count, time_limit) in [(1, 0.001), (2, 3.0), (11, 1e6)] {
                let plan = generate(seed, node_count, time_limit);
                assert_eq!(plan.validate(), Ok(()));

                let mut crashes = plan.faults;
                crashes.retain(|fault| matches!(fault.fault, Fault::Kill | Fault::Power));
                assert!(crashes.iter().any(|fault| fault.duration_ms() <= 2));
            }
        }
    }
}
