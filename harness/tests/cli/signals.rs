//! Tests signals sent to the harness during a run. The recorded data must survive, and all node
//! processes must exit.

use std::fs;
use std::path::Path;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use support::proc::{find_pids_by_arg, wait_until};
use support::program::{Program, python_node};
use support::run::{RunBuilder, RunHandle, RunOutput};
use support::test_env::TestEnv;
use support::{Skip, host, require};
use workloads::Event;
use workloads::event::MessageEventKind;

use crate::replay::journal::stream_events;

/// Creates a Python node with a unique marker argument by which its processes can be found. Returns
/// the node and the marker.
fn node_with_marker(functions: &str) -> Result<(Program, String), Skip> {
    let mut node = python_node(functions)?;
    host::procfs()?;

    let name = node.dir().file_name().expect("a name");
    let marker = format!("--mark={}", name.display());
    node.args.push(marker.clone());
    Ok((node, marker))
}

/// Starts a long run on two nodes and waits until its history has at least 20 lines.
fn start_and_wait_for_ops(node: &Program) -> RunHandle {
    let running = long_run(node).spawn();
    wait_until("operations in the history", || {
        running.history_line_count() >= 20
    });
    running
}

fn long_run(node: &Program) -> RunBuilder<'_> {
    RunBuilder::echo(node)
        .flag("--node-count", "2")
        .flag("--time-limit", "1000")
}

fn send_signal(running: &RunHandle, signal: Signal) {
    let pid = i32::try_from(running.child.id()).expect("a PID fits in i32");
    kill(Pid::from_raw(pid), signal).expect("failed to signal the harness");
}

fn assert_no_processes_left(marker: &str) {
    let left = find_pids_by_arg(marker);
    assert!(left.is_empty(), "processes {left:?} are still running");
}

/// Asserts that an interrupted run wrote an unknown verdict and left a readable run directory.
fn assert_interrupted_run_saved(outcome: &RunOutput) {
    assert_eq!(
        outcome.document["stop_reason"]["kind"], "interrupt",
        "{outcome}"
    );
    assert_eq!(outcome.document["verdict"], "unknown", "{outcome}");

    let text = fs::read_to_string(outcome.dir.join("verdict.json")).expect("verdict.json");
    let saved_document: Value = serde_json::from_str(&text).expect("JSON");
    assert_eq!(saved_document, outcome.document);

    assert!(outcome.ok_count() > 5, "{outcome}");
    assert_run_dir_is_readable(&outcome.dir);
}

fn assert_run_dir_is_readable(dir: &Path) {
    let plan = fs::read_to_string(dir.join("plan.json")).expect("plan.json");
    serde_json::from_str::<Value>(&plan).expect("JSON");

    let history = fs::read_to_string(dir.join("history.jsonl")).expect("history.jsonl");
    let (complete_lines, _) = history.rsplit_once('\n').expect("a line");
    let lines: Vec<Value> = complete_lines
        .lines()
        .map(|line| serde_json::from_str(line).expect("a line of the history"))
        .collect();
    assert!(lines.iter().filter(|line| line["type"] == "ok").count() > 5);

    let response_count = journal_responses(dir).count();
    assert!(response_count > 5, "too few responses in the journal");
}

fn journal_responses(dir: &Path) -> impl Iterator<Item = Event> {
    stream_events(dir).filter(|event| match event {
        Event::Message(message) => {
            message.kind == MessageEventKind::Send && message.body.get().contains("echo_ok")
        }
        _ => false,
    })
}

#[test]
fn sigint_saves_run_and_kills_nodes() {
    let (node, marker) = require!(node_with_marker("def on(m): echo(m)"));
    let running = start_and_wait_for_ops(&node);

    send_signal(&running, Signal::SIGINT);
    let outcome = running.wait();

    assert_eq!(outcome.exit_code, Some(130), "{outcome}");
    assert_no_processes_left(&marker);
    assert_interrupted_run_saved(&outcome);
    let summary = outcome.document["summary"].as_str().unwrap_or_default();
    assert!(summary.contains("interrupted (Ctrl-C)"), "{summary}");
}

/// A node that spawns a child in its process group, a child in a new session, and a daemon.
const FORKING_NODE: &str = "
import subprocess
rest = [sys.executable, '-c', 'import time; time.sleep(1000)', sys.argv[1]]
def on_init(m):
    subprocess.Popen(rest)
    subprocess.Popen(rest, start_new_session=True)
    child = os.fork()
    if child == 0:
        os.setsid()
        subprocess.Popen(rest)
        os._exit(0)
    os.waitpid(child, 0)
    reply(m, {'type': 'init_ok'})
