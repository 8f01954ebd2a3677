//! Tests for client scheduling.

use workloads::event::{ExitStatus, ExitSummary, OutputTail};
use workloads::random::Seed;
use workloads::{Event, RunOptions, scenario_by_name};

use crate::driver::in_process;
use crate::engine::{Engine, ExitInfo, HostLimits, Input, Output};
use crate::plan::{OmittedOps, Plan};

/// Runs the plan and returns the client, time and text of each main-phase invocation.
fn main_phase_invocations(plan: &Plan) -> Vec<(usize, u64, String)> {
    let workload = scenario_by_name("g-counter").expect("a workload");
    let clients = plan.options.client_count();
    let mut invocations = Vec::new();
    in_process::run(plan, workload, "g-counter", None, &mut |event| {
        if let Event::Invoke(op) = event
            && !op.is_final
        {
            let description = format!("{} {}", op.f, op.value);
            invocations.push((op.process as usize % clients, op.time_ns, description));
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
    let all = main_phase_invocations(&plan);
    let sequence_number = |i: usize| all[..i].iter().filter(|op| op.0 == all[i].0).count() as u64;
    let kept: Vec<usize> = (0..all.len()).filter(|i| i % 3 == 1).collect();
    let numbers: Vec<(usize, u64)> = kept
        .iter()
        .map(|&i| (all[i].0, sequence_number(i)))
        .collect();
    plan.omitted_ops = OmittedOps::all_except(&numbers, 2);
    let expected: Vec<_> = kept.iter().map(|&i| all[i].clone()).collect();
    assert!(expected.len() > 3, "{all:?}");
    // Each line costs a node one microsecond, so times shift slightly. Round to milliseconds.
    let rounded = |ops: &[(usize, u64, String)]| -> Vec<(usize, u64, String)> {
        let round = |(c, t, w): &(usize, u64, String)| (*c, (t + 500_000) / 1_000_000, w.clone());
        ops.iter().map(round).collect()
    };
    assert_eq!(rounded(&main_phase_invocations(&plan)), rounded(&expected));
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
    engine.step(
        0,
        Input::Exited(
            1,
            ExitInfo {
                summary: ExitSummary::new(ExitStatus::Code(1)),
                output: OutputTail::default(),
            },
        ),
        &mut out,
    );
    let init_ok = br#"{"src":"n0","dest":"c0","body":{"type":"init_ok","in_reply_to":1}}"#;
    engine.step(1, Input::Line(0, init_ok), &mut out);
    while let Some(next_ns) = engine.next_deadline_ns() {
        engine.step(next_ns, Input::Tick, &mut out);
    }
    let request_count = |id: &str| {
        let is_request =
            |o: &&Output| matches!(o, Output::Event(Event::Invoke(op)) if op.node == id);
        out.iter().filter(is_request).count()
    };
    assert!(request_count("n0") > 2, "{}", request_count("n0"));
    assert_eq!(
        request_count("n1"),
        2,
        "expected one request in the main phase and one final read"
    );
}
