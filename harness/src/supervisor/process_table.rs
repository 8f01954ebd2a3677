//! The process tree of this machine.

use crate::system::{IS_LINUX, Process};
use nix::unistd::{Pid, getpid};
use std::collections::BTreeMap;

/// All processes at one moment, by parent.
#[derive(Default)]
pub(super) struct ProcessTable {
    children: BTreeMap<Pid, Vec<Process>>,
}

impl ProcessTable {
    pub(super) fn read() -> Self {
        let mut children: BTreeMap<Pid, Vec<Process>> = BTreeMap::new();
        for process in Process::read_all() {
            children.entry(process.parent).or_default().push(process);
        }
        Self { children }
    }

    /// The children of `pid`.
    pub(super) fn children(&self, pid: Pid) -> &[Process] {
        self.children.get(&pid).map_or(&[], Vec::as_slice)
    }

    /// The processes among which leaders and orphans are: the children of the harness where it
    /// adopts orphans, else all.
    pub(super) fn possible_orphans(&self) -> impl Iterator<Item = &Process> {
        let harness = getpid();
        let parents = self.children.iter();
        let adopters = parents.filter(move |(parent, _)| !IS_LINUX || **parent == harness);
        adopters.flat_map(|(_, children)| children)
    }

    /// All descendants of `pid`.
    pub(super) fn descendants(&self, pid: Pid) -> Vec<Process> {
        let mut found = self.children(pid).to_vec();
        let mut next = 0;
        while let Some(process) = found.get(next) {
            found.extend_from_slice(self.children(process.pid));
            next += 1;
        }
        found
    }
}
