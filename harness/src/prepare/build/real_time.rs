//! Runs a command to completion in real time.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use sandbox::OpenLog;
use tokio::sync::mpsc;
use tokio::time::timeout;
use workloads::event::ExitStatus;

use super::command::{BuildCommand, CommandEnd, wall_limit_of_command};
use super::error::CommandError;
use crate::os::deadline;
use crate::program::Program;
use crate::program::sandbox_policy::host_user;
use crate::supervisor::{NodeEvent, NodeEventKind, StderrLog, Supervisor, kill_strays};

/// A command has stalled if it gets less than one part in this many of a CPU.
const MIN_CPU_SHARE: u32 = 100;
/// The index of the command, which is the only node of its supervisor.
const NODE: usize = 0;

/// Runs a command to completion.
///
/// A command that hangs is stopped once it has been almost idle for a period as long as its CPU
/// time limit, and at the latest after [`wall_limit_of_command`].
///
/// Adds the paths that it has tried to open to `opened`, if that is given and there is a sandbox.
pub(super) async fn run(
    command: &BuildCommand<'_>,
    opened: Option<&mut BTreeSet<PathBuf>>,
) -> Result<(), CommandError> {
    let wall_limit = wall_limit_of_command(command.cpu_limit);
    let _step = deadline::nested_step(wall_limit);

    let (sender, mut events) = mpsc::channel(64);
    let mut stdout = command.open_log("stdout")?;
    let program = Program {
        is_build: true,
        ..command.program.clone()
    };
    let mut supervisor = Supervisor::new(
        &[program],
        command.logs_dir,
        command.logs_dir,
        &[command.name.to_owned()],
        command.limits(),
        sender,
        command.settings,
    )?;
    if opened.is_some() && command.settings.layers.is_some_and(|layers| layers.seccomp) {
        supervisor.replace_open_log(OpenLog::start(host_user::id(command.settings))?);
    }
    supervisor.start(NODE);

    let execution = timeout(wall_limit, wait_for_end(&mut events, &mut stdout));
    let end = tokio::select! {
        end = execution => end.unwrap_or(CommandEnd::TimedOut),
        () = wait_for_stall(&supervisor, command.cpu_limit) => CommandEnd::Stalled,
    };
    supervisor.shutdown().await;
    kill_strays(command.settings);
    if let Some((opened, log)) = opened.zip(supervisor.replace_open_log(None)) {
        opened.extend(log.finish());
    }
    host_user::clean_up(command.settings)?;

    let output = [stdout.tail(), supervisor.stderr_tail(NODE)].concat();
    command.result(end, output)
}

/// Logs the output of the command until it ends.
async fn wait_for_end(
    events: &mut mpsc::Receiver<NodeEvent>,
    stdout: &mut StderrLog,
) -> CommandEnd {
    while let Some(event) = events.recv().await {
        match event.kind {
            NodeEventKind::StartFailed(error) => return CommandEnd::NotStarted(error),
            NodeEventKind::Exited(exit) => return CommandEnd::Exited(exit.status),
            NodeEventKind::Lines(batch) => {
                for line in batch.iter() {
                    stdout.append(line);
                    stdout.append(b"\n");
                }
            }
            NodeEventKind::PartialLine(line) => {
                stdout.append(&line);
                stdout.append(b"\n");
            }
            _ => {}
        }
    }
    CommandEnd::Exited(ExitStatus::Unknown)
}

/// Waits until the command has been almost idle for a whole `period`.
async fn wait_for_stall(supervisor: &Supervisor, period: Duration) {
    let mut previous_cpu_time = Duration::ZERO;
    loop {
        #[expect(clippy::disallowed_methods, reason = "CPU time can only be polled")]
        tokio::time::sleep(period).await;

        let cpu_time = supervisor.cpu_time(NODE);
        if cpu_time.saturating_sub(previous_cpu_time) < period / MIN_CPU_SHARE {
            return;
        }
        previous_cpu_time = cpu_time;
    }
}
