//! Tests the shrinker on the runs of a reference node.

use engine::plan::Plan;
use harness::rerun::shrink::{Shrinker, Target, TraceCollector};
use results::document::FaultFreeOutcome;
use workloads::RunOptions;
use workloads::fault::Fault;
use workloads::options::LatencyDist;
use workloads::random::Seed;

use crate::simulator::simulate_plan;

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
        let mut collector = TraceCollector::new(plan);
        let mut watcher = |event: &workloads::Event| collector.on_event(event);
        let report = simulate_plan(plan, "broadcast", Some("no-retry"), &mut watcher);
        let checks = report.expect("a run").checks;
        (collector.finish(&checks, None), checks)
    };

    let (trace, checks) = attempt(&plan);
    let target = Target::from_checks(&checks).expect("a lost element");
    let mut shrinker = Shrinker::new(plan, trace);
    shrinker.shrink(&mut |candidate, _| {
        let (trace, checks) = attempt(candidate);
        Some(target.find_in(&checks).map(|()| trace))
    });

    insta::assert_snapshot!(target.to_string(), @"the check `broadcast` fails with lost-element");

    let (from, to) = shrinker.sizes();
    insta::assert_snapshot!(
        format!("{from} to {to} in {} runs", shrinker.run_count()),
        @"415 operations, 16 faults, 5 nodes, 20 s to 1 operation, 1 fault, 2 nodes, 13.753 s in \
          28 runs"
    );

    let (_, checks) = attempt(shrinker.best());
    assert_eq!(target.find_in(&checks), Ok(()));
    assert_eq!(
        shrinker.test_without_faults(&mut |_, _| None),
        Some(FaultFreeOutcome::Passes)
    );
}
