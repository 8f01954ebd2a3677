//! One process of a node, from its start to its exit.

use super::census::ProcessTableCache;
use super::event::{Exit, ExitStatus, NodeEventKind, Reporter};
use super::family::{Family, sweep_until_gone};
use super::lifecycle::{Lifecycle, Step};
use super::outbox::Outbox;
use super::process_table::ProcessTable;
use super::start_error::StartError;
use super::streams::{pump_stderr, pump_stdout};
use super::{Setting, child, lock};
use crate::confine::environment;
use crate::system::MARK;
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use std::io;
use std::process::Stdio;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::process::{Child, Command};
use tokio::sync::watch;
use tokio::task::JoinHandle;

/// Interval at which the processor time of a node is checked.
const CPU_INTERVAL: Duration = Duration::from_secs(1);

/// SIGKILL, reported for a process that was killed before it was spawned.
const KILLED: i32 = Signal::SIGKILL as i32;

/// One incarnation, shared by the supervisor and the task that runs it.
pub(super) struct Incarnation {
    pub(super) number: u32,
    pub(super) outbox: Outbox,
    body: Mutex<Body>,
}

struct Body {
    lifecycle: Lifecycle,
    family: Option<Family>,
}

impl Incarnation {
    pub(super) fn new(number: u32, backlog_bytes: usize) -> Self {
        let body = Body {
            lifecycle: Lifecycle::Starting,
            family: None,
        };
        Self {
            number,
            outbox: Outbox::new(backlog_bytes),
            body: Mutex::new(body),
        }
    }

    pub(super) fn lifecycle(&self) -> Lifecycle {
        lock(&self.body).lifecycle
    }

    /// Applies a step and signals the processes accordingly; false if it is not permitted now.
    pub(super) fn step(&self, step: Step) -> bool {
        let mut body = lock(&self.body);
        let Some(next) = body.lifecycle.after(step) else {
            return false;
        };
        body.lifecycle = next;
        if let Some(family) = &mut body.family {
            match step {
                Step::Pause => family.signal_group(Signal::SIGSTOP),
                Step::Resume => family.signal_group(Signal::SIGCONT),
                Step::Exit => family.leader_was_reaped(),
                // Killing needs a process table: see `kill`.
                Step::Kill | Step::Spawned | Step::SpawnFailed => {}
            }
        }
        true
    }

    /// Kills all processes in `table` that belong to it; false if there is nothing to kill.
    /// Processes forked meanwhile are swept after the leader's exit.
    pub(super) fn kill(&self, table: &ProcessTable) -> bool {
        if !self.step(Step::Kill) {
            return false;
        }
        if let Some(family) = &mut lock(&self.body).family {
            // Later sweeps kill what is left.
            let _ = family.sweep(table);
        }
        true
    }

    /// The processes in `table` that belong to it.
    pub(super) fn processes(&self, table: &ProcessTable) -> Vec<Pid> {
        let body = lock(&self.body);
        body.family
            .as_ref()
            .map_or(Vec::new(), |family| family.processes(table))
    }

    /// Kills the processes, in any state, and blocks until they are gone.
    pub(super) fn kill_and_wait(&self) {
        self.step(Step::Kill);
        if let Some(family) = &mut lock(&self.body).family {
            family.sweep_blocking();
        }
    }

    /// Returns when its processes have used `limit` of processor time together.
    async fn wait_for_cpu_limit(&self, limit: Duration, tables: &ProcessTableCache) {
        loop {
            #[expect(
                clippy::disallowed_methods,
                reason = "nothing tells when it is used up"
            )]
            tokio::time::sleep(CPU_INTERVAL).await;
            // One table serves all nodes.
            let table = tables.not_older_than(CPU_INTERVAL).await;
            let body = lock(&self.body);
            if body.family.as_ref().is_some_and(|f| f.cpu(&table) >= limit) {
                return;
            }
        }
    }

    fn spawned(&self, leader: Pid, mark: String) {
        lock(&self.body).family = Some(Family::new(leader, mark));
        self.step(Step::Spawned);
    }

    /// Kills the processes that the leader left behind.
    async fn sweep_until_gone(&self, tables: &ProcessTableCache) {
        let sweep = |table: &ProcessTable| {
            lock(&self.body)
                .family
                .as_mut()
                .is_none_or(|family| family.sweep(table))
        };
        sweep_until_gone(tables, sweep).await;
        lock(&self.body).family = None;
    }
}

/// Kills the remaining processes if the task is dropped because the runtime went away.
struct KillOnDrop<'a>(&'a Incarnation);

impl Drop for KillOnDrop<'_> {
    fn drop(&mut self) {
        self.0.kill_and_wait();
    }
}

