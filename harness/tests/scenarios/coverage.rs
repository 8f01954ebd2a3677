//! Tests that a run passes only if it tested something, and that it names the limits of the
//! simulation that it met.

use serde_json::Value;
use support::require;
use support::test_env::TestEnv;

use super::composition::{failed_checks, run, set_up};

/// A scenario whose server is `server.py`, up to the keys of its `[options]`.
const SET_SCENARIO: &str = "
workload = 'g-set'

[[process]]
name = 'server'
command = ['python3', 'server.py']

[adapter]
command = ['python3', 'set_adapter.py', '{address}']

[options]
concurrency = '1n'
time_limit = 2
recovery = 2
";

/// Runs [`SET_SCENARIO`] and the TOML in `more`. The server is `code`, which must call `serve`.
pub(crate) fn run_set_server(env: &TestEnv, code: &str, more: &str) -> Value {
    let imports = "import os, socket\nfrom set_server import serve";
    env.write("server.py", &format!("{imports}\n{code}\n"));
    run(env, &format!("{SET_SCENARIO}{more}"), "")
}

/// Asserts that a run is UNKNOWN only because of `check`, and that its summary gives `reason`.
#[track_caller]
pub(crate) fn assert_unknown(verdict: &Value, check: &str, reason: &str) {
    assert_eq!(verdict["verdict"], "unknown", "{verdict:#}");
    assert_eq!(failed_checks(verdict), [check]);
    let summary = verdict["summary"].as_str().expect("a summary");
    assert!(summary.contains(reason), "{summary}");
}

#[test]
fn faults_must_overlap_a_task() {
    let env = require!(set_up());
    let scenario = "
        [[process]]
        name = 'api'
        dir = '.'
        listen = [8000]
        command = ['python3', 'shop/api.py']

        [[process]]
        name = 'test'
        dir = '.'
        command = ['python3', 'client.py']

        [[check]]
        name = 'passes'
        process = 'test'
        exit = 0";

    let verdict = run(&env, scenario, "--nemesis kill");
    assert_unknown(&verdict, "coverage", "no fault was active");

    let verdict = run(&env, scenario, "--nemesis kill --time-limit 1");
    assert_eq!(failed_checks(&verdict), ["passes"]);
}

#[test]
fn partition_of_nodes_that_never_talk_tests_nothing() {
    let env = require!(set_up());
    let options = "node_count = 2\nnemesis = ['partition']\nwithout = ['set']";

    let verdict = run_set_server(&env, "serve()", options);

    assert_unknown(&verdict, "coverage", "there was none");
}

#[test]
fn server_that_is_almost_always_down_does_not_pass() {
    let env = require!(set_up());
    let code = "
def add(element):
    print(element, file=open('log', 'a'))
open('log', 'a')
serve(add, lambda: map(int, open('log')))";
    let kill_at = |at_s| format!("rate = 80\n[[fault]]\nkind = 'kill'\nat = {at_s}");

    let early_kill = run_set_server(&env, code, &kill_at(0.1));
    assert_unknown(&early_kill, "coverage", "only");

    let late_kill = run_set_server(&env, code, &kill_at(1.0));
    assert_eq!(late_kill["verdict"], "valid");
}

#[test]
fn failure_to_reconnect_quotes_the_error() {
    let env = require!(set_up());
    let code = "
def refuse():
    raise OSError('the table is corrupt')
is_restart = os.path.exists('started')
open('started', 'w')
serve(read=refuse if is_restart else None)";
    let kill = "[[fault]]\nkind = 'kill'\nat = 0.5\nfor = 0.1";

    let verdict = run_set_server(&env, code, kill);

    assert_eq!(verdict["verdict"], "invalid");
    let summary = verdict["summary"].to_string();
    assert!(summary.contains("the table is corrupt"), "{summary}");
}

#[test]
fn report_of_a_failure_notes_what_is_not_simulated() {
    let env = require!(set_up());
    let code = "socket.socket(type=socket.SOCK_DGRAM).sendto(b'', ('224.0.0.1', 7946))";

    assert_eq!(run_set_server(&env, code, "")["verdict"], "unknown");
    env.assert_prints("splitbrain check runs/latest", 3, "Note: ... 224.0.0.1");
}

#[test]
fn power_loss_undoes_the_stores_that_no_msync_covers() {
    let env = require!(set_up());

    for (args, expected) in [
        ("200 no-sync", "invalid"),
        ("1 wrong-page", "invalid"),
        ("1 wrong-file", "invalid"),
        ("200 sync", "valid"),
    ] {
        let verdict = env.run_json(&format!(
            "test -w unique-ids --node-count 1 --rate 20 --time-limit 2 --nemesis power \
             --nemesis-interval 0.2 --seed 1 --bin python3 -- mapped_ids.py {args}"
        ));

        assert_eq!(verdict["verdict"], expected, "{args}");
    }
}

#[test]
fn power_loss_that_cannot_undo_a_write_does_not_pass() {
    let env = require!(set_up());
    let code = "
import mmap
files = [os.open(str(name), os.O_CREAT | os.O_RDWR) for name in range(129)]
for file in files:
    os.ftruncate(file, 4096)
maps = [mmap.mmap(file, 4096) for file in files]
words = memoryview(maps[-1]).cast('q')
def add(element):
    words[0] += 1
    words[words[0]] = element
serve(add, lambda: words[1 : words[0] + 1])";

    let verdict = run_set_server(&env, code, "nemesis = ['power']");

    assert_unknown(&verdict, "simulation", "128 mapped files");
    assert_eq!(env.run_json("check runs/latest")["verdict"], "unknown");
}

