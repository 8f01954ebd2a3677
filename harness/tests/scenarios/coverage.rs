//! Tests that a run passes only if it tested something, and that it names the limits of the
//! simulation that it met.

use serde_json::Value;
use support::test_env::TestEnv;

use super::composition::{failed_checks, run, set_up};

/// A scenario whose server is `server.py`, up to the keys of its `[options]`.
const SET_SCENARIO: &str = "workload = 'g-set'\n\
    [[process]]\nname = 'server'\ncommand = ['python3', 'server.py']\n\
    [adapter]\ncommand = ['python3', 'set_adapter.py', '{address}']\n\
    [options]\nconcurrency = '1n'\ntime_limit = 2\nrecovery = 2\n";

/// Runs [`SET_SCENARIO`] and the TOML in `more`. The server is `code`, which must call `serve`.
pub(crate) fn run_set_server(env: &TestEnv, code: &str, more: &str) -> Value {
    let imports = "import os, socket\nfrom set_server import serve";
    env.write("server.py", &format!("{imports}\n{code}\n"));
    run(env, &format!("{SET_SCENARIO}{more}"), "")
}

#[track_caller]
pub(crate) fn assert_unknown(verdict: &Value, check: &str, reason: &str) {
    assert_eq!(verdict["verdict"], "unknown", "{verdict:#}");
    assert_eq!(failed_checks(verdict), [check]);
    let summary = verdict["summary"].as_str().expect("a summary");
    assert!(summary.contains(reason), "{summary}");
}

#[test]
fn faults_must_overlap_a_task() {
    let Some(env) = set_up() else { return };
    let scenario = "\
        [[process]]\nname = 'api'\ndir = '.'\nlisten = [8000]\n\
        command = ['python3', 'shop/api.py']\n\
        [[process]]\nname = 'test'\ndir = '.'\ncommand = ['python3', 'client.py']\n\
        [[check]]\nname = 'passes'\nprocess = 'test'\nexit = 0";
    assert_unknown(
        &run(&env, scenario, "--nemesis kill"),
        "coverage",
        "no fault was active",
    );
    let verdict = run(&env, scenario, "--nemesis kill --time-limit 1");
    assert_eq!(failed_checks(&verdict), ["passes"]);
}

#[test]
fn partition_of_nodes_that_never_talk_tests_nothing() {
    let Some(env) = set_up() else { return };
    let options = "node_count = 2\nnemesis = ['partition']\nwithout = ['set']";
    assert_unknown(
        &run_set_server(&env, "serve()", options),
        "coverage",
        "there was none",
    );
}

#[test]
fn server_that_is_almost_always_down_does_not_pass() {
    let Some(env) = set_up() else { return };
    let code = "def add(it): print(it, file=open('log', 'a'))\n\
        open('log', 'a')\nserve(add, lambda: map(int, open('log')))";
    let kill_at = |at_s| format!("rate = 80\n[[fault]]\nkind = 'kill'\nat_s = {at_s}");
    assert_unknown(
        &run_set_server(&env, code, &kill_at(0.1)),
        "coverage",
        "only",
    );
    assert_eq!(
        run_set_server(&env, code, &kill_at(1.0))["verdict"],
        "valid"
    );
}

#[test]
fn failure_to_reconnect_quotes_the_error() {
    let Some(env) = set_up() else { return };
    let code = "def refuse(): raise OSError('the table is corrupt')\n\
        is_restart = os.path.exists('started')\nopen('started', 'w')\n\
        serve(read=refuse if is_restart else None)";
    let verdict = run_set_server(
        &env,
        code,
        "[[fault]]\nkind = 'kill'\nat_s = 0.5\nfor_s = 0.1",
    );
    assert_eq!(verdict["verdict"], "invalid");
    let summary = verdict["summary"].to_string();
    assert!(summary.contains("the table is corrupt"), "{summary}");
}

#[test]
fn report_of_a_failure_notes_what_is_not_simulated() {
    let Some(env) = set_up() else { return };
    let code = "socket.socket(type=socket.SOCK_DGRAM).sendto(b'', ('224.0.0.1', 7946))";
    assert_eq!(run_set_server(&env, code, "")["verdict"], "unknown");
    env.assert_prints("splitbrain check runs/latest", 3, "Note: ... 224.0.0.1");
}

#[test]
fn power_loss_undoes_the_stores_that_no_msync_covers() {
    let Some(env) = set_up() else { return };
    let run = |args: &str| {
        env.run_json(&format!(
            "test -w unique-ids --node-count 1 --rate 20 --time-limit 2 --nemesis power \
             --nemesis-interval 0.2 --seed 1 --bin python3 -- mapped_ids.py {args}"
        ))
    };
    assert_eq!(run("200 no-sync")["verdict"], "invalid");
    assert_eq!(run("1 wrong-page")["verdict"], "invalid");
    assert_eq!(run("1 wrong-file")["verdict"], "invalid");
    assert_eq!(run("200 sync")["verdict"], "valid");
}

#[test]
fn power_loss_that_cannot_undo_a_write_does_not_pass() {
    let Some(env) = set_up() else { return };
    let code = "os.write(os.open('log', os.O_CREAT | os.O_WRONLY | os.O_SYNC), b'')\n\
        serve(lambda it: print(it, file=open('log', 'a')), lambda: map(int, open('log')))";
    assert_unknown(
        &run_set_server(&env, code, "nemesis = ['power']"),
        "simulation",
        "O_SYNC",
    );
    assert_eq!(env.run_json("check runs/latest")["verdict"], "unknown");
}

