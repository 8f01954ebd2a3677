//! Tests that `test`, `check` and transcripts draw the same conclusion from the same facts.

use serde_json::Value;
use support::require;
use support::test_env::TestEnv;

use super::lookalikes::{TEST_ECHO, set_up};

const TRANSCRIPT_SUITE: &str = r#"suite = { name = "s", title = "s" }
[[item]]
id = "echo"
kind = "transcript"
input = '''
{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":1,"echo":"a"}}
{"src":"c1","dest":"n1","body":{"type":"echo","msg_id":2,"echo":"b"}}
'''
output = '''
{"body":{"type":"echo_ok","in_reply_to":1,"echo":"a"}}
{"body":{"type":"echo_ok","in_reply_to":2,"echo":"b"}}
'''"#;

/// A set whose first node is killed right after it has acknowledged an element.
const KILLED_BEFORE_GOSSIP: &str = "import json, os, sys
for request in map(json.loads, sys.stdin):
    kind = request['body']['type']
    body = dict(type=kind + '_ok', in_reply_to=request['body']['msg_id'], value=[])
    print(json.dumps(dict(src=request['dest'], dest=request['src'], body=body)), flush=True)
    if kind == 'add' and request['dest'] == 'n1':
        os.kill(os.getpid(), 9)";

/// Tests `node.py`, and asserts that the run and its recheck both have `verdict`.
#[track_caller]
fn assert_concludes(env: &TestEnv, flags: &str, verdict: &str) -> Value {
    let run = env.run_json(&format!(
        "{TEST_ECHO} --timeout 60000 --bin node.py {flags}"
    ));
    let recheck = env.run_json("check runs/latest");

    assert_eq!(run["verdict"], verdict, "{run:#}");
    for field in ["verdict", "summary", "checks"] {
        assert_eq!(recheck[field], run[field], "{flags}");
    }
    run
}

#[track_caller]
fn assert_transcript_concludes(env: &TestEnv, flags: &str, verdict: &str) {
    env.write("s.toml", TRANSCRIPT_SUITE);
    let grade = env.run_json(&format!("grade s.toml --bin node.py {flags}"));
    assert_eq!(grade["verdict"], verdict, "{grade:#}");
}

/// Writes a node that responds to its first `echo` with the expression `value`, and then executes
/// `statement`.
fn write_node(env: &TestEnv, value: &str, statement: &str) {
    let code = format!(
        "import json, os, sys
for request in map(json.loads, sys.stdin):
    body = request['body']
    echo = body.get('echo')
    body = dict(type=body['type'] + '_ok', in_reply_to=body['msg_id'], echo={value})
    print(json.dumps(dict(src=request['dest'], dest=request['src'], body=body)), flush=True)
    if echo:
        {statement}"
    );
    env.write("node.py", &code);
}

#[test]
fn refusal_excuses_a_crash_everywhere() {
    let env = require!(set_up("recheck"));

    let run = assert_concludes(&env, "--verify", "unknown");
    assert!(run["refusals"][0].is_string(), "{run:#}");
    assert_transcript_concludes(&env, "", "unknown");
}

#[test]
fn suspicion_excuses_a_crash_but_no_wrong_response() {
    let env = require!(TestEnv::with_any_clock());

    for (value, verdict) in [("echo", "unknown"), ("'wrong'", "invalid")] {
        write_node(&env, value, "os.kill(os.getpid(), 9)");

        let run = assert_concludes(&env, "--time real", verdict);
        assert_eq!(run["stop_reason"]["kind"], "host-or-program");
        assert_transcript_concludes(&env, "--time real", verdict);
    }
}

#[test]
fn limit_prevents_a_pass_but_excuses_no_wrong_response() {
    let env = require!(TestEnv::with_any_clock());
    let fill_disk = "[open(name, 'wb').write(b'x' * 900000) for name in 'abc']; sys.stdin.read()";

    for (value, verdict) in [("echo", "unknown"), ("'wrong'", "invalid")] {
        write_node(&env, value, fill_disk);

        let run = assert_concludes(&env, "--time real --disk-limit 1", verdict);
        assert_eq!(run["stop_reason"]["kind"], "limit");
    }
}

#[test]
fn read_that_would_block_raises_no_suspicion() {
    let env = require!(set_up("eagain"));

    let run = assert_concludes(&env, "--time real", "invalid");
    assert_eq!(run["stop_reason"], Value::Null);
}

#[test]
fn data_that_is_lost_with_a_killed_node_is_no_violation() {
    let env = require!(TestEnv::with_any_clock());
    env.write("node.py", KILLED_BEFORE_GOSSIP);

    let flags = "--time real --node-count 2 --time-limit 2 --rate 50 --timeout 60000 --seed 1";
    let run = env.run_json(&format!("test -w g-set --bin node.py {flags}"));

    assert_eq!(run["verdict"], "unknown", "{run:#}");
    assert_eq!(run["stop_reason"]["kind"], "host-or-program");
    assert_eq!(run["cut_short"], true);
}
