//! The nodes of a run in virtual time: their processes in the world, and what is read of them.

use std::collections::VecDeque;
use std::ffi::{CString, OsStr};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::time::Duration;

use bytes::Bytes;
use vtime::{Command, What, World};

use super::driver::Hosts;
use super::real::{NodeReport, exit_of};
use super::work_place::WorkPlace;
use crate::confine::{OWN_DIRECTORY, Sandboxes, environment};
use crate::core::TimeNs;
use crate::plan::{ClockChange, Plan};
use crate::stop::{Cause, EXIT_GRACE};
use crate::supervisor::{
    End, ExitStatus, Limits, LineSplitter, Piece, Program, StartError, StderrLog,
};

/// What a run in virtual time was like.
pub(crate) struct VirtualRun {
    /// What remains of the nodes.
    pub(crate) nodes: Vec<NodeReport>,
    /// The world, with what was noticed.
    pub(crate) world: World,
    /// Where the nodes' files still are.
    pub(crate) places: WorkPlace,
}

/// All nodes, started or not.
pub(super) struct Nodes {
    pub(super) world: World,
    pub(super) limits: Limits,
    /// Starts that are not reported to the core yet.
    pub(super) started: VecDeque<(usize, Result<(), StartError>)>,
    program: Program,
    environment: Vec<CString>,
    sandboxes: Sandboxes,
    places: WorkPlace,
    nodes: Vec<Node>,
    ids: Vec<String>,
    looks: u32,
}

/// It reads a file for each process.
const LOOKS_AT_PROCESSOR_TIME: u32 = 10;

struct Node {
    lines: LineSplitter,
    stderr: StderrLog,
    starts: u32,
    exit: Option<ExitStatus>,
    said_not_reading: bool,
    /// It was killed a moment ago: what it had written by then is not heard any more.
    deaf: bool,
}

impl Nodes {
    pub(super) fn new(
        mut world: World,
        program: &Program,
        nodes_dir: &Path,
        plan: &Plan,
        cpu_limit: Duration,
    ) -> io::Result<Self> {
        let ids = &plan.node_ids;
        let program = program.anchored(&std::env::current_dir()?);
        let limits = Limits {
            cpu: cpu_limit,
            ..Limits::default()
        };
        std::fs::create_dir_all(nodes_dir)?;
        let node = |id: &String| -> io::Result<Node> {
            let log = nodes_dir.join(format!("{id}.stderr.log"));
            Ok(Node {
                lines: LineSplitter::new(limits.line_bytes),
                stderr: StderrLog::open(&log, limits.stderr_bytes, limits.stderr_tail_lines)?,
                starts: 0,
                exit: None,
                said_not_reading: false,
                deaf: false,
            })
        };
        Ok(Self {
            nodes: ids.iter().map(node).collect::<io::Result<_>>()?,
            places: WorkPlace::take(nodes_dir, plan)?,
            environment: environment(&program, OWN_DIRECTORY.as_ref())
                .into_iter()
                .map(|(name, value)| text(&[name.into(), value].join("=".as_ref())))
                .collect(),
            sandboxes: Sandboxes::new(&program, nodes_dir).traced(world.stand_ins()),
            started: VecDeque::new(),
            ids: ids.clone(),
            looks: 0,
            world,
            limits,
            program,
        })
    }

    fn begin(&mut self, node: usize) -> Result<(), StartError> {
        self.program.check()?;
        let bin = text(self.program.bin.as_os_str());
        let args = self.program.args.iter().map(|arg| text(OsStr::new(arg)));
        let command = Command {
            args: std::iter::once(bin.clone()).chain(args).collect(),
            program: bin,
            env: self.environment.clone(),
            directory: self.places.directory(node).to_owned(),
            stderr: None,
            sandbox: self
                .sandboxes
                .of(self.places.directory(node))
                .map_err(|error| StartError::diagnose(&self.program, &error))?,
        };
        self.world
            .start(node, &command)
            .map_err(|error| match error {
                vtime::Error::Start { errno, .. } => {
                    StartError::diagnose(&self.program, &io::Error::from_raw_os_error(errno))
                }
                vtime::Error::Setup { .. } | vtime::Error::Unavailable { .. } => {
                    StartError::Machine {
                        reason: error.to_string(),
                    }
                }
            })
    }

    pub(super) fn count(&self) -> usize {
        self.nodes.len()
    }

