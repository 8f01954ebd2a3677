//! The node backend for virtual time: the traced processes and their stdout and stderr.

use std::collections::VecDeque;
use std::ffi::{CString, OsStr};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use nix::unistd::Pid;
use vtime::{Command, EventKind, Host, LostChange, SocketCommand, World};
use workloads::scenario::{Layout, ipv4_address, ipv6_address};

use super::work_dirs::WorkDirs;
use crate::driver::cancellation::EXIT_GRACE_PERIOD;
use crate::driver::executor::NodeBackend;
use crate::driver::{NodeReport, RunSpec};
use crate::engine::TimeNs;
use crate::plan::ClockSkew;
use crate::supervisor::sandbox_policy::disk_limit_bytes;
use crate::supervisor::sandbox_policy::{STABLE_CWD_PATH, SandboxFactory, program_environment};
use crate::supervisor::{
    BUILD_DISK_FACTOR, ExitStatus, LineSplitter, NodeLimits, OutputSegment, Program, ResourceLimit,
    StartError, StderrLog, StopReason, exceeds_disk_limit,
};

/// The backend that runs nodes as traced processes in virtual time.
pub(super) struct VirtualBackend<'a> {
    pub(super) world: &'a mut World,
    pub(super) limits: NodeLimits,
    /// Process starts that have not been reported to the engine yet, as (node index, result).
    pub(super) pending_starts: VecDeque<(usize, Result<(), StartError>)>,
    /// The program and the sandbox of each node.
    sandboxes: Vec<Arc<SandboxFactory>>,
    work_dirs: &'a WorkDirs,
    nodes: Vec<Node>,
    ids: &'a [String],
    poll_count: u32,
}

/// Number of polls between checks of the limits, each of which reads a few files per process.
const LIMIT_CHECK_INTERVAL: u32 = 5;

struct Node {
    lines: LineSplitter,
    stderr: StderrLog,
    starts: u32,
    exit: Option<ExitStatus>,
    reported_stdin_full: bool,
    /// Set when the node is killed, so that its events in the current batch are discarded.
    is_muted: bool,
}

impl<'a> VirtualBackend<'a> {
    pub(super) fn new(
        spec: &RunSpec<'a>,
        world: &'a mut World,
        work_dirs: &'a WorkDirs,
    ) -> io::Result<Self> {
        let (ids, nodes_dir, limits) = (&spec.plan.layout.ids, spec.nodes_dir, spec.limits.clone());
        if spec.plan.layout.has_network {
            world.set_hosts(hosts(&spec.plan.layout));
        }
        let (cwd, stubs_dir, hub) = (
            std::env::current_dir()?,
            world.stub_directory(),
            world.socket_hub(),
        );
        let create = |program: &Program| {
            SandboxFactory::new(&program.to_absolute(&cwd), nodes_dir)
                .with_tracer(stubs_dir.as_deref(), hub.as_deref())
        };
        std::fs::create_dir_all(nodes_dir)?;
        let node = |id: &String| -> io::Result<Node> {
            let log = nodes_dir.join(format!("{id}.stderr.log"));
            Ok(Node {
                lines: LineSplitter::new(limits.max_line_bytes),
                stderr: StderrLog::open(&log, limits.max_stderr_bytes, limits.stderr_tail_lines)?,
                starts: 0,
                exit: None,
                reported_stdin_full: false,
                is_muted: false,
            })
        };
        Ok(Self {
            nodes: ids.iter().map(node).collect::<io::Result<_>>()?,
            sandboxes: SandboxFactory::per_node(&spec.programs, create),
            pending_starts: VecDeque::new(),
            poll_count: 0,
            work_dirs,
            ids,
            world,
            limits,
        })
    }

    fn directory(&self, node: usize) -> &Path {
        let own = self.sandboxes[node].program.dir.as_deref();
        own.unwrap_or_else(|| self.work_dirs.directory(node))
    }