#[test]
fn files_of_the_first_start_are_durable_unless_asked_otherwise() {
    let env = require!(set_up());
    let code = r"
if not os.path.exists('config'):
    open('config', 'w').write('text')
assert open('config').read() == 'text'
log = os.open('log', os.O_CREAT | os.O_WRONLY | os.O_APPEND | os.O_SYNC)
serve(lambda element: os.write(log, b'%d\n' % element), lambda: map(int, open('log')))";
    let power = "[[fault]]\nkind = 'power'\nat = 1\nfor = 0.1";

    assert_eq!(run_set_server(&env, code, power)["verdict"], "valid");

    let series = env.run_json("test s.toml --seed 1 --seeds 9 --option unsynced_boot=true");
    assert_eq!(series["verdict"], "invalid");
}

#[test]
fn minimal_campaign_injects_faults_into_a_server() {
    let env = require!(set_up());
    assert_eq!(run_set_server(&env, "serve()", "")["verdict"], "valid");
    env.write(
        "c.toml",
        "campaign = { name = 'c', time_budget = 5 }\nrun = [{ workload = 's.toml' }]",
    );

    let campaign = env.run_json("campaign c.toml --fail-fast");

    assert_eq!(campaign["verdict"], "invalid", "{campaign:#}");
    assert_eq!(campaign["anomalies"][0]["category"], "safety");
}

#[test]
fn only_reorder_lets_messages_overtake_each_other() {
    let env = require!(set_up());

    for (faults, verdict) in [("'delay', 'pause'", "valid"), ("'reorder'", "invalid")] {
        let text = format!(
            "campaign = {{ name = 'c', seeds = 3, vary = true, swarm = false }}
            program = [{{ name = 'ordered', bin = './ordered_links.py' }}]

            [[run]]
            workload = 'echo'
            node_count = 2
            rate = 30
            time_limit = 3
            nemesis = [{faults}]"
        );
        env.write("c.toml", &text);

        let campaign = env.run_json("campaign c.toml");

        assert_eq!(campaign["verdict"], verdict, "{faults}");
    }
}

#[test]
fn negated_check_needs_its_file() {
    let env = require!(set_up());
    let scenario = "
        [[process]]
        name = 'task'
        dir = '.'
        command = ['true']

        [[check]]
        name = 'quiet'
        not = true
        file = 'ap.log'
        contains = 'ERROR'
    ";

    assert_unknown(&run(&env, scenario, ""), "quiet", "does not exist");

    let anchored = scenario
        .replace("'true'", "'sh', '-c', '(echo; echo ERROR) >ap.log'")
        .replace("contains = '", "matches = '^");
    assert_eq!(run(&env, &anchored, "")["verdict"], "invalid");

    let optional_file = format!("{scenario}may_be_missing = true");
    assert_eq!(run(&env, &optional_file, "")["verdict"], "valid");
}

/// Runs `broadcast` on a line of three nodes, and cuts the link from n0 to the node `to`.
fn run_line_with_cut(env: &TestEnv, to: &str, flags: &str) -> Value {
    let scenario = format!(
        "workload = 'broadcast'

        [options]
        node_count = 3
        topology = 'line'
        time_limit = 1
        rate = 30

        [[fault]]
        kind = 'cut'
        from = 'n0'
        to = '{to}'
        at = 0.1"
    );
    let args = format!("{flags} --bin splitbrain -- node broadcast");
    run(env, &scenario, &args)
}

#[test]
fn unused_link_or_replica_is_not_tested() {
    let env = require!(set_up());

    let used_link = run_line_with_cut(&env, "n1", "");
    assert_eq!(used_link["verdict"], "valid");

    let unused_link = run_line_with_cut(&env, "n2", "");
    assert_unknown(&unused_link, "coverage", "dropped nothing");

    let single_client = run_line_with_cut(&env, "n1", "--concurrency 1");
    assert_unknown(&single_client, "coverage", "only one node");
}

#[test]
fn report_notes_waits_that_differ_from_linux() {
    let env = require!(set_up());
    let code = "
import ctypes, threading, time
libc = ctypes.CDLL(None)
attributes = (ctypes.c_long * 8)()
mutex = (ctypes.c_long * 8)()
libc.pthread_mutexattr_setrobust(attributes, 1)
libc.pthread_mutex_init(mutex, attributes)
libc.pthread_mutex_lock(mutex)
until = (ctypes.c_long * 2)(int(time.time()) + 99)
threading.Thread(target=libc.pthread_mutex_timedlock, args=(mutex, until)).start()
serve()";

    let verdict = run_set_server(&env, code, "nemesis = ['skew']\nnemesis_interval = 0.1");

    let notes = verdict["warnings"].to_string();
    for part in ["robust mutex", "clock jump"] {
        assert!(notes.contains(part), "{notes}");
    }
}

#[test]
fn check_that_forbids_a_server_error_needs_its_page() {
    let env = require!(set_up());
    let scenario = "
        [[process]]
        name = 'web'
        dir = '.'
        listen = [8000]
        command = ['python3', '-m', 'http.server']

        [[check]]
        name = 'healthy'
        not = true
        get = '/helth'
    ";
    let forbid = |status| run(&env, &format!("{scenario}status = {status}"), "");

    assert_unknown(&forbid(500), "healthy", "404");
    assert_eq!(forbid(200)["verdict"], "valid");
}

#[test]
fn faults_that_meet_no_message_test_nothing() {
    let env = require!(set_up());

    for (flags, reason) in [
        (
            "nemesis_duration=0.001 --nemesis partition",
            "dropped nothing",
        ),
        ("service_failure=0.5", "no node used one"),
    ] {
        let verdict = env.run_json(&format!(
            "test -w broadcast --node-count 2 --time-limit 3 --seed 1 --option {flags} \
             --bin splitbrain -- node broadcast"
        ));

        assert_unknown(&verdict, "coverage", reason);
    }
}
