//! Runs a command to completion in virtual time.

use std::io;
use std::path::Path;
use std::time::Duration;

use nix::sys::signal::Signal;
use vtime::{EventKind, Failure, Progress, SocketEvent, TimeSlice, World};
use workloads::event::ExitStatus;

use super::error::{CommandError, classify_end};
use crate::program::Program;
use crate::sandbox_policy::SandboxFactory;
use crate::supervisor::{NodeLimits, StderrLog};
use crate::traced_process::{exceeded_limit, exit_status, spawn};

/// Runs a command as the only node of `world`, without a network. Its output is written to
/// `NAME.stdout.log` and `NAME.stderr.log` in `logs`. `limit` applies to CPU time and virtual time.
pub(crate) async fn run_to_completion(
    world: &mut World,
    program: &Program,
    name: &str,
    logs: &Path,
    limit: Duration,
) -> Result<(), CommandError> {
    let limits = NodeLimits::default();
    let open = |stream| {
        StderrLog::open(
            &logs.join(format!("{name}.{stream}.log")),
            limits.max_stderr_bytes,
            limits.stderr_tail_lines,
        )
    };
    let (mut stdout, mut stderr) = (open("stdout")?, open("stderr")?);
    let factory = SandboxFactory::new(&program.to_absolute(logs), logs)
        .with_tracer(world.stub_directory().as_deref(), &world.socket_hubs());
    let mut ended = spawn(world, 0, &factory, logs).err().map(Err);
    world.close_stdin(0);
    let (mut events, mut is_stalled) = (Vec::new(), false);
    while ended.is_none() && !is_stalled && world.failure().is_none() {
        // This lets the caller cancel the command.
        tokio::task::yield_now().await;
        let time_slice = TimeSlice::start();
        while !time_slice.is_expired() && !is_stalled {
            if world.run(&mut events) == Progress::Quiescent {
                match world
                    .next_deadline_ns()
                    .filter(|it| Duration::from_nanos(*it) < limit)
                {
                    Some(at_ns) => world.advance_to(at_ns),
                    None => is_stalled = true,
                }
            }
        }
        ended = exceeded_limit(world, 0, &factory, logs, limit)
            .map(|it| Ok(ExitStatus::LimitExceeded(it)));
        for event in events.drain(..) {
            match event.kind {
                EventKind::Stdout(bytes) => stdout.append(&bytes),
                EventKind::Stderr(bytes) => stderr.append(&bytes),
                EventKind::Exited(exit) => ended = Some(Ok(exit_status(exit))),
                EventKind::Socket(SocketEvent::Connect { .. }) => {
                    let reason = "a [[prepare]] command cannot use TCP in virtual time. Use a Unix \
                                  socket, or the `build` command of a process";
                    return Err(io::Error::other(reason).into());
                }
                EventKind::Socket(_) | EventKind::Sync(_) | EventKind::DiskFault(_) => {}
            }
        }
    }
    match world.failure() {
        Some(Failure::Host(fault)) => return Err(io::Error::other(fault).into()),
        Some(Failure::Program(fault)) => {
            world.kill(0);
            stderr.append(format!("{fault}\n").as_bytes());
            ended = Some(Ok(ExitStatus::Signal(Signal::SIGKILL as i32)));
        }
        None => {}
    }
    classify_end(ended, limit, logs, [stdout.tail(), stderr.tail()].concat())
}
