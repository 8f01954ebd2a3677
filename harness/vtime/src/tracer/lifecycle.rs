//! Handles clone, exec and exit.
//!
//! Exiting threads are reaped immediately and in a fixed order, because the order in which the
//! kernel reports them varies between runs.

use super::World;
use super::state::{Fixups, ProcessId, ResumeAction, ThreadId, ThreadState, TimerKey, WaitReason};
use crate::arch::CHILD_TID_ARG;
use crate::command::ExitStatus;
use crate::image::page::PageState;
use crate::memory::TraceeMemory;
use crate::model::aio::AioState;
use crate::model::futex::FutexKey;
use crate::model::load::FORK_NS;
use crate::model::signals::SignalAction;
use crate::sys::trace::{Stop, Tid};
use crate::sys::watchdog::thread_stat;
use crate::sys::{ipc, trace};

const CLONE_PARENT_SETTID: u64 = libc::CLONE_PARENT_SETTID as u64;
const CLONE_CHILD_SETTID: u64 = libc::CLONE_CHILD_SETTID as u64;
const CLONE_CHILD_CLEARTID: u64 = libc::CLONE_CHILD_CLEARTID as u64;
const CLONE_VM: u64 = libc::CLONE_VM as u64;
const CLONE_FILES: u64 = libc::CLONE_FILES as u64;
const CLONE_THREAD: u64 = libc::CLONE_THREAD as u64;

/// The index of the `parent_tid` argument of `clone`.
const PARENT_TID_ARG: usize = 2;

impl World {
    /// Handles the stop after the running thread has created a thread or process.
    pub(super) fn on_clone(&mut self, parent: ThreadId, child: Tid, is_vfork: bool) {
        let tid = self.thread(parent).tid;
        let registers = self.thread(parent).registers;
        let is_clone = registers.syscall_number() == libc::SYS_clone;
        let flags = if is_clone { registers.arg(0) } else { 0 };
        let parent_process = self.thread(parent).process;
        let process = if flags & CLONE_THREAD != 0 {
            // A pidfd leads only to the descriptors of the leader.
            if flags & CLONE_FILES == 0 {
                self.tasks.process_mut(parent_process).needs_injected_polls = true;
            }
            self.instrument(parent);
            parent_process
        } else {
            if flags & CLONE_VM != 0 && !is_vfork {
                self.tasks.process_mut(parent_process).sites.is_shared = true;
            }
            self.charge_load(parent, FORK_NS);
            let node = self.node_index(parent);
            self.add_process(node, child, Some(parent_process))
        };

        // A new tracee stops before its first instruction.
        self.next_stop(process, child);
        let virtual_id = match self.add_thread(child, process) {
            Some(id) => {
                if flags & CLONE_CHILD_CLEARTID != 0 {
                    self.thread_mut(id).clear_child_tid = registers.arg(CHILD_TID_ARG);
                }
                self.make_ready(id, ResumeAction::Continue);
                self.tasks.ids().to_virtual(child).unwrap_or(child)
            }
            None => child,
        };

        tracing::debug!(
            node = self.node_index(parent),
            tid,
            child,
            virtual_id,
            flags,
            "clone"
        );

        if flags & CLONE_PARENT_SETTID != 0 {
            TraceeMemory(tid).write(registers.arg(PARENT_TID_ARG), &virtual_id.to_le_bytes());
        }
        if flags & CLONE_CHILD_SETTID != 0 {
            TraceeMemory(child).write(registers.arg(CHILD_TID_ARG), &virtual_id.to_le_bytes());
        }

        self.thread_mut(parent).fixups = Fixups {
            result: Some(i64::from(virtual_id)),
            ..Fixups::default()
        };
        if is_vfork {
            self.park(parent, WaitReason::Vfork(process), None);
        } else {
            self.count_syscall(parent);
            trace::cont_to_syscall(tid, 0);
        }
    }

    /// Resumes the parent of a `vfork` child that has called `execve` or exited.
    fn resume_vfork_parent(&mut self, child: ProcessId) {
        let Some(id) = self.tasks.find_vfork_parent(child) else {
            return;
        };

        let tid = self.thread(id).tid;
        loop {
            trace::cont_to_syscall(tid, 0);
            match self.next_stop(self.thread(id).process, tid) {
                Some(Stop::VforkDone) => {}
                Some(Stop::Syscall) => break,
                _ => return,
            }
        }

        // The child has written its own time to the clock page that it shared with the parent.
        // Reset the tracer's cached copy, so that the page is rewritten when the parent resumes.
        if let Some(page) = &mut self.thread_process_mut(id).page {
            *page = PageState::default();
        }
        self.apply_fixups(id);
        self.make_ready(id, ResumeAction::Continue);
    }