/// Starts the process after the `previous` incarnation is gone, and returns after its exit.
pub(super) async fn run(
    incarnation: Arc<Incarnation>,
    setting: Arc<Setting>,
    reporter: Reporter,
    previous: Option<JoinHandle<()>>,
) {
    if let Some(previous) = previous {
        // A panic there is reported by the runtime, and `KillOnDrop` kills the processes.
        let _ = previous.await;
    }
    let Some((mut child, pid)) = spawn_serially(&incarnation, &setting, &reporter).await else {
        return;
    };
    // Declared after `child`, so dropped before it: the dead child can then be reaped.
    let _kill_on_drop = KillOnDrop(&incarnation);
    reporter.report(NodeEventKind::Started { pid }).await;
    let Some(stdin) = child.stdin.take() else {
        return;
    };
    let feeder = {
        let incarnation = Arc::clone(&incarnation);
        tokio::spawn(async move { incarnation.outbox.feed(stdin).await })
    };
    let exit = wait_for_exit(&incarnation, &setting, &reporter, &mut child).await;
    feeder.abort();
    incarnation.sweep_until_gone(&setting.tables).await;
    reporter.report(NodeEventKind::Exited(exit)).await;
}

/// Spawns the process, after any other spawn; if it fails, reports why and returns `None`.
async fn spawn_serially(
    incarnation: &Incarnation,
    setting: &Setting,
    reporter: &Reporter,
) -> Option<(Child, u32)> {
    // One at a time, so that the pipes of other nodes are read in between.
    let spawn_lock = setting.spawn_lock.lock().await;
    tokio::task::yield_now().await;
    if incarnation.lifecycle() == Lifecycle::Killed {
        drop(spawn_lock);
        incarnation.step(Step::Exit);
        let exit = Exit {
            status: ExitStatus::Signal(KILLED),
            by_harness: true,
        };
        reporter.report(NodeEventKind::Exited(exit)).await;
        return None;
    }
    let spawned = spawn(setting, reporter.node);
    drop(spawn_lock);
    match spawned {
        Ok((child, pid)) => {
            incarnation.spawned(pid, format!("{MARK}={}", setting.mark(reporter.node)));
            Some((child, pid.as_raw().unsigned_abs()))
        }
        Err(error) => {
            incarnation.step(Step::SpawnFailed);
            reporter.report(NodeEventKind::StartFailed(error)).await;
            None
        }
    }
}

fn spawn(setting: &Setting, node: usize) -> Result<(Child, Pid), StartError> {
    let program = &setting.program;
    program.check()?;
    let spawned = command(setting, node)
        .and_then(|mut command| command.spawn())
        .map_err(|error| StartError::diagnose(program, &error))?;
    let pid = spawned
        .id()
        .and_then(|pid| i32::try_from(pid).ok())
        .map(Pid::from_raw);
    let no_id = || StartError::diagnose(program, &io::Error::other("it ended at once"));
    pid.map(|pid| (spawned, pid)).ok_or_else(no_id)
}

fn command(setting: &Setting, node: usize) -> io::Result<Command> {
    let (program, home) = (&setting.program, setting.home(node));
    let directory = program.dir.as_ref().unwrap_or(&home);
    std::fs::create_dir_all(&home)?;
    std::fs::create_dir_all(directory)?;
    let mut command = Command::new(&program.bin);
    command
        .args(&program.args)
        .env_clear()
        .envs(environment(program, &home))
        .env(MARK, setting.mark(node))
        .current_dir(directory)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped());
    child::prepare(command.as_std_mut());
    if let Some(sandbox) = setting.sandboxes.of(&home)? {
        sandbox.wrap(command.as_std_mut());
    }
    Ok(command)
}

/// Reads all output of the process and waits for its exit.
async fn wait_for_exit(
    incarnation: &Incarnation,
    setting: &Setting,
    reporter: &Reporter,
    child: &mut Child,
) -> Exit {
    let (stdout, stderr) = (child.stdout.take(), child.stderr.take());
    let (gone, exited) = watch::channel(false);
    let wait = async {
        let limit = setting.limits.cpu;
        let status = tokio::select! {
            status = child.wait() => Some(status),
            () = incarnation.wait_for_cpu_limit(limit, &setting.tables) => None,
        };
        let (status, by_harness) = match status {
            Some(status) => {
                let status = status.map_or(ExitStatus::Unknown, ExitStatus::from);
                (status, incarnation.lifecycle() == Lifecycle::Killed)
            }
            None => {
                incarnation.kill(&ProcessTable::read());
                // The status is known: `Spent`.
                let _killed = child.wait().await;
                (ExitStatus::Spent(limit), false)
            }
        };
        incarnation.step(Step::Exit);
        // There is no receiver if both streams ended first.
        let _ = gone.send(true);
        Exit { status, by_harness }
    };
    let (exit, (), ()) = tokio::join!(
        wait,
        pump_stdout(stdout, &setting.limits, reporter, exited.clone()),
        pump_stderr(
            stderr,
            &setting.limits,
            &setting.nodes[reporter.node].stderr,
            exited
        ),
    );
    exit
}
