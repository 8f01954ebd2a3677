//! Tests that no process outlives its node.

use nix::unistd::getpid;
use support::{Skip, require};

use super::super::process_table::ProcessTable;
use super::*;

/// A script that spawns three descendants and prints their pids on one line: an ordinary child, a
/// daemon (double fork and `setsid`), and a child that ignores termination signals. The script
/// exits after reading a line.
const SPAWN_DESCENDANTS: &str = r#"exec python3 -c '
import os, signal, time

def background(work):
    read, write = os.pipe()
    if os.fork() == 0:
        work(write)
        os._exit(0)
    return int(os.read(read, 100))

def rest(write):
    os.write(write, str(os.getpid()).encode())
    time.sleep(1000)

def daemon(write):
    os.setsid()
    if os.fork() == 0:
        rest(write)

def deaf(write):
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT):
        signal.signal(number, signal.SIG_IGN)
    os.setsid()
    rest(write)

print(background(rest), background(daemon), background(deaf), flush=True)
input()
'"#;

async fn read_descendant_pids(fixture: &mut Fixture) -> Vec<i32> {
    let line = fixture.next_lines().await.remove(0);
    let pids: Vec<i32> = line.split(' ').map(|pid| pid.parse().unwrap()).collect();
    for pid in &pids {
        assert!(exists(*pid), "{pid} should be running");
    }
    pids
}

fn exists(pid: i32) -> bool {
    ProcessInfo::read(Pid::from_raw(pid)).is_some()
}

#[tokio::test]
async fn kill_also_kills_and_reaps_daemons() {
    let mut fixture = Fixture::with_limits(SPAWN_DESCENDANTS, 1, NodeLimits::default());
    let leader = fixture.start(0).await;
    let mut pids = read_descendant_pids(&mut fixture).await;
    pids.push(leader);
    assert!(fixture.supervisor.kill(0));
    assert!(fixture.wait_for_exit().await.killed_by_harness);
    let survivors: Vec<&i32> = pids.iter().filter(|pid| exists(**pid)).collect();
    assert!(survivors.is_empty(), "{survivors:?}");
}

#[tokio::test]
async fn node_exit_kills_children() {
    let mut fixture =
        Fixture::start_nodes("sleep 1000 & setsid sleep 1000 & echo $! ; exit 4", 1).await;
    let pid = fixture.next_lines().await[0].parse().unwrap();
    // The exit is reported even though the children hold stdout open.
    assert_eq!(fixture.wait_for_exit().await.status, ExitStatus::Code(4));
    assert!(!exists(pid));
}

#[tokio::test]
async fn node_exit_kills_daemons() {
    let mut fixture = Fixture::start_nodes(SPAWN_DESCENDANTS, 1).await;
    let pids = read_descendant_pids(&mut fixture).await;
    fixture.supervisor.send(0, b"end").unwrap();
    assert_eq!(
        fixture.wait_for_exit().await,
        ProcessExit {
            status: ExitStatus::Code(0),
            killed_by_harness: false
        }
    );
    assert!(!pids.iter().any(|pid| exists(*pid)));
}

#[tokio::test]
async fn shutdown_spares_other_supervisors_processes() {
    let mut ours = Fixture::start_nodes(SPAWN_DESCENDANTS, 1).await;
    let mut theirs = Fixture::start_nodes(SPAWN_DESCENDANTS, 1).await;
    let our_pids = read_descendant_pids(&mut ours).await;
    let their_pids = read_descendant_pids(&mut theirs).await;

    ours.supervisor.shutdown().await;
    assert!(!our_pids.iter().any(|pid| exists(*pid)));
    assert!(their_pids.iter().all(|pid| exists(*pid)));
    theirs.supervisor.shutdown().await;
    assert!(!their_pids.iter().any(|pid| exists(*pid)));
}

#[tokio::test]
async fn shutdown_needs_no_receiver() {
    let mut fixture = Fixture::with_limits("exec yes", 5, NodeLimits::default());
    for node in 0..5 {
        assert!(fixture.supervisor.start(node));
    }

    while (0..5).any(|node| fixture.supervisor.process_state(node) != Some(ProcessState::Running)) {
        tokio::task::yield_now().await;
    }

    assert_eq!(
        children_with_marker(&fixture.supervisor.shared.token).len(),
        1,
        "n0 is found"
    );
    fixture.supervisor.shutdown().await;
    let leaders = children_with_marker(&fixture.supervisor.shared.token);
    assert_eq!(leaders, []);
}

#[tokio::test]
async fn dropping_supervisor_kills_processes() {
    let mut fixture = Fixture::start_nodes(SPAWN_DESCENDANTS, 1).await;
    let pids = read_descendant_pids(&mut fixture).await;
    drop(fixture);
    let survivors: Vec<&i32> = pids.iter().filter(|pid| exists(**pid)).collect();
    assert!(survivors.is_empty(), "{survivors:?}");
}

#[test]
fn dropping_runtime_kills_processes() {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    let (fixture, leader, pids) = runtime.block_on(async {
        let mut fixture = Fixture::with_limits(SPAWN_DESCENDANTS, 1, NodeLimits::default());
        let leader = fixture.start(0).await;
        let pids = read_descendant_pids(&mut fixture).await;
        (fixture, leader, pids)
    });
    drop(runtime);
    assert!(!pids.iter().chain([&leader]).any(|pid| exists(*pid)));
    drop(fixture);
}

/// Runs this same test in a subprocess, kills that subprocess, and checks that its node dies too.
#[test]
fn a_harness_that_is_killed_takes_its_nodes_along() {
    const VICTIM: &str = "SPLITBRAIN_TEST_VICTIM";
    require!(Skip::unless(
        IS_LINUX,
        "only Linux has a signal at the death of a parent"
    ));

    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    if let Some(file) = std::env::var_os(VICTIM) {
        // The node ignores EOF on stdin.
        let shell = format!(
            "echo $$ > {0}.new; mv {0}.new {0}; exec sleep 1000",
            file.display()
        );
        runtime.block_on(async {
            let _fixture = Fixture::start_nodes(&shell, 1).await;
            std::future::pending::<()>().await;
        });
    }

    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("pid");
    let name = "supervisor::tests::orphans::a_harness_that_is_killed_takes_its_nodes_along";
    let mut victim = std::process::Command::new(std::env::current_exe().unwrap())
        .args(["--exact", name])
        .env(VICTIM, &file)
        .stdout(std::process::Stdio::null())
        .spawn()
        .unwrap();
    runtime.block_on(poll_until(|| file.exists()));
    let node: i32 = fs::read_to_string(&file).unwrap().trim().parse().unwrap();
    assert!(exists(node));
    victim.kill().unwrap();
    victim.wait().unwrap();

    // The process that adopts the node may be slow to reap it.
    let is_dead = || ProcessInfo::read(Pid::from_raw(node)).is_none_or(|node| node.state == 'Z');
    runtime.block_on(poll_until(is_dead));
}

/// Returns the children of this process whose `MARKER_ENV_VAR` identifies them as node `n0` of the
/// supervisor with this token.
fn children_with_marker(token: &str) -> Vec<ProcessInfo> {
    let table = ProcessTable::read();
    let marker = format!("{MARKER_ENV_VAR}={token}/n0");
    table
        .children(getpid())
        .iter()
        .copied()
        .filter(|child| child.has_marker(&marker))
        .collect()
}
