//! Runs a command to completion in virtual time.

use std::io;
use std::path::Path;
use std::time::Duration;

use nix::sys::signal::Signal;
use vtime::{Event, EventKind, Failure, Impact, Progress, SocketEvent, TimeSlice, World};
use workloads::event::ExitStatus;

use super::command::{BuildCommand, CommandEnd};
use super::error::CommandError;
use crate::program::sandbox_policy::{SandboxFactory, ScratchDir, host_user, path_aliases};
use crate::supervisor::traced_process::{exceeded_limit, exit_status, spawn};

/// The CPU time after which a command that makes no system call is preempted.
const COMPUTE_ALLOWANCE: Duration = Duration::from_secs(60);
/// The index of the command, which is the only node of its world.
const NODE: usize = 0;

/// Runs a command in a new world, in which `work_dir` has a fixed name. Returns a description of
/// each source of nondeterminism that it used.
pub(super) async fn run(
    command: &BuildCommand<'_>,
    seed: u64,
    work_dir: &Path,
) -> Result<Vec<String>, CommandError> {
    let world_settings = vtime::Settings {
        seed,
        ..vtime::Settings::default()
    };
    let scratch = ScratchDir::create(command.settings)?;
    let mut world = World::new(world_settings, 1).map_err(io::Error::other)?;
    world.set_temp_dir(scratch.path());
    world.set_aliases(path_aliases(
        work_dir,
        std::iter::once(&command.program),
        &[],
        command.settings,
    ));
    world.set_compute_allowance(COMPUTE_ALLOWANCE);

    run_in_world(command, &mut world).await?;
    let opened = world.opened_files().iter().cloned().collect();
    super::read_files::record(work_dir, opened, command.settings)?;

    let mut sources = Vec::new();
    for diagnostic in world.diagnostics().iter() {
        if diagnostic.impact == Impact::Nondeterminism && diagnostic.node.is_some() {
            sources.push(diagnostic.message);
        }
    }
    Ok(sources)
}

/// Runs a command to completion. Its CPU time limit also applies to virtual time.
async fn run_in_world(command: &BuildCommand<'_>, world: &mut World) -> Result<(), CommandError> {
    let logs_dir = command.logs_dir;
    let mut stdout = command.open_log("stdout")?;
    let mut stderr = command.open_log("stderr")?;
    let factory = SandboxFactory::new(
        &command.program.to_absolute(logs_dir, command.settings),
        logs_dir,
        command.settings,
    )
    .with_tracer(world.stub_directory().as_deref(), &world.socket_hubs());
    let _tracer = host_user::impersonate(command.settings)?;
    let start_error = spawn(world, NODE, &factory, logs_dir).err();
    world.close_stdin(NODE);

    let mut end = start_error.map(CommandEnd::NotStarted);
    let mut events = Vec::new();
    let mut is_stalled = false;
    while end.is_none() && !is_stalled && world.failure().is_none() {
        // This lets the caller cancel the command.
        tokio::task::yield_now().await;
        is_stalled = run_time_slice(world, &mut events, command.cpu_limit);

        if let Some(limit) = exceeded_limit(world, NODE, &factory, logs_dir, command.cpu_limit) {
            end = Some(CommandEnd::Exited(ExitStatus::LimitExceeded(limit)));
        }
        for event in events.drain(..) {
            match event.kind {
                EventKind::Stdout(bytes) => stdout.append(&bytes),
                EventKind::Stderr(bytes) => stderr.append(&bytes),
                EventKind::Exited(exit) => end = Some(CommandEnd::Exited(exit_status(exit))),
                EventKind::Socket(SocketEvent::Connect { .. }) => {
                    let reason = "a [[prepare]] command cannot use TCP in virtual time. Use a Unix \
                                  socket, or the `build` command of a process";
                    return Err(io::Error::other(reason).into());
                }
                EventKind::Socket(_)
                | EventKind::Sync(_)
                | EventKind::FileOperations(_)
                | EventKind::FileEvent(..)
                | EventKind::TestRecord(_)
                | EventKind::Stall(_)
                | EventKind::Late(_)
                | EventKind::Wakeup
                | EventKind::DiskFault(_) => {}
            }
        }
    }

    let end = match world.failure() {
        Some(Failure::Host(fault)) => return Err(io::Error::other(fault).into()),
        Some(Failure::Program(fault)) => {
            world.kill(NODE);
            stderr.append(format!("{fault}\n").as_bytes());
            CommandEnd::Exited(ExitStatus::Signal(Signal::SIGKILL as i32))
        }
        None => end.unwrap_or(CommandEnd::Stalled),
    };
    command.result(end, [stdout.tail(), stderr.tail()].concat())
}

/// Runs `world` for one time slice. Returns true if nothing more happens before `time_limit`.
fn run_time_slice(world: &mut World, events: &mut Vec<Event>, time_limit: Duration) -> bool {
    let time_slice = TimeSlice::start();
    while !time_slice.is_expired() {
        let progress = world.run(events);
        if progress == Progress::Quiescent {
            match world.next_deadline_ns() {
                Some(at_ns) if Duration::from_nanos(at_ns) < time_limit => world.advance_to(at_ns),
                _ => return true,
            }
        }
    }
    false
}
