//! The node backend for virtual time: the traced processes and their stdout and stderr.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use engine::TimeNs;
use hardware::{ClockSkew, DiskFault, LostChange};
use results::document::StopReason;
use vtime::{EventKind, Host, SocketCommand, World};
use workloads::Event;
use workloads::event::{ExitStatus, StartError};
use workloads::scenario::{Layout, ipv6_address};

use super::Probes;
use super::computation::ComputationMeter;
use super::wipe::InitialFiles;
use crate::driver::executor::NodeBackend;
use crate::driver::{NodeReport, RunSpec, WorkDirs};
use crate::program::diagnose::stop_reason;
use crate::program::sandbox_policy::{SandboxFactory, path_aliases};
use crate::program::{Program, Settings};
use crate::supervisor::cancellation::EXIT_GRACE_PERIOD;
use crate::supervisor::traced_process::{exceeded_limit, spawn};
use crate::supervisor::{LineSplitter, NodeLimits, OutputSegment, StderrLog};

/// The backend that runs nodes as traced processes in virtual time.
pub(super) struct VirtualBackend<'a> {
    pub(super) settings: &'a Settings,
    pub(super) world: &'a mut World,
    pub(super) limits: NodeLimits,
    /// Process starts that have not been reported to the engine yet, as (node index, result).
    pub(super) pending_starts: VecDeque<(usize, Result<(), StartError>)>,
    /// The program and the sandbox of each node.
    pub(super) sandboxes: Vec<Arc<SandboxFactory>>,
    /// The entries of `sandboxes` after an upgrade.
    upgrades: BTreeMap<usize, Arc<SandboxFactory>>,
    initial_files: InitialFiles,
    pub(super) probes: &'a mut Probes,
    work_dirs: &'a WorkDirs,
    nodes: Vec<Node>,
    pub(super) layout: &'a Layout,
    poll_count: u32,
    /// The node whose limits are checked next.
    next_checked_node: usize,
}

/// Number of polls between checks of the limits, each of which reads a few files per process.
const LIMIT_CHECK_INTERVAL: u32 = 5;

/// The nodes of a larger cluster take turns, so that the checks leave time for the run.
const MAX_NODES_PER_CHECK: usize = 32;

struct Node {
    lines: LineSplitter,
    stderr: StderrLog,
    /// The log of file operations, if disks are simulated.
    disk_log: Option<StderrLog>,
    starts: u32,
    exit: Option<ExitStatus>,
    reported_stdin_full: bool,
    /// Set when the node is killed, so that its events in the current batch are discarded.
    is_muted: bool,
    /// Present in a run with tests. Under a workload, nodes compute only to respond.
    computation: Option<ComputationMeter>,
}

impl Node {
    /// Creates the state and the logs of a node that has not started yet.
    fn new(id: &str, spec: &RunSpec<'_>) -> io::Result<Self> {
        let limits = &spec.limits;
        let open_log = |stream| {
            let path = spec.nodes_dir.join(format!("{id}.{stream}.log"));
            StderrLog::open(&path, limits.max_stderr_bytes, limits.stderr_tail_lines)
        };
        Ok(Self {
            lines: LineSplitter::new(limits.max_line_bytes),
            stderr: open_log("stderr")?,
            disk_log: spec
                .plan
                .simulates_disks()
                .then(|| open_log("disk"))
                .transpose()?,
            starts: 0,
            exit: None,
            reported_stdin_full: false,
            is_muted: false,
            computation: spec
                .plan
                .layout
                .is_driven_by_tests()
                .then(ComputationMeter::default),
        })
    }

    fn report(&self) -> NodeReport {
        NodeReport {
            exit: self.exit,
            starts: self.starts,
            stderr_tail: self.stderr.tail(),
            stderr_truncated: self.stderr.is_truncated(),
            uncaught: self.stderr.uncaught.error(),
        }
    }
}