def on(m):
    echo(m)";

#[test]
fn sigterm_kills_all_descendants() {
    let (node, marker) = require!(node_with_marker(FORKING_NODE));
    let running = start_and_wait_for_ops(&node);
    wait_until("all descendants", || {
        // Expect two nodes with three descendants each. Exclude the harness and its sandbox
        // helpers, whose command lines also contain the marker.
        let harness_pids = find_pids_by_arg("--bin");
        let mut node_pids = find_pids_by_arg(&marker);
        node_pids.retain(|pid| !harness_pids.contains(pid));
        node_pids.len() == 2 * 4
    });

    send_signal(&running, Signal::SIGTERM);
    let outcome = running.wait();

    assert_eq!(outcome.exit_code, Some(143), "{outcome}");
    assert_no_processes_left(&marker);
    assert_interrupted_run_saved(&outcome);
}

#[test]
fn normal_exit_kills_all_descendants() {
    let (node, marker) = require!(node_with_marker(FORKING_NODE));

    let outcome = RunBuilder::echo(&node).flag("--node-count", "2").output();

    outcome.assert_valid();
    assert_no_processes_left(&marker);
}

#[test]
fn interrupt_during_init_gives_unknown_verdict() {
    let functions = "
def on_init(m):
    print('asked', file=sys.stderr, flush=True)
def on(m):
    pass";
    let (node, marker) = require!(node_with_marker(functions));

    // Use real time, because the 1000-second timeout would expire instantly in virtual time.
    let running = long_run(&node)
        .flag("--init-timeout", "1000000")
        .flag("--time", "real")
        .spawn();
    let log = running.dir.join("nodes/n0.stderr.log");
    wait_until("init", || log.metadata().is_ok_and(|file| file.len() > 0));

    send_signal(&running, Signal::SIGINT);
    let outcome = running.wait();

    assert_eq!(outcome.exit_code, Some(130), "{outcome}");
    assert_eq!(outcome.document["verdict"], "unknown", "{outcome}");
    assert_eq!(
        outcome.document["stop_reason"]["kind"], "interrupt",
        "{outcome}"
    );
    assert_no_processes_left(&marker);
}

#[test]
fn violation_before_interrupt_is_still_reported() {
    let (node, _) = require!(node_with_marker("def on(m): write('?\\n'); echo(m)"));
    let running = start_and_wait_for_ops(&node);

    // SIGHUP (terminal closed) is handled like SIGTERM.
    send_signal(&running, Signal::SIGHUP);
    let outcome = running.wait();

    assert_eq!(outcome.exit_code, Some(143), "{outcome}");
    assert_eq!(outcome.document["verdict"], "invalid", "{outcome}");
    assert_eq!(
        outcome.document["stop_reason"]["kind"], "interrupt",
        "{outcome}"
    );
}

#[test]
fn sigkill_leaves_readable_run_dir_and_no_nodes() {
    let (node, marker) = require!(node_with_marker("def on(m): echo(m)"));
    let running = start_and_wait_for_ops(&node);
    // The journal and the history are flushed separately.
    wait_until("responses in the journal", || {
        journal_responses(&running.dir).nth(5).is_some()
    });

    send_signal(&running, Signal::SIGKILL);
    let outcome = running.wait();

    assert_eq!(outcome.exit_code, None, "{outcome}");
    wait_until("the end of all nodes", || {
        find_pids_by_arg(&marker).is_empty()
    });
    assert!(!outcome.dir.join("verdict.json").exists());
    assert_run_dir_is_readable(&outcome.dir);
}

#[test]
fn next_command_removes_the_temporary_files_of_a_killed_one() {
    let env = require!(TestEnv::new());
    let test = "TMPDIR=$PWD/tmp exec splitbrain test -w echo --bin splitbrain --seed 1";
    env.assert_succeeds("mkdir tmp");
    let endless_test = format!("{test} --time-limit 1000000 --out out -- node echo");
    let mut run = env.command(&endless_test).spawn().unwrap();
    let list_stubs = format!(
        "find tmp /tmp/splitbrain-$(id -u)* -maxdepth 2 -name 'splitbrain-standins-{}-*'",
        run.id()
    );
    let has_stubs = || !env.run_shell(&list_stubs).stdout.is_empty();
    wait_until("the stubs", has_stubs);

    run.kill().unwrap();
    run.wait().unwrap();

    // A process that the harness was starting may hold the lock a little longer.
    wait_until("the removal of the stubs", || {
        env.assert_succeeds(&format!("{test} --time-limit 1 -- node echo"));
        !has_stubs()
    });
    assert_eq!(env.stdout("ls -A tmp"), "");
}
