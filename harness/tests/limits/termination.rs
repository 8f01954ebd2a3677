//! Checks that a run always terminates, even if nodes loop forever, exchange endless messages or
//! leave troublesome files.

use support::program::python_node;
use support::run::RunBuilder;
use support::test_env::TestEnv;
use support::{host, require};

/// A node that responds to ten requests and then loops forever.
const SPINNING_NODE: &str = "
def on(m):
    while count > 10: pass
    echo(m)";

#[test]
fn endless_loop_stops_run_and_reports_message() {
    let node = require!(python_node(SPINNING_NODE));
    let run = RunBuilder::echo(&node)
        .flag("--time-limit", "60")
        .flag("--cpu-limit", "1");

    let outcome = run.output();

    // In real time, the run only has to end.
    require!(host::virtual_time());
    outcome.assert_invalid();
    let parts = [
        "Endless loop: n0 ",
        " s (since message ",
        "a pending request",
    ];
    outcome.assert_anomaly_contains("progress", "endless-loop", &parts);
    assert_eq!(outcome.ok_count(), 10, "{outcome}");
}

#[test]
fn wall_limit_gives_unknown_verdict() {
    let node = require!(python_node("def on(m): echo(m)"));
    let run = RunBuilder::echo(&node)
        .flag("--time-limit", "100000")
        .flag("--wall-limit", "1");

    let outcome = run.output();

    assert_eq!(outcome.exit_code, Some(3), "{outcome}");
    assert_eq!(outcome.document["verdict"], "unknown", "{outcome}");
    let limit = outcome.document["stop_reason"]["message"]
        .as_str()
        .unwrap_or_default();
    assert!(limit.contains("--wall-limit"), "{outcome}");
    assert_ne!(
        outcome.document["stop_reason"]["kind"], "interrupt",
        "{outcome}"
    );
}

/// A correct but wasteful node that responds to every acknowledgment by resending all its values.
const CHATTY_NODE: &str = "
known = set()
def tell(peer):
    send(peer, {'type': 'delta', 'all': sorted(known)})
def on(m):
    body, was_new = m['body'], not known
    if body['type'] == 'read':
        reply(m, {'type': 'read_ok', 'messages': sorted(known)})
    elif body['type'] == 'delta_ok':
        tell(m['src'])
    elif body['type'] == 'topology':
        reply(m, {'type': 'topology_ok'})
    else:
        known.update(body.get('all', [body.get('message')]))
        if body['type'] == 'delta':
            send(m['src'], {'type': 'delta_ok'})
        else:
            reply(m, {'type': 'broadcast_ok'})
        if was_new:
            [tell(peer) for peer in peers if peer != me]";

#[test]
fn endless_ping_pong_is_a_warning_not_a_storm() {
    let node = require!(python_node(CHATTY_NODE));
    let run = RunBuilder::new("broadcast", &node)
        .flag("--node-count", "3")
        .flag("--rate", "10")
        .flag("--time-limit", "2");

    let outcome = run.output();

    // In real time, the run only has to end.
    require!(host::virtual_time());
    outcome.assert_valid();
    let warning_count = &outcome.check("protocol")["stats"]["needless-messages"];
    assert_eq!(warning_count, 1, "{outcome}");

    let failure = run.flag("--option", "max_msgs_per_op=1").output();
    let notes = failure.document["warnings"].to_string();
    assert!(notes.contains("Forward only new values"), "{failure}");
}

/// A node that leaves behind a FIFO, a symlink to `/dev/zero` and read-only directories.
const SPECIAL_FILES_NODE: &str = "
def on_init(m):
    os.mkfifo('pipe')
    os.symlink('/dev/zero', 'endless')
    os.makedirs('closed/inner')
    os.close(os.open('closed/inner/file', os.O_CREAT, 0))
    os.chmod('closed', 0o500)
    os.chmod('.', 0o500)
    reply(m, {'type': 'init_ok'})
def on(m):
    echo(m)";

#[test]
fn leftover_files_do_not_block_runs() {
    let node = require!(python_node(SPECIAL_FILES_NODE));

    for _ in 0..2 {
        let outcome = RunBuilder::echo(&node).output();

        outcome.assert_valid();
        let node_dir = outcome.dir.join("nodes/n0");
        assert!(
            node_dir.join("closed/inner/file.saved").is_file(),
            "{outcome}"
        );
        assert_eq!(node_dir.read_dir().unwrap().count(), 1);
    }
}

#[test]
fn hard_searches_end() {
    let env = require!(TestEnv::with_any_clock());
    env.assert_succeeds("cp $FIXTURES/histories/* .");
    let store_flags = "--clients 20 --keys 200 --writes-per-key 0 --lag 100";
    let checker = "splitbrain check - --level serializable";

    let serializable = format!("python3 store.py serializable 5000 {store_flags} | {checker}");
    env.assert_prints(&serializable, 0, "PASS");

    let snapshot = format!("python3 store.py snapshot 3000 {store_flags} | {checker} --timeout 1");
    env.assert_prints(&snapshot, 3, "UNKNOWN\nTry --timeout 10");

    // Fewer timeouts keep this fast in a debug build.
    let stale_read =
        "sed 1,10d revisions-stale-read.jsonl | splitbrain check - --model ./revisions.py";
    env.assert_prints(stale_read, 1, "FAIL\nthese 3 operations");
}
