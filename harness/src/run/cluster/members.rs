//! The supervised processes that make up a cluster.

use std::io;
use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;

use nix::unistd::Pid;
use tokio::net::TcpStream;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use workloads::scenario::{PeerAddress, Process};

use crate::supervisor::{
    ExitStatus, GoCacheAccess, NodeEvent, NodeEventKind, NodeLimits, ProcessExit, Program,
    StderrLog, Supervisor,
};

/// Interval between attempts to connect to the port of a starting program.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// An event of the cluster member with the given index.
#[derive(Debug)]
pub(super) enum ProcessEvent {
    /// An event from the supervisor of the member.
    Node(usize, NodeEvent),
    /// The member accepts connections on all its ports.
    Ready(usize),
}

/// One program of a cluster, with its supervisor and logs.
pub(super) struct Member<'a> {
    pub(super) process: &'a Process,
    pub(super) ports: Vec<u16>,
    pub(super) state: MemberState,
    pub(super) starts: u32,
    supervisor: Supervisor,
    /// The log of the program's stdout, which also keeps the last lines in memory.
    stdout: StderrLog,
    index: usize,
    event_sender: mpsc::Sender<ProcessEvent>,
    tasks: Vec<JoinHandle<()>>,
}

/// The lifecycle state of a cluster member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum MemberState {
    /// The program has not been started yet.
    Waiting,
    /// The process is being spawned.
    Starting,
    /// The process is running, but has not accepted connections on all its ports yet.
    Running,
    /// The process is running and accepts connections on all its ports.
    Ready,
    /// The process could not be spawned, for the given reason.
    StartFailed(String),
    /// The process has exited or was killed.
    Exited(ProcessExit),
}

impl MemberState {
    /// Returns whether the process has exited or failed to start.
    pub(super) fn is_terminated(&self) -> bool {
        matches!(self, Self::StartFailed(_) | Self::Exited(_))
    }
}

/// The settings that all members of a cluster share.
pub(super) struct MemberConfig<'a> {
    /// The directory that contains all programs.
    pub(super) programs: &'a Path,
    /// The directory for log files.
    pub(super) logs: &'a Path,
    /// The CPU time limit of each program.
    pub(super) cpu_limit: Duration,
    /// The start of the run, from which log timestamps are measured.
    pub(super) started_at: tokio::time::Instant,
}

impl<'a> Member<'a> {
    /// Creates a member without starting its process. Must be called inside a Tokio runtime.
    pub(super) fn new(
        index: usize,
        process: &'a Process,
        (ports, peers): (&[u16], &[PeerAddress]),
        config: &MemberConfig<'_>,
        event_sender: mpsc::Sender<ProcessEvent>,
    ) -> io::Result<Self> {
        let program = program_for_command(process, &process.command, ports, peers, config.programs);
        let (sender, mut events) = mpsc::channel(64);
        let names = [process.name.clone()];
        let limits = NodeLimits {
            max_cpu_time: config.cpu_limit,
            ..NodeLimits::default()
        };
        let supervisor = Supervisor::new(&program, config.logs, &names, limits.clone(), sender)?;
        supervisor.enable_stderr_timestamps(config.started_at);
        let stdout = config.logs.join(format!("{}.stdout.log", process.name));
        let forward = event_sender.clone();
        let forwarding = tokio::spawn(async move {
            while let Some(event) = events.recv().await {
                if forward
                    .send(ProcessEvent::Node(index, event))
                    .await
                    .is_err()
                {
                    return;
                }
            }
        });
        Ok(Self {
            process,
            ports: ports.to_vec(),
            state: MemberState::Waiting,
            starts: 0,
            supervisor,
            stdout: StderrLog::open(&stdout, limits.max_stderr_bytes, limits.stderr_tail_lines)?,
            index,
            event_sender,
            tasks: vec![forwarding],
        })
    }

    /// Starts or restarts the process.
    pub(super) fn start(&mut self) {
        if self.supervisor.start(0) {
            self.state = MemberState::Starting;
            self.starts += 1;
        }
    }

    /// Kills the process.
    pub(super) fn kill(&mut self) {
        self.supervisor.kill(0);
    }

    /// Suspends the process.
    pub(super) fn pause(&mut self) {
        self.supervisor.pause(0);
    }

    /// Resumes the process after a pause.
    pub(super) fn resume(&mut self) {
        self.supervisor.resume(0);
    }

