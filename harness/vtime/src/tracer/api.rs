//! The caller's commands and queries. `run`, `time`, `power` and `inspection` have the others.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use hardware::ClockSkew;
use hardware::socket::SocketCommand;

use super::network::SocketRole;
use super::state::TimerKey;
use super::{Stats, World};
use crate::aliases::PathAliases;
use crate::command::{Command, Error, TimeNs};
use crate::failure::Failure;
use crate::host::Host;
use crate::layer::Layer;
use crate::model::determinism::{Determinism, Diagnostics};
use crate::overlay::{Intent, Usage};
use crate::sys::watchdog::{TICK_MS, process_cpu_ticks};

/// Nodes and their resources.
impl World {
    /// Starts a node's program in a new session, after killing any processes that the node still
    /// has. The program does not run until [`World::run`] is called.
    ///
    /// # Errors
    /// Returns [`Error::Start`] if the program cannot be executed, [`Error::Unavailable`] if this
    /// machine does not allow tracing, or [`Error::Setup`] if the process cannot be set up.
    pub fn start(&mut self, node: usize, command: &Command) -> Result<(), Error> {
        self.kill(node);
        self.launch(node, command)
    }

    /// Kills all processes of a node without emitting an exit event. Any stdout output that has not
    /// been reported yet is discarded.
    pub fn kill(&mut self, node: usize) {
        self.nodes[node].is_terminating = false;
        self.nodes.drain_output(node);
        self.kill_process_tree(node);
        self.record_leftover_files(node);
        self.disks.forget_syncs(node);

        self.nodes.may_have_events.insert(node);
        let node = &mut self.nodes[node];
        node.exit_status = None;
        node.main = None;
        node.stdin_buffer.clear();
        node.stdout_buffer.clear();
        node.stdin = None;
        node.stdout = None;
        node.stderr = None;
        node.paused = false;
    }

    /// Sends `SIGTERM` to all processes of a node. Its exit is that of the last one, because a
    /// wrapper script dies before the program that it started has saved its results.
    pub fn terminate(&mut self, node: usize) {
        self.nodes[node].is_terminating = true;
        for process in self.tasks.node_process_ids(node).clone() {
            self.signal_process(process, libc::SIGTERM);
        }
    }

    /// Stops scheduling the node's threads. Its timers keep running.
    pub fn pause(&mut self, node: usize) {
        self.nodes[node].paused = true;
    }

    /// Resumes a paused node. `at_ns` is the time to which the clock is about to advance.
    pub fn resume(&mut self, node: usize, at_ns: TimeNs) {
        self.nodes[node].paused = false;
        self.rearm_overdue_waits(node, at_ns.max(self.now_ns));
    }

    /// Skews a node's clocks from `from_ns` onward, including across restarts. If the world or one
    /// of the node's processes is already past that time, the skew starts at the latest such time.
    pub fn set_clock_skew(&mut self, node: usize, skew: ClockSkew, from_ns: TimeNs) {
        let latest_ns = self
            .tasks
            .node_processes(node)
            .map(|process| process.local_ns)
            .max()
            .unwrap_or(0);
        let from_ns = from_ns.max(self.now_ns).max(latest_ns);
        tracing::debug!(node, ?skew, from_ns, "skewing clocks");
        self.nodes[node].clock.set_skew(skew, from_ns);
        if skew.offset_ns != 0 && self.nodes[node].wall_deadline_ns > from_ns {
            let note =
                "set a timeout on the wall clock, which a simulated clock jump does not move";
            self.diagnostics.record_note(Some(node), note);
        }
    }

    /// Writes `bytes` to a node's stdin, buffering any that do not fit in the pipe. Returns `false`
    /// if the node is not running or its stdin is closed.
    pub fn send(&mut self, node: usize, bytes: &[u8]) -> bool {
        let node_state = &mut self.nodes[node];
        if node_state.stdin.is_none() || node_state.stdin_closing {
            return false;
        }
        node_state.stdin_buffer.extend(bytes);
        self.scheduler.on_input(node);
        self.nodes.flush_stdin(node);
        self.nodes[node].stdin.is_some()
    }

    /// Returns the number of bytes buffered for a node's stdin, excluding those already in the
    /// pipe.
    #[must_use]
    pub fn buffered_stdin_bytes(&self, node: usize) -> usize {
        self.nodes[node].stdin_buffer.len()
    }