#[test]
fn files_of_the_first_start_are_durable_unless_asked_otherwise() {
    let Some(env) = set_up() else { return };
    let code = "if not os.path.exists('config'): open('config', 'w').write('text')\n\
        assert open('config').read() == 'text'\n\
        log = os.open('log', os.O_CREAT | os.O_WRONLY | os.O_APPEND | os.O_SYNC)\n\
        serve(lambda it: os.write(log, b'%d\\n' % it), lambda: map(int, open('log')))";
    let power = "[[fault]]\nkind = 'power'\nat_s = 1\nfor_s = 0.1";
    assert_eq!(run_set_server(&env, code, power)["verdict"], "valid");
    let series = env.run_json("test s.toml --seed 1 --test-count 9 --option unsynced_boot=true");
    assert_eq!(series["verdict"], "invalid");
}

#[test]
fn minimal_campaign_injects_faults_into_a_server() {
    let Some(env) = set_up() else { return };
    assert_eq!(run_set_server(&env, "serve()", "")["verdict"], "valid");
    env.write(
        "c.toml",
        "campaign = { name = 'c', minutes = 5 }\nrun = [{ workload = 's.toml' }]",
    );
    let campaign = env.run_json("campaign c.toml --fail-fast");
    assert_eq!(campaign["verdict"], "invalid", "{campaign:#}");
    assert_eq!(campaign["anomalies"][0]["category"], "safety");
}

#[test]
fn only_reorder_lets_messages_overtake_each_other() {
    let Some(env) = set_up() else { return };
    for (faults, verdict) in [("'delay', 'pause'", "valid"), ("'reorder'", "invalid")] {
        let text = format!(
            "campaign = {{ name = 'c', seeds = 3, vary = true, swarm = false }}\n\
             program = [{{ name = 'ordered', bin = './ordered_links.py' }}]\n\
             [[run]]\nworkload = 'echo'\nnode_count = 2\nrate = 30\ntime_limit = 3\n\
             nemesis = [{faults}]"
        );
        env.write("c.toml", &text);
        assert_eq!(
            env.run_json("campaign c.toml")["verdict"],
            verdict,
            "{faults}"
        );
    }
}

#[test]
fn negated_check_needs_its_file() {
    let Some(env) = set_up() else { return };
    let scenario = "[[process]]\nname = 'task'\ndir = '.'\ncommand = ['true']\n\
        [[check]]\nname = 'quiet'\nnot = true\nfile = 'ap.log'\ncontains = 'ERROR'\n";
    assert_unknown(&run(&env, scenario, ""), "quiet", "does not exist");
    let anchored = scenario
        .replace("'true'", "'sh', '-c', '(echo; echo ERROR) >ap.log'")
        .replace("contains = '", "matches = '^");
    assert_eq!(run(&env, &anchored, "")["verdict"], "invalid");
    assert_eq!(
        run(&env, &format!("{scenario}may_be_missing = true"), "")["verdict"],
        "valid"
    );
}

#[test]
fn unused_link_or_replica_is_not_tested() {
    let Some(env) = set_up() else { return };
    let run = |to: &str, flags: &str| {
        let fault = format!("[[fault]]\nkind = 'cut'\nfrom = 'n0'\nto = '{to}'\nat_s = 0.1");
        let options = "[options]\nnode_count = 3\ntopology = 'line'\ntime_limit = 1\nrate = 30";
        run(
            &env,
            &format!("workload = 'broadcast'\n{options}\n{fault}"),
            &format!("{flags} --bin splitbrain -- node broadcast"),
        )
    };
    assert_eq!(run("n1", "")["verdict"], "valid");
    assert_unknown(&run("n2", ""), "coverage", "dropped nothing");
    assert_unknown(&run("n1", "--concurrency 1"), "coverage", "only one node");
}

#[test]
fn report_notes_waits_that_differ_from_linux() {
    let Some(env) = set_up() else { return };
    let code = "import ctypes as c, threading, time\n\
        libc, kind, mutex = c.CDLL(None), (c.c_long * 8)(), (c.c_long * 8)()\n\
        libc.pthread_mutexattr_setrobust(kind, 1)\nlibc.pthread_mutex_init(mutex, kind)\n\
        libc.pthread_mutex_lock(mutex)\nuntil = (c.c_long * 2)(int(time.time()) + 99)\n\
        threading.Thread(target=libc.pthread_mutex_timedlock, args=(mutex, until)).start()\nserve()";
    let verdict = run_set_server(&env, code, "nemesis = ['skew']\nnemesis_interval = 0.1");
    let notes = verdict["warnings"].to_string();
    for part in ["robust mutex", "clock jump"] {
        assert!(notes.contains(part), "{notes}");
    }
}

#[test]
fn check_that_forbids_a_server_error_needs_its_page() {
    let Some(env) = set_up() else { return };
    let scenario = "[[process]]\nname = 'web'\ndir = '.'\nlisten = [8000]\n\
        command = ['python3', '-m', 'http.server']\n\
        [[check]]\nname = 'healthy'\nnot = true\nget = '/helth'\nstatus = ";
    let forbid = |status| run(&env, &format!("{scenario}{status}"), "");
    assert_unknown(&forbid(500), "healthy", "404");
    assert_eq!(forbid(200)["verdict"], "valid");
}

#[test]
fn faults_that_meet_no_message_test_nothing() {
    let Some(env) = set_up() else { return };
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
