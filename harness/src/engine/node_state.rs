//! The state of one node.

use core::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use checker::formatting::truncate;
use checker::history::{ErrorCause, OpError};
use workloads::event::{DropReason, Excerpt, InitOutput, Language, TaskOutcome};

use workloads::scenario::Role;

use super::TimeNs;
use super::recorder::Message;

/// The engine's state for one node.
pub(super) struct Node {
    pub(super) id: Arc<str>,
    pub(super) role: Role,
    pub(super) state: NodeState,
    pub(super) paused: bool,
    /// Number of times the node's process has been started.
    pub(super) incarnation: u32,
    /// The time at which the current process became ready.
    pub(super) ready_ns: TimeNs,
    pub(super) held: Vec<Message>,
    pub(super) held_bytes: usize,
    /// The first line that the node wrote while `init` was pending.
    pub(super) first_line: Option<Excerpt>,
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

impl Node {
    pub(super) fn new(id: &str, role: Role) -> Self {
        Self {
            id: id.into(),
            role,
            state: NodeState::Queued,
            paused: false,
            incarnation: 0,
            ready_ns: 0,
            held: Vec::new(),
            held_bytes: 0,
            first_line: None,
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

    /// Buffers a message for later delivery. Returns false if the buffer is full.
    pub(super) fn try_hold(&mut self, message: &Message) -> bool {
        if self.held_bytes >= MAX_HELD_BYTES {
            return false;
        }
        self.held_bytes += message.size_bytes();
        self.held.push(message.clone());
        true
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

    /// Marks the node as killed by the nemesis. Returns false if it has no process.
    pub(super) fn kill(&mut self) -> bool {
        let alive = self.is_running() || self.state == NodeState::Starting;
        if alive {
            self.state = NodeState::Down;
            self.paused = false;
        }
        alive
    }

    /// Marks the node as paused. Returns false if it is not running or already paused.
    pub(super) fn pause(&mut self) -> bool {
        let can_pause = self.is_running() && !self.paused;
        self.paused |= can_pause;
        can_pause
    }

    /// Marks the node as resumed. Returns false if it was not paused.
    pub(super) fn resume(&mut self) -> bool {
        std::mem::take(&mut self.paused)
    }
}
