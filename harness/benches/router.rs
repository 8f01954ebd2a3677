//! Benchmarks the engine's cost per message between nodes.
//!
//! Each message is parsed, routed and serialized for its receiver, and its events are emitted for
//! the journal and the checks. Message bodies are 200 bytes. Run with
//! `cargo bench -p splitbrain --bench router`.

use divan::counter::ItemsCount;
use harness::engine::{Engine, HostLimits, Input, Output};
use harness::plan::Plan;
use workloads::options::LatencyDist;
use workloads::random::Seed;
use workloads::{RunOptions, scenario_by_name};

fn main() {
    divan::main();
}

const NODE_COUNT: usize = 5;
const MESSAGE_COUNT: usize = 10_000;

fn plan(latency: f64, loss: f64) -> Plan {
    let options = RunOptions {
        workload: "echo".to_owned(),
        node_count: NODE_COUNT,
        rate: 0.0,
        time_limit: 1e6,
        latency: Some(latency),
        latency_dist: LatencyDist::Uniform,
        loss,
        ..RunOptions::default()
    };
    Plan::generate(vec!["bench".to_owned()], Seed(1), options).expect("a plan")
}

/// Returns an engine whose nodes have all responded to `init`.
fn initialized_engine(plan: &Plan) -> Engine<'_> {
    let workload = scenario_by_name("echo").expect("echo exists");
    let limits = HostLimits {
        max_concurrent_starts: NODE_COUNT,
        language: None,
        max_lines_per_second: None,
    };
    let mut engine = Engine::new(plan, workload, limits);
    let mut out = Vec::new();
    engine.start(&mut out);
    for node in 0..NODE_COUNT {
        engine.step(0, Input::Started(node), &mut out);
        let line = format!(
            r#"{{"src":"n{node}","dest":"c0","body":{{"type":"init_ok","in_reply_to":{}}}}}"#,
            node + 1
        );
        engine.step(0, Input::Line(node, line.as_bytes()), &mut out);
    }
    engine
}

/// Returns `(sender, line)` pairs that cover all pairs of nodes, with 200-byte bodies.
fn message_lines() -> Vec<(usize, String)> {
    let line = |i: usize| {
        let (from, to) = (
            i % NODE_COUNT,
            (i + 1 + i / NODE_COUNT % (NODE_COUNT - 1)) % NODE_COUNT,
        );
        let head = format!(r#"{{"type":"append_entries","msg_id":{i},"entries":""#);
        let body = format!("{head}{}\"}}", "x".repeat(200 - head.len() - 2));
        assert_eq!(body.len(), 200);
        (
            from,
            format!(r#"{{"src":"n{from}","dest":"n{to}","body":{body}}}"#),
        )
    };
    (0..MESSAGE_COUNT).map(line).collect()
}

fn bench_routing(bencher: divan::Bencher<'_, '_>, latency: f64, loss: f64) {
    let plan = plan(latency, loss);
    let lines = message_lines();
    bencher
        .counter(ItemsCount::new(MESSAGE_COUNT))
        .with_inputs(|| initialized_engine(&plan))
        .bench_local_values(|mut engine| {
            let mut out = Vec::with_capacity(64);
            let mut delivered = 0;
            let mut now_ns = 1_000;
            for (from, line) in &lines {
                now_ns += 1_000;
                engine.step(now_ns, Input::Line(*from, line.as_bytes()), &mut out);
                delivered += out.iter().filter(|o| matches!(o, Output::Send(..))).count();
                out.clear();
            }
            engine.step(now_ns + 1_000_000_000, Input::Tick, &mut out);
            delivered += out.iter().filter(|o| matches!(o, Output::Send(..))).count();
            assert!(
                delivered >= MESSAGE_COUNT / 2,
                "only {delivered} were delivered"
            );
            engine
        });
}

#[divan::bench]
fn without_latency(bencher: divan::Bencher<'_, '_>) {
    bench_routing(bencher, 0.0, 0.0);
}

#[divan::bench]
fn with_latency_and_loss(bencher: divan::Bencher<'_, '_>) {
    bench_routing(bencher, 10.0, 0.1);
}
