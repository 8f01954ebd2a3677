//! The process tree of a node, whose processes are signalled, killed and reaped together.
//!
//! A process belongs to a node if any of the following holds:
//!
//! - It is in the session or process group of the node's first process (the leader).
//! - It descends from the leader or from another member.
//! - It is an orphan with the node's marker in its environment. The marker is unique across
//!   supervisors and harness processes, so they never kill each other's nodes.
//!
//! On Linux the harness is a child subreaper, so it adopts and reaps orphans.
//!
//! # Limitations
//!
//! An orphan is not found if it left the session and was executed with a cleared environment. A
//! daemon that exits before a sweep sees it remains a zombie until the harness exits, because the
//! environment of a zombie cannot be read.
//!
//! If the harness is killed by SIGKILL, no cleanup runs. On Linux, leaders are killed along with it
//! (see `os::child`). All other processes only see EOF on stdin.

#![expect(
    clippy::disallowed_methods,
    reason = "the exit of a process that is not a child can only be detected by polling"
)]

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill, killpg};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::{Pid, getpid};

use super::process_cache::ProcessTableCache;
use super::process_table::ProcessTable;
use crate::os::ProcessInfo;
use crate::program::Settings;

/// Maximum time to wait for a process that cannot be killed (stuck in the kernel).
const SWEEP_TIMEOUT: Duration = Duration::from_secs(2);
const SWEEP_INTERVAL: Duration = Duration::from_millis(2);

/// The leader process of one incarnation and all its descendants.
#[derive(Debug)]
pub(super) struct ProcessTree {
    leader: Pid,
    /// The leader's exit was collected, so its process id may be reused.
    leader_reaped: bool,
    marker: String,
    /// The pid and start time of each process that the harness killed. These remain members as
    /// zombies, when their markers can no longer be read.
    killed: BTreeSet<(Pid, u64)>,
}

impl ProcessTree {
    /// Creates the tree rooted at `leader`. `marker` is the whole environment entry, `NAME=value`.
    pub(super) fn new(leader: Pid, marker: String) -> Self {
        Self {
            leader,
            leader_reaped: false,
            marker,
            killed: BTreeSet::new(),
        }
    }

    /// Records that the leader's process id is no longer valid.
    pub(super) fn mark_leader_reaped(&mut self) {
        self.leader_reaped = true;
    }

    /// Returns the pids of the leader (unless it was reaped) and of every member in `table`.
    pub(super) fn pids(&self, table: &ProcessTable) -> Vec<Pid> {
        let mut pids = Vec::new();
        if !self.leader_reaped {
            pids.push(self.leader);
        }
        pids.extend(self.members(table).iter().map(|member| member.pid));
        pids
    }

    /// Returns the total CPU time of the leader and of every member in `table`.
    pub(super) fn cpu_time(&self, table: &ProcessTable) -> Duration {
        let mut total: Duration = self.members(table).iter().map(|member| member.cpu).sum();

        let children = table.children(getpid());
        if !self.leader_reaped
            && let Some(leader) = children.iter().find(|child| child.pid == self.leader)
        {
            total += leader.cpu;
        }
        total
    }

    /// Sends a signal to the leader's process group.
    pub(super) fn signal_group(&self, signal: Signal) {
        if !self.leader_reaped {
            // `killpg` can fail if all processes are zombies, which need no signal.
            let _ = killpg(self.leader, signal);
        }
    }

    /// Kills the leader and every member in `table`, and reaps dead members that are children of
    /// the harness. Returns true if no member other than the leader was found.
    pub(super) fn sweep(&mut self, table: &ProcessTable) -> bool {
        let members = self.members(table);
        self.signal_group(Signal::SIGKILL);
        for member in &members {
            self.killed.insert((member.pid, member.start));
            if member.state == 'Z' && member.parent == getpid() {
                let _ = waitpid(member.pid, Some(WaitPidFlag::WNOHANG));
            } else if member.still_exists() {
                let _ = kill(member.pid, Signal::SIGKILL);
            }
        }
        members.is_empty()
    }

