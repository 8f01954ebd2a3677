//! The process tree of a node: its processes are signalled, killed and reaped together.
//!
//! A process belongs to a node if it
//! - is in the session or process group of the node's first process (the leader), or
//! - descends from the leader or from another member, or
//! - was orphaned, and carries the node's mark in its environment. The mark is unique among all
//!   supervisors of all harnesses, so that one never kills another's processes.
//!
//! On Linux the harness is a child subreaper: it adopts orphans, and reaps them.
//!
//! Not found: an orphan that left the session and was executed with an emptied environment. A
//! daemon that exits before any sweep sees it stays a zombie until the harness ends, because a
//! zombie has no environment.
//!
//! If the harness is killed by SIGKILL, nothing is swept. On Linux leaders die with it (`child`);
//! all others see the end of their stdin.

#![expect(
    clippy::disallowed_methods,
    reason = "the processes of others send no event when they are gone"
)]

use super::census::ProcessTableCache;
use super::process_table::ProcessTable;
use crate::system::Process;
use nix::errno::Errno;
use nix::sys::signal::{Signal, kill, killpg};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::{Pid, getpid};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// Maximum time to wait for a process that cannot be killed (stuck in the kernel).
const SWEEP_TIMEOUT: Duration = Duration::from_secs(2);
const SWEEP_INTERVAL: Duration = Duration::from_millis(2);

/// The processes of one incarnation.
#[derive(Debug)]
pub(super) struct Family {
    leader: Pid,
    /// The leader's exit was collected, so its process id may be reused.
    leader_reaped: bool,
    mark: String,
    /// Processes killed by the harness, by process id and start. They stay members as zombies,
    /// whose marks can no longer be read.
    killed: BTreeSet<(Pid, u64)>,
}

impl Family {
    /// `mark` is the whole entry, `NAME=value`.
    pub(super) fn new(leader: Pid, mark: String) -> Self {
        Self {
            leader,
            leader_reaped: false,
            mark,
            killed: BTreeSet::new(),
        }
    }

    /// Records that the leader's process id is no longer valid.
    pub(super) fn leader_was_reaped(&mut self) {
        self.leader_reaped = true;
    }

    /// The leader, unless it was reaped, and every member in `table`.
    pub(super) fn processes(&self, table: &ProcessTable) -> Vec<Pid> {
        let leader = (!self.leader_reaped).then_some(self.leader);
        let members = self.members(table).into_iter();
        leader
            .into_iter()
            .chain(members.map(|member| member.pid))
            .collect()
    }

    /// Processor time of the leader and of every member in `table`.
    pub(super) fn cpu(&self, table: &ProcessTable) -> Duration {
        let is_leader = |child: &&Process| child.pid == self.leader && !self.leader_reaped;
        let leader = table.children(getpid()).iter().find(is_leader).copied();
        let all = leader.into_iter().chain(self.members(table));
        all.map(|process| process.cpu).sum()
    }

    /// Sends a signal to the leader's process group.
    pub(super) fn signal_group(&self, signal: Signal) {
        if !self.leader_reaped {
            // It fails if all of them are zombies, which need no signal.
            let _ = killpg(self.leader, signal);
        }
    }

    /// Kills the leader and every member in `table`, and reaps dead members that are children of
    /// the harness. True if there was no member except, perhaps, the leader.
    pub(super) fn sweep(&mut self, table: &ProcessTable) -> bool {
        let members = self.members(table);
        self.signal_group(Signal::SIGKILL);
        for member in &members {
            self.killed.insert((member.pid, member.start));
            if member.state == 'Z' && member.parent == getpid() {
                let _ = waitpid(member.pid, Some(WaitPidFlag::WNOHANG));
            } else if member.is_current() {
                let _ = kill(member.pid, Signal::SIGKILL);
            }
        }
        members.is_empty()
    }

    /// Sweeps until nothing is left, blocking the thread: for `Drop`, which cannot await.
    pub(super) fn sweep_blocking(&mut self) {
        let deadline = Instant::now() + SWEEP_TIMEOUT;
        while !(self.sweep(&ProcessTable::read()) && self.leader_is_dead())
            && Instant::now() < deadline
        {
            std::thread::sleep(SWEEP_INTERVAL);
        }
    }

    fn leader_is_dead(&self) -> bool {
        self.leader_reaped
            || match kill(self.leader, None) {
                Err(Errno::ESRCH) => true,
                _ => Process::read(self.leader).is_none_or(|leader| leader.state == 'Z'),
            }
    }

    /// All members except the leader. If that was reaped, `table` must have been read afterwards.
    fn members(&self, table: &ProcessTable) -> Vec<Process> {
        let has_leaders_id = |process: &Process| process.pid == self.leader;
        let leader_pid_reused = self.leader_reaped && table.possible_orphans().any(has_leaders_id);
        let mut members = match self.leader_reaped {
            true => Vec::new(),
            false => table.descendants(self.leader),
        };
        for orphan in table.possible_orphans() {
            if orphan.pid != self.leader && self.claims(orphan, !leader_pid_reused) {
                members.push(*orphan);
                members.extend(table.descendants(orphan.pid));
            }
        }
        // Where any process may be an orphan, descendants are found twice.
        let mut seen = BTreeSet::new();
        members.retain(|member| seen.insert(member.pid));
        members
    }

    /// Whether a process, not the leader, belongs to this family whatever its parent is.
    fn claims(&self, process: &Process, leader_id_is_ours: bool) -> bool {
        self.killed.contains(&(process.pid, process.start))
            || (leader_id_is_ours && [process.session, process.group].contains(&self.leader))
            || process.has_mark(&self.mark)
    }
}

/// Calls `sweep` with new tables until it returns true, without blocking the runtime.
pub(super) async fn sweep_until_gone(
    tables: &ProcessTableCache,
    mut sweep: impl FnMut(&ProcessTable) -> bool,
) {
    let deadline = Instant::now() + SWEEP_TIMEOUT;
    while !sweep(&*tables.take().await) && Instant::now() < deadline {
        tokio::time::sleep(SWEEP_INTERVAL).await;
    }
}