impl<'a> VirtualBackend<'a> {
    pub(super) fn new(
        spec: &RunSpec<'a>,
        world: &'a mut World,
        work_dirs: &'a WorkDirs,
        probes: &'a mut Probes,
    ) -> io::Result<Self> {
        let layout = &spec.plan.layout;
        if layout.has_network {
            world.set_hosts(hosts(layout));
        }

        add_layers(world, spec)?;

        let cwd = std::env::current_dir()?;
        let stubs_dir = world.stub_directory();
        let hubs = world.socket_hubs();
        let create_factory = |program: &Program| {
            SandboxFactory::new(
                &program.to_absolute(&cwd, spec.settings),
                spec.nodes_dir,
                spec.settings,
            )
            .with_tracer(stubs_dir.as_deref(), &hubs)
        };
        let sandboxes = SandboxFactory::per_node(&spec.programs, create_factory);
        let mut upgrades = BTreeMap::new();
        for (&node, program) in &spec.upgrades {
            upgrades.insert(node, Arc::new(create_factory(program)));
        }
        let programs = sandboxes
            .iter()
            .chain(upgrades.values())
            .map(|sandbox| &sandbox.program);
        world.set_aliases(path_aliases(
            work_dirs.root(),
            programs,
            &spec.layers,
            spec.settings,
        ));

        std::fs::create_dir_all(spec.nodes_dir)?;
        let mut nodes = Vec::new();
        for id in &layout.ids {
            nodes.push(Node::new(id, spec)?);
        }

        Ok(Self {
            nodes,
            sandboxes,
            upgrades,
            initial_files: InitialFiles::save(spec.plan, work_dirs, spec.settings)?,
            pending_starts: VecDeque::new(),
            poll_count: 0,
            next_checked_node: 0,
            probes,
            work_dirs,
            settings: spec.settings,
            layout,
            world,
            limits: spec.limits.clone(),
        })
    }

