//! Tests the shrinker against an oracle that knows the cause of the failure.

use engine::plan::PlannedFault;
use proptest::prelude::*;
use workloads::RunOptions;
use workloads::fault::Fault;
use workloads::options::LatencyDist;
use workloads::random::Seed;

use super::*;

/// The minimal conditions under which a plan fails.
#[derive(Debug, Clone)]
struct FailureOracle {
    /// The required faults, identified by kind and start time in nanoseconds.
    faults: Vec<(Fault, u64)>,
    operations: Vec<OperationId>,
    nodes: usize,
    time_ms: u64,
    latency: bool,
}

/// Returns the time at which an operation is issued, in milliseconds.
fn issue_time_ms((client, number): OperationId) -> u64 {
    number * 200 + client as u64 * 10
}

/// Returns the operations that a run of `plan` would issue.
fn issued_operations(plan: &Plan) -> Vec<OperationId> {
    let limit_ms = (plan.options.time_limit * 1000.0).round() as u64;
    let mut operations = Vec::new();
    for client in 0..plan.options.client_count() {
        for number in 0.. {
            if issue_time_ms((client, number)) >= limit_ms {
                break;
            }
            if !plan.omitted_ops.contains(client, number) {
                operations.push((client, number));
            }
        }
    }
    operations
}

impl FailureOracle {
    fn fails(&self, plan: &Plan) -> bool {
        let operations = issued_operations(plan);
        let faults: Vec<_> = plan.faults.iter().map(fault_key).collect();
        self.faults.iter().all(|fault| faults.contains(fault))
            && self.operations.iter().all(|op| operations.contains(op))
            && plan.layout.ids.len() >= self.nodes
            && plan.options.time_limit * 1000.0 >= self.time_ms as f64
            && (!self.latency || plan.options.latency.is_some())
    }
}

fn plan(seed: u64) -> Plan {
    let options = RunOptions {
        workload: "echo".to_owned(),
        node_count: 5,
        time_limit: 20.0,
        latency: Some(20.0),
        latency_dist: LatencyDist::Exponential,
        loss: 0.05,
        nemesis: vec![Fault::Partition, Fault::Kill, Fault::Pause],
        nemesis_interval: 2.0,
        explore: Some(8),
        ..RunOptions::default()
    };
    Plan::generate(vec!["./node".to_owned()], Seed(seed), options).expect("a plan")
}

fn shrink(plan: &Plan, oracle: &FailureOracle) -> Shrinker {
    let mut shrinker = Shrinker::new(plan.clone(), trace(issued_operations(plan)));
    let is_complete = shrinker.shrink(&mut |candidate, state| {
        assert!(state.run_count() < 2000, "shrinking does not terminate");
        Some(if oracle.fails(candidate) {
            Ok(trace(issued_operations(candidate)))
        } else {
            Err(Miss::Passed)
        })
    });
    assert!(is_complete);
    shrinker
}

fn fault_key(fault: &PlannedFault) -> (Fault, u64) {
    (fault.fault, fault.begin_ns)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(16))]
    #[test]
    fn shrinks_to_minimal_cause(
        seed in 0..1000u64,
        picks in prop::collection::vec(any::<prop::sample::Index>(), 0..3),
        operations in prop::collection::btree_set((0..5usize, 0..80u64), 0..4),
        nodes in 1..=5usize,
        time_ms in 1..20_000u64,
        latency in any::<bool>(),
    ) {
        let plan = plan(seed);
        let mut faults: Vec<_> = picks
            .iter()
            .map(|pick| fault_key(pick.get(&plan.faults)))
            .collect();
        faults.sort_unstable();
        faults.dedup();
        let operations = operations.into_iter().collect();
        let oracle = FailureOracle { faults, operations, nodes, time_ms, latency };

        let shrinker = shrink(&plan, &oracle);
        let best = shrinker.best();
        prop_assert!(oracle.fails(best));

        let mut remaining_faults: Vec<_> = best.faults.iter().map(fault_key).collect();
        remaining_faults.sort_unstable();
        prop_assert_eq!(&remaining_faults, &oracle.faults);
        prop_assert_eq!(&issued_operations(best), &oracle.operations);

        let last_client = oracle.operations.iter().map(|(client, _)| *client).max();
        let last_faulty_node = best.faults.iter().flat_map(|fault| fault.action.nodes()).max();
        let min_nodes = nodes.max(last_client.map_or(1, |client| client + 1));
        let max_nodes = min_nodes.max(last_faulty_node.map_or(1, |node| node + 1));
        prop_assert!(best.layout.ids.len() >= min_nodes);
        prop_assert!(best.layout.ids.len() <= max_nodes);

        prop_assert_eq!(best.options.loss, 0.0);
        prop_assert_eq!(best.options.latency.is_some(), latency);
        prop_assert_eq!(best.options.explore, None);
        prop_assert!(best.faults.iter().all(|fault| fault.duration_ms() <= 1));
        prop_assert!(shrinker.run_count() < 300, "{} runs", shrinker.run_count());
    }
}