    /// Closes a node's stdin once all buffered bytes have been written.
    pub fn close_stdin(&mut self, node: usize) {
        self.nodes[node].stdin_closing = true;
        self.nodes.flush_stdin(node);
    }

    /// Returns the CPU time that the node's processes have used since it was started, including
    /// that of children reaped by their parents. Reads one `/proc` file per process.
    #[must_use]
    pub fn cpu_time(&self, node: usize) -> Duration {
        let processes = self.tasks.node_processes(node);
        let ticks: u64 = processes
            .map(|process| process_cpu_ticks(process.tid))
            .sum();
        Duration::from_millis(ticks * TICK_MS)
    }

    /// Returns the host's process IDs of the node's processes.
    #[must_use]
    pub fn pids(&self, node: usize) -> Vec<i32> {
        let processes = self.tasks.node_processes(node);
        processes.map(|process| process.tid).collect()
    }

    /// Returns and resets the CPU time that the node has spent in long computations. A long
    /// computation is a time slice without a system call and without a clock read.
    pub fn take_compute_time(&mut self, node: usize) -> Duration {
        Duration::from_millis(std::mem::take(&mut self.nodes[node].compute_ticks) * TICK_MS)
    }

    /// Sets the CPU time for which a thread may compute while virtual time stands still, unless it
    /// is evidently waiting. After that it is preempted, and the run is not exact.
    pub fn set_compute_allowance(&mut self, time: Duration) {
        self.watchdog.set_compute_allowance(time);
    }

    /// Sets whether the caller is waiting for output from the node. Virtual time does not advance
    /// while an awaited node computes and [`World::is_self_contained`] is true for it. The caller
    /// must therefore detect endless loops by enforcing a limit on [`World::take_compute_time`].
    pub fn set_awaited(&mut self, node: usize, is_awaited: bool) {
        self.nodes[node].is_awaited = is_awaited;
    }

    /// Returns whether the node has one thread and no timer that sends a signal. A loop without
    /// system calls in such a node cannot be waiting for anything.
    #[must_use]
    pub fn is_self_contained(&self, node: usize) -> bool {
        let mut processes = self
            .tasks
            .processes()
            .iter()
            .filter(|(_, process)| process.node == node && process.exit_status.is_none());
        let Some((id, process)) = processes.next() else {
            return false;
        };
        let is_only_process = processes.next().is_none();

        is_only_process
            && process.threads.len() == 1
            && process.posix_timers.is_empty()
            && self.timers.get(TimerKey::Alarm(*id)).is_none()
    }

    /// Records a source of nondeterminism if a node left files outside its working directory, which
    /// is possible unless a sandbox confines its files.
    fn record_leftover_files(&mut self, node: usize) {
        let written = std::mem::take(&mut self.nodes[node].external_files);
        if self.nodes[node].is_confined {
            return;
        }
        let Some(leftover) = written.iter().find(|path| path.exists()) else {
            return;
        };

        let reason = format!(
            "left files outside its working directory, such as {}, which can affect the next run",
            leftover.display()
        );
        self.diagnostics.record_nondeterminism(Some(node), reason);
        if self.settings.disks.is_some() {
            let reason = "a power loss cannot undo writes outside the working directory";
            self.diagnostics.record_blind_spot(node, reason);
        }
    }

    /// Lowers the limit on what the tracer holds for all nodes together, which is 512 MiB.
    /// Exceeding it is a [`crate::ProgramFault::TooMuchMemory`].
    pub fn limit_memory(&mut self, max_bytes: u64) {
        self.watchdog.limit_memory(max_bytes);
    }
}

/// Files and the network.
impl World {
    /// Sets the names of directories. Call this before starting a node.
    pub fn set_aliases(&mut self, aliases: PathAliases) {
        self.files.set_aliases(aliases);
    }

    /// Gives programs a private, writable view of a directory. Call this before starting a node,
    /// and add the layer to the aliases too. Later upper directories must be inside the first.
    ///
    /// # Errors
    /// Fails if the upper directory cannot be read.
    pub fn add_layer(&mut self, layer: Layer) -> std::io::Result<()> {
        self.files.overlay.get_mut().add(layer)
    }

