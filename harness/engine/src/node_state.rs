//! The state of one process, and the delivery of messages to it.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use checker::formatting::truncate;
use checker::history::{ErrorCause, OpError};
use core::net::SocketAddr;
use protocol::Envelope;
use workloads::event::{
    DropReason, Excerpt, ExitStatus, InitOutput, MessageEventKind, NodeEventKind, TaskOutcome,
};
use workloads::language::Language;
use workloads::scenario::Role;

use super::context::Context;
use super::phases::Phase;
use super::recorder::Message;
use super::{NS_PER_MS, Output, TimeNs, Timer};

/// The engine's state for one node.
pub(super) struct Node {
    /// The index in the layout.
    pub(super) index: usize,
    pub(super) id: Arc<str>,
    pub(super) role: Role,
    pub(super) state: NodeState,
    pub(super) paused: bool,
    /// Whether it gets messages while the run is still booting.
    pub(super) is_past_barrier: bool,
    /// Whether a disk error has hit the data on its host, and no restart has checked that yet.
    pub(super) needs_recovery_check: bool,
    /// Whether the process has been asked to exit at the end of the run.
    pub(super) has_received_sigterm: bool,
    /// Whether the nemesis has asked the process to exit.
    pub(super) is_stopping: bool,

    /// Number of times the node's process has been started.
    pub(super) incarnation: u32,
    /// Whether any of its processes has run for a second.
    pub(super) has_stayed_up: bool,
    /// Whether it has used the network, so that faults elsewhere can affect it.
    pub(super) has_used_sockets: bool,
    /// The time at which the current process started.
    pub(super) started_ns: TimeNs,
    /// The time at which the current process became ready.
    pub(super) ready_ns: TimeNs,
    /// The sum of the stalls by which the timeout of its start has yet to be postponed.
    pub(super) timeout_extension_ns: TimeNs,
    /// The time of the first exit since the node was last ready.
    pub(super) failing_since_ns: Option<TimeNs>,
    held: Vec<Message>,
    held_bytes: usize,
    /// The first line that the node wrote while `init` was pending.
    first_line: Option<Excerpt>,
    /// The last error with which an adapter has responded to `init` since it was last ready.
    pub(super) init_error: Option<Excerpt>,
    /// The node's output after its last newline, if that output looks like a message.
    pub(super) unterminated: Option<Vec<u8>>,
    /// The last message delivered to the node.
    pub(super) last_message: Option<Message>,
    /// CPU time used without system calls since the last response, while a request was pending.
    pub(super) compute_time: Duration,
    /// The addresses on which the current process has started to listen.
    pub(super) listening: Vec<SocketAddr>,
    /// The way in which a task ended.
    pub(super) outcome: Option<TaskOutcome>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum NodeState {
    /// Not started yet. Only a limited number of nodes may start at once, and tasks take turns.
    Queued,
    /// The process is being started.
    Starting,
    /// The response to `init` is pending, or a server does not listen on all its ports yet.
    Initializing,
    /// Has responded to `init`, and is waiting for the other nodes or for setup to finish.
    Initialized,
    /// Ready to serve requests.
    Up,
    /// Missed the `init` timeout, but may still respond.
    InitTimedOut,
    /// Killed by the nemesis, which will restart it.
    Down,
    /// Failed to start or exited, and will not be restarted.
    Dead,
}

/// Maximum number of bytes that are queued for a node that is paused or not ready.
const MAX_HELD_BYTES: usize = 16 << 20;

/// Returns whether all processes on `host` have stopped.
pub(super) fn is_host_down(cx: &Context<'_>, nodes: &[Node], host: usize) -> bool {
    cx.plan
        .layout
        .processes_on(host)
        .all(|process| nodes[process].has_stopped())
}

impl Node {
    pub(super) fn new(cx: &Context<'_>, index: usize) -> Self {
        Self {
            index,
            id: cx.name(index),
            role: cx.plan.layout.processes[index].role,
            state: NodeState::Queued,
            paused: false,
            is_past_barrier: false,
            needs_recovery_check: false,
            has_received_sigterm: false,
            is_stopping: false,

            incarnation: 0,
            has_stayed_up: false,
            has_used_sockets: false,
            started_ns: 0,
            ready_ns: 0,
            timeout_extension_ns: 0,
            failing_since_ns: None,
            held: Vec::new(),
            held_bytes: 0,
            first_line: None,
            init_error: None,
            unterminated: None,
            last_message: None,
            compute_time: Duration::ZERO,
            listening: Vec::new(),
            outcome: None,
        }
    }

