//! Tests responses that are malformed or sent to the wrong client.

use support::program::{Program, python_node};
use support::run::{RunBuilder, RunOutput};
use support::{Skip, require};

/// Creates a node that handles every odd-numbered request with the Python code `bad_response`, and
/// the others correctly.
fn alternating_node(bad_response: &str) -> Result<Program, Skip> {
    python_node(&format!(
        "
def wrong(m):
    {bad_response}
def on(m):
    wrong(m) if count % 2 else echo(m)"
    ))
}

/// Runs with many clients, so that requests continue while some clients wait for a timeout.
fn run(node: &Program) -> RunOutput {
    RunBuilder::echo(node)
        .flag("--concurrency", "10")
        .flag("--timeout", "700")
        .flag("--rate", "100")
        .output()
}

#[test]
fn reports_string_in_reply_to() {
    let bad_response = "send(m['src'], {'type': 'echo_ok', 'echo': m['body']['echo'], \
                 'in_reply_to': str(m['body']['msg_id'])})";
    let node = require!(alternating_node(bad_response));

    let outcome = run(&node);

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = [r#""in_reply_to": "1""#, r#"3, not "3""#];
    outcome.assert_anomaly_contains("protocol", "bad-in-reply-to", &parts);
}

#[test]
fn reports_unknown_in_reply_to() {
    let bad_response = "send(m['src'], {'type': 'echo_ok', 'echo': '', 'in_reply_to': 4711})";
    let node = require!(alternating_node(bad_response));

    let outcome = run(&node);

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = [
        "never sent",
        "4711",
        "Set in_reply_to to the request's msg_id",
    ];
    outcome.assert_anomaly_contains("protocol", "reply-to-nobody", &parts);
}

#[test]
fn reports_missing_in_reply_to() {
    let bad_response = "send(m['src'], {'type': 'echo_ok', 'echo': m['body']['echo']})";
    let node = require!(alternating_node(bad_response));

    let outcome = run(&node);

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = ["echo_ok", "Copy the request's msg_id"];
    outcome.assert_anomaly_contains("protocol", "missing-in-reply-to", &parts);
    outcome.assert_anomaly_contains("availability", "unavailable", &["echo requests", "timeout"]);
}

#[test]
fn reports_unsolicited_response() {
    let bad_response = "echo(m); send('c10', {'type': 'echo_ok', 'in_reply_to': 999}); \
                 send('c10', {'type': 'echo_ok', 'in_reply_to': 10 ** 30})";
    let node = require!(alternating_node(bad_response));

    let outcome = run(&node);

    outcome.assert_invalid().assert_echo_check_passed();
    outcome.assert_anomaly_contains("protocol", "reply-to-nobody", &["c10", "999", "never sent"]);
    let number = 10_u128.pow(30).to_string();
    outcome.assert_anomaly_contains("protocol", "bad-in-reply-to", &["c10", &number]);
}

#[test]
fn reports_unknown_destinations() {
    let bad_response = "echo(m); send('c99', {'type': 'echo_ok', 'in_reply_to': 1}); \
                 send('n7', {'type': 'gossip'})";
    let node = require!(alternating_node(bad_response));

    let outcome = run(&node);

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = ["`c99`", "unknown destination", "more like this"];
    outcome.assert_anomaly_contains("protocol", "unknown-destination", &parts);
}

#[test]
fn late_and_duplicate_responses_are_only_warnings() {
    let functions = "
late = []
def on(m):
    if count == 5:
        late.append(m)
        return
    echo(m)
    if count % 10 == 0:
        echo(m)
    if late and time.time() - begun > 1.5:
        echo(late.pop())
begun = time.time()";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node)
        .flag("--concurrency", "3")
        .flag("--time-limit", "2.5")
        .flag("--timeout", "200")
        .output();

    assert_eq!(outcome.check("protocol")["verdict"], "valid", "{outcome}");
    assert_eq!(outcome.problem_count("late-reply"), 1, "{outcome}");
    assert!(outcome.problem_count("second-reply") >= 2, "{outcome}");

    // The request that timed out still counts against availability.
    outcome.assert_invalid().assert_echo_check_passed();
    outcome.assert_anomaly_contains("availability", "unavailable", &["echo requests", "timeout"]);
}

#[test]
fn duplicate_responses_do_not_fail_run() {
    let node = require!(python_node("def on(m): echo(m); echo(m)"));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_valid().assert_echo_check_passed();
    assert!(outcome.problem_count("second-reply") > 5, "{outcome}");
}

#[test]
fn wrong_response_type_is_quoted_with_request() {
    let bad_response = "reply(m, {'type': 'echo', 'echo': m['body']['echo']})";
    let node = require!(alternating_node(bad_response));

    let outcome = run(&node);

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = [
        r#"{"echo":""#,
        r#"{"type": "echo""#,
        "expected a response of type `echo_ok`",
    ];
    outcome.assert_anomaly_contains("protocol", "malformed-reply", &parts);
}

#[test]
fn non_string_response_type_is_malformed() {
    let node = require!(alternating_node("reply(m, {'type': 3})"));

    let outcome = run(&node);

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = [r#""type": 3"#, "expected a response of type `echo_ok`"];
    outcome.assert_anomaly_contains("protocol", "malformed-reply", &parts);
    assert_eq!(
        outcome.anomalies("protocol", "missing-in-reply-to").len(),
        0
    );
}

#[test]
fn response_with_missing_field_is_malformed() {
    let node = require!(alternating_node("reply(m, {'type': 'echo_ok'})"));

    let outcome = run(&node);

    outcome.assert_invalid().assert_echo_check_passed();
    outcome.assert_anomaly_contains("protocol", "malformed-reply", &["expected a field `echo`"]);
}

#[test]
fn response_with_lone_surrogate_is_malformed() {
    let node = require!(alternating_node(
        r"reply(m, {'type': 'echo_ok', 'echo': '\ud800'})"
    ));

    let outcome = run(&node);

    outcome.assert_invalid().assert_echo_check_passed();
    outcome.assert_anomaly_contains(
        "protocol",
        "malformed-reply",
        &["a body that can be parsed", "hex escape"],
    );
}

#[test]
fn run_without_acknowledgments_is_invalid() {
    let node = require!(python_node(
        "def on(m): reply(m, {'type': 'error', 'code': 10})"
    ));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_invalid();
    assert_eq!(outcome.ok_count(), 0);
    assert_eq!(outcome.check("protocol")["verdict"], "valid");
    let parts = ["No echo was ever acknowledged", "not-supported"];
    outcome.assert_anomaly_contains("progress", "no-answer", &parts);
}

#[test]
fn run_without_requests_is_unknown() {
    let outcome = RunBuilder::echo(&Program::reference("echo"))
        .flag("--rate", "0")
        .output();

    assert_eq!(outcome.exit_code, Some(3), "{outcome}");
    assert!(outcome.check("progress")["advice"].is_string(), "{outcome}");
}

#[test]
fn reports_hardcoded_src() {
    let functions = "
def on(m):
    body = {'type': 'echo_ok', 'echo': m['body']['echo'], 'in_reply_to': m['body']['msg_id']}
    sys.stdout.write(json.dumps({'src': 'node1', 'dest': m['src'], 'body': body}) + '\\n')
    sys.stdout.flush()";
    let node = require!(python_node(functions));

    let outcome = run(&node);

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = ["src `node1`", "echo_ok", "the node_id from init"];
    outcome.assert_anomaly_contains("protocol", "unknown-source", &parts);
}
