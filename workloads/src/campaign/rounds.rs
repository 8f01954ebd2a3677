//! Turns a part of the drawn runs into runs with rounds.

use super::plan::MatrixCell;
use super::swarm;
use crate::loader::scenarios::resolve_scenario;
use crate::options::{NemesisTarget, RunOptions};
use crate::random::{RandomStream, Seed};
use crate::workload::scenario::{Cluster, Scenario};

/// The rounds of a run. Starting the nodes costs about as much as five of them.
const ROUNDS: u32 = 30;
/// The batches of a run that should cost no more than one with a steady load.
const FEW_BATCHES: u32 = 6;

/// The range of the longest round, as a multiple of the usual one.
const LENGTH_FACTORS: (f64, f64) = (0.25, 1.5);

/// The size that is also tried for a smaller workload that states none, and names no node. Its
/// majority needs more than one peer.
const USUAL_NODE_COUNT: usize = 5;

/// The options that decide the load or the times of faults, which rounds would draw instead.
const SHAPE_KEYS: [&str; 5] = [
    "rounds",
    "rate",
    "nemesis_interval",
    "nemesis_duration",
    "nemesis_after",
];

impl MatrixCell {
    /// Returns `drawn` with rounds, unless this run keeps its steady load, or the user has ruled
    /// them out.
    pub(super) fn with_rounds(&self, seed: Seed, drawn: RunOptions) -> RunOptions {
        let scenario = resolve_scenario(&self.options).expect("the campaign has loaded it");
        let random = &mut seed.stream("swarm/rounds");
        let usual_s = scenario.longest_round_s(&drawn);
        let (min, max) = LENGTH_FACTORS;
        let time_limit = swarm::log_uniform(random, min * usual_s, max * usual_s);

        // A short round may be over before the message that an aimed fault waits for.
        let mut nemesis_target = vec![NemesisTarget::Node];
        nemesis_target.extend(swarm::draw_group_target(seed));
        // Each round draws its own subset. A few runs omit some faults altogether, in case one of
        // them fails every run and hides the others.
        let nemesis = if random.random_ratio(1, 4) {
            &drawn.nemesis
        } else {
            &self.options.nemesis
        };
        let shaped = RunOptions {
            nemesis: nemesis.clone(),
            rounds: Some(
                if has_server_batches(scenario) || prefers_steady_load(scenario) {
                    FEW_BATCHES
                } else {
                    ROUNDS
                },
            ),
            time_limit: time_limit * self.timing.time_scale(),
            nemesis_target,
            nemesis_delay: None,
            ..drawn.clone()
        };

        let cluster = Cluster {
            node_count: self.draw_node_count(scenario, random),
            draws_clients: true,
            explores: drawn.explore.is_some(),
        };
        let node_count = cluster.node_count.unwrap_or(drawn.node_count);
        let is_allowed = !SHAPE_KEYS.iter().any(|key| self.is_fixed(key))
            && scenario.keeps_faults(&shaped, node_count);
        let shaped = scenario.search_options(&shaped, cluster);
        let shaped = drawn.clone().overriding(&shaped, &|key| self.is_fixed(key));

        let is_drawn = random.random_bool(share_of_rounds(scenario, &drawn));
        if is_drawn && is_allowed && scenario.has_rounds(&shaped) {
            scenario.without_ignored_options(&shaped)
        } else {
            drawn
        }
    }

    /// Draws the number of nodes, unless it must stay. Clusters of three to five find the most.
    fn draw_node_count(&self, scenario: &Scenario, random: &mut RandomStream) -> Option<usize> {
        let own = self.options.node_count;
        let mut counts = match scenario.stated_node_counts() {
            _ if self.is_fixed("node_count") => return None,
            Some(counts) => counts.to_vec(),
            None if (2..USUAL_NODE_COUNT).contains(&own) && scenario.has_anonymous_nodes() => {
                vec![own, own, USUAL_NODE_COUNT]
            }
            None => return None,
        };
        counts.retain(|&count| count > 1 || !self.has_own_faults());

        let first = *random.choose(&counts)?;
        let second = *random.choose(&counts)?;
        Some(if (3..=5).contains(&first) {
            first
        } else {
            second
        })
    }
}

/// Returns whether the nodes are servers, and their rounds test no convergence of replicas.
fn has_server_batches(scenario: &Scenario) -> bool {
    let has_replicas = scenario.options.node_count > 1 && scenario.workload.requires_convergence();
    scenario.has_network() && !has_replicas
}

/// Returns whether runs without rounds find the most. They draw their load too, and aim their
/// faults at leaders and messages.
fn prefers_steady_load(scenario: &Scenario) -> bool {
    let workload = &scenario.workload;
    swarm::accepts_any_load(scenario)
        && !workload.requires_convergence()
        && !workload.is_transactional()
}

/// Returns the probability that a run with these options gets rounds.
fn share_of_rounds(scenario: &Scenario, drawn: &RunOptions) -> f64 {
    let workload = &scenario.workload;
    if scenario.has_network() && drawn.explore.is_some() {
        // Exploration makes the idle time of servers expensive.
        0.0
    } else if has_server_batches(scenario) {
        0.25
    } else if drawn.explore.is_some() || workload.is_transactional() {
        // Races and anomalies of isolation also need steady contention.
        0.5
    } else if workload.requires_convergence() {
        1.0
    } else if prefers_steady_load(scenario) {
        0.1
    } else if scenario.has_large_batches(drawn) {
        0.8
    } else {
        0.5
    }
}
