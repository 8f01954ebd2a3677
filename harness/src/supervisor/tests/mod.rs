//! Tests of the supervisor with real processes.

mod errors;
mod lines;
mod orphans;
mod signals;
mod throughput;

use std::fs;
use std::io::Write as _;
use std::time::Duration;

use bytes::Bytes;
use nix::unistd::Pid;
use tempfile::TempDir;
use workloads::event::{ExitStatus, StartError};

use super::*;
use crate::os::{IS_LINUX, MARKER_ENV_VAR, ProcessInfo};
use crate::program::Settings;

/// A supervisor of one program, with a temporary directory.
struct Fixture {
    dir: TempDir,
    supervisor: Supervisor,
    events: mpsc::Receiver<NodeEvent>,
}

/// Writes an executable script and returns its path.
///
/// A subprocess writes the file. Otherwise a child spawned by a concurrent test could inherit the
/// writable descriptor, and executing the script would fail with ETXTBSY.
pub(crate) fn write_script(dir: &Path, name: &str, text: &str) -> PathBuf {
    let path = dir.join(name);
    let mut writer = std::process::Command::new("sh")
        .args(["-c", r#"cat > "$1" && chmod 755 "$1""#, "sh"])
        .arg(&path)
        .stdin(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    let mut input = writer.stdin.take().unwrap();
    input.write_all(text.as_bytes()).unwrap();
    drop(input);
    assert!(writer.wait().unwrap().success());
    path
}

fn program(bin: impl Into<PathBuf>) -> Program {
    Program {
        bin: bin.into(),
        args: Vec::new(),
        ..Default::default()
    }
}

impl Fixture {
    fn with_limits(shell: &str, nodes: usize, limits: NodeLimits) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let bin = write_script(dir.path(), "node.sh", &format!("#!/bin/sh\n{shell}\n"));
        let ids: Vec<String> = (0..nodes).map(|node| format!("n{node}")).collect();
        let (sender, events) = mpsc::channel(64);
        let supervisor = Supervisor::new(
            &vec![program(bin); nodes],
            &dir.path().join("nodes"),
            &dir.path().join("nodes"),
            &ids,
            limits,
            sender,
            &Settings::unsandboxed(),
        )
        .unwrap();
        Self {
            dir,
            supervisor,
            events,
        }
    }

    /// Creates a fixture and starts `nodes` nodes that run a shell script.
    async fn start_nodes(shell: &str, nodes: usize) -> Self {
        let mut fixture = Self::with_limits(shell, nodes, NodeLimits::default());
        for node in 0..nodes {
            fixture.start(node).await;
        }
        fixture
    }

    /// Starts a node and returns its process id.
    async fn start(&mut self, node: usize) -> i32 {
        assert!(self.supervisor.start(node));
        match self.next_event().await.kind {
            NodeEventKind::Started { pid } => i32::try_from(pid).unwrap(),
            other => panic!("{other:?}"),
        }
    }

    /// Waits for the next event. Panics after one minute.
    async fn next_event(&mut self) -> NodeEvent {
        let event = tokio::time::timeout(Duration::from_secs(60), self.events.recv()).await;
        event
            .expect("an event within a minute")
            .expect("the channel is open")
    }

    /// Waits for the next batch of lines and returns them as strings.
    async fn next_lines(&mut self) -> Vec<String> {
        match self.next_event().await.kind {
            NodeEventKind::Lines(batch) => batch
                .iter()
                .map(|line| String::from_utf8_lossy(line).into_owned())
                .collect(),
            other => panic!("{other:?}"),
        }
    }

    /// Waits for a process to exit, discarding its output.
    async fn wait_for_exit(&mut self) -> ProcessExit {
        loop {
            match self.next_event().await.kind {
                NodeEventKind::Exited(exit) => return exit,
                NodeEventKind::Lines(_) | NodeEventKind::PartialLine(_) => {}
                other => panic!("{other:?}"),
            }
        }
    }
}

/// Polls until `is_done` returns true. Panics after about one minute.
async fn poll_until(is_done: impl Fn() -> bool) {
    for _ in 0..60_000 {
        if is_done() {
            return;
        }
        #[expect(
            clippy::disallowed_methods,
            reason = "other processes can only be polled"
        )]
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    panic!("the condition was not met within a minute");
}

/// Waits until the `ps` state code of the process, such as `T` for stopped, is one of the
/// characters in `states`.
async fn wait_for_state(pid: i32, states: &str) {
    let state = || {
        ProcessInfo::read(Pid::from_raw(pid))
            .expect("the process exists")
            .state
    };
    poll_until(|| states.contains(state())).await;
}
