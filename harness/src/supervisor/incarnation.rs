//! One process of a node, from its start to its exit.

use std::io;
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use nix::sys::signal::Signal;
use nix::unistd::Pid;
use tokio::process::{Child, Command};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tracing::{debug, trace};
use workloads::event::{ExitStatus, ResourceLimit, StartError};

use super::event::{EventSender, NodeEventKind, ProcessExit, to_exit_status};
use super::lifecycle::{ProcessState, Transition};
use super::outbox::Outbox;
use super::process_cache::ProcessTableCache;
use super::process_table::ProcessTable;
use super::process_tree::{ProcessTree, sweep_until_gone};
use super::streams::{pump_stderr, pump_stdout};
use super::task::task_output;
use super::{SharedState, lock};
use crate::os::{MARKER_ENV_VAR, configure_pre_exec};
use crate::program::diagnose::assertions;
use crate::program::sandbox_policy::{
    BUILD_DISK_FACTOR, disk_limit_bytes, exceeded_disk_limit, program_environment,
};

/// Interval at which a node's CPU time is checked.
const CPU_POLL_INTERVAL: Duration = Duration::from_secs(1);
const DISK_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The signal that is reported for a process that was killed before it was spawned.
const KILL_SIGNAL: i32 = Signal::SIGKILL as i32;

/// One execution of a node's program, from spawn to exit. It is shared by the supervisor and the
/// task that runs it.
pub(super) struct Incarnation {
    pub(super) number: u32,
    pub(super) outbox: Outbox,
    state: Mutex<IncarnationState>,
}

struct IncarnationState {
    lifecycle: ProcessState,
    tree: Option<ProcessTree>,
}

impl Incarnation {
    /// Creates an incarnation in the `Starting` state, whose stdin queue is limited to
    /// `backlog_bytes`.
    pub(super) fn new(number: u32, backlog_bytes: usize) -> Self {
        let state = IncarnationState {
            lifecycle: ProcessState::Starting,
            tree: None,
        };
        Self {
            number,
            outbox: Outbox::new(backlog_bytes),
            state: Mutex::new(state),
        }
    }

    /// Returns the current lifecycle state.
    pub(super) fn lifecycle(&self) -> ProcessState {
        lock(&self.state).lifecycle
    }

    /// Applies a lifecycle transition and signals the processes accordingly. Returns false if the
    /// transition is not allowed in the current state.
    pub(super) fn transition(&self, step: Transition) -> bool {
        let mut state = lock(&self.state);
        let Some(next) = state.lifecycle.next_state(step) else {
            return false;
        };

        trace!(from = ?state.lifecycle, to = ?next, "process state changed");
        state.lifecycle = next;
        if let Some(tree) = &mut state.tree {
            match step {
                Transition::Pause => tree.signal_group(Signal::SIGSTOP),
                Transition::Resume => tree.signal_group(Signal::SIGCONT),
                Transition::Exit => tree.mark_leader_reaped(),
                // Killing needs a process table: see `kill`.
                Transition::Kill | Transition::Spawned | Transition::SpawnFailed => {}
            }
        }
        true
    }

    /// Kills this incarnation's processes in `table`, or returns false if there is nothing to kill.
    /// Processes that were forked after `table` was read are killed after the main process exits.
    pub(super) fn kill(&self, table: &ProcessTable) -> bool {
        if !self.transition(Transition::Kill) {
            return false;
        }
        if let Some(tree) = &mut lock(&self.state).tree {
            // Ignore the result: any remaining processes are killed after the main process exits.
            let _ = tree.sweep(table);
        }
        true
    }

    /// Returns the pids of this incarnation's processes in `table`.
    pub(super) fn pids(&self, table: &ProcessTable) -> Vec<Pid> {
        let state = lock(&self.state);
        state
            .tree
            .as_ref()
            .map_or(Vec::new(), |tree| tree.pids(table))
    }

    /// Kills the processes, in any state, and blocks until they are gone.
    pub(super) fn kill_and_wait(&self) {
        self.transition(Transition::Kill);
        if let Some(tree) = &mut lock(&self.state).tree {
            tree.sweep_blocking();
        }
    }

    /// Returns the total CPU time of this incarnation's processes.
    pub(super) fn cpu_time(&self, table: &ProcessTable) -> Duration {
        let state = lock(&self.state);
        state
            .tree
            .as_ref()
            .map_or(Duration::ZERO, |tree| tree.cpu_time(table))
    }

