//! Tests nodes that exit or stop responding during a run.

use support::program::python_node;
use support::require;
use support::run::RunBuilder;

#[test]
fn unexpected_exit_is_reported_and_run_continues() {
    let functions = "
def on(m):
    if me == 'n2' and count == 3:
        sys.stderr.write('out of ideas\\n')
        sys.exit(3)
    echo(m)";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node)
        .flag("--node-count", "3")
        .flag("--time-limit", "1")
        .output();

    outcome.assert_invalid().assert_echo_check_passed();
    let parts = ["n2 exited unexpectedly", "exit code 3", "stderr"];
    outcome.assert_anomaly_contains("crash", "exited", &parts);
    assert_eq!(
        outcome.document["nodes"][2]["stderr_tail"][0],
        "out of ideas"
    );

    let history = std::fs::read_to_string(outcome.dir.join("history.jsonl")).expect("a history");
    let (_, after_exit) = history
        .split_once(r#""name":"node-"#)
        .expect("no exit event");
    for other in ["n0", "n1"] {
        assert!(
            after_exit.contains(other),
            "no operations on {other} after n2 exited: {history}"
        );
    }
}

#[test]
fn crash_report_names_fatal_signal() {
    let functions = "
def on(m):
    if count == 9:
        os.kill(os.getpid(), signal.SIGSEGV)
    echo(m)";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node).output();

    outcome.assert_invalid().assert_echo_check_passed();
    outcome.assert_anomaly_contains("crash", "exited", &["signal 11 (SIGSEGV)"]);
}

#[test]
fn hung_node_does_not_block_others() {
    let functions = "
def on(m):
    while me == 'n0' and count == 8:
        time.sleep(1000)
    echo(m)";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node)
        .flag("--node-count", "2")
        .flag("--timeout", "400")
        .flag("--time-limit", "1")
        .output();

    outcome.assert_invalid().assert_echo_check_passed();
    outcome.assert_anomaly_contains("availability", "unavailable", &["echo on n0", "timeout"]);
}
