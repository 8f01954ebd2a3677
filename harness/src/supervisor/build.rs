//! Helpers for building a program: copying its directory and running a command to completion.

use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use results::run_dir::open_regular_file;
use tokio::sync::mpsc;
use workloads::event::BuildFailure;

use super::{ExitStatus, NodeEventKind, NodeLimits, Program, ResourceLimit, StderrLog, Supervisor};
use crate::supervisor::{StartError, StopReason, deadline, kill_strays};
use CommandFailure::{Failed, Limit, Stalled};

/// Names of directories that are not copied.
const EXCLUDED_DIRS: &[&str] = &[".git", "runs"];

/// Maximum total size of the files that `copy_tree` copies.
const MAX_COPY_BYTES: u64 = 2 << 30;

/// Copies a regular file of at most `max_bytes`, and returns the number of bytes copied. The
/// setuid, setgid and sticky bits are cleared. Fails if `to` exists.
fn copy_file(from: &Path, to: &Path, max_bytes: u64) -> io::Result<u64> {
    let mut file = open_regular_file(from, max_bytes)?;
    let mode = file.metadata()?.mode() & 0o777;
    io::copy(
        &mut file,
        &mut fs::File::options()
            .write(true)
            .create_new(true)
            .mode(mode)
            .open(to)?,
    )
}

/// Recursively copies a directory, except for `.git` and `runs`, up to `MAX_COPY_BYTES` in total.
/// Symbolic links are copied, not followed. New directories keep their permissions, which servers
/// such as PostgreSQL check, but their owner always has full access.
pub(crate) fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    copy_tree_with_links(from, to, &mut |_| false)
}

/// Like [`copy_tree`], but creates a symbolic link to each directory for which `is_linked` is true.
pub(crate) fn copy_tree_with_links(
    from: &Path,
    to: &Path,
    is_linked: &mut dyn FnMut(&Path) -> bool,
) -> io::Result<()> {
    copy_tree_with_quota(from, to, is_linked, MAX_COPY_BYTES).map(drop)
}

/// Copies a directory within a byte quota, and returns the remaining quota.
fn copy_tree_with_quota(
    from: &Path,
    to: &Path,
    is_linked: &mut dyn FnMut(&Path) -> bool,
    mut remaining_bytes: u64,
) -> io::Result<u64> {
    to.parent().map_or(Ok(()), fs::create_dir_all)?;
    let mode = from.metadata()?.mode() & 0o777 | 0o700;
    fs::DirBuilder::new()
        .recursive(true)
        .mode(mode)
        .create(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let name = entry.file_name();
        if EXCLUDED_DIRS.iter().any(|excluded| name == *excluded) {
            continue;
        }
        let (source, target) = (entry.path(), to.join(&name));
        let kind = entry.file_type()?;
        if kind.is_dir() && is_linked(&source) {
            std::os::unix::fs::symlink(&source, &target)?;
        } else if kind.is_dir() {
            remaining_bytes = copy_tree_with_quota(&source, &target, is_linked, remaining_bytes)?;
        } else if kind.is_symlink() {
            std::os::unix::fs::symlink(fs::read_link(&source)?, &target)?;
        } else if kind.is_file() {
            remaining_bytes =
                remaining_bytes.saturating_sub(copy_file(&source, &target, remaining_bytes)?);
        }
    }
    Ok(remaining_bytes)
}

/// The error for a command that failed to start or did not exit with code 0.
pub(crate) struct CommandError {
    pub(crate) failure: CommandFailure,
    /// The last lines of stdout and of stderr.
    pub(crate) output: Vec<String>,
    /// Whether the command was a build without a network.
    pub(crate) was_offline: bool,
    /// The last lines of the download before the build, if that failed too.
    pub(crate) download_output: Option<Vec<String>>,
}

impl CommandError {
    pub(super) fn new(failure: CommandFailure, output: Vec<String>) -> Self {
        Self {
            failure,
            output,
            was_offline: false,
            download_output: None,
        }
    }
}

impl From<io::Error> for CommandError {
    fn from(error: io::Error) -> Self {
        let reason = StopReason::HostFailure(error.to_string());
        Self::new(CommandFailure::Host(reason), Vec::new())
    }
}

/// The cause of a [`CommandError`].
pub(crate) enum CommandFailure {
    /// The command could not be started or reported an error.
    Failed(BuildFailure),
    /// The command reached a limit.
    Limit(ResourceLimit),
    /// The command used almost no CPU time for this long.
    Stalled(Duration),
    /// The command was still running after this much real time.
    TimedOut(Duration),
    /// The machine ran out of a resource.
    Host(StopReason),
}

