//! Runs with rounds, on every workload that requires convergence.

use checker::Verdict;
use nodes::NODES;
use support::sample;
use workloads::random::Seed;
use workloads::{Event, RunOptions, built_in_workloads};

use crate::simulator::simulate;
use crate::zoo::trial::{overall_verdict, trial_options};

const ROUNDS: u32 = 6;

fn options(workload: &str) -> RunOptions {
    RunOptions {
        rounds: Some(ROUNDS),
        ..trial_options(workload, 3, &[])
    }
}

/// Returns the verdict of a run, and the number of its phases of final operations.
fn run(node: &str, bug: Option<&str>, seed: u64) -> (Verdict, u32) {
    let mut is_final = false;
    let mut endings = 0;
    let mut count = |event: &Event| {
        if let Event::Invoke(op) = event {
            endings += u32::from(op.is_final && !is_final);
            is_final = op.is_final;
        }
    };
    let report = simulate(node, bug, Seed(seed), options(node), &mut count).expect("a run");
    let verdict = overall_verdict(&report);
    assert!(
        bug.is_some() || verdict == Verdict::Valid,
        "{node} {seed}: {report:#?}"
    );
    (verdict, endings)
}

#[test]
fn reference_nodes_converge_in_every_round() {
    let workloads = built_in_workloads().filter(|workload| workload.requires_convergence());
    let mut names = Vec::from_iter(workloads.map(|workload| workload.name.as_str()));
    // The nodes of the small exercises run only as processes.
    names.retain(|name| NODES.iter().any(|node| node.name == *name));
    assert!(names.contains(&"txn-list-append") && names.contains(&"vector-kv"));

    for name in names {
        for seed in sample::seeds(1, 30) {
            let (_, endings) = run(name, None, seed);
            // A tiny round may have no operation.
            assert!((ROUNDS - 1..=ROUNDS).contains(&endings), "{name} {seed}");
        }
    }
}

#[test]
fn run_stops_at_its_first_failing_round() {
    for seed in 0..3 {
        let (verdict, endings) = run("g-counter", Some("local-only"), seed);
        assert_eq!(verdict, Verdict::Invalid);
        assert!(endings <= 2, "{seed}: {endings}");
    }
}
