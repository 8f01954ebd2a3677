//! The shrinking steps, each of which reduces one part of a plan.

use std::collections::BTreeSet;

use checker::{Budget, delta_debug};
use engine::plan::{Plan, PlannedFault};
use strum::VariantArray;
use workloads::options::Liveness;
use workloads::resolve_scenario;

use super::size::PlanSize;
use super::{OperationId, RunTrace};

/// One way to reduce a plan. A thorough search tries the steps in the order of declaration.
///
/// The big steps come first, because each costs only a few runs. Nodes precede operations, because
/// almost any subset of nodes reproduces the failure while many operations remain. Removing single
/// operations takes the most runs, so it starts from the shortest main phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray)]
pub enum ShrinkStep {
    /// Keeps only the round that has failed, or else as few as possible.
    Rounds,
    /// Keeps only the few faults that the report of a server points to.
    Suspects,
    /// Removes all faults at once.
    AllFaults,
    /// Removes nodes.
    Nodes,
    /// Turns exploration off, or else the lateness of threads.
    FairSchedule,
    /// Keeps only the operations of the anomaly.
    Witness,
    /// Keeps only the first operation of one function, if the anomaly has none.
    SingleOperation,
    /// Removes the operations after the last one of the anomaly.
    Prefix,
    /// Keeps only the first few operations, or the last few, whose loss no later one can repair.
    Ends,
    /// Keeps only the operations on the keys of the anomaly.
    Keys,
    /// Does the same with a script of their requests. A generator that depends on responses would
    /// send other requests if any is omitted.
    Script,
    /// Removes all operations of one function, except those of the anomaly.
    Functions,
    /// Removes all random faults of one kind.
    FaultKinds,
    /// Removes single faults.
    Faults,
    /// Makes the network reliable, or its latency simple.
    Network,
    /// Shortens the main phase.
    TimeLimit,
    /// Removes single operations.
    Operations,
    /// Shortens the faults.
    FaultDurations,
    /// Removes single thread switches.
    Switches,
}

impl ShrinkStep {
    /// Returns the name of the part of a plan that this step reduces.
    pub(super) fn part(self) -> &'static str {
        match self {
            Self::Suspects | Self::AllFaults | Self::FaultKinds | Self::Faults => "faults",
            Self::Rounds => "rounds",
            Self::Nodes => "nodes",
            Self::FairSchedule | Self::Switches => "thread switches",
            Self::Witness
            | Self::SingleOperation
            | Self::Prefix
            | Self::Ends
            | Self::Keys
            | Self::Script
            | Self::Functions
            | Self::Operations => "operations",
            Self::Network => "network",
            Self::TimeLimit => "time",
            Self::FaultDurations => "fault duration",
        }
    }

    /// Formats the size of this step's part of `plan`.
    pub(super) fn format_size(self, plan: &Plan, trace: &RunTrace) -> String {
        let size = PlanSize::new(plan, trace.operations.len());
        match self {
            Self::Suspects | Self::AllFaults | Self::FaultKinds | Self::Faults => {
                size.faults.to_string()
            }
            Self::Rounds => plan.rounds.len().max(1).to_string(),
            Self::Nodes => size.nodes.to_string(),
            Self::TimeLimit => size.format_time_limit(),
            Self::Witness
            | Self::SingleOperation
            | Self::Prefix
            | Self::Ends
            | Self::Keys
            | Self::Script
            | Self::Functions
            | Self::Operations => size.operations.to_string(),
            Self::FaultDurations => super::size::format_fault_duration(plan),
            Self::Network => super::size::describe_network(plan),
            Self::FairSchedule | Self::Switches => {
                match (plan.options.explore, trace.switches.len()) {
                    (None, 0) => "fair schedule".to_owned(),
                    (_, count) => count.to_string(),
                }
            }
        }
    }
}

/// Minimum duration of the main phase. A shorter run would not be easier to understand.
const MIN_TIME_LIMIT_MS: u64 = 10;
/// The number of equal units by which the time limit is reduced.
const TIME_LIMIT_PARTS: u64 = 16;
/// The number of equal units by which the duration of a fault is reduced.
const FAULT_DURATION_PARTS: u64 = 4;

/// The schedules with which a round is tried alone. Even ones also draw other losses.
const ROUND_VARIATIONS: [u32; 4] = [0, 2, 4, 6];
/// The numbers of first and of last operations that are tried alone.
const END_LENGTHS: [usize; 3] = [2, 8, 32];
/// Up to this many operations, bisection is cheap, and tends to find an earlier failure.
const MAX_BISECTED_OPS: usize = 128;

/// Simplifications of the network, starting with the most aggressive.
const NETWORK_REDUCTIONS: &[fn(&Plan) -> Plan] = &[
    |plan| plan.with_default_latency().with_reliable_network(),
    Plan::with_reliable_network,
    Plan::without_duplicates,
    Plan::with_default_latency,
    Plan::with_constant_latency,
];