    /// Records a complete stdout line, and keeps the first one that is written during `init`.
    pub(super) fn record_line(&mut self, line: &[u8]) {
        self.unterminated = None;
        if self.state == NodeState::Initializing && self.first_line.is_none() {
            self.first_line = Some(Excerpt::new(line));
        }
    }

    /// Returns the output that explains why `init` has no response.
    pub(super) fn init_output(&self, language: Option<Language>) -> InitOutput {
        match (&self.unterminated, &self.first_line) {
            (Some(text), _) => InitOutput::Unterminated(Excerpt::new(text)),
            (None, Some(line)) => InitOutput::Line(line.clone()),
            (None, None) => InitOutput::Nothing(language),
        }
    }

    /// Returns the error of a request that this node has not responded to in `timeout_ms`.
    pub(super) fn timeout_error(&self, timeout_ms: u64) -> OpError {
        let Some(output) = &self.unterminated else {
            return ErrorCause::Timeout { timeout_ms }.into();
        };
        let node = self.id.to_string();
        OpError {
            text: truncate(&String::from_utf8_lossy(output), Excerpt::MAX_BYTES),
            ..ErrorCause::MissingNewline { node, timeout_ms }.into()
        }
    }

    /// Returns why messages to the node are dropped, or `None` if they are delivered or held.
    pub(super) fn unreachable_reason(&self) -> Option<DropReason> {
        match self.state {
            NodeState::Down => Some(DropReason::NodeDown),
            NodeState::Dead => Some(DropReason::NodeExited),
            NodeState::InitTimedOut => Some(DropReason::InitTimedOut),
            NodeState::Starting | NodeState::Initializing if self.incarnation > 1 => {
                Some(DropReason::NodeRestarting)
            }
            _ => None,
        }
    }

    /// Returns whether messages must be held: the node is paused, or the run is still booting.
    fn should_hold(&self, cx: &Context<'_>) -> bool {
        self.paused || (cx.phase == Phase::Boot && !self.is_past_barrier)
    }

    /// Delivers a message, unless it must be held or the node is unreachable.
    pub(super) fn deliver(&mut self, cx: &mut Context<'_>, message: &Message) {
        if let Some(reason) = self.unreachable_reason() {
            cx.record_drop(message, reason);
        } else if !self.should_hold(cx) {
            self.write(cx, message);
        } else if self.held_bytes < MAX_HELD_BYTES {
            self.held_bytes += message.size_bytes();
            self.held.push(message.clone());
        } else {
            cx.record_drop(message, DropReason::NodeQueueFull);
        }
    }

    /// Writes a message to stdin and records the delivery, regardless of the node's state.
    pub(super) fn write(&mut self, cx: &mut Context<'_>, message: &Message) {
        let line = Envelope::encode_line(message.id, &message.src, &message.dest, &message.body);
        cx.record_message(MessageEventKind::Deliver, message, None);
        self.last_message = Some(message.clone());
        cx.outputs.push(Output::Send(self.index, Bytes::from(line)));
    }

    /// Delivers the held messages, unless they must still be held.
    pub(super) fn release_held(&mut self, cx: &mut Context<'_>) {
        if !self.should_hold(cx) {
            self.held_bytes = 0;
            for message in std::mem::take(&mut self.held) {
                self.deliver(cx, &message);
            }
        }
    }

    pub(super) fn drop_held(&mut self, cx: &mut Context<'_>, reason: DropReason) {
        self.held_bytes = 0;
        for message in self.held.drain(..) {
            cx.record_drop(&message, reason);
        }
    }

    /// Returns whether the process is starting or initializing.
    pub(super) fn is_booting(&self) -> bool {
        matches!(self.state, NodeState::Starting | NodeState::Initializing)
    }