    /// Returns the working directory of a node's host.
    pub(super) fn work_dir(&self, node: usize) -> &'a Path {
        self.work_dirs.directory(self.layout.processes[node].host)
    }

    /// Lets the debugger stop before `next_ns`, or else takes the stacks of the first crash.
    /// Returns whether the run should go on.
    pub(super) fn inspect(&mut self, next_ns: TimeNs) -> bool {
        if let Some((request, mut session)) = self.probes.debugger.take() {
            self.flush_logs();
            session.poll(&request, self, next_ns);
            let is_over = session.is_over;
            self.probes.debugger = Some((request, session));
            return !is_over;
        }

        if let Some(node) = self.world.crashed_node()
            && self.probes.wants_stacks()
        {
            self.world.keep_ticking(false);
            self.probes.stacks = self.take_stacks(node, false);
        }
        true
    }

    /// Returns a stop reason if a node has reached its CPU time limit or its disk limit. Only
    /// checks on every `LIMIT_CHECK_INTERVAL`th call.
    pub(super) fn poll_limits(&mut self) -> Option<StopReason> {
        self.poll_count += 1;
        if !self.poll_count.is_multiple_of(LIMIT_CHECK_INTERVAL) {
            return None;
        }

        for _ in 0..self.nodes.len().min(MAX_NODES_PER_CHECK) {
            let node = self.next_checked_node;
            self.next_checked_node = (node + 1) % self.nodes.len();
            if let Some(reason) = self.check_limits(node) {
                return Some(reason);
            }
            if let Some(meter) = &mut self.nodes[node].computation {
                let now = Duration::from_nanos(self.world.now_ns());
                let owed = meter.sample(self.world.cpu_time(node), now, self.limits.max_cpu_time);
                self.world.charge_computation(node, owed);
            }
        }
        None
    }

    /// Returns a stop reason if `node` has reached its CPU time limit or its disk limit.
    fn check_limits(&self, node: usize) -> Option<StopReason> {
        let limit = exceeded_limit(
            self.world,
            node,
            &self.sandboxes[node],
            self.work_dir(node),
            self.limits.max_cpu_time,
        )?;
        stop_reason::from_exit_status(&self.layout.ids[node], ExitStatus::LimitExceeded(limit))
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
        let log = &mut self.nodes[node].stderr;
        log.record_timestamp(now_ns);
        log.append_buffered(&self.world.aliases().real_text(bytes));
    }

    pub(super) fn log_file_operations(&mut self, node: usize, lines: &str, now_ns: TimeNs) {
        if let Some(log) = &mut self.nodes[node].disk_log {
            log.record_timestamp(now_ns);
            log.append_buffered(lines.as_bytes());
        }
    }

    /// Completes the files of the logs.
    pub(super) fn flush_logs(&mut self) {
        for node in &mut self.nodes {
            node.stderr.flush();
            if let Some(log) = &mut node.disk_log {
                log.flush();
            }
        }
    }

    /// Records that a node's process exited, and returns the last lines of its stderr. They have no
    /// real paths, because the journal quotes them.
    pub(super) fn record_exit(&mut self, node: usize, status: ExitStatus) -> Vec<String> {
        self.nodes[node].exit = Some(status);

        let mut lines = Vec::new();
        for line in self.nodes[node].stderr.tail() {
            let visible_line = self.world.aliases().visible_text(line.as_bytes());
            lines.push(String::from_utf8_lossy(&visible_line).into_owned());
        }
        lines
    }

    /// Kills all processes, after a grace period if `is_graceful`. The reports describe the nodes
    /// before this shutdown.
    pub(super) fn finish(mut self, is_graceful: bool) -> Vec<NodeReport> {
        let reports = self.nodes.iter().map(Node::report).collect();

        if is_graceful {
            let aliases = self.world.aliases().clone();
            self.world.shut_down(EXIT_GRACE_PERIOD, |event| {
                if let EventKind::Stderr(bytes) = event.kind {
                    let log = &mut self.nodes[event.node].stderr;
                    log.record_timestamp(event.time_ns);
                    log.append(&aliases.real_text(&bytes));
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

    fn on_event(&mut self, event: &Event) {
        if let Some((request, session)) = &mut self.probes.debugger {
            session.on_event(request, event, self.world.pdb_prompt_count());
        }
    }

    fn with_stderr(&mut self, node: usize, read: impl FnOnce(&mut StderrLog)) {
        read(&mut self.nodes[node].stderr);
    }

    fn start(&mut self, node: usize) {
        self.world.keep_ticking(false);
        let state = &mut self.nodes[node];
        state.starts += 1;
        state.exit = None;
        state.lines = LineSplitter::new(self.limits.max_line_bytes);

        let work_dir = self.work_dir(node);
        let result = spawn(self.world, node, &self.sandboxes[node], work_dir);
        self.pending_starts.push_back((node, result));
    }

    fn send(&mut self, node: usize, line: &[u8], _now_ns: TimeNs) -> bool {
        self.world.send(node, line);
        let is_full = self.world.buffered_stdin_bytes(node) > self.limits.stdin_backlog_bytes;
        if is_full && !self.nodes[node].reported_stdin_full {
            self.nodes[node].reported_stdin_full = true;
            return false;
        }
        true
    }

    fn close_stdin(&mut self, node: usize) {
        self.world.close_stdin(node);
    }

    fn socket(&mut self, command: SocketCommand, now_ns: TimeNs) {
        if let Some(capture) = &mut self.probes.capture {
            capture.on_command(now_ns, &command);
        }
        self.world.execute(command);
    }

    fn kill(&mut self, node: usize) {
        self.world.keep_ticking(false);
        self.world.kill(node);
        self.nodes[node].is_muted = true;
    }

    fn abandon(&mut self, node: usize) {
        // Other tasks may need its locks.
        if self.world.holds_file_lock(node) {
            self.kill(node);
            return;
        }
        self.world.pause(node);
        self.nodes[node].is_muted = true;
    }

    fn lose_power(&mut self, node: usize, _now_ns: TimeNs) -> Vec<LostChange> {
        self.world.keep_ticking(false);
        self.world.lose_power(node)
    }

    fn remount(&mut self, node: usize) -> Vec<LostChange> {
        self.world.keep_ticking(false);
        self.world.remount(node)
    }

    fn sync_disks(&mut self) {
        self.world.sync_disks();
    }

    fn set_disk_fault(&mut self, node: usize, id: usize, fault: Option<DiskFault>) {
        self.world.keep_ticking(false);
        self.world.set_disk_fault(node, id, fault);
    }

    fn terminate(&mut self, node: usize) {
        self.world.terminate(node);
    }

    fn upgrade(&mut self, node: usize) {
        if let Some(sandbox) = self.upgrades.remove(&node) {
            self.sandboxes[node] = sandbox;
        }
    }

    fn wipe(&mut self, host: usize) {
        self.world.keep_ticking(false);
        for node in self.layout.processes_on(host) {
            self.world.forget_disk(node);
        }
        if let Err(error) = self.initial_files.restore(host, self.work_dir(host)) {
            let reason = format!("cannot wipe its directory: {error}");
            self.pending_starts
                .push_back((host, Err(StartError::HostFailure { reason })));
        }
    }

    fn pause(&mut self, node: usize) {
        self.world.pause(node);
    }

    fn resume(&mut self, node: usize, now_ns: TimeNs) {
        self.world.resume(node, now_ns);
    }

    fn skew(&mut self, node: usize, change: ClockSkew, now_ns: TimeNs) {
        self.world.set_clock_skew(node, change, now_ns);
    }
}

/// Gives `world` the layers of a run, and the files that its programs need in order to start.
fn add_layers(world: &mut World, spec: &RunSpec<'_>) -> io::Result<()> {
    for layer in &spec.layers {
        world.add_layer(layer.clone())?;
    }
    for program in &spec.programs {
        if let Some(dir) = &program.dir {
            world.copy_up(dir)?;
            world.copy_up(&dir.join(&program.bin))?;
        }
    }
    Ok(())
}

/// Returns the hosts, with the processes on each.
fn hosts(layout: &Layout) -> Vec<Host> {
    layout
        .hosts()
        .map(|host| Host {
            name: layout.ids[host].clone(),
            ipv4: layout.ipv4_address(host),
            ipv6: ipv6_address(host),
            forwarded_ports: layout.ports_on(host).collect(),
            nodes: layout.processes_on(host).collect(),
        })
        .collect()
}
