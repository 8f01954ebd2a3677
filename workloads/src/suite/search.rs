//! Items with `rounds`, which search on several clusters.

use std::sync::Arc;

use super::{Item, ItemKind, RunItem, Seeds};
use crate::fault::Fault;
use crate::loader::scenarios::{resolve_scenario, scenario_of};
use crate::options::RunOptions;
use crate::random::Seed;
use crate::workload::Workload;
use crate::workload::scenario::{Cluster, Scenario};

const ID: &str = "search";
const ROUNDS: u32 = 20;

/// The size of the first cluster, whose failures are the most typical.
const PREFERRED_NODES: usize = 3;

/// Returns the item of a workload's default suite.
pub(super) fn item_for(workload: &Arc<Workload>) -> Option<Item> {
    let scenario = scenario_of(workload);
    let defaults = scenario.run_options();
    // A grade never guesses that a program must resend messages or keep its data. Any program meets
    // slow links and slow nodes.
    let mut nemesis = Vec::new();
    if !workload.states_faults() {
        nemesis = [&defaults.nemesis[..], &[Fault::Delay, Fault::Pause]].concat();
        nemesis.retain(|&fault| scenario.is_affected_by(fault, defaults.node_count));
        nemesis.sort_unstable();
        nemesis.dedup();
    }

    let options = RunOptions {
        rounds: Some(ROUNDS),
        time_limit: scenario.longest_round_s(&defaults),
        nemesis,
        ..defaults
    };
    if !scenario.has_rounds(&options) || workload.checks.iter().any(|check| check.name == ID) {
        return None;
    }

    let mut run = RunItem::new(options, Seeds::default());
    run.plan_search(&scenario, &|_| false);
    Some(Item {
        id: ID.to_owned(),
        title: "Rounds of competing requests and random faults".to_owned(),
        points: 10,
        program: None,
        visibility: None,
        kind: ItemKind::Run(Box::new(run)),
    })
}

impl RunItem {
    /// Chooses the clusters of an item with rounds, and a fixed seed for each. A grade never
    /// guesses a size: it takes those that the workload states.
    pub(super) fn plan_search(&mut self, scenario: &Scenario, is_given: &dyn Fn(&str) -> bool) {
        // A single node survives a crash only if it keeps its data, which the rules must ask for.
        let is_alone = self.options.node_count == 1 && scenario.has_only_workload();
        if is_alone && self.options.nemesis.is_empty() && !scenario.workload.states_faults() {
            self.options.nemesis.push(Fault::Pause);
        }

        let options = &self.options;
        let stated = scenario.stated_node_counts();
        let stated = stated.filter(|_| !is_given("node_count"));
        let mut sizes = Vec::from_iter(stated.into_iter().flatten().copied());
        sizes.retain(|&size| options.nemesis.is_empty() || scenario.keeps_faults(options, size));
        sizes.sort_unstable();

        let cluster = |node_count| Cluster {
            node_count,
            draws_clients: !is_given("concurrency"),
            explores: false,
        };
        let explored = Cluster {
            explores: true,
            ..cluster(sizes.first().copied())
        };

        // Starting a process costs as much as several rounds. The explored run has a single node if
        // that is allowed, and a size matters less where no majority decides.
        let largest = sizes.last().copied();
        let needs_every_size = !scenario.workload.requires_convergence();
        sizes.retain(|&size| {
            let is_between = size > PREFERRED_NODES && Some(size) < largest;
            Some(size) == largest || (size > 1 && (needs_every_size || !is_between))
        });
        sizes.sort_by_key(|size| size.abs_diff(PREFERRED_NODES));
        self.clusters = match sizes[..] {
            [] | [_] => vec![cluster(sizes.first().copied()); 2],
            _ => sizes.iter().map(|&size| cluster(Some(size))).collect(),
        };

        let run = scenario.search_options(options, explored);
        if options.explore.is_none() && run.client_count() > run.node_count {
            self.clusters.push(explored);
        }

        if !is_given("seeds") {
            self.seeds = Seeds::List((1..=self.clusters.len() as u64).map(Seed).collect());
        }
    }

    /// Returns the seed and the options of each run. `first` is the seed of the `grade` command.
    #[must_use]
    pub fn runs(&self, first: Seed) -> Vec<(Seed, RunOptions)> {
        let scenario = resolve_scenario(&self.options).ok();
        let mut clusters = self.clusters.iter().cycle();
        let mut next_options = || match scenario.zip(clusters.next()) {
            Some((scenario, &cluster)) => scenario.search_options(&self.options, cluster),
            None => self.options.clone(),
        };
        let seeds = self.seeds.expand(first).into_iter();
        seeds.map(|seed| (seed, next_options())).collect()
    }
}