    /// Creates `path` in an upper directory, as a node needs for its directory and its executable.
    ///
    /// # Errors
    /// Fails if a file cannot be copied, but not if the original is missing.
    pub fn copy_up(&mut self, path: &std::path::Path) -> std::io::Result<()> {
        let usage = Usage {
            intent: Intent::Change,
            follows_link: true,
        };
        self.files.overlay.get_mut().resolve(path, usage).map(drop)
    }

    /// Returns the names of directories.
    #[must_use]
    pub fn aliases(&self) -> &PathAliases {
        self.files.aliases()
    }

    /// Returns the real, absolute paths that programs have tried to read or execute.
    #[must_use]
    pub fn opened_files(&self) -> &BTreeSet<PathBuf> {
        self.files.opened_files()
    }

    /// Like [`Self::opened_files`], for the directories that programs have tried to list.
    #[must_use]
    pub fn opened_dirs(&self) -> &BTreeSet<PathBuf> {
        self.files.opened_dirs()
    }

    /// Returns the real, absolute paths that system calls have named, and whether any was to change
    /// the file. Requires [`crate::Settings::is_precise`].
    #[must_use]
    pub fn used_paths(&self) -> &BTreeMap<OsString, bool> {
        &self.files.used_paths
    }

    /// Sets the directory in which the world creates its temporary files, so that the caller can
    /// remove them if this process is killed. Call it before any other method.
    pub fn set_temp_dir(&mut self, dir: &std::path::Path) {
        self.files.stubs.parent = Some(dir.to_owned());
    }

    /// Returns the directory of the stubs for `/proc` files, or `None` if it cannot be created.
    pub fn stub_directory(&mut self) -> Option<std::path::PathBuf> {
        self.files.stubs.ensure_directory()
    }

    /// Puts the nodes on a network, on which each host has a name and addresses. Call it before any
    /// node starts. Without it, nodes only have loopback addresses.
    ///
    /// Raises the descriptor limit of this process, which the programs inherit.
    pub fn set_hosts(&mut self, hosts: Vec<Host>) {
        self.network.set_hosts(hosts);
    }

    /// Returns the paths of the Unix sockets through which sockets are paired with the tracer, or
    /// nothing if they cannot be created.
    ///
    /// A sandbox must grant [`sandbox::Access::Device`] on them. Where `pidfd_getfd` is forbidden,
    /// the program's own thread connects to them, which Landlock restricts since ABI version 9.
    pub fn socket_hubs(&mut self) -> Vec<PathBuf> {
        let Some(directory) = self.stub_directory() else {
            return Vec::new();
        };
        [SocketRole::Listener, SocketRole::Mailbox]
            .into_iter()
            .filter_map(|role| self.network.prepare_hub(&directory, role).ok())
            .collect()
    }

    /// Executes a command on a program's socket. Its results are reported by the next
    /// [`World::run`].
    pub fn execute(&mut self, command: SocketCommand) {
        self.update_network(|network| network.execute(command));
    }
}

/// The status of the run.
impl World {
    /// Returns the virtual time at which the next timer expires, in nanoseconds. This is the
    /// current time if activity on a socket or a pipe may have unblocked a thread.
    #[must_use]
    pub fn next_deadline_ns(&self) -> Option<TimeNs> {
        if self.network.has_pending_work() || self.nodes.may_wake_any() {
            Some(self.now_ns)
        } else {
            self.timers.next_expiration_ns()
        }
    }

    /// Returns the current virtual time in nanoseconds.
    #[must_use]
    pub fn now_ns(&self) -> TimeNs {
        self.now_ns
    }

    /// Returns how deterministic the run has been up to this point.
    #[must_use]
    pub fn determinism(&self) -> Determinism {
        self.diagnostics.determinism()
    }

    /// Returns the diagnostics recorded so far.
    #[must_use]
    pub fn diagnostics(&self) -> &Diagnostics {
        &self.diagnostics
    }

    /// Returns statistics about the tracer's work.
    #[must_use]
    pub fn stats(&self) -> Stats {
        self.stats
    }

    /// Returns the first failure of the run. Check it after each [`World::run`], and again after
    /// killing the nodes, because the death of a blocked process may go unnoticed until then.
    #[must_use]
    pub fn failure(&self) -> Option<Failure> {
        self.failures.first()
    }
}