/// A command has stalled if it gets less than one part in this many of a CPU.
const MIN_CPU_SHARE: u32 = 100;

/// Returns the limit on the real time of a command that may use `cpu` of CPU time. It is generous,
/// because a busy machine must not make correct builds fail.
pub(crate) fn wall_limit_of_command(cpu: Duration) -> Duration {
    cpu.saturating_mul(3)
        .saturating_add(Duration::from_secs(10))
}

/// Runs a command to completion under the CPU time limit `cpu`. Its output is written to
/// `NAME.stdout.log` and `NAME.stderr.log` in `logs`.
///
/// A command that hangs is stopped once it has been almost idle for a period of length `cpu`, and
/// at the latest after [`wall_limit_of_command`].
pub(crate) async fn run_to_completion(
    program: &Program,
    name: &str,
    logs: &Path,
    cpu: Duration,
) -> Result<(), CommandError> {
    let wall_limit = wall_limit_of_command(cpu);
    let _step = deadline::nested_step(wall_limit);
    let (sender, mut events) = mpsc::channel(64);
    let limits = NodeLimits {
        max_cpu_time: cpu,
        ..NodeLimits::default()
    };
    let log = StderrLog::open(
        &logs.join(format!("{name}.stdout.log")),
        limits.max_stderr_bytes,
        limits.stderr_tail_lines,
    );
    let mut stdout = log?;
    let names = [name.to_owned()];
    let supervisor = Supervisor::new(std::slice::from_ref(program), logs, &names, limits, sender);
    let mut supervisor = supervisor?;
    supervisor.start(0);
    let end = async {
        while let Some(event) = events.recv().await {
            match event.kind {
                NodeEventKind::StartFailed(error) => {
                    return Err(error);
                }
                NodeEventKind::Exited(exit) => return Ok(exit.status),
                NodeEventKind::Lines(batch) => {
                    for line in batch.iter() {
                        stdout.append(line);
                        stdout.append(b"\n");
                    }
                }
                _ => {}
            }
        }
        Ok(ExitStatus::Unknown)
    };
    let ended = tokio::select! {
        ended = tokio::time::timeout(wall_limit, end) => ended.map(Some),
        () = wait_for_stall(&supervisor, cpu) => Ok(None),
    };
    supervisor.shutdown().await;
    kill_strays();

    let output = [stdout.tail(), supervisor.stderr_tail(0)].concat();
    match ended {
        Ok(ended) => classify_end(ended, cpu, logs, output),
        Err(_) => Err(CommandError::new(
            CommandFailure::TimedOut(wall_limit),
            output,
        )),
    }
}

/// Returns the result of a command. `ended` is `None` if it stalled for `period`.
pub(crate) fn classify_end(
    ended: Option<Result<ExitStatus, StartError>>,
    period: Duration,
    logs: &Path,
    output: Vec<String>,
) -> Result<(), CommandError> {
    let host_failure = match &ended {
        Some(Err(StartError::NotInPath { name })) => Some(StopReason::HostFailure(format!(
            "`{name}` is not installed on this machine"
        ))),
        Some(Err(error)) => StopReason::from_start_error(error),
        _ => None,
    };
    let failure = match ended {
        Some(Ok(ExitStatus::Code(0))) => return Ok(()),
        Some(Ok(ExitStatus::LimitExceeded(limit))) => Limit(limit),
        Some(Ok(status)) => Failed(BuildFailure::Exited(status)),
        Some(Err(error)) => Failed(BuildFailure::NotStarted(error)),
        None => Stalled(period),
    };
    let host_failure = host_failure.or_else(|| StopReason::detect_full_disk(logs));
    Err(CommandError::new(
        host_failure.map_or(failure, CommandFailure::Host),
        output,
    ))
}

/// Waits until the supervisor's only node has been almost idle for a whole `period`.
async fn wait_for_stall(supervisor: &Supervisor, period: Duration) {
    let mut used = Duration::ZERO;
    loop {
        #[expect(clippy::disallowed_methods, reason = "CPU time can only be polled")]
        tokio::time::sleep(period).await;
        let before = std::mem::replace(&mut used, supervisor.cpu_time(0));
        if used.saturating_sub(before) < period / MIN_CPU_SHARE {
            return;
        }
    }
}