/// Each fault keeps the clients from issuing some operations.
#[test]
fn removing_faults_never_adds_operations() {
    let issued = |plan: &Plan| {
        let limit = 400 / (plan.faults.len() as u64 + 1);
        let mut operations = issued_operations(plan);
        operations.retain(|(_, number)| *number < limit);
        operations
    };

    let plan = plan(7);
    let mut shrinker = Shrinker::new(plan.clone(), trace(issued(&plan)));
    shrinker.shrink(&mut |candidate, state| {
        assert!(issued(state.best()).len() <= issued(&plan).len());
        if candidate.options.time_limit < 20.0 || candidate.layout.ids.len() < 5 {
            Some(Err(Miss::Passed))
        } else {
            Some(Ok(trace(issued(candidate))))
        }
    });
    assert_eq!(shrinker.best().faults.len(), 0);
}

#[test]
fn summaries_list_every_reduction() {
    let plan = plan(7);
    let oracle = FailureOracle {
        faults: vec![fault_key(&plan.faults[2])],
        operations: vec![(0, 3), (1, 17)],
        nodes: 2,
        time_ms: 0,
        latency: false,
    };
    let shrinker = shrink(&plan, &oracle);

    let (from, to) = shrinker.sizes();
    let mut text = format!("{from} to {to} in {} runs\n", shrinker.run_count());
    for row in shrinker.step_summaries() {
        text.push_str(&format!(
            "{}: {} > {}, {} runs\n",
            row.step, row.from, row.to, row.runs
        ));
    }
    insta::assert_snapshot!(text, @"
    500 operations, 15 faults, 5 nodes, 20 s to 2 operations, 1 fault, 2 nodes, 3.523 s in 62 runs
    faults: 15 > 1, 9 runs
    nodes: 5 > 2, 4 runs
    thread switches: 0 > fair schedule, 1 runs
    operations: 500 > 2, 32 runs
    network: 20 ms exponential, 5% lost > default, 1 runs
    time: 20 s > 3.523 s, 14 runs
    fault duration: 26.632 s > 0.001 s, 1 runs
    ");
}

#[test]
fn unconditional_failure_shrinks_in_few_runs() {
    let oracle = FailureOracle {
        faults: vec![],
        operations: vec![],
        nodes: 1,
        time_ms: 0,
        latency: false,
    };
    let shrinker = shrink(&plan(1), &oracle);
    let (_, smallest) = shrinker.sizes();
    insta::assert_snapshot!(
        smallest.to_string(),
        @"no operations, no faults, 1 node, 0.01 s"
    );
    assert_eq!(shrinker.run_count(), 7);
}

#[test]
fn faults_are_tested_even_after_the_budget_is_spent() {
    let cases = [
        (Ok(RunTrace::default()), Some(FaultFreeOutcome::SameFailure)),
        (Err(Miss::Passed), Some(FaultFreeOutcome::Passes)),
        (
            Err(Miss::OtherFailure),
            Some(FaultFreeOutcome::OtherFailure),
        ),
        (Err(Miss::Undecided), None),
    ];
    for (outcome, expected) in cases {
        let mut shrinker = Shrinker::new(plan(7), RunTrace::default());
        assert!(!shrinker.shrink(&mut |_, _| None));

        let actual = shrinker.test_without_faults(&mut |candidate, _| {
            assert!(!candidate.has_faults());
            Some(outcome.clone())
        });

        assert_eq!(actual, expected);
    }
}

pub(super) fn trace(ids: Vec<OperationId>) -> RunTrace {
    let to_op = |id| IssuedOp {
        id,
        ..IssuedOp::default()
    };
    RunTrace {
        operations: ids.into_iter().map(to_op).collect(),
        ..RunTrace::default()
    }
}