/// A callback that applies an edit to the best plan so far. If the edited plan still fails, it
/// becomes the best plan and the callback returns true.
type TryEdit<'a> = &'a mut dyn FnMut(&dyn Fn(&Plan) -> Plan) -> bool;

impl ShrinkStep {
    /// Minimizes this step's part of the plan, testing each candidate with `fails`.
    pub(super) fn reduce(self, plan: &Plan, trace: &RunTrace, fails: TryEdit<'_>) {
        match self {
            Self::Rounds => shrink_rounds(plan, trace, fails),
            Self::Suspects => keep_suspects(plan, trace, fails),
            Self::AllFaults => {
                fails(&Plan::without_faults);
            }
            Self::Nodes => shrink_nodes(plan, fails),
            Self::FairSchedule if plan.options.explore.is_none() && !trace.switches.is_empty() => {
                fails(&|plan| plan.with_switches(&[]));
            }
            Self::FairSchedule => {
                fails(&Plan::with_fair_schedule);
            }
            Self::Witness => keep_only(&trace.select(|op| op.is_witness), trace, fails),
            Self::SingleOperation => keep_single_operation(trace, fails),
            Self::Prefix => keep_only(&trace.up_to_witness(), trace, fails),
            Self::Ends => keep_one_end(plan, trace, fails),
            Self::Keys => keep_only(&trace.select(|op| op.has_witness_key), trace, fails),
            // The times of a script count from the start of a single round.
            Self::Script if !plan.rounds.is_empty() => {}
            Self::Script => {
                if let Some(script) = trace.script_of_witness_keys() {
                    fails(&|plan| plan.with_script(script.clone()));
                }
            }
            Self::Functions => remove_functions(trace, fails),
            Self::FaultKinds => shrink_list(&plan.options.nemesis, |kinds| {
                fails(&|plan| plan.with_fault_kinds(kinds))
            }),
            Self::Faults => shrink_faults(plan, trace, fails),
            // Tests take as long as they need.
            Self::TimeLimit if plan.layout.is_driven_by_tests() => {}
            Self::TimeLimit => {
                let limit_ms = (plan.options.time_limit * 1000.0).ceil() as u64;
                shrink_number(MIN_TIME_LIMIT_MS, limit_ms, TIME_LIMIT_PARTS, |limit_ms| {
                    fails(&|plan| plan.with_time_limit_ms(limit_ms))
                });
            }
            Self::Operations => shrink_operations(trace, fails),
            Self::FaultDurations => {
                for (index, fault) in plan.faults.iter().enumerate() {
                    shrink_number(1, fault.duration_ms(), FAULT_DURATION_PARTS, |length_ms| {
                        fails(&|plan| plan.with_max_fault_duration_ms(index, length_ms))
                    });
                }
            }
            Self::Network => {
                for edit in NETWORK_REDUCTIONS {
                    fails(edit);
                }
            }
            Self::Switches if plan.options.explore.is_none() && trace.switches.is_empty() => {}
            Self::Switches => shrink_list(&trace.switches, |switches| {
                fails(&|plan| plan.with_switches(switches))
            }),
        }
    }
}

/// Tries the last round alone. Its nodes start with other timers than in the middle of a run, so
/// the failure may need another schedule. It may also need the data of earlier rounds.
fn shrink_rounds(plan: &Plan, trace: &RunTrace, fails: TryEdit<'_>) {
    let started = &plan.rounds[..trace.rounds.min(plan.rounds.len())];
    let Some((last, earlier)) = started.split_last() else {
        return;
    };

    let last = std::slice::from_ref(last);
    for variation in ROUND_VARIATIONS {
        if fails(&|plan| plan.with_rounds(last).nearby(variation)) {
            return;
        }
    }
    if fails(&|plan| plan.with_rounds(started)) {
        shrink_list(earlier, |kept| {
            fails(&|plan| plan.with_rounds(&[kept, last].concat()))
        });
    }
}

/// Tries the most likely fault alone, and then twice as many each time.
fn keep_suspects(plan: &Plan, trace: &RunTrace, fails: TryEdit<'_>) {
    let mut count = 1;
    while count <= trace.suspects.len() && 2 * count <= plan.faults.len() {
        let kept = BTreeSet::from_iter(&trace.suspects[..count]);
        let faults = Vec::from_iter(kept.into_iter().map(|&index| plan.faults[index].clone()));
        if fails(&|plan| plan.with_faults(faults.clone())) {
            return;
        }
        count *= 2;
    }
}

/// Tries the first operation of each function alone.
fn keep_single_operation(trace: &RunTrace, fails: TryEdit<'_>) {
    if trace.operations.len() < 2 || trace.operations.iter().any(|op| op.is_witness) {
        return;
    }

    let mut functions = BTreeSet::new();
    for op in &trace.operations {
        let is_first = functions.insert(&op.f);
        if is_first && fails(&|plan| plan.with_operations(&[op.id])) {
            return;
        }
    }
}