    /// Waits until this incarnation of `node` reaches a limit on its CPU time, files or memory.
    async fn wait_for_limit(&self, shared: &SharedState, node: usize) -> ResourceLimit {
        let home = shared.home_dir(node);
        let dir = shared.program(node).writable_sources();
        // Builds and cluster servers also write to their source directory, which is slower to walk.
        let (interval, max_bytes) = match dir {
            Some(_) => (
                CPU_POLL_INTERVAL,
                BUILD_DISK_FACTOR * disk_limit_bytes(&shared.settings),
            ),
            None => (DISK_POLL_INTERVAL, disk_limit_bytes(&shared.settings)),
        };

        loop {
            #[expect(
                clippy::disallowed_methods,
                reason = "resource usage can only be polled"
            )]
            tokio::time::sleep(interval).await;
            // Accept a cached process table, so that all nodes share one read per interval.
            let table = shared.tables.get_with_max_age(CPU_POLL_INTERVAL).await;
            if self.cpu_time(&table) >= shared.limits.max_cpu_time {
                return ResourceLimit::Cpu(shared.limits.max_cpu_time);
            }
            let pids = self.pids(&table);
            if let Some(dir) = dir
                && let Some(limit) = exceeded_disk_limit(dir, &pids, max_bytes, &shared.settings)
            {
                return limit;
            }
            if let Some(limit) = exceeded_disk_limit(&home, &pids, max_bytes, &shared.settings) {
                return limit;
            }
            if let Some(limit) = shared.sandboxes[node].exceeded_memory_limit(&pids) {
                return limit;
            }
        }
    }

    fn on_spawned(&self, leader: Pid, marker: String) {
        lock(&self.state).tree = Some(ProcessTree::new(leader, marker));
        self.transition(Transition::Spawned);
    }

    /// Kills the descendants that outlived the main process, and waits until they are gone.
    async fn sweep_until_gone(&self, tables: &ProcessTableCache) {
        let sweep = |table: &ProcessTable| match &mut lock(&self.state).tree {
            Some(tree) => tree.sweep(table),
            None => true,
        };
        sweep_until_gone(tables, sweep).await;
        lock(&self.state).tree = None;
    }
}

/// A guard that kills the remaining processes if the task is dropped, for example when the runtime
/// shuts down.
struct KillOnDrop<'a>(&'a Incarnation);

impl Drop for KillOnDrop<'_> {
    fn drop(&mut self) {
        self.0.kill_and_wait();
    }
}

/// Runs an incarnation: waits for the `previous` one to finish, spawns the process, and returns
/// after it exits.
pub(super) async fn run(
    incarnation: Arc<Incarnation>,
    shared: Arc<SharedState>,
    sender: EventSender,
    previous: Option<JoinHandle<()>>,
) {
    if let Some(previous) = previous {
        task_output(previous.await);
    }
    let Some((mut child, pid)) = spawn_serially(&incarnation, &shared, &sender).await else {
        return;
    };

    // Declared after `child`, so dropped before it: the dead child can then be reaped.
    let _kill_on_drop = KillOnDrop(&incarnation);
    let node = sender.node;
    debug!(
        node,
        incarnation = incarnation.number,
        pid,
        "process started"
    );
    sender.send(NodeEventKind::Started { pid }).await;
    let Some(stdin) = child.stdin.take() else {
        return;
    };

    let feeder = {
        let incarnation = Arc::clone(&incarnation);
        tokio::spawn(async move { incarnation.outbox.drain_to(stdin).await })
    };
    let exit = wait_for_exit(&incarnation, &shared, &sender, &mut child).await;
    debug!(node, pid, ?exit, "process exited");
    feeder.abort();
    task_output(feeder.await);
    incarnation.sweep_until_gone(&shared.tables).await;
    sender.send(NodeEventKind::Exited(exit)).await;
}

