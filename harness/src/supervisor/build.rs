//! Builds: a copy of a directory, and a command that runs to its end in it.

use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use results::run_dir::open_regular;
use tokio::sync::mpsc;

use super::{ExitStatus, Limits, NodeEventKind, Program, StderrLog, Supervisor};
use crate::stop::Cause;

/// Directories that no program needs.
const LEFT_OUT: &[&str] = &[".git", "runs"];

/// Maximum size of what is handed in.
pub(crate) const MAX_COPY_BYTES: u64 = 2 << 30;

/// Copies a regular file, without its set-user-id bit; the number of its bytes.
pub(crate) fn copy_file(from: &Path, to: &Path, max_bytes: u64) -> io::Result<u64> {
    let mut file = open_regular(from, max_bytes)?;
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

/// Copies files, directories and symbolic links, which it does not follow.
pub(crate) fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    copy_within(from, to, MAX_COPY_BYTES).map(drop)
}

/// The number of bytes that are left afterwards.
fn copy_within(from: &Path, to: &Path, mut left_bytes: u64) -> io::Result<u64> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let name = entry.file_name();
        if LEFT_OUT.iter().any(|left_out| name == *left_out) {
            continue;
        }
        let (source, target) = (entry.path(), to.join(&name));
        let kind = entry.file_type()?;
        if kind.is_dir() {
            left_bytes = copy_within(&source, &target, left_bytes)?;
        } else if kind.is_symlink() {
            std::os::unix::fs::symlink(fs::read_link(&source)?, &target)?;
        } else if kind.is_file() {
            left_bytes = left_bytes.saturating_sub(copy_file(&source, &target, left_bytes)?);
        }
    }
    Ok(left_bytes)
}

/// A command that did not exit with 0.
pub(crate) struct Unfinished {
    pub(crate) why: String,
    pub(crate) status: Option<ExitStatus>,
    /// The failure of the machine that is to blame, if there is one.
    pub(crate) machine: Option<Cause>,
    /// The last lines of stdout and of stderr.
    pub(crate) output: Vec<String>,
}

/// Runs a command with a limit of processor time. Its output goes to `logs`, under its name.
pub(crate) async fn run_to_end(
    program: &Program,
    name: &str,
    logs: &Path,
    cpu: Duration,
) -> Result<(), Unfinished> {
    let (sender, mut events) = mpsc::channel(64);
    let failed = |error: io::Error| Unfinished {
        why: error.to_string(),
        status: None,
        machine: Some(Cause::Machine(error.to_string())),
        output: Vec::new(),
    };
    let limits = Limits {
        cpu,
        ..Limits::default()
    };
    let log = StderrLog::open(
        &logs.join(format!("{name}.stdout.log")),
        limits.stderr_bytes,
        limits.stderr_tail_lines,
    );
    let mut stdout = log.map_err(failed)?;
    let names = [name.to_owned()];
    let supervisor = Supervisor::new(program, logs, &names, limits, sender);
    let mut supervisor = supervisor.map_err(failed)?;
    supervisor.start(0);
    let mut machine = None;
    let end = async {
        while let Some(event) = events.recv().await {
            match event.kind {
                NodeEventKind::StartFailed(error) => {
                    machine = Cause::of_start(&error);
                    let hint = error.hint().map(|hint| format!("; {hint}"));
                    return Err(format!("{error}{}", hint.unwrap_or_default()));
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
        Err("it ended without a word".to_owned())
    };
    let ended = end.await;
    supervisor.shutdown().await;
    let why = match &ended {
        Ok(ExitStatus::Code(0)) => return Ok(()),
        Ok(ExitStatus::Code(code)) => format!("it exited with code {code}"),
        Ok(_) => "it was ended by a signal".to_owned(),
        Err(why) => why.clone(),
    };
    Err(Unfinished {
        why,
        status: ended.ok(),
        machine: machine.or_else(|| Cause::of_full_disk(logs)),
        output: [stdout.tail(), supervisor.stderr_tail(0)].concat(),
    })
}
