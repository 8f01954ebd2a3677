//! The traced processes and threads, and their IDs.

use std::collections::{BTreeMap, BTreeSet};

use super::state::{Process, ProcessId, Thread, ThreadId, ThreadState, WaitReason};
use crate::arch;
use crate::model::footprint::{ENTRY_BYTES, Footprint, total_bytes};
use crate::model::ids::PidMap;
use crate::model::scheduler::ThreadName;
use crate::model::signals::signal_bit;
use crate::sys::trace;

/// The table of processes and threads. It keeps them consistent with their virtual IDs.
pub(crate) struct Tasks {
    processes: BTreeMap<ProcessId, Process>,
    threads: BTreeMap<ThreadId, Thread>,
    /// The keys of `processes`, by node.
    by_node: Vec<BTreeSet<ProcessId>>,
    ids: PidMap,
    next_id: u32,
}

impl Tasks {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            processes: BTreeMap::new(),
            threads: BTreeMap::new(),
            by_node: vec![BTreeSet::new(); nodes],
            ids: PidMap::new(nodes),
            next_id: 0,
        }
    }

    /// Returns all processes, including zombies.
    pub(crate) fn processes(&self) -> &BTreeMap<ProcessId, Process> {
        &self.processes
    }

    /// Returns the processes of a node, including zombies.
    pub(crate) fn node_processes(&self, node: usize) -> impl Iterator<Item = &Process> {
        self.by_node[node].iter().map(|id| &self.processes[id])
    }

    /// Returns the IDs of [`Self::node_processes`].
    pub(crate) fn node_process_ids(&self, node: usize) -> &BTreeSet<ProcessId> {
        &self.by_node[node]
    }

    /// Returns all threads.
    pub(crate) fn threads(&self) -> &BTreeMap<ThreadId, Thread> {
        &self.threads
    }

    /// Returns the mapping between virtual and real IDs.
    pub(crate) fn ids(&self) -> &PidMap {
        &self.ids
    }

    /// Returns a process that is known to exist. Panics otherwise.
    pub(crate) fn process(&self, id: ProcessId) -> &Process {
        &self.processes[&id]
    }

    /// Returns a thread that is known to exist. Panics otherwise.
    pub(crate) fn thread(&self, id: ThreadId) -> &Thread {
        &self.threads[&id]
    }

    /// Returns a thread that is known to exist. Panics otherwise.
    pub(crate) fn thread_mut(&mut self, id: ThreadId) -> &mut Thread {
        self.threads
            .get_mut(&id)
            .expect("the thread has not exited")
    }

    /// Returns the process that a thread belongs to. Panics if the thread does not exist.
    pub(crate) fn thread_process(&self, id: ThreadId) -> &Process {
        &self.processes[&self.threads[&id].process]
    }

    /// Returns the process that a thread belongs to. Panics if the thread does not exist.
    pub(crate) fn thread_process_mut(&mut self, id: ThreadId) -> &mut Process {
        let process = self.threads[&id].process;
        self.process_mut(process)
    }

    /// Returns a process that is known to exist. Panics otherwise.
    pub(crate) fn process_mut(&mut self, id: ProcessId) -> &mut Process {
        self.processes
            .get_mut(&id)
            .expect("the process has not been reaped by its parent")
    }

    /// Returns the index of the node that a thread belongs to.
    pub(crate) fn node_index(&self, id: ThreadId) -> usize {
        self.thread_process(id).node
    }

    pub(crate) fn is_running(&self, id: ThreadId) -> bool {
        self.threads
            .get(&id)
            .is_some_and(|thread| thread.state == ThreadState::Running)
    }

    /// Returns whether the process exists and has not exited.
    pub(crate) fn is_alive(&self, id: ProcessId) -> bool {
        self.processes
            .get(&id)
            .is_some_and(|process| process.exit_status.is_none())
    }

    pub(crate) fn siblings(&self, id: ThreadId) -> Vec<ThreadId> {
        self.thread_process(id)
            .threads
            .iter()
            .copied()
            .filter(|other| *other != id)
            .collect()
    }

    /// Removes a process that will no longer be waited for, and releases its ID.
    pub(crate) fn remove_process(&mut self, id: ProcessId) {
        if let Some(process) = self.processes.remove(&id) {
            self.by_node[process.node].remove(&id);
            self.ids.release(process.tid);
        }
    }

    /// Returns the identity of a thread, which does not depend on what other nodes do.
    pub(crate) fn thread_name(&self, id: ThreadId) -> ThreadName {
        ThreadName {
            node: self.node_index(id),
            virtual_tid: self.virtual_tid(id),
        }
    }

    /// Returns the ID of a thread as tracees see it, or 0 if it has none.
    pub(crate) fn virtual_tid(&self, id: ThreadId) -> i32 {
        self.ids.to_virtual(self.thread(id).tid).unwrap_or(0)
    }

    /// Returns the process with this real PID, which may be a zombie.
    pub(crate) fn find_process_by_tid(&self, tid: trace::Tid) -> Option<ProcessId> {
        self.processes
            .iter()
            .find(|(_, process)| process.tid == tid)
            .map(|(id, _)| *id)
    }

    /// Returns the oldest process of a node that has not exited.
    pub(crate) fn first_live_process(&self, node: usize) -> Option<ProcessId> {
        self.by_node[node]
            .iter()
            .copied()
            .find(|&id| self.is_alive(id))
    }

    /// Returns the reason that a thread is parked, or `None` if it is not parked.
    pub(crate) fn wait_reason(&self, id: ThreadId) -> Option<WaitReason> {
        match self.threads.get(&id)?.state {
            ThreadState::Parked(wait) => Some(wait),
            ThreadState::Running | ThreadState::Ready | ThreadState::Zombie => None,
        }
    }

    /// Returns the thread with this real thread ID.
    pub(crate) fn find_thread_by_tid(&self, tid: trace::Tid) -> Option<ThreadId> {
        self.threads
            .iter()
            .find(|(_, thread)| thread.tid == tid)
            .map(|(id, _)| *id)
    }

    /// Finds a thread of `process` that is parked in a system call and can run an injected call.
    pub(crate) fn find_injectable_thread(&self, process: ProcessId) -> Option<ThreadId> {
        let threads = &self.processes[&process].threads;
        threads.iter().copied().find(|&id| {
            self.wait_reason(id)
                .is_some_and(WaitReason::allows_injection)
        })
    }

    /// Returns whether the process is a `vfork` child that still shares its parent's memory.
    pub(crate) fn is_vfork_child(&self, id: ThreadId) -> bool {
        self.find_vfork_parent(self.thread(id).process).is_some()
    }

    /// Returns the thread that waits in `vfork` for `child`.
    pub(crate) fn find_vfork_parent(&self, child: ProcessId) -> Option<ThreadId> {
        let parent = self.processes.get(&self.processes.get(&child)?.parent?)?;
        let wait = Some(WaitReason::Vfork(child));
        parent
            .threads
            .iter()
            .copied()
            .find(|&id| self.wait_reason(id) == wait)
    }

    /// Returns the PID of a process as tracees see it.
    pub(crate) fn virtual_pid(&self, id: ProcessId) -> i32 {
        let real = self.processes[&id].tid;
        self.ids.to_virtual(real).unwrap_or(real)
    }

    /// Makes a process the leader of a new session and a new process group.
    pub(crate) fn start_session(&mut self, id: ProcessId) {
        let pid = self.virtual_pid(id);
        let process = self.process_mut(id);
        process.group = pid;
        process.session = pid;
    }

    /// Kills a process without reaping it.
    pub(crate) fn send_sigkill(&mut self, id: ProcessId) {
        let was_dying = self.is_dying(id);
        let process = self.process_mut(id);
        if !was_dying {
            process.expected_signals |= signal_bit(libc::SIGKILL);
        }

        // The ID of a reaped process may already belong to another one.
        if process.reaped_status.is_none() {
            trace::kill(process.tid, libc::SIGKILL);
        }
    }

    /// Returns whether a process has already been killed. Only that makes a thread leave its stop.
    pub(crate) fn is_dying(&self, id: ProcessId) -> bool {
        let process = &self.processes[&id];
        let has_left_stop = |id| {
            let thread = self.thread(id);
            thread.state != ThreadState::Running && arch::get_registers(thread.tid).is_none()
        };
        process.reaped_status.is_some() || process.threads.iter().copied().all(has_left_stop)
    }

    /// Adds a process that has no threads yet.
    pub(super) fn insert_process(&mut self, process: Process) -> ProcessId {
        let id = self.allocate_id();
        self.by_node[process.node].insert(id);
        self.processes.insert(id, process);
        id
    }

    /// Adds a thread to its process, and gives it a virtual ID. `namespace_id` is its ID in the
    /// node's PID namespace.
    pub(super) fn insert_thread(&mut self, thread: Thread, namespace_id: i32) -> ThreadId {
        let node = self.process(thread.process).node;
        let virtual_id = self.ids.allocate(node);
        self.ids.bind(virtual_id, thread.tid);
        self.ids.set_namespace_id(thread.tid, node, namespace_id);

        let id = self.allocate_id();
        self.process_mut(thread.process).threads.insert(id);
        self.threads.insert(id, thread);
        id
    }

    /// Removes a thread that has exited, if it is still listed.
    pub(super) fn remove_thread(&mut self, id: ThreadId) {
        let Some(thread) = self.threads.remove(&id) else {
            return;
        };
        let process = self.process_mut(thread.process);
        process.threads.remove(&id);

        // The leader's ID stays in use until the parent has waited for the process.
        if thread.tid != process.tid {
            self.ids.release(thread.tid);
        }
    }

    /// Gives a thread that has called `execve` the ID of its thread group leader.
    pub(super) fn promote_to_leader(&mut self, id: ThreadId) {
        self.ids.release(self.thread(id).tid);
        self.thread_mut(id).tid = self.thread_process(id).tid;
    }

    /// Detaches the children of a process that has exited, and removes its zombies, as `init` does.
    pub(super) fn orphan_children(&mut self, parent: ProcessId) {
        let mut zombies = Vec::new();
        for (&id, process) in &mut self.processes {
            if process.parent == Some(parent) {
                process.parent = None;
                zombies.extend(process.exit_status.map(|_| id));
            }
        }
        for id in zombies {
            self.remove_process(id);
        }
    }

    fn allocate_id(&mut self) -> u32 {
        self.next_id += 1;
        self.next_id
    }
}

impl Footprint for Tasks {
    fn footprint_bytes(&self) -> usize {
        total_bytes(self.processes.values()) + total_bytes(self.threads.values())
    }
}

impl Footprint for Process {
    fn footprint_bytes(&self) -> usize {
        let entries = self.timer_fds.len() + self.posix_timers.len() + self.sites.seen.len();
        size_of::<Self>()
            + ENTRY_BYTES * entries
            + self.aio.footprint_bytes()
            + total_bytes(self.listings.values().flatten())
    }
}

impl Footprint for Thread {
    fn footprint_bytes(&self) -> usize {
        let entries = self.watched_fds.len() + self.spin_loops.len();
        size_of::<Self>() + ENTRY_BYTES * entries + self.burst.footprint_bytes()
    }
}