    /// Whether a node has had its processor time; looked at now and then.
    pub(super) fn out_of_processor_time(&mut self) -> Option<Cause> {
        self.looks += 1;
        if !self.looks.is_multiple_of(LOOKS_AT_PROCESSOR_TIME) {
            return None;
        }
        let limit = self.limits.cpu;
        let spent = |node: &usize| self.world.processor_time(*node) >= limit;
        let node = (0..self.nodes.len()).find(spent)?;
        Cause::of_exit(&self.ids[node], ExitStatus::Spent(limit))
    }

    pub(super) fn is_deaf(&self, node: usize) -> bool {
        self.nodes[node].deaf
    }

    /// What comes from now on was written by nodes that live.
    pub(super) fn hear_all(&mut self) {
        for node in &mut self.nodes {
            node.deaf = false;
        }
    }

    pub(super) fn split(&mut self, node: usize, bytes: &[u8]) -> Vec<Piece> {
        let lines = &mut self.nodes[node].lines;
        lines.room(bytes.len()).extend_from_slice(bytes);
        lines.split()
    }

    /// See [`LineSplitter::unterminated`].
    pub(super) fn unterminated(&self, node: usize) -> Option<Vec<u8>> {
        self.nodes[node].lines.unterminated().map(<[u8]>::to_vec)
    }

    /// What a node that ended had written of a last line.
    pub(super) fn half_line(&mut self, node: usize) -> Option<Bytes> {
        let fresh = LineSplitter::new(self.limits.line_bytes);
        std::mem::replace(&mut self.nodes[node].lines, fresh).finish()
    }

    pub(super) fn log(&mut self, node: usize, bytes: &[u8], now_ns: TimeNs) {
        self.nodes[node].stderr.mark(now_ns);
        self.nodes[node].stderr.append(bytes);
    }

    /// Records that a node's process exited. The cause is found in its exit status and the last
    /// lines of its stderr.
    pub(super) fn exited(&mut self, node: usize, status: ExitStatus) -> End {
        self.nodes[node].exit = Some(status);
        End::of(status, &self.nodes[node].stderr.tail())
    }

    /// Ends all processes, after a grace period if `is_graceful`. The reports describe the nodes
    /// as they were before it.
    pub(super) fn finish(mut self, is_graceful: bool) -> VirtualRun {
        let report = |node: &Node| NodeReport {
            exit: node.exit.map(exit_of),
            starts: node.starts,
            stderr_tail: node.stderr.tail(),
            stderr_truncated: node.stderr.truncated(),
        };
        let reports = self.nodes.iter().map(report).collect();
        if is_graceful {
            self.world.shut_down(EXIT_GRACE, |event| {
                if let What::Stderr(bytes) = event.what {
                    self.nodes[event.node].stderr.mark(event.time_ns);
                    self.nodes[event.node].stderr.append(&bytes);
                }
            });
        }
        for node in 0..self.nodes.len() {
            self.world.kill(node);
        }
        VirtualRun {
            nodes: reports,
            world: self.world,
            places: self.places,
        }
    }
}

impl Hosts for Nodes {
    const LINE_NS: TimeNs = 1_000;

    fn start(&mut self, node: usize) {
        let known = &mut self.nodes[node];
        known.starts += 1;
        known.exit = None;
        known.lines = LineSplitter::new(self.limits.line_bytes);
        let started = self.begin(node);
        self.started.push_back((node, started));
    }

    fn send(&mut self, node: usize, line: &[u8], _now_ns: TimeNs) -> bool {
        self.world.send(node, line);
        let is_full = self.world.unread_bytes(node) > self.limits.stdin_backlog_bytes;
        !is_full || std::mem::replace(&mut self.nodes[node].said_not_reading, true)
    }

    fn kill(&mut self, node: usize) {
        self.world.kill(node);
        self.nodes[node].deaf = true;
    }

    fn pause(&mut self, node: usize) {
        self.world.pause(node);
    }

    fn resume(&mut self, node: usize) {
        self.world.resume(node);
    }

    fn skew(&mut self, node: usize, change: ClockChange, now_ns: TimeNs) {
        let skew = vtime::Skew {
            offset_ns: change.offset_ns,
            drift_ppm: change.drift_ppm,
        };
        self.world.skew(node, skew, now_ns);
    }
}

/// For execve; what stands behind a zero byte would be cut off by it anyway.
fn text(text: &OsStr) -> CString {
    let bytes = text.as_bytes();
    let end = bytes
        .iter()
        .position(|byte| *byte == 0)
        .unwrap_or(bytes.len());
    CString::new(&bytes[..end]).unwrap_or_default()
}
