//! Carries out the effects of the network on nodes and threads.

use std::collections::BTreeSet;
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStrExt;

use hardware::socket::SocketEvent;

use super::World;
use super::network::{Action, Network, SocketOwner};
use super::state::{Process, ResumeAction, ThreadId, WaitReason};
use super::syscalls::fd_probe::socket_inode;
use super::syscalls::observes_sockets;
use crate::command::{Event, EventKind};
use crate::image::page;
use crate::sys::fd::{pidfd_getfd, send_nonblocking};

impl World {
    /// Runs an operation of the network, and carries out the actions that it queues.
    pub(super) fn update_network<T>(&mut self, operation: impl FnOnce(&mut Network) -> T) -> T {
        debug_assert!(!self.network.has_actions(), "an update bypassed `World`");
        let result = operation(&mut self.network);
        self.apply_network_actions();
        result
    }

    /// Writes the outboxes whose programs may have made room.
    pub(super) fn flush_sockets(&mut self) {
        debug_assert!(!self.network.has_actions(), "an update bypassed `World`");
        self.network
            .flush(|node| self.nodes.may_wake.contains(&node));
        self.apply_network_actions();
    }

    /// Returns whether even small reads and writes on sockets go through their handlers.
    pub(super) fn sees_all_socket_calls(&self) -> bool {
        self.settings.is_precise && self.network.has_sockets()
    }

    /// Returns the inode numbers of the sockets that the processes on the host of `node` have open.
    pub(super) fn open_sockets_near(&self, node: usize) -> BTreeSet<u64> {
        let host = self.network.host_index(node);
        let mut inodes = BTreeSet::new();
        for process in self.tasks.processes().values() {
            if self.network.host_index(process.node) != host {
                continue;
            }
            let entries = std::fs::read_dir(format!("/proc/{}/fd", process.tid));
            for entry in entries.into_iter().flatten().flatten() {
                let target = std::fs::read_link(entry.path()).unwrap_or_default();
                inodes.extend(socket_inode(target.as_os_str().as_bytes()));
            }
        }
        inodes
    }

    /// Returns whether the thread's new call must wait until the caller has delivered the traffic
    /// within its host. See `network/loopback.rs`.
    pub(super) fn must_await_loopback(&mut self, id: ThreadId) -> bool {
        let number = self.thread(id).registers.syscall_number();
        if !self.network.uses_loopback(self.node_index(id)) || !observes_sockets(number) {
            return false;
        }

        self.flush_sockets();
        if self.thread(id).has_awaited_loopback {
            // Further data is newer than the call. Waiting for it too could starve the thread.
            self.network.has_loopback_error()
        } else {
            self.update_network(Network::find_readable_sockets);
            self.network.has_loopback_traffic()
        }
    }

    fn apply_network_actions(&mut self) {
        while let Some(action) = self.network.next_action() {
            match action {
                Action::Wake(node) => {
                    self.nodes.may_wake.insert(node);
                }
                Action::Report(node, event) => self.report_socket_event(node, event),
                Action::Note(node, note) => self.diagnostics.record_note(Some(node), note),
                Action::RetryWrite(id) => {
                    if self.tasks.wait_reason(id) == Some(WaitReason::Kernel) {
                        self.thread_mut(id).blocked_attempts = 0;
                        self.make_ready(id, ResumeAction::Continue);
                    }
                }
                Action::Reset {
                    node,
                    owner,
                    stream,
                } => {
                    self.send_from_program(node, owner);
                    drop(stream);
                }
            }
        }
    }

    /// Queues a socket event of a node, with the node's current time.
    pub(crate) fn report_socket_event(&mut self, node: usize, event: SocketEvent) {
        let event = Event {
            time_ns: self.node_time_ns(node),
            node,
            kind: EventKind::Socket(event),
        };
        self.network.queue_event(event);
    }

    /// Sends one byte from a program's socket, which a forked child may have inherited.
    fn send_from_program(&mut self, node: usize, owner: SocketOwner) -> Option<()> {
        let (&id, process) = self
            .tasks
            .processes()
            .iter()
            .find(|(_, process)| process.node == node && holds_socket(process, owner))?;

        if self.machine.capabilities.has_pidfd_getfd {
            let pidfd = process.pidfd.as_ref()?;
            let socket = pidfd_getfd(pidfd, owner.fd).ok()?;
            send_nonblocking(socket.as_fd(), &[0]).ok()?;
        } else {
            let thread = self.tasks.find_injectable_thread(id)?;
            let flags = (libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL) as u64;
            // The value of the byte does not matter, so any readable address works.
            let args = [owner.fd as u64, page::LOCAL_TIME, 1, flags, 0, 0];
            self.inject(thread, libc::SYS_sendto, args)?;
        }
        Some(())
    }
}

/// Returns whether the process has the socket open under its recorded descriptor.
fn holds_socket(process: &Process, owner: SocketOwner) -> bool {
    let Ok(target) = std::fs::read_link(format!("/proc/{}/fd/{}", process.tid, owner.fd)) else {
        return false;
    };
    socket_inode(target.as_os_str().as_bytes()) == Some(owner.inode)
}
