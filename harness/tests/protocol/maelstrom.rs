//! Tests that Maelstrom's commands work, and that `--lenient` gives its verdict.

use support::require;
use support::test_env::TestEnv;

/// Returns a Python node. `handler` changes the response `r` to the request `b`, or sends others.
fn node(handler: &str) -> String {
    format!(
        r#"import json, os, sys
state = {{}}
def send(dest, body):
    print(json.dumps({{"src": m["dest"], "dest": dest, "body": body}}), flush=True)
for m in map(json.loads, sys.stdin):
    b = m["body"]
    t = b["type"]
    r = {{"type": t + "_ok", "in_reply_to": b.get("msg_id")}}
    if t == "echo": r["echo"] = b["echo"]
    if t == "broadcast": state[b["message"]] = 1
    if t == "read": r["messages"] = list(state)
    {handler}
    send(m["src"], r)
"#
    )
}

const TEST: &str = "splitbrain test --bin node.py --seed 1 --time-limit 2 --rate 20";

#[test]
fn response_that_maelstrom_rejects_fails_only_under_its_rules() {
    let env = require!(TestEnv::new());
    let test = format!("{TEST} -w broadcast --node-count 1");
    for (handler, cause) in [
        (
            "if t == 'broadcast': r['message'] = 1",
            "Unexpected field `message`",
        ),
        (
            "if t == 'topology': r['ok'] = True",
            "Unexpected field `ok`",
        ),
        (
            "if t == 'read': r['msg_id'] = None",
            "Unexpected field `msg_id`",
        ),
        ("r['in_reply_to'] *= 1.0", "has a decimal point"),
    ] {
        env.write("node.py", &node(handler));

        env.assert_prints(&test, 0, "Warning (seen");
        env.assert_prints(&format!("{test} --lenient"), 1, cause);
    }
}

#[test]
fn response_that_maelstrom_survives_passes() {
    let env = require!(TestEnv::new());
    let repeated_field = r#"print(json.dumps({"src": m["dest"], "dest": m["src"], "body": r})
        .replace('{"type"', '{"msg_id": 1, "msg_id": 2, "type"'), flush=True); continue"#;
    for handler in [
        "if t == 'broadcast' and len(state) == 2: r['x'] = 1",
        repeated_field,
    ] {
        env.write("node.py", &node(handler));

        env.assert_succeeds(&format!("{TEST} -w broadcast --node-count 1 --lenient"));
    }
}

#[test]
fn transaction_may_miss_its_own_write_only_at_weak_levels() {
    let env = require!(TestEnv::new());
    let handler = "if t == 'txn':
        r['txn'] = [[f, k, state.get(k) if f == 'r' else v] for f, k, v in b['txn']]
        state.update({k: v for f, k, v in b['txn'] if f == 'w'})";
    env.write("node.py", &node(handler));
    let test =
        format!("{TEST} -w txn-rw-register --node-count 1 --key-count 1 --consistency-models");

    env.assert_prints(
        &format!("{test} read-committed"),
        1,
        "Maelstrom would pass this",
    );
    env.assert_prints(
        &format!("{test} read-committed --lenient"),
        0,
        "miss its own writes",
    );
    env.assert_prints(
        &format!("{test} read-atomic --lenient"),
        1,
        "Internal inconsistency",
    );
}

#[test]
fn node_may_ask_a_peer_before_it_responds_to_init() {
    let env = require!(TestEnv::new());
    let handler = "if t == 'init' and m['dest'] != 'n0':
        state['init'] = r; send('n0', {'type': 'ask'}); continue
    if t == 'ask_ok': send('c0', state['init']); continue";
    env.write("node.py", &node(handler));

    for flag in ["", "--lenient"] {
        env.assert_succeeds(&format!("{TEST} -w echo --node-count 3 {flag}"));
    }
}

#[test]
fn commands_from_tutorials_run() {
    let env = require!(TestEnv::new());
    let handler = "assert sys.argv[1:] == ['a', 'b'] and os.environ['RUST_LOG'] == 'debug'";
    env.write("node.py", &node(handler));
    env.write("nodes.txt", "n1\r\n");

    let test = format!("RUST_LOG=debug {TEST} -w broadcast a --nodes-file nodes.txt b");
    env.assert_prints(&test, 0, "Examined 1 program ... Stable latency: p50");
    let dashed = format!("{TEST} -w broadcast \u{2013}-nemesis partition");
    env.assert_prints(&dashed, 2, "Write --nemesis instead");
    let model = format!("{TEST} -w txn-list-append --consistency-models update-atomic");
    env.assert_prints(&model, 2, "not supported: the nearest level is read-atomic");
    for command in ["test -w echo", "grade counter"] {
        let missing = format!("splitbrain {command} --bin nod.py");
        env.assert_prints(&missing, 66, "... does not exist (did you mean node.py?)");
    }

    let serve = r#"mkfifo url; splitbrain serve -p 0 -b 127.0.0.2 >url & read -r url <url
        python3 -c "import urllib.request as u; print(u.urlopen('$url').status, '$url')"; kill $!"#;
    env.assert_prints(serve, 0, "200 http://127.0.0.2:");
}

/// Returns the events of operations that run one after another, in EDN.
fn edn_history(ops: &[(&str, &str, &str)]) -> String {
    let mut text = String::new();
    for (index, (f, argument, result)) in (0..).step_by(2).zip(ops) {
        let next = index + 1;
        text += &format!(
            "{{:index {index}, :type :invoke, :process 0, :f :{f}, :value {argument}}}\n\
             {{:index {next}, :type :ok, :process 0, :f :{f}, :value {result}}}\n"
        );
    }
    text
}

#[test]
fn stored_history_is_checked_at_the_level_of_its_test() {
    let env = require!(TestEnv::with_any_clock());
    let late = [
        ("add", "0", "0"),
        ("read", "nil", "[]"),
        ("read", "nil", "[0]"),
    ];
    env.write("store/g-set/1/history.edn", &edn_history(&late));
    env.write("store/g-set/2/history.edn", &edn_history(&late[..2]));
    let stale = [
        ("txn", "[[:append 1 1]]", "[[:append 1 1]]"),
        ("txn", "[[:r 1 nil]]", "[[:r 1 []]]"),
        ("txn", "[[:r 1 nil]]", "[[:r 1 [1]]]"),
    ];
    env.write("store/txn-list-append/1/history.edn", &edn_history(&stale));
    env.assert_succeeds("ln -s g-set/1 store/latest");

    env.assert_prints("splitbrain check store", 0, "--level eventual");
    env.assert_exits("splitbrain check store/g-set/2/history.edn", 1);
    let check = "splitbrain check store/txn-list-append/1";
    env.assert_exits(check, 1);
    env.assert_succeeds(&format!("{check} --consistency-models serializable"));
    let log = "Command line:\nlein run test --consistency-models serializable --rate 5\n";
    env.write("store/txn-list-append/1/jepsen.log", log);
    env.assert_succeeds(check);
}
