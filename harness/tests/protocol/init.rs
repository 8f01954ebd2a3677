//! Tests failures during node startup and the `init` handshake.

use support::program::{Program, python_node, python_script};
use support::run::{RunBuilder, RunOutput};
use support::{Skip, require};

/// A node that discards its input and prints nothing, which looks the same as unflushed output.
const SILENT_NODE: &str = "#!/bin/sh\nexec cat > /dev/null\n";

#[test]
fn flush_hint_matches_program_language() {
    for (name, flush) in [
        ("node.py", "flush=True"),
        ("node.js", "process.exit()"),
        ("main.go", "Flush()"),
        ("node.c", "fflush(stdout)"),
    ] {
        let node = Program::from_source(name, SILENT_NODE);

        let outcome = RunBuilder::echo(&node)
            .flag("--init-timeout", "300")
            .output();

        outcome.assert_invalid();
        let parts = ["n0 did not respond to init within 0.3 s", "buffer", flush];
        outcome.assert_anomaly_contains("progress", "no-init-ok", &parts);
    }
}

#[test]
fn missing_flush_is_reported_and_run_continues() {
    let functions = "
def write(text):
    sys.stdout.write(text)
    if me != 'n1':
        sys.stdout.flush()
def on(m):
    echo(m)";
    let node = require!(python_node(functions));

    let outcome = two_node_run(&node).flag("--init-timeout", "1500").output();

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = ["n1 did not respond to init", "flush=True", "--init-timeout"];
    outcome.assert_anomaly_contains("progress", "no-init-ok", &parts);
}

fn two_node_run(node: &Program) -> RunBuilder<'_> {
    RunBuilder::echo(node).flag("--node-count", "2")
}

#[test]
fn exit_at_startup_shows_stderr() {
    let text = "import sys\nsys.exit('no module named raft')\n";
    let node = require!(python_script("node.py", text));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_invalid();
    outcome.assert_anomaly_contains(
        "crash",
        "exited",
        &["before responding to init", "exit code 1"],
    );
    let report = &outcome.document["nodes"][0];
    assert_eq!(report["exit"]["code"], 1, "{outcome}");
    assert_eq!(
        report["stderr_tail"][0], "no module named raft",
        "{outcome}"
    );
}

/// Runs a program that cannot start, and asserts that the `start-failed` anomaly contains all
/// `parts`.
fn assert_start_fails(node: &Program, parts: &[&str]) -> RunOutput {
    let outcome = RunBuilder::echo(node).output();

    outcome.assert_invalid();
    outcome.assert_anomaly_contains("crash", "start-failed", parts);
    outcome
}

#[test]
fn reports_missing_interpreter() {
    let node = Program::from_source("node.pl", "#!/usr/bin/env perl9.99\nprint()\n");
    assert_start_fails(
        &node,
        &["node.pl", "perl9.99", "not installed", "first line"],
    );

    let node = Program::from_source("node.pl", "#!/no/such/perl\nprint()\n");
    assert_start_fails(&node, &["/no/such/perl"]);
}

#[test]
fn reports_crlf_shebang() {
    let node = Program::from_source("node.pl", "#!/usr/bin/env perl\r\nprint()\r\n");
    assert_start_fails(&node, &["Windows", "sed -i"]);
}

#[test]
fn script_without_execute_permission_is_started() {
    let node = Program::from_source("node.pl", SILENT_NODE);
    node.set_mode(0o644);

    let outcome = RunBuilder::echo(&node)
        .flag("--init-timeout", "300")
        .output();

    outcome.assert_anomaly_contains("progress", "no-init-ok", &["n0 did not respond to init"]);
}

#[test]
fn missing_shebang_suggests_one() {
    let node = Program::from_source("node.pl", "print 1;\n");
    assert_start_fails(&node, &["node.pl", "#!/usr/bin/env perl"]);
}

#[test]
fn slow_startup_within_init_timeout_passes() {
    let functions = "
time.sleep(3)
def on(m): echo(m)";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node)
        .flag("--init-timeout", "10000")
        .output();

    outcome.assert_valid().assert_echo_check_passed();
}

#[test]
fn twenty_five_slow_nodes_do_not_starve_each_other() {
    // Each node is CPU-bound before it reads `init`. If the harness started all 25 at once, they
    // would compete for the CPU and could exceed the `init` timeout.
    let functions = "
total = sum(i * i for i in range(200_000))
def on(m): echo(m)";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node)
        .flag("--node-count", "25")
        .flag("--rate", "200")
        .output();

    outcome.assert_valid().assert_echo_check_passed();
    let reports = outcome.document["nodes"].as_array().expect("nodes");
    let started_once = reports
        .iter()
        .filter(|report| report["starts"] == 1)
        .count();
    assert_eq!(started_once, 25);
}

#[test]
fn init_error_is_reported_and_run_continues() {
    let functions = "
def on_init(m):
    reply(m, {'type': 'error', 'code': 10, 'text': 'what is init?'})
def on(m):
    echo(m)";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = ["`error`, expected `init_ok`", "what is init?"];
    outcome.assert_anomaly_contains("progress", "init-refused", &parts);
}

/// Creates an echo node that responds to `init` with the Python expression `response`.
fn node_with_init_response(response: &str) -> Result<Program, Skip> {
    python_node(&format!(
        "
def on_init(m):
    send(m['src'], {response})
def on(m):
    echo(m)"
    ))
}

#[test]
fn init_ok_without_in_reply_to_is_nonfatal_violation() {
    let node = require!(node_with_init_response("{'type': 'init_ok'}"));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_invalid().assert_echo_check_passed();
    outcome.assert_anomaly_contains(
        "protocol",
        "missing-in-reply-to",
        &["init_ok", "in_reply_to"],
    );
    assert_eq!(outcome.check("progress")["verdict"], "valid", "{outcome}");
}

#[test]
fn init_ok_with_wrong_in_reply_to_is_nonfatal_violation() {
    let node = require!(node_with_init_response(
        "{'type': 'init_ok', 'in_reply_to': 1}"
    ));

    let outcome = two_node_run(&node).output();

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = [
        "n1 responded to a request that c0 never sent to it",
        "Set in_reply_to to the request's msg_id",
    ];
    outcome.assert_anomaly_contains("protocol", "reply-to-nobody", &parts);
    assert_eq!(outcome.check("progress")["verdict"], "valid", "{outcome}");
}

#[test]
fn node_that_never_reads_hits_init_timeout() {
    let node = Program::from_source("node.sh", "#!/bin/sh\nexec sleep 1000\n");

    let outcome = RunBuilder::echo(&node)
        .flag("--init-timeout", "300")
        .output();

    outcome.assert_invalid();
    outcome.assert_anomaly_contains("progress", "no-init-ok", &["n0", "0.3 s"]);
}
