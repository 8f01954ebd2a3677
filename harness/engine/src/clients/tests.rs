//! Tests for client scheduling.

use workloads::event::{ExitStatus, ExitSummary, OutputTail};
use workloads::random::Seed;
use workloads::{Event, RunOptions, scenario_by_name};

use crate::plan::Plan;
use crate::{Engine, ExitInfo, HostLimits, Input, Output};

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
