//! Tests for killing, pausing and resuming nodes.

use support::{host, require};

use super::*;

#[tokio::test]
async fn reports_fatal_signal() {
    let mut fixture = Fixture::start_nodes("kill -SEGV $$", 1).await;
    let exit = fixture.wait_for_exit().await;
    assert_eq!(
        exit,
        ProcessExit {
            status: ExitStatus::Signal(11),
            killed_by_harness: false
        }
    );
}

#[tokio::test]
async fn paused_node_responds_after_resume() {
    let mut fixture = Fixture::with_limits("exec cat", 1, NodeLimits::default());
    let pid = fixture.start(0).await;
    assert!(!fixture.supervisor.resume(0), "the node is not paused");
    assert!(fixture.supervisor.pause(0));
    wait_for_state(pid, "T").await;
    fixture.supervisor.send(0, b"are you there").unwrap();
    assert!(fixture.supervisor.resume(0));
    assert_eq!(fixture.next_lines().await, ["are you there"]);
    wait_for_state(pid, "SR").await;
}

#[tokio::test]
async fn children_are_paused_and_resumed_with_their_node() {
    let mut fixture = Fixture::start_nodes("sleep 1000 & echo $!; wait", 1).await;
    let child = fixture.next_lines().await[0].parse().unwrap();
    assert!(fixture.supervisor.pause(0));
    wait_for_state(child, "T").await;
    assert!(fixture.supervisor.resume(0));
    wait_for_state(child, "SR").await;
}

#[tokio::test]
async fn cpu_limit_kills_node_and_children() {
    let cpu = Duration::from_millis(50);
    let limits = NodeLimits {
        max_cpu_time: cpu,
        ..NodeLimits::default()
    };
    let mut fixture = Fixture::with_limits("(while :; do :; done) & wait", 1, limits);
    let pid = fixture.start(0).await;
    let exit = fixture.wait_for_exit().await;
    assert_eq!(
        exit.status,
        ExitStatus::LimitExceeded(workloads::event::ResourceLimit::Cpu(cpu))
    );
    assert!(
        !exit.killed_by_harness,
        "exceeding the limit counts against the node"
    );
    assert_eq!(ProcessInfo::read(Pid::from_raw(pid)), None);
}

#[tokio::test]
async fn kills_paused_node() {
    let mut fixture = Fixture::with_limits("exec cat", 1, NodeLimits::default());
    let pid = fixture.start(0).await;
    assert!(fixture.supervisor.pause(0));
    wait_for_state(pid, "T").await;
    assert!(fixture.supervisor.kill(0));
    assert!(!fixture.supervisor.kill(0), "the node is already killed");

    let exit = fixture.wait_for_exit().await;
    assert_eq!(
        exit,
        ProcessExit {
            status: ExitStatus::Signal(9),
            killed_by_harness: true
        }
    );
    assert_eq!(ProcessInfo::read(Pid::from_raw(pid)), None);
}

#[tokio::test]
async fn kills_node_before_spawn() {
    let mut fixture = Fixture::with_limits("exec cat", 1, NodeLimits::default());
    assert!(fixture.supervisor.start(0));
    assert!(fixture.supervisor.kill(0));

    let exit = fixture.wait_for_exit().await;
    assert_eq!(
        exit,
        ProcessExit {
            status: ExitStatus::Signal(9),
            killed_by_harness: true
        }
    );
}

#[tokio::test]
async fn restart_waits_for_previous_exit() {
    let mut fixture = Fixture::start_nodes("echo $$; exec cat", 1).await;
    assert!(fixture.supervisor.kill(0));
    assert!(fixture.supervisor.start(0));
    fixture.supervisor.send(0, b"to the second").unwrap();
    let first = fixture.wait_for_exit().await;
    assert!(first.killed_by_harness);

    let event = fixture.next_event().await;
    assert_eq!(event.incarnation, 2);
    assert!(matches!(event.kind, NodeEventKind::Started { .. }));
    let mut lines = fixture.next_lines().await;
    while lines.len() < 2 {
        lines.extend(fixture.next_lines().await);
    }
    assert_eq!(lines[1], "to the second");
}

/// Runs this same test in a subprocess that ignores signals, as it would under `nohup`.
#[test]
fn a_node_starts_with_default_signals() {
    const SUBPROCESS_ENV_VAR: &str = "SPLITBRAIN_TEST_DEAF";
    require!(host::procfs());
    if std::env::var_os(SUBPROCESS_ENV_VAR).is_some() {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();
        runtime.block_on(assert_no_signal_is_ignored());
        return;
    }

    // The test runner names the thread after the test.
    let thread = std::thread::current();
    let name = thread.name().unwrap();
    let outcome = std::process::Command::new("sh")
        .args(["-c", r#"trap '' HUP INT QUIT TERM PIPE; exec "$@""#, "sh"])
        .arg(std::env::current_exe().unwrap())
        .args(["--exact", name])
        .env(SUBPROCESS_ENV_VAR, "1")
        .output()
        .unwrap();

    // A name that matches no test would also succeed.
    let report = String::from_utf8_lossy(&outcome.stdout);
    assert!(report.contains("test result: ok. 1 passed"), "{report}");
}

async fn assert_no_signal_is_ignored() {
    let mut fixture =
        Fixture::start_nodes("exec grep -E '^Sig(Blk|Ign)' /proc/self/status", 1).await;
    let mut lines = fixture.next_lines().await;
    while lines.len() < 2 {
        lines.extend(fixture.next_lines().await);
    }

    for line in lines {
        let (name, mask) = line.split_once(":\t").unwrap();
        // The mask keeps signals 1 to 31. The higher bits are real-time signals, which the harness
        // does not reset.
        let ordinary = u64::from_str_radix(mask, 16).unwrap() & 0x7fff_ffff;
        assert_eq!(ordinary, 0, "{name}");
    }
}