    fn spawn(&mut self, node: usize) -> Result<(), StartError> {
        let (program, directory) = (&self.sandboxes[node].program, self.directory(node));
        program.validate()?;
        let bin = to_c_string(stable_path(&program.bin, directory).as_os_str());
        let args = program.args.iter().map(|arg| to_c_string(OsStr::new(arg)));
        let environment = program_environment(program, STABLE_CWD_PATH.as_ref()).into_iter();
        let sandbox = self.sandboxes[node].create(directory);
        let command = Command {
            args: std::iter::once(bin.clone()).chain(args).collect(),
            program: bin,
            env: environment
                .map(|(name, value)| to_c_string(&[name.into(), value].join("=".as_ref())))
                .collect(),
            directory: directory.to_owned(),
            stderr: None,
            sandbox: sandbox.map_err(|error| program.diagnose(&error))?,
        };
        self.world
            .start(node, &command)
            .map_err(|error| match error {
                vtime::Error::Start { errno, .. } => {
                    program.diagnose(&io::Error::from_raw_os_error(errno))
                }
                vtime::Error::Setup { .. } | vtime::Error::Unavailable { .. } => {
                    StartError::HostFailure {
                        reason: error.to_string(),
                    }
                }
            })
    }

    pub(super) fn node_count(&self) -> usize {
        self.nodes.len()
    }

    /// Returns a stop reason if a node has reached its CPU time limit or its disk limit. Only
    /// checks on every `LIMIT_CHECK_INTERVAL`th call.
    pub(super) fn poll_limits(&mut self) -> Option<StopReason> {
        self.poll_count += 1;
        if !self.poll_count.is_multiple_of(LIMIT_CHECK_INTERVAL) {
            return None;
        }
        (0..self.nodes.len()).find_map(|node| {
            let status = ExitStatus::LimitExceeded(self.exceeded_limit(node)?);
            StopReason::from_exit_status(&self.ids[node], status)
        })
    }

    fn exceeded_limit(&self, node: usize) -> Option<ResourceLimit> {
        let max_time = self.limits.max_cpu_time;
        // The directory of a cluster's program also holds its sources and build output.
        let max_bytes = match self.sandboxes[node].program.dir {
            Some(_) => BUILD_DISK_FACTOR * disk_limit_bytes(),
            None => disk_limit_bytes(),
        };
        if self.world.cpu_time(node) >= max_time {
            return Some(ResourceLimit::Cpu(max_time));
        }
        let pids: Vec<Pid> = self
            .world
            .pids(node)
            .into_iter()
            .map(Pid::from_raw)
            .collect();
        exceeds_disk_limit(self.directory(node), &pids, max_bytes)
            .then_some(ResourceLimit::Disk(max_bytes))
    }

    /// Returns whether the node was killed during the current batch of events.
    pub(super) fn is_muted(&self, node: usize) -> bool {
        self.nodes[node].is_muted
    }

    /// Stops discarding the events of killed nodes. Call it before each new batch of events.
    pub(super) fn unmute_all(&mut self) {
        for node in &mut self.nodes {
            node.is_muted = false;
        }
    }

    /// Appends `bytes` to a node's stdout buffer and returns the lines that are now complete.
    pub(super) fn split_lines(&mut self, node: usize, bytes: &[u8]) -> Vec<OutputSegment> {
        let lines = &mut self.nodes[node].lines;
        lines.buffer_mut(bytes.len()).extend_from_slice(bytes);
        lines.split()
    }

    /// Returns the output after the last newline of a node, if it looks like a JSON object that
    /// lacks its newline.
    pub(super) fn unterminated_output(&self, node: usize) -> Option<Vec<u8>> {
        self.nodes[node]
            .lines
            .unterminated_object()
            .map(<[u8]>::to_vec)
    }

    /// Takes the unterminated last line of a node that has exited.
    pub(super) fn take_partial_line(&mut self, node: usize) -> Option<Bytes> {
        let fresh = LineSplitter::new(self.limits.max_line_bytes);
        std::mem::replace(&mut self.nodes[node].lines, fresh).finish()
    }