    /// Sweeps until all processes are gone or `SWEEP_TIMEOUT` expires. This blocks the thread and
    /// is meant for `Drop`, which cannot await.
    pub(super) fn sweep_blocking(&mut self) {
        let deadline = Instant::now() + SWEEP_TIMEOUT;
        loop {
            let are_members_gone = self.sweep(&ProcessTable::read());
            if (are_members_gone && self.is_leader_dead()) || Instant::now() >= deadline {
                return;
            }
            std::thread::sleep(SWEEP_INTERVAL);
        }
    }

    fn is_leader_dead(&self) -> bool {
        // Without a signal, `kill` only checks whether the process exists.
        if self.leader_reaped || kill(self.leader, None) == Err(Errno::ESRCH) {
            return true;
        }
        ProcessInfo::read(self.leader).is_none_or(|leader| leader.state == 'Z')
    }

    /// Returns all members except the leader. If the leader was reaped, `table` must have been read
    /// after that.
    fn members(&self, table: &ProcessTable) -> Vec<ProcessInfo> {
        let has_leader_pid = |process: &ProcessInfo| process.pid == self.leader;
        let leader_pid_reused = self.leader_reaped && table.possible_orphans().any(has_leader_pid);
        let mut members = if self.leader_reaped {
            Vec::new()
        } else {
            table.descendants(self.leader)
        };

        for orphan in table.possible_orphans() {
            if orphan.pid != self.leader && self.is_member(orphan, !leader_pid_reused) {
                members.push(*orphan);
                members.extend(table.descendants(orphan.pid));
            }
        }
        // Outside Linux every process is a possible orphan, so a descendant can be found twice.
        let mut seen = BTreeSet::new();
        members.retain(|member| seen.insert(member.pid));
        members
    }

    /// Returns true if a process other than the leader belongs to this tree, regardless of its
    /// parent. Its session and group are only compared if `leader_pid_is_valid`, which means that
    /// no other process has reused the leader's pid.
    fn is_member(&self, process: &ProcessInfo, leader_pid_is_valid: bool) -> bool {
        self.killed.contains(&(process.pid, process.start))
            || (leader_pid_is_valid && [process.session, process.group].contains(&self.leader))
            || process.has_marker(&self.marker)
    }
}

/// Calls `sweep` with fresh process tables until it returns true or `SWEEP_TIMEOUT` expires. Does
/// not block the runtime.
pub(super) async fn sweep_until_gone(
    tables: &ProcessTableCache,
    mut sweep: impl FnMut(&ProcessTable) -> bool,
) {
    let deadline = Instant::now() + SWEEP_TIMEOUT;
    loop {
        let table = tables.get_fresh().await;
        let are_all_gone = sweep(&table);
        if are_all_gone || Instant::now() >= deadline {
            return;
        }
        tokio::time::sleep(SWEEP_INTERVAL).await;
    }
}

/// Kills all descendants of the child subreaper `ancestor`, whichever session they have moved to.
pub(crate) fn kill_descendants(ancestor: Pid) {
    let deadline = Instant::now() + SWEEP_TIMEOUT;
    while Instant::now() < deadline {
        let descendants = ProcessTable::read().descendants(ancestor);
        // A process looks like a zombie as soon as its main thread has exited.
        for process in &descendants {
            let _ = kill(process.pid, Signal::SIGKILL);
        }
        if descendants.iter().all(|process| process.state == 'Z') {
            return;
        }
        std::thread::sleep(SWEEP_INTERVAL);
    }
}

/// Kills the processes that have escaped from a finished build or run. This applies only to a
/// confined worker, which runs one of those at a time.
pub(crate) fn kill_strays(settings: &Settings) {
    // No process outlives its PID namespace.
    let has_namespaces = settings.layers.is_some_and(|layers| layers.namespaces);
    if settings.worker.is_some() && !has_namespaces {
        kill_descendants(getpid());
    }
}