/// Tries ever longer prefixes and suffixes of a drawn round, or of a long run whose anomaly has
/// only final reads to point to.
fn keep_one_end(plan: &Plan, trace: &RunTrace, fails: TryEdit<'_>) {
    let has_rounds = !plan.rounds.is_empty();
    let is_short = trace.operations.len() <= MAX_BISECTED_OPS;
    let has_witness = trace.operations.iter().any(|op| op.is_witness);
    if !has_rounds && (is_short || has_witness) {
        return;
    }

    let has_keys = trace.operations.iter().any(|op| op.has_witness_key);
    let all = trace.select(|op| op.has_witness_key || !has_keys);
    // Fewer operations meet other random losses, so one attempt says little.
    let variations: &[u32] = if has_rounds { &ROUND_VARIATIONS } else { &[0] };
    for length in END_LENGTHS {
        if 2 * length > all.len() || fails(&|plan| plan.with_operations(&all[..length])) {
            return;
        }
        let last = &all[all.len() - length..];
        for &variation in variations {
            if fails(&|plan| plan.with_operations(last).nearby(variation)) {
                return;
            }
        }
    }
}

/// Tries the smallest clusters first, because they are the cheapest.
fn shrink_nodes(plan: &Plan, fails: TryEdit<'_>) {
    let count = plan.options.node_count;
    let counts = BTreeSet::from([1, 2, 3, count / 2, count.saturating_sub(1)]);
    for &smaller in counts.range(min_node_count(plan).min(count)..count) {
        if fails(&|plan| plan.with_node_count(smaller)) {
            return;
        }
    }
}

/// Returns the number of nodes that `plan` must keep.
fn min_node_count(plan: &Plan) -> usize {
    let ids = &plan.layout.ids;
    let Ok(scenario) = resolve_scenario(&plan.options) else {
        return ids.len();
    };
    // A script may count on its nodes, and would then fail a correct program without them.
    if scenario.workload.has_script() {
        return ids.len();
    }
    // The nodes that stay broken must remain a minority.
    let needs_majority = plan.options.liveness == Some(Liveness::Majority);
    let Some(text) = &scenario.text else {
        return if needs_majority { ids.len() } else { 1 };
    };
    if needs_majority || scenario.has_network() || !scenario.checks.is_empty() {
        return ids.len();
    }

    // A request or a fault that names a node makes no sense without it.
    let last_named = ids.iter().rposition(|id| text.contains(id.as_str()));
    last_named.map_or(1, |index| index + 1)
}

fn keep_only(kept: &[OperationId], trace: &RunTrace, fails: TryEdit<'_>) {
    if !kept.is_empty() && kept.len() < trace.operations.len() {
        fails(&|plan| plan.with_operations(kept));
    }
}

fn remove_functions(trace: &RunTrace, fails: TryEdit<'_>) {
    let others = trace.operations.iter().filter(|op| !op.is_witness);
    let functions = BTreeSet::from_iter(others.map(|op| &op.f));
    if functions.len() < 2 {
        return;
    }

    let mut removed = BTreeSet::new();
    for function in functions {
        removed.insert(function);
        let kept = trace.select(|op| op.is_witness || !removed.contains(&op.f));
        if !fails(&|plan| plan.with_operations(&kept)) {
            removed.remove(function);
        }
    }
}

/// Removes operations outside the witness first, because few runs fail without the others.
fn shrink_operations(trace: &RunTrace, fails: TryEdit<'_>) {
    let mut fails_with = |kept: &[OperationId]| fails(&|plan| plan.with_operations(kept));
    let witness = trace.select(|op| op.is_witness);
    let others = trace.select(|op| !op.is_witness);

    let others = delta_debug(others, &Budget::DEFAULT, |kept| {
        fails_with(&[&witness, kept].concat())
    });
    shrink_list(&witness, |kept| fails_with(&[kept, &others].concat()));
}

/// Removes the faults that never started in one attempt, and then as many others as possible.
fn shrink_faults(plan: &Plan, trace: &RunTrace, fails: TryEdit<'_>) {
    let mut fails_with = |faults: &[PlannedFault]| fails(&|plan| plan.with_faults(faults.to_vec()));

    let mut started = Vec::new();
    for (index, fault) in plan.faults.iter().enumerate() {
        if !trace.idle_faults.contains(&index) {
            started.push(fault.clone());
        }
    }
    let are_enough = fails_with(&started);
    shrink_list(if are_enough { &started } else { &plan.faults }, fails_with);
}

fn shrink_list<T: Clone>(items: &[T], fails: impl FnMut(&[T]) -> bool) {
    delta_debug(items.to_vec(), &Budget::DEFAULT, fails);
}

/// Shrinks `number` toward `floor` by delta debugging. The difference between them is divided into
/// at most `parts` equal units, which are removed for as long as `fails` returns true.
fn shrink_number(floor: u64, number: u64, parts: u64, mut fails: impl FnMut(u64) -> bool) {
    let excess = number.saturating_sub(floor);
    let parts = parts.min(excess);
    let units = vec![(); parts as usize];
    shrink_list(&units, |kept_units| {
        fails(floor + excess * kept_units.len() as u64 / parts)
    });
}
