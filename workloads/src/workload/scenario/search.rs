//! The runs of a search, which have rounds. Each has its own cluster, as far as the rules allow.

use super::Scenario;
use super::ignored_options::option_keys;
use crate::options::{Concurrency, RunOptions};

/// The size of the cluster for which `rounds` and `recovery` are meant. Larger ones get fewer
/// rounds, because their traffic grows with the links, and more time, because news takes more hops.
const NOMINAL_NODES: usize = 3;
const MIN_ROUNDS: u32 = 2;

/// The longest round. An ending may need a backlog, but conflicts last only for a few timeouts.
const LONGEST_ENDING_S: f64 = 30.0;
const LONGEST_BATCH_S: f64 = 3.0;

/// The clients that keep many conflicts in flight, if each has an object of its own.
const BATCH_CLIENTS: usize = 60;
/// The clients that let requests meet on one node, in any other run.
const CLIENTS: usize = 4;

/// Idle time is expensive under exploration, so such a run has fewer and shorter rounds. Its longer
/// recovery lets the final reads start early.
const EXPLORE: u32 = 4;
const EXPLORED_ROUNDS_DIVISOR: u32 = 3;
const EXPLORED_TIME_LIMIT_S: f64 = 0.5;
const EXPLORED_RECOVERY_S: f64 = 20.0;

/// What distinguishes one run of a search from the others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Cluster {
    /// The number of nodes, unless the user has chosen it.
    pub(crate) node_count: Option<usize>,
    /// Whether the search may choose the number of clients.
    pub(crate) draws_clients: bool,
    /// Whether the search adds exploration.
    pub(crate) explores: bool,
}

impl Scenario {
    /// Returns the numbers of nodes that the workload requires its programs to support. A scenario
    /// that has more than a workload keeps its own.
    pub(crate) fn stated_node_counts(&self) -> Option<&[usize]> {
        let node_counts = self.workload.node_counts.as_deref();
        node_counts.filter(|_| self.has_only_workload())
    }

    /// Returns whether the nodes are interchangeable, as far as the user's workload file shows.
    pub(crate) fn has_anonymous_nodes(&self) -> bool {
        let is_node_id = |word: &str| {
            let number = word.strip_prefix('n');
            number.is_some_and(|number| number.parse::<usize>().is_ok())
        };
        let mut words = self.workload.text.split(|c: char| !c.is_alphanumeric());
        let is_known = self.workload.base.is_none() && self.workload.programs().next().is_none();
        self.has_only_workload() && is_known && !words.any(is_node_id)
    }

    /// Returns whether the scenario adds no process, client or check to its workload.
    pub(crate) fn has_only_workload(&self) -> bool {
        self.needs_bin() && !self.has_network() && self.clients.is_empty() && self.checks.is_empty()
    }

    /// Returns whether the rules allow any number of clients. A task that states its number may
    /// depend on it, such as on one client for each node.
    fn accepts_more_clients(&self) -> bool {
        let workload = &self.workload;
        let is_stated = || {
            option_keys(&workload.text)
                .iter()
                .any(|key| key == "concurrency")
        };
        let is_free = workload.is_from_maelstrom() || workload.custom_generator.is_some();
        self.has_only_workload()
            && workload.simulated_nodes().is_empty()
            && (is_free || !is_stated())
    }

    /// Returns whether a round can have many conflicts in flight, each for an object of its own.
    pub(crate) fn has_large_batches(&self, options: &RunOptions) -> bool {
        let workload = &self.workload;
        let has_fresh_objects = workload.custom_generator.is_some()
            || workload
                .operations
                .has_fresh_objects(&workload.rule_groups(), options);
        has_fresh_objects && !workload.requires_convergence()
    }

    /// Returns a suitable length for the longest round of a search, in seconds.
    pub(crate) fn longest_round_s(&self, options: &RunOptions) -> f64 {
        if options.max_idle.is_some() {
            options.time_limit / 2.0
        } else if self.workload.requires_convergence() {
            LONGEST_ENDING_S
        } else if self.has_large_batches(options) {
            LONGEST_BATCH_S
        } else {
            // Rules about time may need as long as the workload's own runs.
            self.options.time_limit.min(LONGEST_ENDING_S)
        }
    }

    /// Adapts `options`, which have rounds, to `cluster`.
    pub(crate) fn search_options(&self, options: &RunOptions, cluster: Cluster) -> RunOptions {
        let mut run = options.clone();
        if let Some(count) = cluster.node_count {
            run.node_count = count;
            run.nemesis
                .retain(|&fault| self.is_affected_by(fault, count));

            let growth = (count as f64 / NOMINAL_NODES as f64).max(1.0);
            run.recovery = (run.recovery * growth).ceil();
            run.rounds = divide_rounds(run.rounds, growth * growth);
        }

        if cluster.draws_clients && self.accepts_more_clients() {
            let total = if self.has_large_batches(&run) {
                BATCH_CLIENTS
            } else {
                CLIENTS
            };
            let least = if cluster.explores { CLIENTS } else { 1 };
            run.concurrency = Concurrency::PerNode(total.div_ceil(run.node_count).max(least));
        }

        if cluster.explores {
            run.explore = run.explore.or(Some(EXPLORE));
            run.rounds = divide_rounds(run.rounds, EXPLORED_ROUNDS_DIVISOR.into());
            run.time_limit = run.time_limit.min(EXPLORED_TIME_LIMIT_S);
            run.recovery = run.recovery.max(EXPLORED_RECOVERY_S);
        }
        run
    }

    /// Returns whether rounds on `node_count` nodes would inject only faults that `options` list.
    /// Without any, they draw those of the workload.
    pub(crate) fn keeps_faults(&self, options: &RunOptions, node_count: usize) -> bool {
        let mut faults = options.nemesis.iter();
        faults.any(|&fault| self.is_affected_by(fault, node_count))
            || self.default_faults(node_count).is_empty()
    }
}

fn divide_rounds(rounds: Option<u32>, divisor: f64) -> Option<u32> {
    rounds.map(|count| {
        ((f64::from(count) / divisor) as u32)
            .max(MIN_ROUNDS)
            .min(count)
    })
}
