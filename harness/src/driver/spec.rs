//! The inputs and results of the drivers that run processes.

use std::io::{self, Read};
use std::path::{Path, PathBuf};

use results::run_dir::open_regular_file;
use workloads::Workload;
use workloads::suite::transcript::Case;

use crate::engine::{Engine, HostLimits, Setup};
use crate::plan::Plan;
use crate::supervisor::sandbox_policy::is_within;
use crate::supervisor::{ExitStatus, NodeLimits, Program, StderrLog, custom_model};

/// Maximum size of a file that a scenario checks.
const MAX_CHECKED_FILE_BYTES: u64 = 256 << 20;

/// Everything that a driver needs to execute a plan with real processes.
pub(crate) struct RunSpec<'a> {
    pub(crate) plan: &'a Plan,
    pub(crate) workload: &'static Workload,
    /// The program of each node.
    pub(crate) programs: Vec<Program>,
    /// The directory for the logs and the working directories of the nodes.
    pub(crate) nodes_dir: &'a Path,
    pub(crate) limits: NodeLimits,
    /// The transcript to run instead of the workload.
    pub(crate) script: Option<&'a Case>,
    /// The directory of a cluster's programs, and the result of preparing them.
    pub(crate) cluster: Option<(PathBuf, Setup)>,
}

/// A node's exit status, start count and stderr at the end of a run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct NodeReport {
    /// The exit status of the node's last process. `None` if the process was still running or the
    /// harness killed it.
    pub(crate) exit: Option<ExitStatus>,
    /// Number of times the node was started.
    pub(crate) starts: u32,
    /// The last lines of the node's stderr.
    pub(crate) stderr_tail: Vec<String>,
    /// Whether the node's stderr exceeded the size limit.
    pub(crate) stderr_truncated: bool,
}

/// The files of a cluster that a driver reads and writes.
pub(super) struct ClusterFiles {
    programs_dir: PathBuf,
    /// The log of each process's stdout, unless it carries messages.
    pub(super) stdout: Vec<Option<StderrLog>>,
}

impl<'a> RunSpec<'a> {
    /// Creates the engine. A transcript or a cluster starts all of its processes at once, because
    /// they may wait for each other.
    pub(super) fn engine(
        &self,
        max_concurrent_starts: usize,
        max_lines_per_second: Option<u64>,
    ) -> Engine<'a> {
        let starts_at_once = self.script.is_some() || self.cluster.is_some();
        let limits = HostLimits {
            max_concurrent_starts: if starts_at_once {
                usize::MAX
            } else {
                max_concurrent_starts
            },
            language: self.programs.first().and_then(Program::language),
            max_lines_per_second,
        };
        let setup = self.cluster.as_ref().map(|(_, setup)| setup.clone());
        let engine =
            Engine::with_model_launcher(self.plan, self.workload, limits, custom_model::launch);
        engine
            .with_script(self.script)
            .with_setup(setup.unwrap_or_default())
    }

    /// Creates the logs of a cluster. Returns `None` for other runs.
    pub(super) fn open_cluster_files(&self) -> io::Result<Option<ClusterFiles>> {
        let Some((dir, _)) = &self.cluster else {
            return Ok(None);
        };
        let open = |(process, id): (usize, &String)| {
            if self.plan.client_of(process).is_some() {
                return Ok(None);
            }
            let path = self.nodes_dir.join(format!("{id}.stdout.log"));
            StderrLog::open(
                &path,
                self.limits.max_stderr_bytes,
                self.limits.stderr_tail_lines,
            )
            .map(Some)
        };
        Ok(Some(ClusterFiles {
            programs_dir: dir.clone(),
            stdout: self
                .plan
                .node_ids
                .iter()
                .enumerate()
                .map(open)
                .collect::<io::Result<_>>()?,
        }))
    }
}

impl ClusterFiles {
    /// Reads a file that the programs have written. It must not lead out of their directory.
    pub(super) fn read(&self, name: &str) -> io::Result<Vec<u8>> {
        let path = self.programs_dir.join(name);
        if !is_within(path.parent().unwrap_or(&path), &self.programs_dir) {
            return Err(io::Error::other(
                "a symbolic link leads out of the directory",
            ));
        }
        let mut contents = Vec::new();
        let file = open_regular_file(&path, MAX_CHECKED_FILE_BYTES)?;
        file.take(MAX_CHECKED_FILE_BYTES)
            .read_to_end(&mut contents)?;
        Ok(contents)
    }
}