    pub(super) fn append_stderr(&mut self, node: usize, bytes: &[u8], now_ns: TimeNs) {
        self.nodes[node].stderr.record_timestamp(now_ns);
        self.nodes[node].stderr.append(bytes);
    }

    /// Records that a node's process exited, and returns the last lines of its stderr.
    pub(super) fn record_exit(&mut self, node: usize, status: ExitStatus) -> Vec<String> {
        self.nodes[node].exit = Some(status);
        self.nodes[node].stderr.tail()
    }

    /// Kills all processes, after a grace period if `is_graceful`. The reports describe the nodes
    /// before this shutdown.
    pub(super) fn finish(mut self, is_graceful: bool) -> Vec<NodeReport> {
        let report = |node: &Node| NodeReport {
            exit: node.exit,
            starts: node.starts,
            stderr_tail: node.stderr.tail(),
            stderr_truncated: node.stderr.is_truncated(),
        };
        let reports = self.nodes.iter().map(report).collect();
        if is_graceful {
            self.world.shut_down(EXIT_GRACE_PERIOD, |event| {
                if let EventKind::Stderr(bytes) = event.kind {
                    self.nodes[event.node]
                        .stderr
                        .record_timestamp(event.time_ns);
                    self.nodes[event.node].stderr.append(&bytes);
                }
            });
        }
        for node in 0..self.nodes.len() {
            self.world.kill(node);
        }
        reports
    }
}

impl NodeBackend for VirtualBackend<'_> {
    const LINE_COST_NS: TimeNs = 1_000;

    fn start(&mut self, node: usize) {
        let state = &mut self.nodes[node];
        state.starts += 1;
        state.exit = None;
        state.lines = LineSplitter::new(self.limits.max_line_bytes);
        let started = self.spawn(node);
        self.pending_starts.push_back((node, started));
    }

    fn send(&mut self, node: usize, line: &[u8], _now_ns: TimeNs) -> bool {
        self.world.send(node, line);
        let is_full = self.world.buffered_stdin_bytes(node) > self.limits.stdin_backlog_bytes;
        !is_full || std::mem::replace(&mut self.nodes[node].reported_stdin_full, true)
    }

    fn close_stdin(&mut self, node: usize) {
        self.world.close_stdin(node);
    }

    fn socket(&mut self, command: SocketCommand) {
        self.world.execute(command);
    }

    fn kill(&mut self, node: usize) {
        self.world.kill(node);
        self.nodes[node].is_muted = true;
    }

    fn lose_power(&mut self, node: usize, _now_ns: TimeNs) -> Vec<LostChange> {
        self.world.lose_power(node)
    }

    fn sync_disks(&mut self) {
        self.world.sync_disks();
    }

    fn pause(&mut self, node: usize) {
        self.world.pause(node);
    }

    fn resume(&mut self, node: usize) {
        self.world.resume(node);
    }

    fn skew(&mut self, node: usize, change: ClockSkew, now_ns: TimeNs) {
        let skew = vtime::ClockSkew {
            offset_ns: change.offset_ns,
            drift_ppm: change.drift_ppm,
        };
        self.world.set_clock_skew(node, skew, now_ns);
    }
}

/// Returns the hosts, with the processes on each.
fn hosts(layout: &Layout) -> Vec<Host> {
    let host = |host: usize| Host {
        name: layout.ids[host].clone(),
        ipv4: ipv4_address(host),
        ipv6: ipv6_address(host),
        forwarded_ports: layout.ports_on(host).collect(),
        nodes: layout.processes_on(host).collect(),
    };
    layout.hosts().map(host).collect()
}

/// Makes `path` relative if it is inside the working directory, whose real path differs between
/// runs.
fn stable_path(path: &Path, directory: &Path) -> PathBuf {
    let relative = path.strip_prefix(directory);
    relative.map_or_else(
        |_| path.to_owned(),
        |relative| Path::new(".").join(relative),
    )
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
