//! Tests the shrinker against an oracle that knows the cause of the failure.

use proptest::prelude::*;
use workloads::RunOptions;
use workloads::fault::Fault;
use workloads::options::LatencyDist;
use workloads::random::Seed;

use super::*;
use crate::plan::PlannedFault;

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
    let all = (0..plan.options.client_count()).flat_map(|client| {
        (0..)
            .map(move |n| (client, n))
            .take_while(move |op| issue_time_ms(*op) < limit_ms)
    });
    all.filter(|&(client, number)| !plan.omitted_ops.contains(client, number))
        .collect()
}

impl FailureOracle {
    fn fails(&self, plan: &Plan) -> bool {
        let operations = issued_operations(plan);
        let has = |(kind, begin): &(Fault, u64)| {
            plan.faults
                .iter()
                .any(|f| f.fault == *kind && f.begin_ns == *begin)
        };
        self.faults.iter().all(has)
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
    let mut shrinker = Shrinker::new(plan.clone(), issued_operations(plan));
    let is_complete = shrinker.shrink(|candidate, state| {
        assert!(state.run_count() < 2000, "shrinking does not terminate");
        Some(if oracle.fails(candidate) {
            TrialOutcome::Reproduced(issued_operations(candidate))
        } else {
            TrialOutcome::NotReproduced
        })
    });
    assert!(is_complete);
    shrinker
}

fn fault_key(fault: &PlannedFault) -> (Fault, u64) {
    (fault.fault, fault.begin_ns)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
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
        let names = picks.iter().map(|p| fault_key(p.get(&plan.faults)));
        let mut faults: Vec<(Fault, u64)> = names.collect();
        faults.sort_unstable();
        faults.dedup();
        let operations = operations.into_iter().collect();
        let planted = FailureOracle { faults, operations, nodes, time_ms, latency };
        let shrinker = shrink(&plan, &planted);
        let best = shrinker.best();
        prop_assert!(planted.fails(best));
        let mut left: Vec<(Fault, u64)> = best.faults.iter().map(fault_key).collect();
        left.sort_unstable();
        prop_assert_eq!(&left, &planted.faults);
        prop_assert_eq!(&issued_operations(best), &planted.operations);
        let clients = planted.operations.iter().map(|op| op.0 + 1).max().unwrap_or(1);
        let hit = best.faults.iter().flat_map(|f| f.action.nodes());
        let concerned = hit.max().map_or(1, |n| n + 1);
        prop_assert!(best.layout.ids.len() >= nodes.max(clients));
        prop_assert!(best.layout.ids.len() <= nodes.max(clients).max(concerned));
        prop_assert_eq!(best.options.loss, 0.0);
        prop_assert_eq!(best.options.latency.is_some(), latency);
        prop_assert_eq!(best.options.explore, None);
        prop_assert!(best.faults.iter().all(|f| f.duration_ms() <= 1));
        prop_assert!(shrinker.run_count() < 300, "{} runs", shrinker.run_count());
    }
}

/// Each fault keeps the clients from issuing some operations.
#[test]
fn removing_faults_never_adds_operations() {
    let issued = |plan: &Plan| {
        let limit = 400 / (plan.faults.len() as u64 + 1);
        Vec::from_iter(
            issued_operations(plan)
                .into_iter()
                .filter(|it| it.1 < limit),
        )
    };
    let plan = plan(7);
    let mut shrinker = Shrinker::new(plan.clone(), issued(&plan));
    shrinker.shrink(|candidate, state| {
        assert!(issued(state.best()).len() <= issued(&plan).len());
        Some(
            match candidate.options.time_limit < 20.0 || candidate.layout.ids.len() < 5 {
                true => TrialOutcome::NotReproduced,
                false => TrialOutcome::Reproduced(issued(candidate)),
            },
        )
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
    500 operations, 15 faults, 5 nodes, 20 s to 2 operations, 1 fault, 2 nodes, 3.523 s in 52 runs
    nodes: 5 > 2, 5 runs
    faults: 15 > 1, 6 runs
    time: 20 s > 3.523 s, 14 runs
    operations: 500 > 2, 24 runs
    fault duration: 26.632 s > 0.001 s, 1 runs
    network: 20 ms exponential, 5% lost > default, 1 runs
    thread schedule: explored, 1 in 8 > fair, 1 runs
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
    insta::assert_snapshot!(
        shrinker.sizes().1.to_string(),
        @"no operations, no faults, 1 node, 0.01 s"
    );
    assert_eq!(shrinker.run_count(), 6);
}

/// Shrinks a simulated run of a buggy reference node under several simultaneous faults.
#[test]
fn no_retry_bug_shrinks_to_one_fault_and_one_operation() {
    let options = RunOptions {
        workload: "broadcast".to_owned(),
        node_count: 5,
        time_limit: 20.0,
        rate: 20.0,
        latency: Some(5.0),
        latency_dist: LatencyDist::Uniform,
        nemesis: vec![Fault::Partition, Fault::Delay, Fault::Kill],
        nemesis_interval: 2.0,
        recovery: 2.0,
        ..RunOptions::default()
    };
    let plan = Plan::generate(vec!["node".to_owned()], Seed(11), options).expect("a plan");
    let attempt = |plan: &Plan| {
        let mut issued = OperationCollector::new(plan);
        let mut watcher = |event: &workloads::Event| issued.on_event(event);
        let report = crate::run::simulate_plan(plan, "broadcast", Some("no-retry"), &mut watcher);
        let checks = report.expect("a run").checks;
        (issued.into_operations(), checks)
    };
    let (operations, checks) = attempt(&plan);
    let target = FailureSignature::from_checks(&checks).expect("a lost element");
    let mut shrinker = Shrinker::new(plan, operations);
    shrinker.shrink(|candidate, _| {
        let (operations, checks) = attempt(candidate);
        Some(if target.matches(&checks) {
            TrialOutcome::Reproduced(operations)
        } else {
            TrialOutcome::NotReproduced
        })
    });
    insta::assert_snapshot!(target.to_string(), @"the check `broadcast` fails with lost-element");
    let (from, to) = shrinker.sizes();
    insta::assert_snapshot!(
        format!("{from} to {to} in {} runs", shrinker.run_count()),
        @"415 operations, 16 faults, 5 nodes, 20 s to 1 operation, 1 fault, 2 nodes, 1.327 s in 52 \
          runs"
    );
    let best = shrinker.best();
    assert!(
        target.matches(&attempt(best).1),
        "the smallest plan should reproduce the failure"
    );
}
