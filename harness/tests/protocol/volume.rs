//! Tests nodes that flood the harness with output. Memory use must stay bounded, and the flood must
//! be reported as one anomaly.

use std::fs;

use support::proc::{peak_memory_mb, poll_until};
use support::program::python_node;
use support::run::{RunBuilder, RunOutput};
use support::{Skip, host, require, sample};
use workloads::event::MessageEventKind;

use crate::replay::journal::{messages, read_events};

const MAX_MEMORY_MB: u64 = 150;

/// Waits for the process `pid` to exit, and returns its peak memory use.
fn watch_peak_memory_mb(pid: u32) -> u64 {
    let mut peak_mb = 0;
    poll_until("the end of the run", || {
        // `VmHWM` disappears once the process has exited.
        let Some(now_mb) = peak_memory_mb(pid) else {
            return Some(peak_mb);
        };
        peak_mb = now_mb;
        None
    })
}

/// Runs to completion and asserts that the harness's peak memory stayed below `MAX_MEMORY_MB`.
fn run_with_memory_check(run: &RunBuilder<'_>) -> Result<RunOutput, Skip> {
    host::procfs()?;

    let running = run.spawn();
    let pid = running.child.id();
    let watcher = std::thread::spawn(move || watch_peak_memory_mb(pid));
    let outcome = running.wait();
    let peak_mb = watcher.join().expect("the watcher thread panicked");

    assert!(peak_mb > 0, "never measured");
    assert!(peak_mb < MAX_MEMORY_MB, "{peak_mb} MB: {outcome}");
    Ok(outcome)
}

#[test]
fn message_storm_is_reported_once_with_type() {
    let functions = "
def on(m):
    if m['body']['type'] != 'echo':
        return
    echo(m)
    line = json.dumps({'src': me, 'dest': 'n1', 'body': {'type': 'gossip', 'all': [1] * 20}})
    write((line + '\\n') * 60_000 * (me == 'n0'))";
    let node = require!(python_node(functions));

    // Test both virtual and real time, because a message storm stops the run only in virtual time.
    for time in ["auto", "real"] {
        let run = RunBuilder::echo(&node)
            .flag("--node-count", "2")
            .flag("--concurrency", "1")
            .flag("--rate", "2")
            .flag("--timeout", "30000")
            .flag("--time-limit", "1.5")
            .flag("--time", time);

        // The high latency keeps all messages in flight at once, even on a slow machine.
        let outcome = require!(run_with_memory_check(&run.flag("--latency", "2000")));

        outcome.assert_invalid();
        let parts = [
            "Message storm",
            "100% had type `gossip`",
            "including duplicates",
        ];
        outcome.assert_anomaly_contains("protocol", "message-storm", &parts);
        assert!(outcome.ok_count() > 0, "{outcome}");
        fs::remove_dir_all(&outcome.dir).expect("failed to remove the run");
    }
}

/// Performs `run` and asserts that a message storm stopped it early. Requires virtual time, because
/// a storm does not stop a run in real time.
fn run_until_storm(run: &RunBuilder<'_>) -> Result<RunOutput, Skip> {
    host::virtual_time()?;

    let outcome = run.output();

    outcome.assert_invalid();
    let duration_s = outcome.document["stats"]["virtual_s"].as_f64();
    assert!(duration_s.is_some_and(|seconds| seconds < 5.0), "{outcome}");
    outcome.assert_anomaly_contains("protocol", "message-storm", &["The run was stopped."]);
    Ok(outcome)
}

/// A naive broadcast node that forwards every message to its peers, even if it has seen the value
/// before.
const FLOODING_NODE: &str = "
known = set()
def on(m):
    body = m['body']
    if body['type'] == 'broadcast':
        known.add(body['message'])
        for peer in peers:
            if peer not in (me, m['src']):
                send(peer, {'type': 'broadcast', 'message': body['message']})
    if 'msg_id' in body:
        extra = {'messages': list(known)} if body['type'] == 'read' else {}
        reply(m, dict(extra, type=body['type'] + '_ok'))";

#[test]
fn storm_fails_even_when_lenient() {
    let node = require!(python_node(FLOODING_NODE));
    let run = RunBuilder::new("broadcast", &node)
        .flag("--node-count", "3")
        .flag("--latency", "100")
        .flag("--recovery", "1.5")
        .flag("--rate", "50")
        .flag("--time-limit", "2");

    require!(host::virtual_time());
    let outcome = run.switch("--lenient").output();
    assert_eq!(outcome.document["verdict"], "invalid", "{outcome}");
}

#[test]
fn broadcast_loop_stops_virtual_time_run() {
    let node = require!(python_node(FLOODING_NODE));
    let run = RunBuilder::new("broadcast", &node)
        .flag("--node-count", "3")
        .flag("--latency", "100")
        .flag("--recovery", "1.5")
        .flag("--rate", "50")
        .flag("--time-limit", "2");

    let outcome = require!(run_until_storm(&run));

    let parts = [
        "the traffic never dies down",
        "had type `broadcast`",
        "including duplicates",
    ];
    outcome.assert_anomaly_contains("protocol", "message-storm", &parts);

    let journal = read_events(&outcome.dir);
    let sent_by_nodes = messages(&journal)
        .filter(|message| message.kind == MessageEventKind::Send && message.src.starts_with('n'))
        .count();
    assert!(sent_by_nodes > 1_000, "{outcome}");

    require!(host::exact_replay());
    assert_eq!(outcome.document["determinism"], "exact", "{outcome}");
}

#[test]
fn endless_responses_and_garbage_are_storms() {
    let cases = [
        ("echo(m)", "Respond to each request once"),
        (
            "send(me, {'type': 'tick'})",
            "keeps sending messages to itself",
        ),
        ("write('Hello\\n')", "were not valid messages"),
    ];

    // The unit tests of the engine cover each kind of storm.
    for (statement, part) in sample::select(cases, 3) {
        let functions = format!("def on(m):\n    while True: {statement}");
        let node = require!(python_node(&functions));
        let run = RunBuilder::echo(&node).flag("--time-limit", "5");

        let outcome = require!(run_until_storm(&run));
        outcome.assert_anomaly_contains("protocol", "message-storm", &[part]);
    }
}

#[test]
fn endless_garbage_is_one_anomaly_with_a_count() {
    let functions = "
def on(m):
    if me == 'n1' and count == 1:
        for _ in range(100):
            write(('?' * 9_999 + '\\n') * 100)
    echo(m)";
    let node = require!(python_node(functions));
    let run = RunBuilder::echo(&node)
        .flag("--node-count", "2")
        .flag("--timeout", "100000")
        .flag("--time-limit", "1");

    let outcome = require!(run_with_memory_check(&run));

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = ["n1", "???", "(9999 bytes)", "(9999 more like this)"];
    outcome.assert_anomaly_contains("protocol", "not-json", &parts);
}
