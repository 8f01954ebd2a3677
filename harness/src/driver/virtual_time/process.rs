//! Starts a program in a world and watches its limits, as a node or as a command on its own.

use std::ffi::{CString, OsStr};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::time::Duration;

use nix::sys::signal::Signal;
use nix::unistd::Pid;
use vtime::{Command, EventKind, Failure, Progress, SocketEvent, TimeSlice, World};

use crate::supervisor::sandbox_policy::{
    STABLE_CWD_PATH, SandboxFactory, disk_limit_bytes, memory_limit_bytes, program_environment,
};
use crate::supervisor::{
    BUILD_DISK_FACTOR, CommandError, ExitStatus, NodeLimits, Program, ResourceLimit, StartError,
    StderrLog, StopReason, assertions, classify_end, exceeded_disk_limit,
};

/// Starts the program of `factory` as `node`. It works in `node_dir` unless it has a `dir`.
pub(super) fn spawn(
    world: &mut World,
    node: usize,
    factory: &SandboxFactory,
    node_dir: &Path,
) -> Result<(), StartError> {
    let program = &factory.program;
    let directory = program.dir.as_deref().unwrap_or(node_dir);
    program.validate()?;
    let bin = to_c_string(program.bin.as_os_str());
    let args = program.all_args();
    let args = args.iter().map(|arg| to_c_string(OsStr::new(arg)));
    let mut environment = program_environment(program, STABLE_CWD_PATH.as_ref());
    environment.insert(
        assertions::ENV_VAR.to_owned(),
        assertions::path(program, node_dir, node).into(),
    );
    let sandbox = factory.create(directory);
    let command = Command {
        args: std::iter::once(bin.clone()).chain(args).collect(),
        program: bin,
        env: environment
            .into_iter()
            .map(|(name, value)| to_c_string(&[name.into(), value].join("=".as_ref())))
            .collect(),
        directory: directory.to_owned(),
        shm_parent: program.private_dir.clone(),
        stderr: None,
        sandbox: sandbox.map_err(|error| program.diagnose(&error))?,
    };
    world.limit_memory(memory_limit_bytes());
    world.start(node, &command).map_err(|error| match error {
        vtime::Error::Start { errno, .. } => program.diagnose(&io::Error::from_raw_os_error(errno)),
        vtime::Error::Setup { .. } | vtime::Error::Unavailable { .. } => StartError::HostFailure {
            reason: error.to_string(),
        },
    })
}

/// Returns the limit that a node has reached, if any.
pub(super) fn exceeded_limit(
    world: &World,
    node: usize,
    factory: &SandboxFactory,
    node_dir: &Path,
    max_time: Duration,
) -> Option<ResourceLimit> {
    // The directory of a cluster's program also holds its sources and build output.
    let (dir, max_bytes) = match &factory.program.dir {
        Some(dir) => (&**dir, BUILD_DISK_FACTOR * disk_limit_bytes()),
        None => (node_dir, disk_limit_bytes()),
    };
    if world.cpu_time(node) >= max_time {
        return Some(ResourceLimit::Cpu(max_time));
    }
    let pids = Vec::from_iter(world.pids(node).into_iter().map(Pid::from_raw));
    exceeded_disk_limit(dir, &pids, max_bytes).or_else(|| factory.exceeded_memory_limit(&pids))
}

/// Returns the reason for stopping a run after a failure of its world.
pub(super) fn stop_reason(failure: Failure) -> StopReason {
    match failure {
        Failure::Host(fault) => {
            StopReason::HostFailure(format!("tracing the nodes failed: {fault}"))
        }
        Failure::Program(fault) => StopReason::Limit(fault.to_string()),
    }
}

pub(super) fn exit_status(exit: vtime::ExitStatus) -> ExitStatus {
    match exit {
        vtime::ExitStatus::Code(code) => ExitStatus::Code(code),
        vtime::ExitStatus::Signal(signal) => ExitStatus::Signal(signal),
    }
}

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

/// Converts an argument for `execve`. Truncates it at the first NUL byte, as the kernel would.
fn to_c_string(text: &OsStr) -> CString {
    let bytes = text.as_bytes();
    let end = bytes
        .iter()
        .position(|byte| *byte == 0)
        .unwrap_or(bytes.len());
    CString::new(&bytes[..end]).unwrap_or_default()
}