    /// Handles a supervisor event. Returns the exit status if the process exited without being
    /// killed by the harness.
    pub(super) fn on_event(&mut self, event: NodeEvent) -> Option<ExitStatus> {
        match event.kind {
            NodeEventKind::Started { .. } => {
                self.state = MemberState::Running;
                self.spawn_readiness_probe();
            }
            NodeEventKind::StartFailed(error) => {
                let hint = error
                    .hint()
                    .map(|hint| format!("; {hint}"))
                    .unwrap_or_default();
                self.state = MemberState::StartFailed(format!("{error}{hint}"));
            }
            NodeEventKind::Lines(batch) => {
                for line in batch.iter() {
                    self.stdout.append(line);
                    self.stdout.append(b"\n");
                }
            }
            NodeEventKind::LineTooLong { prefix, .. } => self.stdout.append(&prefix),
            NodeEventKind::Unterminated(_) => {}
            NodeEventKind::PartialLine(line) => self.stdout.append(&line),
            NodeEventKind::Exited(exit) => {
                // Ignore the exit of an earlier incarnation if the program has been restarted
                // since.
                if event.incarnation == self.starts {
                    self.state = MemberState::Exited(exit);
                }
                return (!exit.killed_by_harness).then_some(exit.status);
            }
        }
        None
    }

    /// Marks a running member as ready, once it accepts connections.
    pub(super) fn mark_ready(&mut self) {
        if self.state == MemberState::Running {
            self.state = MemberState::Ready;
        }
    }

    /// Spawns a task that polls the ports until all of them accept connections. The OS cannot
    /// notify another process that a port has started listening.
    fn spawn_readiness_probe(&mut self) {
        let (ports, index, event_sender) =
            (self.ports.clone(), self.index, self.event_sender.clone());
        self.tasks.push(tokio::spawn(async move {
            for port in ports {
                while TcpStream::connect((Ipv4Addr::LOCALHOST, port))
                    .await
                    .is_err()
                {
                    wait_probe_interval().await;
                }
            }
            let _ = event_sender.send(ProcessEvent::Ready(index)).await;
        }));
    }

    /// Returns the PIDs of the process and its descendants.
    pub(super) fn pids(&self) -> Vec<Pid> {
        self.supervisor.processes(0)
    }

    /// Returns the last lines of stderr, or of stdout if stderr is empty.
    pub(super) fn output_tail(&self) -> Vec<String> {
        let stderr = self.supervisor.stderr_tail(0);
        if stderr.is_empty() {
            self.stdout.tail()
        } else {
            stderr
        }
    }

    /// Returns the last lines of stderr, and whether the log was truncated.
    pub(super) fn stderr_tail(&self) -> (Vec<String>, bool) {
        (
            self.supervisor.stderr_tail(0),
            self.supervisor.is_stderr_truncated(0),
        )
    }

    /// Kills the process and its descendants, and waits for them to exit.
    pub(super) async fn shutdown(&mut self) {
        self.supervisor.shutdown().await;
    }
}

impl Drop for Member<'_> {
    fn drop(&mut self) {
        for task in &self.tasks {
            task.abort();
        }
    }
}

async fn wait_probe_interval() {
    #[expect(
        clippy::disallowed_methods,
        reason = "a listening port can only be detected by polling"
    )]
    tokio::time::sleep(PROBE_INTERVAL).await;
}

/// Returns the program that runs `command` in the directory and environment of `process`.
pub(super) fn program_for_command(
    process: &Process,
    command: &[String],
    ports: &[u16],
    peers: &[PeerAddress],
    programs: &Path,
) -> Program {
    let (bin, args) = match command {
        [bin, args @ ..] => (bin.clone(), args.to_vec()),
        [] => (String::new(), Vec::new()),
    };
    Program {
        bin: bin.into(),
        args,
        env: process.environment(ports, peers),
        dir: Some(programs.join(&process.dir)),
        folder: Some(programs.to_owned()),
        go_cache: match is_go_command(&process.build, "build") && is_go_command(command, "run") {
            true => GoCacheAccess::Reads,
            false => GoCacheAccess::Own,
        },
        source: None,
    }
}

/// Returns whether `command` starts with `go <subcommand>`.
pub(super) fn is_go_command(command: &[String], subcommand: &str) -> bool {
    command.iter().take(2).eq(["go", subcommand])
}
