//! Tests for client scheduling that need a node.

use engine::NS_PER_MS;
use engine::plan::{OmittedOps, Plan};
use workloads::random::Seed;
use workloads::{Event, RunOptions};

use crate::simulator::simulate_plan;

/// The parts of an invocation that must not depend on other operations.
#[derive(Debug, Clone, PartialEq)]
struct InvokedOp {
    client: usize,
    /// The time, rounded because each line costs a node one microsecond.
    time_ms: u64,
    description: String,
}

/// Runs the plan and returns the invocations of its main phase.
fn main_phase_invocations(plan: &Plan) -> Vec<InvokedOp> {
    let clients = plan.options.client_count();
    let mut invocations = Vec::new();
    simulate_plan(plan, "g-counter", None, &mut |event| {
        if let Event::Invoke(op) = event
            && !op.is_final
        {
            invocations.push(InvokedOp {
                client: op.process as usize % clients,
                time_ms: (op.time_ns + NS_PER_MS / 2) / NS_PER_MS,
                description: format!("{} {}", op.f, op.value),
            });
        }
    })
    .expect("a node");
    invocations
}

#[test]
fn skipping_ops_preserves_timing_of_others() {
    let options = RunOptions {
        workload: "g-counter".to_owned(),
        node_count: 2,
        time_limit: 5.0,
        ..RunOptions::default()
    };
    let mut plan = Plan::generate(vec!["node".to_owned()], Seed(5), options).expect("a plan");
    let all_ops = main_phase_invocations(&plan);

    // Keep every third operation.
    let mut ops_per_client = vec![0; plan.options.client_count()];
    let mut kept = Vec::new();
    let mut expected = Vec::new();
    for (index, op) in all_ops.iter().enumerate() {
        if index % 3 == 1 {
            kept.push((op.client, ops_per_client[op.client]));
            expected.push(op.clone());
        }
        ops_per_client[op.client] += 1;
    }
    assert!(expected.len() > 3, "{all_ops:?}");

    plan.omitted_ops = OmittedOps::all_except(&kept, 2);
    assert_eq!(main_phase_invocations(&plan), expected);
}
