//! The nodes, with the pipes for their stdin, stdout and stderr.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{Read, Write};
use std::ops::{Deref, DerefMut};
use std::os::unix::fs::MetadataExt;

use bytes::BytesMut;

use super::state::Node;
use crate::command::{DEFAULT_DATE_NS, SchedulingPolicy, Settings, TimeNs};
use crate::model::clock::NodeClock;
use crate::model::footprint::{ENTRY_BYTES, Footprint, total_bytes};
use crate::model::stagger::{
    START_GAP_NS, clock_offset_ns, start_jitter_ns, wall_clock_fraction_ns,
};

/// Limit on the output that is buffered while waiting for a node to block.
pub(super) const MAX_BUFFERED_OUTPUT_BYTES: usize = 4 << 20;

/// All nodes of a world. Dereferences to a slice of them.
pub(crate) struct Nodes {
    nodes: Vec<Node>,
    /// The nodes in which something has happened that may unblock a thread.
    pub(super) may_wake: BTreeSet<usize>,
    /// The nodes that may have events to report.
    pub(super) may_have_events: BTreeSet<usize>,
    /// The nodes whose input has not fit into the pipe.
    backlogged: BTreeSet<usize>,
    /// Earliest virtual time at which the next node may start, if `Settings::stagger_nodes` is set.
    next_start_ns: TimeNs,
    /// Scratch buffer for reading pipes.
    buffer: Box<[u8]>,
}

impl Deref for Nodes {
    type Target = [Node];

    fn deref(&self) -> &[Node] {
        &self.nodes
    }
}

impl DerefMut for Nodes {
    fn deref_mut(&mut self) -> &mut [Node] {
        &mut self.nodes
    }
}

impl Nodes {
    pub(super) fn new(count: usize, settings: &Settings) -> Self {
        let mut nodes = Vec::with_capacity(count);
        for index in 0..count {
            let mut node = Node::default();
            if settings.stagger_nodes {
                node.clock = NodeClock::with_offset(clock_offset_ns(settings.seed, index));
            }
            if let SchedulingPolicy::Explore { seed, .. } = settings.schedule {
                node.clock
                    .shift_wall_clock(wall_clock_fraction_ns(seed).cast_signed());
            }
            node.clock.shift_wall_clock(
                settings.start_date_ns.cast_signed() - DEFAULT_DATE_NS.cast_signed(),
            );
            node.clock
                .add_uptime((count - 1 - index) as u64 * settings.uptime_gap_ns);
            nodes.push(node);
        }

        Self {
            nodes,
            may_wake: BTreeSet::new(),
            may_have_events: BTreeSet::new(),
            backlogged: BTreeSet::new(),
            next_start_ns: 0,
            buffer: vec![0; BUFFER_BYTES].into_boxed_slice(),
        }
    }

    /// Chooses the time of a node's first instruction, so that no two nodes start together.
    pub(super) fn stagger_start(&mut self, node: usize, seed: u64, now_ns: TimeNs) -> TimeNs {
        let jitter_ns = start_jitter_ns(seed, node, self.nodes[node].start_count);
        let start_ns = now_ns.max(self.next_start_ns) + jitter_ns;
        self.next_start_ns = start_ns + START_GAP_NS;
        start_ns
    }

    /// Writes buffered bytes to the node's stdin until none are left or the pipe is full.
    pub(super) fn flush_stdin(&mut self, node: usize) {
        let node_state = &mut self.nodes[node];
        let Some(stdin) = &mut node_state.stdin else {
            return;
        };

        let mut broken = false;
        while !node_state.stdin_buffer.is_empty() {
            let (front, _) = node_state.stdin_buffer.as_slices();
            match stdin.write(front) {
                Ok(0) => break,
                Ok(count) => {
                    node_state.stdin_buffer.drain(..count);
                    self.may_wake.insert(node);
                }
                Err(error) => {
                    broken = error.kind() == std::io::ErrorKind::BrokenPipe;
                    break;
                }
            }
        }

        let is_finished = node_state.stdin_closing && node_state.stdin_buffer.is_empty();
        if broken || is_finished {
            node_state.stdin = None;
            node_state.stdin_buffer.clear();
            self.may_wake.insert(node);
        } else if !node_state.stdin_buffer.is_empty() {
            self.backlogged.insert(node);
        }
    }