/// Spawns the process while holding the spawn lock. If spawning fails or the node was already
/// killed, sends the final event and returns `None`.
async fn spawn_serially(
    incarnation: &Incarnation,
    shared: &SharedState,
    sender: &EventSender,
) -> Option<(Child, u32)> {
    // Spawn one process at a time and yield, so that the pipes of other nodes are read in between.
    let spawn_lock = shared.spawn_lock.lock().await;
    tokio::task::yield_now().await;
    if incarnation.lifecycle() == ProcessState::Killed {
        drop(spawn_lock);
        incarnation.transition(Transition::Exit);
        let exit = ProcessExit {
            status: ExitStatus::Signal(KILL_SIGNAL),
            killed_by_harness: true,
        };
        sender.send(NodeEventKind::Exited(exit)).await;
        return None;
    }

    let spawned = spawn(shared, sender.node);
    drop(spawn_lock);
    match spawned {
        Ok((child, pid)) => {
            incarnation.on_spawned(
                pid,
                format!("{MARKER_ENV_VAR}={}", shared.marker(sender.node)),
            );
            Some((child, pid.as_raw().unsigned_abs()))
        }
        Err(error) => {
            debug!(node = sender.node, ?error, "process failed to start");
            incarnation.transition(Transition::SpawnFailed);
            sender.send(NodeEventKind::StartFailed(error)).await;
            None
        }
    }
}

fn spawn(shared: &SharedState, node: usize) -> Result<(Child, Pid), StartError> {
    let program = shared.program(node);
    program.validate(&shared.settings)?;
    let child = build_command(shared, node)
        .and_then(|mut command| command.spawn())
        .map_err(|error| program.diagnose(&error, &shared.settings))?;

    match child.id().and_then(|pid| i32::try_from(pid).ok()) {
        Some(pid) => Ok((child, Pid::from_raw(pid))),
        None => Err(StartError::ExitedImmediately {
            file: program.bin.clone(),
        }),
    }
}

fn build_command(shared: &SharedState, node: usize) -> io::Result<Command> {
    let program = shared.program(node);
    let home = shared.home_dir(node);
    let directory = program.dir.as_ref().unwrap_or(&home);
    std::fs::create_dir_all(&home)?;
    let mut command = Command::new(&program.bin);
    command
        .args(program.all_args())
        .env_clear()
        .envs(program_environment(program, &home, false, &shared.settings))
        .env(assertions::ENV_VAR, assertions::path(program, &home, node))
        .env(MARKER_ENV_VAR, shared.marker(node))
        .current_dir(directory)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    configure_pre_exec(command.as_std_mut());
    if let Some(log) = &*lock(&shared.open_log) {
        log.attach(command.as_std_mut())?;
    }
    if let Some(sandbox) = shared.sandboxes[node].create(&home)? {
        sandbox.wrap_command(command.as_std_mut());
    }
    Ok(command)
}

/// Reads all output of the process and waits for its exit.
async fn wait_for_exit(
    incarnation: &Incarnation,
    shared: &SharedState,
    sender: &EventSender,
    child: &mut Child,
) -> ProcessExit {
    let stdout = child.stdout.take();
    let stderr = child.stderr.take();
    let stderr_log = &shared.nodes[sender.node].stderr;

    let (exited_sender, exited) = watch::channel(false);
    let wait = async {
        let exit = wait_within_limits(incarnation, shared, sender.node, child).await;
        incarnation.transition(Transition::Exit);
        // There is no receiver if both streams ended first.
        let _ = exited_sender.send(true);
        exit
    };

    let (exit, (), ()) = tokio::join!(
        wait,
        pump_stdout(stdout, &shared.limits, sender, exited.clone()),
        pump_stderr(stderr, &shared.limits, stderr_log, exited),
    );
    exit
}

/// Waits for the exit of the process, and kills it if it reaches a limit first.
async fn wait_within_limits(
    incarnation: &Incarnation,
    shared: &SharedState,
    node: usize,
    child: &mut Child,
) -> ProcessExit {
    tokio::select! {
        status = child.wait() => ProcessExit {
            status: status.map_or(ExitStatus::Unknown, to_exit_status),
            killed_by_harness: incarnation.lifecycle() == ProcessState::Killed,
        },
        limit = incarnation.wait_for_limit(shared, node) => {
            debug!(node, ?limit, "limit reached");
            incarnation.kill(&ProcessTable::read());
            // Only reap the child. Its status is reported as `LimitExceeded`.
            let _ = child.wait().await;
            ProcessExit {
                status: ExitStatus::LimitExceeded(limit),
                killed_by_harness: false,
            }
        }
    }
}