    /// Reaps the sibling threads killed by the running thread's `execve`, which blocks until they
    /// are reaped. Skips the thread group leader, whose exit the kernel does not report.
    pub(super) fn reap_threads_killed_by_exec(&mut self, id: ThreadId) {
        let leader = self.thread_process(id).tid;
        for other in self.tasks.siblings(id) {
            let tid = self.thread(other).tid;
            if tid != leader && thread_stat(tid).is_some_and(|stat| stat.state == 'Z') {
                self.wait_for_exit(self.thread(id).process, tid);
                self.remove_thread(other);
            }
        }
    }

    /// Handles the running thread's exec stop. The other threads of its process are gone.
    pub(super) fn on_exec(&mut self, id: ThreadId) {
        let process = self.thread(id).process;
        tracing::debug!(
            node = self.node_index(id),
            tid = self.thread(id).tid,
            "exec"
        );
        for other in self.tasks.siblings(id) {
            self.wait_for_exit(process, self.thread(other).tid);
            self.remove_thread(other);
        }

        self.futexes.remove_process(process);
        self.timers
            .retain(|key| !matches!(key, TimerKey::Posix(owner, _) if *owner == process));
        let process_state = self.tasks.process_mut(process);
        process_state.signal_actions.on_exec();
        process_state.posix_timers.clear();
        process_state.aio = AioState::default();

        // On Linux, loading a program takes so long that the parent gets to its next steps first,
        // such as installing signal handlers. Only exploration may reverse that order.
        let is_loading = process_state.parent.is_some() && !self.is_exploring();
        let thread = self.thread_mut(id);
        thread.is_loading = is_loading;
        thread.clear_child_tid = 0;
        thread.fixups = Fixups::default();

        self.resume_vfork_parent(process);
        self.prepare_after_exec(id);
        self.resume_thread(id);
    }

    /// Handles the disappearance of the running thread's ID. Either the thread called `execve` and
    /// took over the ID of the thread group leader, or its process has died.
    pub(super) fn on_thread_gone(&mut self, id: ThreadId) {
        let leader = self.thread_process(id).tid;
        let tid = self.thread(id).tid;
        let process = self.thread(id).process;
        let has_replaced_leader =
            tid != leader && self.next_stop(process, leader) == Some(Stop::Exec);
        if !has_replaced_leader {
            self.reap(process);
            return;
        }

        for sibling in self.tasks.siblings(id) {
            if self.thread(sibling).tid == leader {
                self.remove_thread(sibling);
            }
        }
        self.tasks.promote_to_leader(id);
        self.on_exec(id);
    }

    /// Handles the `exit` system call of the running thread.
    pub(super) fn exit_thread(&mut self, id: ThreadId) {
        let is_leader = self.thread(id).tid == self.thread_process(id).tid;
        let is_last_thread = self
            .tasks
            .siblings(id)
            .into_iter()
            .all(|other| self.thread(other).state == ThreadState::Zombie);
        if is_last_thread {
            self.exit_process(id, 0);
            return;
        }

        self.resume_thread(id);
        if is_leader {
            // The kernel reports the leader's exit only after all other threads have exited.
            let tid = self.thread(id).tid;
            while thread_stat(tid).is_some_and(|stat| stat.state != 'Z') {
                std::thread::yield_now();
            }
            self.thread_mut(id).state = ThreadState::Zombie;
            self.thread_process_mut(id).needs_injected_polls = true;
            self.wake_joiners(id);
        } else {
            self.wait_for_exit(self.thread(id).process, self.thread(id).tid);
            self.wake_joiners(id);
            self.remove_thread(id);
        }
    }

    /// Terminates and reaps the thread's process, for `exit_group` (`signal` is 0) or a fatal
    /// signal. A negative `signal` means that the process has already been killed.
    pub(super) fn exit_process(&mut self, id: ThreadId, signal: i32) {
        if signal >= 0 {
            self.thread_mut(id).signals.set_pending(signal);
            self.resume_thread(id);
        }
        let process = self.thread(id).process;
        self.reap(process);
    }

    /// Handles a thread that terminated without calling `exit`, because its process was killed.
    pub(super) fn on_thread_killed(&mut self, id: ThreadId, exit: ExitStatus) {
        let process = self.thread(id).process;
        let is_leader = self.thread(id).tid == self.thread_process(id).tid;
        self.remove_thread(id);
        if is_leader {
            self.tasks.process_mut(process).reaped_status = Some(exit);
        }
        self.reap(process);
    }

