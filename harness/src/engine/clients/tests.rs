//! Tests for client scheduling.

use workloads::event::{ExitStatus, ExitSummary, OutputTail};
use workloads::random::Seed;
use workloads::{Event, RunOptions, scenario_by_name};

use crate::driver::in_process;
use crate::engine::{Engine, ExitInfo, HostLimits, Input, NS_PER_MS, Output};
use crate::plan::{OmittedOps, Plan};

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
    let workload = scenario_by_name("g-counter").expect("a workload");
    let clients = plan.options.client_count();
    let mut invocations = Vec::new();
    in_process::run(plan, workload, "g-counter", None, &mut |event| {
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

#[test]
fn dead_node_is_not_retried() {
    let options = RunOptions {
        workload: "broadcast".to_owned(),
        node_count: 2,
        time_limit: 10.0,
        ..RunOptions::default()
    };
    let plan = Plan::generate(vec!["node".to_owned()], Seed(1), options).expect("a plan");
    let limits = HostLimits {
        max_concurrent_starts: 2,
        language: None,
        max_lines_per_second: None,
    };
    let broadcast = scenario_by_name("broadcast").expect("a workload");
    let mut engine = Engine::new(&plan, broadcast, limits);

    let mut out = Vec::new();
    engine.start(&mut out);
    engine.step(0, Input::Started(0), &mut out);
    let exit = ExitInfo {
        summary: ExitSummary::new(ExitStatus::Code(1)),
        output: OutputTail::default(),
    };
    engine.step(0, Input::Exited(1, exit), &mut out);
    let init_ok = br#"{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}"#;
    engine.step(1, Input::Line(0, init_ok), &mut out);

    while let Some(next_ns) = engine.next_deadline_ns() {
        engine.step(next_ns, Input::Tick, &mut out);
    }

    let request_count = |id: &str| {
        out.iter()
            .filter(|output| matches!(output, Output::Event(Event::Invoke(op)) if op.node == id))
            .count()
    };
    assert!(request_count("n0") > 2, "{}", request_count("n0"));
    assert_eq!(
        request_count("n1"),
        2,
        "expected one request in the main phase and one final read"
    );
}
