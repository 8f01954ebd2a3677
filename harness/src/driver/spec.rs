//! The inputs and results of the drivers that run processes.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use engine::plan::Plan;
use engine::{Engine, HostLimits, Setup};
use results::document::UncaughtError;
use results::untrusted::UntrustedDir;
use workloads::Scenario;
use workloads::event::ExitStatus;
use workloads::scenario::{ProcessSpec, Role};
use workloads::suite::transcript::Case;

use crate::program::diagnose::assertions;
use crate::program::diagnose::assertions::AssertionFile;
use crate::program::sandbox_policy::Trust;
use crate::program::{Program, Settings};
use crate::supervisor::{NodeLimits, StderrLog};

/// Maximum size of a file that a scenario checks.
const MAX_CHECKED_FILE_BYTES: u64 = 256 << 20;

/// Everything that a driver needs to execute a plan with real processes.
pub(crate) struct RunSpec<'a> {
    pub(crate) settings: &'a Settings,
    pub(crate) plan: &'a Plan,
    pub(crate) scenario: &'a Scenario,
    /// The program of each node.
    pub(crate) programs: Vec<Program>,
    /// The programs that an upgrade switches to, by node.
    pub(crate) upgrades: BTreeMap<usize, Program>,
    /// The directory for the logs and the working directories of the nodes.
    pub(crate) nodes_dir: &'a Path,
    pub(crate) limits: NodeLimits,
    /// The transcript to run instead of the workload.
    pub(crate) script: Option<&'a Case>,
    /// The directory of each host, in which the checks of a scenario find their files.
    pub(crate) host_dirs: Vec<PathBuf>,
    /// The views of a test command's project, which comes first, and of its packages.
    pub(crate) layers: Vec<vtime::Layer>,
    /// The result of preparing the programs.
    pub(crate) setup: Setup,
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
    /// The first error that has ended a thread.
    pub(crate) uncaught: Option<UncaughtError>,
}

/// Returns what a submission may see of the stderr of a private process. The lines before
/// the last may be a stack trace, which quotes the code.
pub(super) fn redact_stderr(lines: Vec<String>) -> Vec<String> {
    Vec::from_iter(lines.into_iter().rfind(|line| !line.is_empty()))
}

/// The files that a driver reads and writes.
#[derive(Default)]
pub struct RunFiles {
    host_dirs: Vec<PathBuf>,
    /// The log of each process's stdout, unless it carries messages.
    pub(super) stdout: Vec<Option<StderrLog>>,
    /// Whether each process is a task.
    pub(super) is_task: Vec<bool>,
    /// Whether each process runs code that the submission must not see.
    pub(super) is_private: Vec<bool>,
    pub(super) assertions: Vec<AssertionFile>,
}

impl<'a> RunSpec<'a> {
    /// Creates the engine. A transcript or a scenario with servers starts all of its processes at
    /// once, because they may wait for each other.
    pub(super) fn engine(
        &self,
        max_concurrent_starts: usize,
        max_lines_per_second: Option<u64>,
    ) -> Engine<'a> {
        let starts_at_once = self.script.is_some() || self.plan.layout.has_network;
        let limits = HostLimits {
            max_concurrent_starts: if starts_at_once {
                usize::MAX
            } else {
                max_concurrent_starts
            },
            language: self.programs.first().and_then(Program::language),
            max_lines_per_second,
        };
        Engine::with_launcher(self.plan, self.scenario, limits, self.settings)
            .with_script(self.script)
            .with_grading(self.settings.trust().is_graded())
            .with_setup(self.setup.clone())
    }

    /// Returns whether a process runs code of the teacher that the submission must not see.
    fn is_private(&self, node: usize) -> bool {
        let program = &self.programs[node];
        let is_teachers = program.private_dir.is_some() && !program.is_test_command;
        is_teachers && self.settings.trust() == Trust::Submission
    }

    /// Redacts the stderr of each private process.
    pub(crate) fn redact_reports(&self, mut reports: Vec<NodeReport>) -> Vec<NodeReport> {
        for (node, report) in reports.iter_mut().enumerate() {
            if self.is_private(node) {
                report.stderr_tail = redact_stderr(std::mem::take(&mut report.stderr_tail));
            }
        }
        reports
    }

    /// Creates the stdout logs of the servers and tasks. `home` gives the directory of a process.
    pub(super) fn open_files(&self, home: &dyn Fn(usize) -> PathBuf) -> io::Result<RunFiles> {
        let layout = &self.plan.layout;
        let mut files = RunFiles {
            host_dirs: self.host_dirs.clone(),
            ..RunFiles::default()
        };

        for node in 0..layout.ids.len() {
            let path = assertions::path(&self.programs[node], &home(node), node);
            files.assertions.push(AssertionFile::new(path));
            files.is_private.push(self.is_private(node));
        }
        for (id, process) in layout.ids.iter().zip(&layout.processes) {
            files.is_task.push(process.role == Role::Task);
            files.stdout.push(self.open_stdout_log(id, process)?);
        }
        Ok(files)
    }

    /// Creates the stdout log of a process, unless its stdout carries messages.
    fn open_stdout_log(&self, id: &str, process: &ProcessSpec) -> io::Result<Option<StderrLog>> {
        if matches!(process.role, Role::Node | Role::Adapter(_)) {
            return Ok(None);
        }

        let path = self.nodes_dir.join(format!("{id}.stdout.log"));
        let log = StderrLog::open(
            &path,
            self.limits.max_stderr_bytes,
            self.limits.stderr_tail_lines,
        )?;
        Ok(Some(log))
    }
}

impl RunFiles {
    /// Reads a file that the programs on `host` have written. It must not lead out of their
    /// directory.
    pub(super) fn read(&self, host: usize, name: &str) -> io::Result<Vec<u8>> {
        let dir = self.host_dirs.get(host).ok_or(io::ErrorKind::NotFound)?;
        UntrustedDir::open(dir)?.read(name, MAX_CHECKED_FILE_BYTES)
    }
}