    /// Returns whether the node is queued, starting, initializing or waiting for setup.
    pub(super) fn is_starting_up(&self) -> bool {
        matches!(
            self.state,
            NodeState::Queued
                | NodeState::Starting
                | NodeState::Initializing
                | NodeState::Initialized
        )
    }

    /// Returns whether the node is dead or has missed its `init` timeout.
    pub(super) fn has_failed(&self) -> bool {
        matches!(self.state, NodeState::Dead | NodeState::InitTimedOut)
    }

    /// Returns whether the node has no process, because it has not started, has exited or was
    /// killed.
    pub(super) fn has_stopped(&self) -> bool {
        matches!(
            self.state,
            NodeState::Queued | NodeState::Down | NodeState::Dead
        )
    }

    /// Returns whether the node has exited for good or could not be started.
    pub(super) fn is_dead(&self) -> bool {
        self.state == NodeState::Dead
    }

    pub(super) fn has_exited_with(&self, code: i32) -> bool {
        let status = ExitStatus::Code(code);
        matches!(&self.outcome, Some(TaskOutcome::Exited(exit)) if exit.status == status)
    }

    pub(super) fn is_running(&self) -> bool {
        matches!(
            self.state,
            NodeState::Initializing
                | NodeState::Initialized
                | NodeState::Up
                | NodeState::InitTimedOut
        )
    }

    /// Returns whether the node's process is running and not paused.
    pub(super) fn can_receive(&self) -> bool {
        self.is_running() && !self.paused
    }

    /// Starts a new process, and the timer for it to become ready.
    pub(super) fn start(&mut self, cx: &mut Context<'_>) {
        debug_assert!(matches!(self.state, NodeState::Queued | NodeState::Down));
        self.state = NodeState::Starting;
        self.incarnation += 1;
        self.started_ns = cx.now_ns;

        self.first_line = None;
        self.compute_time = Duration::ZERO;
        self.unterminated = None;
        self.last_message = None;
        self.listening.clear();
        self.timeout_extension_ns = 0;

        cx.record_node_event(self.index, NodeEventKind::Starting(self.incarnation));
        cx.outputs.push(Output::Start(self.index));
        self.set_ready_timeout(cx, cx.plan.timeout_ms(self.index));
    }

    pub(super) fn set_ready_timeout(&self, cx: &mut Context<'_>, timeout_ms: u64) {
        let timer = Timer::ReadyTimeout(self.index, self.incarnation);
        cx.schedule_in(timeout_ms * NS_PER_MS, timer);
    }

    /// Updates `has_stayed_up` when a process ends.
    pub(super) fn record_uptime(&mut self, now_ns: TimeNs) {
        self.has_stayed_up |= now_ns - self.started_ns >= 1000 * NS_PER_MS;
    }

    /// Starts the node again if it is down.
    pub(super) fn restart(&mut self, cx: &mut Context<'_>) {
        if self.state == NodeState::Down {
            self.start(cx);
        }
    }

    /// Kills the process, which leaves the node down. Returns false if it has no process.
    pub(super) fn kill(&mut self, cx: &mut Context<'_>) -> bool {
        if self.has_stopped() {
            return false;
        }

        self.record_uptime(cx.now_ns);
        self.state = NodeState::Down;
        self.is_stopping = false;
        self.paused = false;
        cx.outputs.push(Output::Kill(self.index));
        true
    }

    /// Pauses the process, if it is running and not paused.
    pub(super) fn pause(&mut self, cx: &mut Context<'_>) {
        if self.can_receive() {
            self.paused = true;
            cx.record_node_event(self.index, NodeEventKind::Paused);
            cx.outputs.push(Output::Pause(self.index));
        }
    }

    /// Resumes the process, and delivers its held messages. Returns false if it was not paused.
    pub(super) fn resume(&mut self, cx: &mut Context<'_>) -> bool {
        if !self.paused {
            return false;
        }

        self.paused = false;
        cx.record_node_event(self.index, NodeEventKind::Resumed);
        cx.outputs.push(Output::Resume(self.index));
        self.release_held(cx);
        true
    }
}
