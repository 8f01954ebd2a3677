//! Starts a program in a world and watches its limits, as a node or as a command on its own.

use std::ffi::{CString, OsStr};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use nix::unistd::Pid;
use results::document::StopReason;
use vtime::{Command, Failure, World};
use workloads::event::{ExitStatus, ResourceLimit, StartError};

use crate::program::diagnose::assertions;
use crate::program::sandbox_policy::{
    BUILD_DISK_FACTOR, SandboxFactory, disk_limit_bytes, exceeded_disk_limit, memory_limit_bytes,
    program_environment,
};

/// Starts the program of `factory` as `node`. It works in `node_dir` unless it has a `dir`.
pub(crate) fn spawn(
    world: &mut World,
    node: usize,
    factory: &SandboxFactory,
    node_dir: &Path,
) -> Result<(), StartError> {
    let program = &factory.program;
    let directory = program.dir.as_deref().unwrap_or(node_dir);
    program.validate(&factory.settings)?;
    let sandbox = factory
        .create(directory)
        .map_err(|error| program.diagnose(&error, &factory.settings))?;

    let bin = to_c_string(program.bin.as_os_str());
    let mut args = vec![bin.clone()];
    for arg in program.all_args() {
        args.push(to_c_string(OsStr::new(&arg)));
    }

    let home: PathBuf = directory.components().collect();
    let mut environment = program_environment(program, &home, true, &factory.settings);
    let assertions_file = assertions::path(program, node_dir, node);
    environment.insert(assertions::ENV_VAR.to_owned(), assertions_file.into());
    let mut env = Vec::new();
    for (name, value) in environment {
        let assignment = [name.into(), value].join(OsStr::new("="));
        env.push(to_c_string(&assignment));
    }

    let command = Command {
        program: bin,
        args,
        env,
        directory: directory.to_owned(),
        root: program.writable_sources().map(Path::to_owned),
        shm_parent: program.private_dir.clone(),
        stderr: None,
        sandbox,
    };
    world.limit_memory(memory_limit_bytes(&factory.settings));
    world.start(node, &command).map_err(|error| match error {
        vtime::Error::Start { errno, .. } => {
            program.diagnose(&io::Error::from_raw_os_error(errno), &factory.settings)
        }
        vtime::Error::Setup { .. } | vtime::Error::Unavailable { .. } => StartError::HostFailure {
            reason: error.to_string(),
        },
    })
}

/// Returns the limit that a node has reached, if any.
pub(crate) fn exceeded_limit(
    world: &World,
    node: usize,
    factory: &SandboxFactory,
    node_dir: &Path,
    max_time: Duration,
) -> Option<ResourceLimit> {
    // The directory of a cluster's program also holds its sources and build output.
    let (dir, max_bytes) = match factory.program.writable_sources() {
        Some(dir) => (dir, BUILD_DISK_FACTOR * disk_limit_bytes(&factory.settings)),
        None => (node_dir, disk_limit_bytes(&factory.settings)),
    };
    if world.cpu_time(node) >= max_time {
        return Some(ResourceLimit::Cpu(max_time));
    }
    let pids: Vec<_> = world.pids(node).into_iter().map(Pid::from_raw).collect();
    exceeded_disk_limit(dir, &pids, max_bytes, &factory.settings)
        .or_else(|| factory.exceeded_memory_limit(&pids))
}

/// Returns the reason for stopping a run after a failure of its world.
pub(crate) fn stop_reason(failure: Failure) -> StopReason {
    match failure {
        Failure::Host(fault) => {
            StopReason::HostFailure(format!("tracing the nodes failed: {fault}"))
        }
        Failure::Program(fault) => StopReason::Limit(fault.to_string()),
    }
}

pub(crate) fn exit_status(exit: vtime::ExitStatus) -> ExitStatus {
    match exit {
        vtime::ExitStatus::Code(code) => ExitStatus::Code(code),
        vtime::ExitStatus::Signal(signal) => ExitStatus::Signal(signal),
    }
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