    /// Calls [`Self::flush_stdin`] for every node that has buffered input.
    pub(super) fn flush_backlogs(&mut self) {
        for node in std::mem::take(&mut self.backlogged) {
            self.flush_stdin(node);
        }
    }

    /// Records that no thread can be woken. The threads of paused nodes have not been examined.
    pub(super) fn on_quiescence(&mut self) {
        self.may_wake.retain(|&node| self.nodes[node].paused);
    }

    /// Returns whether `name` (`pipe:[inode]`) is the stdout or stderr pipe of a node.
    pub(crate) fn is_output_pipe(&self, index: usize, name: &[u8]) -> bool {
        let node = &self.nodes[index];
        for pipe in [&node.stdout, &node.stderr] {
            if let Some(file) = pipe
                && let Ok(metadata) = file.metadata()
                && format!("pipe:[{}]", metadata.ino()).as_bytes() == name
            {
                return true;
            }
        }
        false
    }

    /// Drains a node's stdout and stderr pipes, so that it can keep writing. Returns whether any
    /// had data.
    pub(super) fn drain_output(&mut self, node: usize) -> bool {
        self.nodes[node].stdout_readable = true;
        self.nodes[node].stderr_readable = true;
        let has_made_room = self.drain_readable_output(node);
        if has_made_room {
            self.may_wake.insert(node);
        }
        has_made_room
    }

    /// Drains the output of a running node for as long as it keeps writing, up to about
    /// [`MAX_BUFFERED_OUTPUT_BYTES`]. Returns whether there was any.
    pub(super) fn follow_output(&mut self, node: usize) -> bool {
        for round in 0..MAX_BUFFERED_OUTPUT_BYTES / BUFFER_BYTES {
            let had_data = self.drain_output(node);
            if !had_data {
                return round > 0;
            }
            // The node shares the tracer's CPU.
            std::thread::yield_now();
        }
        true
    }

    /// Returns whether a thread may have been unblocked since the last check.
    pub(super) fn may_wake_any(&self) -> bool {
        self.may_wake.iter().any(|&node| !self.nodes[node].paused)
    }

    /// Takes the `poll` events of stdout and of stderr for each node that may have events.
    pub(super) fn set_readable_pipes(&mut self, events: &mut impl Iterator<Item = i16>) {
        for &index in &self.may_have_events {
            self.nodes[index].stdout_readable = events.next() != Some(0);
            self.nodes[index].stderr_readable = events.next() != Some(0);
        }
    }

    /// Drains only the output pipes that are marked as readable. Returns whether any had data.
    pub(super) fn drain_readable_output(&mut self, index: usize) -> bool {
        let node = &mut self.nodes[index];
        let mut had_data = false;
        let buffer = &mut self.buffer;
        if node.stdout_readable {
            node.stdout_readable = false;
            had_data |= read_available(&mut node.stdout, &mut node.stdout_buffer, buffer);
        }
        if node.stderr_readable {
            node.stderr_readable = false;
            had_data |= read_available(&mut node.stderr, &mut node.stderr_buffer, buffer);
        }
        had_data
    }
}

/// Size of the read buffer, equal to the default capacity of a pipe.
const BUFFER_BYTES: usize = 1 << 16;

/// Appends all available bytes to `into` and closes the pipe at EOF. Returns whether any were read.
fn read_available(pipe: &mut Option<File>, into: &mut BytesMut, buffer: &mut [u8]) -> bool {
    let Some(file) = pipe else {
        return false;
    };

    let before = into.len();
    // A running thread can refill the pipe as fast as it is read.
    while into.len() - before < MAX_BUFFERED_OUTPUT_BYTES {
        match file.read(buffer) {
            Ok(0) => {
                *pipe = None;
                break;
            }
            Ok(count) => {
                into.extend_from_slice(&buffer[..count]);
                // A short read means that the pipe is now empty.
                if count < buffer.len() {
                    break;
                }
            }
            Err(_) => break,
        }
    }
    into.len() > before
}

impl Node {
    /// Returns whether the node has written [`MAX_BUFFERED_OUTPUT_BYTES`] without blocking.
    pub(super) fn has_excess_output(&self) -> bool {
        self.stdout_buffer.len() + self.stderr_buffer.len() >= MAX_BUFFERED_OUTPUT_BYTES
    }
}

impl Footprint for Node {
    fn footprint_bytes(&self) -> usize {
        ENTRY_BYTES * self.ipc_objects.len() + total_bytes(&self.external_files)
    }
}
