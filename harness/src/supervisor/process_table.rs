//! The process tree of this machine.

use std::collections::BTreeMap;

use nix::unistd::{Pid, getpid};

use crate::os::{IS_LINUX, ProcessInfo};

/// A snapshot of all processes, indexed by parent pid.
#[derive(Default)]
pub(crate) struct ProcessTable {
    children: BTreeMap<Pid, Vec<ProcessInfo>>,
}

impl ProcessTable {
    /// Takes a snapshot of all processes on this machine.
    pub(crate) fn read() -> Self {
        let mut children: BTreeMap<Pid, Vec<ProcessInfo>> = BTreeMap::new();
        for process in ProcessInfo::read_all() {
            children.entry(process.parent).or_default().push(process);
        }
        Self { children }
    }

    /// Returns the children of `pid`.
    pub(super) fn children(&self, pid: Pid) -> &[ProcessInfo] {
        self.children.get(&pid).map_or(&[], Vec::as_slice)
    }

    /// Returns the processes that may be the first process of a node or an orphaned descendant of
    /// one. On Linux, where the harness adopts orphans, these are its children. On other systems
    /// they are all processes.
    pub(super) fn possible_orphans(&self) -> impl Iterator<Item = &ProcessInfo> {
        let harness = getpid();
        self.children
            .iter()
            .filter(move |(parent, _)| !IS_LINUX || **parent == harness)
            .flat_map(|(_, children)| children)
    }

    /// Returns all descendants of `pid`, in breadth-first order.
    pub(crate) fn descendants(&self, pid: Pid) -> Vec<ProcessInfo> {
        let mut descendants = self.children(pid).to_vec();
        let mut next = 0;
        while let Some(process) = descendants.get(next) {
            descendants.extend_from_slice(self.children(process.pid));
            next += 1;
        }
        descendants
    }
}
