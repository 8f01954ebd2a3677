//! The controls that a campaign has unless it names its own: for each workload the reference node,
//! and a node of the zoo that needs no fault to fail.

use checker::Verdict;

use super::plan::{Cell, Subject};
use crate::options::RunOptions;
use crate::registry::{workload_by_name, workload_of};
use crate::workload::{Bug, Workload};

/// Number of runs of a control that must fail in one of them, and of one that must fail in none.
const FAILING_RUNS: u32 = 5;
const PASSING_RUNS: u32 = 3;

/// A reference node as a program.
pub(super) fn reference(node: &str, bug: Option<&str>) -> Subject {
    let args = ["node", node]
        .into_iter()
        .chain(bug.into_iter().flat_map(|bug| ["--bug", bug]));
    Subject {
        name: bug.unwrap_or("reference").to_owned(),
        bin: "splitbrain".to_owned(),
        args: args.map(str::to_owned).collect(),
        workloads: Vec::new(),
        max_failure_rate: None,
    }
}

/// The bugs of reference nodes that a workload lists.
pub(super) fn zoo(options: &RunOptions) -> impl Iterator<Item = &'static Bug> + use<> {
    let bugs = workload_of(options).map_or(&[][..], |workload| &workload.bugs);
    bugs.iter()
        .filter(|bug| workload_by_name(bug.node).is_ok_and(|own| own.bugs.contains(bug)))
}

/// The control for runs with these options. A workload without a reference node has that of
/// `echo`, which still shows that this machine tells right from wrong.
pub(super) fn usual(given: &RunOptions, must: Verdict) -> Option<Cell> {
    let echo = &workload_by_name("echo").ok()?.options;
    // No program is valid by transactions as long as cycles are not looked for.
    let given = match workload_of(given).is_ok_and(Workload::is_transactional) {
        true => echo,
        false => given,
    };
    let bug = zoo(given)
        .chain(zoo(echo))
        .find(|bug| bug.nemesis.is_empty())?;
    let mut options = match (&bug.fails, &given.workload_text) {
        // Demands on speed are about the programs of the campaign.
        (None, None) => RunOptions {
            availability: None,
            max_msgs_per_op: None,
            max_latency_median: None,
            max_latency_max: None,
            without: Vec::new(),
            lenient: false,
            ..given.clone()
        },
        // The programs of exercises promise nothing beyond their own options.
        _ => workload_by_name(bug.node).ok()?.options.clone(),
    };
    let must_fail = must == Verdict::Invalid;
    if must_fail {
        options.node_count = options.node_count.max(bug.node_count);
    }
    Some(Cell {
        program: reference(bug.node, must_fail.then_some(bug.name)),
        options,
        variant: String::new(),
        control: Some(must),
        swarms: bug.fails.is_none(),
        planned: if must_fail {
            FAILING_RUNS
        } else {
            PASSING_RUNS
        },
    })
}