    /// Wakes a futex waiter that is joining the thread. The kernel has already zeroed the
    /// `CLONE_CHILD_CLEARTID` word.
    fn wake_joiners(&mut self, id: ThreadId) {
        let thread = self.thread(id);
        if thread.clear_child_tid == 0 {
            return;
        }

        let key = FutexKey::Private {
            process: thread.process,
            address: thread.clear_child_tid,
        };
        for woken in self.futexes.wake(key, 1, u32::MAX) {
            self.complete_wait(woken, 0);
        }
    }

    /// Reaps all threads of an exiting process, the thread group leader last.
    pub(super) fn reap(&mut self, process: ProcessId) {
        let leader = self.tasks.process(process).tid;
        let threads = &self.tasks.process(process).threads;
        let (leader_ids, other_ids): (Vec<ThreadId>, Vec<ThreadId>) = threads
            .iter()
            .partition(|&&id| self.thread(id).tid == leader);

        for id in other_ids {
            self.wait_for_exit(process, self.thread(id).tid);
            self.remove_thread(id);
        }
        self.wait_for_exit(process, leader);

        let status = self.tasks.process(process).reaped_status;
        let exit = status.unwrap_or(ExitStatus::Signal(libc::SIGKILL));
        self.failures.check_exit(self.tasks.process(process), exit);
        for id in leader_ids {
            self.remove_thread(id);
        }
        self.on_process_exit(process, exit);
    }

    fn on_process_exit(&mut self, id: ProcessId, exit: ExitStatus) {
        self.debugger.report_exit(id, exit);
        self.resume_vfork_parent(id);
        self.futexes.remove_process(id);
        self.timers.retain(|key| match key {
            TimerKey::TimerFd(owner, _)
            | TimerKey::Alarm(owner)
            | TimerKey::Aio(owner)
            | TimerKey::Busy(owner)
            | TimerKey::Posix(owner, _) => *owner != id,
            TimerKey::Thread(_) | TimerKey::Stall(_) => true,
        });
        let process = self.tasks.process_mut(id);
        tracing::debug!(node = process.node, pid = process.tid, %exit, "process exited");
        process.exit_status = Some(exit);
        process.pidfd = None;
        process.page = None;
        process.timer_fds.clear();

        let node = process.node;
        let parent = process.parent;
        self.tasks.orphan_children(id);
        self.nodes.may_wake.insert(node);
        self.nodes.may_have_events.insert(node);
        match parent {
            // The kernel notified the parent when the tracer reaped the process.
            Some(parent) if self.tasks.is_alive(parent) => {
                self.on_process_signaled(parent, libc::SIGCHLD);
                let action = self.tasks.process(parent).signal_actions.get(libc::SIGCHLD);
                if action == SignalAction::Ignore {
                    self.tasks.remove_process(id);
                }
            }
            _ => self.tasks.remove_process(id),
        }

        if self.nodes[node].main == Some(id) {
            self.on_main_process_exit(node, exit);
        }
    }

    fn on_main_process_exit(&mut self, node: usize, exit: ExitStatus) {
        if self.nodes[node].is_terminating
            && let Some(survivor) = self.tasks.first_live_process(node)
        {
            self.nodes[node].main = Some(survivor);
            return;
        }

        self.nodes.drain_output(node);
        self.kill_process_tree(node);
        self.nodes[node].exit_status = Some(exit);
    }

    /// Kills and reaps all processes of a node.
    pub(super) fn kill_process_tree(&mut self, node: usize) {
        self.nodes[node].main = None;
        self.nodes[node].is_terminating = false;
        while let Some(id) = self.tasks.first_live_process(node) {
            self.tasks.send_sigkill(id);
            self.reap(id);
        }

        let zombies = self.tasks.node_process_ids(node).clone();
        for id in zombies {
            self.tasks.remove_process(id);
        }

        // The objects of an IPC namespace vanish with it, and their IDs mean something else here.
        let has_namespace = self.nodes[node].init.take().is_some();
        for object in self.nodes[node].ipc_objects.drain(..) {
            if object.key.is_some() && !has_namespace {
                ipc::remove(object.control_call, object.id);
            }
        }
    }

    fn remove_thread(&mut self, id: ThreadId) {
        self.timers.clear(TimerKey::Thread(id));
        self.timers.clear(TimerKey::Stall(id));
        self.futexes.cancel(id);
        self.scheduler.remove(id);
        if self.tasks.threads().contains_key(&id) {
            self.nodes[self.tasks.node_index(id)]
                .sigio_owners
                .remove(&id);
        }
        self.tasks.remove_thread(id);
    }
}
