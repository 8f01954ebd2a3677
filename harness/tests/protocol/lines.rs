//! Tests lines on stdout that are invalid or unusually formatted messages.

use support::program::{python_node, python_script};
use support::require;
use support::run::RunBuilder;

#[test]
fn logging_on_stdout_is_quoted_with_a_hint() {
    let node = require!(python_node("def on(m): write('got a message\\n'); echo(m)"));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = ["n0", "got a message", "stderr", "more like this"];
    outcome.assert_anomaly_contains("protocol", "not-json", &parts);
}

#[test]
fn logging_on_stdout_is_a_warning_when_lenient() {
    let node = require!(python_node("def on(m): write('got a message\\n'); echo(m)"));

    let outcome = RunBuilder::echo(&node).switch("--lenient").output();

    outcome.assert_valid().assert_echo_check_passed();
    assert!(
        outcome.problem_count("stdout-log") >= outcome.ok_count(),
        "{outcome}"
    );
}

#[test]
fn python_dict_repr_suggests_json_dumps() {
    let node = require!(python_node(
        "def on(m): write(str({'src': me}) + '\\n'); echo(m)"
    ));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_invalid().assert_echo_check_passed();
    outcome.assert_anomaly_contains("protocol", "not-json", &["{'src': 'n0'}", "json.dumps"]);
}

#[test]
fn reports_two_messages_on_one_line() {
    let functions = "
def on(m):
    if count == 1:
        write('{\"src\":\"n0\"}{\"src\":\"n0\"}\\n')
    echo(m)";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_invalid().assert_echo_check_passed();
    outcome.assert_anomaly_contains("protocol", "not-json", &["End each message with a newline"]);
}

#[test]
fn reports_missing_envelope_field() {
    let functions = r#"def on(m): write('{"src":"n0","body":{}}\n'); echo(m)"#;
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = ["`dest` is missing", r#"{"src":"n0","body":{}}"#];
    outcome.assert_anomaly_contains("protocol", "bad-envelope", &parts);
}

#[test]
fn reports_invalid_utf8() {
    let functions = "
def on(m):
    os.write(1, b'{\"caf\\xe9\":1}\\n')
    echo(m)";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_invalid().assert_echo_check_passed();
    outcome.assert_anomaly_contains("protocol", "not-utf8", &["byte 5", "{\"caf", "UTF-8"]);
}

#[test]
fn accepts_blank_lines_and_crlf() {
    let functions = r#"
def write(text):
    sys.stdout.write("\n  \r\n" + text.replace("\n", "\r\n") + "\r\n")
    sys.stdout.flush()

def on(m):
    echo(m)"#;
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_valid().assert_echo_check_passed();
}

#[test]
fn accepts_byte_order_mark_with_warning() {
    let functions = "
def on_init(m):
    write('\\ufeff')
    reply(m, {'type': 'init_ok'})
def on(m):
    echo(m)";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_valid().assert_echo_check_passed();
    assert_eq!(outcome.problem_count("byte-order-mark"), 1, "{outcome}");
}

#[test]
fn endless_line_ends_the_run_and_is_quoted() {
    let functions = r#"
def on(m):
    if count == 4:
        write('{"src": "n0", "dest": "c1", "body": "')
        while True:
            write('x' * 65536)
    echo(m)"#;
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node).flag("--timeout", "30000").output();

    outcome.assert_invalid().assert_echo_check_passed();
    assert_eq!(outcome.check("protocol")["examined"]["count"], 4);
    let parts = ["16777216 bytes", r#"{"src": "n0", "dest": "c1""#];
    outcome.assert_anomaly_contains("protocol", "line-too-long", &parts);
}

#[test]
fn reports_partial_line_at_exit() {
    let text = r#"
import json, sys
init = json.loads(sys.stdin.readline())
me = init["body"]["node_id"]
def reply(m, body):
    body["in_reply_to"] = m["body"]["msg_id"]
    print(json.dumps({"src": me, "dest": m["src"], "body": body}), flush=True)
reply(init, {"type": "init_ok"})
for count in range(10):
    m = json.loads(sys.stdin.readline())
    reply(m, {"type": "echo_ok", "echo": m["body"]["echo"]})
    if me == "n1" and count == 3:
        sys.stdout.write('{"src": "n1", "dest')
        sys.exit(0)
for line in sys.stdin:
    m = json.loads(line)
    reply(m, {"type": "echo_ok", "echo": m["body"]["echo"]})
"#;
    let node = require!(python_script("node.py", text));

    let outcome = RunBuilder::echo(&node)
        .flag("--node-count", "2")
        .flag("--time-limit", "1")
        .output();

    outcome.assert_invalid().assert_echo_check_passed();
    outcome.assert_anomaly_contains("protocol", "half-line", &["n1", r#"{"src": "n1", "dest"#]);
    outcome.assert_anomaly_contains("crash", "exited", &["n1", "exit code 0"]);
}
