//! The events of a run and the output of its processes, merged in order of time.
//!
//! - `causes`: the entries that led to the result of one operation.
//! - `format`: an entry as text or as JSON.

mod causes;
mod format;

use std::collections::{BTreeMap, VecDeque};
use std::iter::Peekable;
use std::sync::Arc;

use workloads::Event;
use workloads::event::{MessageEvent, MessageEventKind, MessageNote};

use crate::run_dir::{EventReader, OutputLine, RunDir, RunDirError, read_output};
pub use causes::select_causes;

/// The maximum size of all logs that are read.
const MAX_LOG_BYTES: u64 = 256 << 20;

/// One line of a timeline.
#[derive(Debug, Clone)]
pub enum Entry {
    /// An event. A message has the names of its processes, such as `n0.sentinel`.
    Event(Event),
    /// A line that a process has written.
    Output(OutputLine),
}

/// Returns whether `process` is `name`, or runs on the node of that name.
pub(crate) fn is_part_of(process: &str, name: &str) -> bool {
    process
        .strip_prefix(name)
        .is_some_and(|suffix| suffix.is_empty() || suffix.starts_with('.'))
}

impl Entry {
    /// Returns the time in nanoseconds since the start of the run.
    #[must_use]
    pub fn time_ns(&self) -> u64 {
        match self {
            Self::Event(event) => event.time_ns(),
            Self::Output(line) => line.time_us * 1000,
        }
    }

    /// Returns the message event, if the entry is one.
    #[must_use]
    pub fn message(&self) -> Option<&MessageEvent> {
        match self {
            Self::Event(Event::Message(message)) => Some(message),
            _ => None,
        }
    }

    /// Returns the process at which the entry happened. It is empty for a fault.
    #[must_use]
    pub fn place(&self) -> &str {
        match self {
            Self::Event(Event::Invoke(op)) => &op.node,
            Self::Event(Event::Complete(op)) => &op.invocation.node,
            Self::Event(Event::Message(message)) => match message.kind {
                MessageEventKind::Send => message.actual_sender(),
                MessageEventKind::Deliver | MessageEventKind::Drop => &message.dest,
            },
            Self::Event(Event::Fault(_)) => "",
            Self::Event(Event::Node(event)) => &event.node,
            Self::Output(line) => &line.process,
        }
    }

    /// Returns whether the entry happened at or to a node, a process, a client or a service.
    #[must_use]
    pub fn involves(&self, name: &str) -> bool {
        if is_part_of(self.place(), name) {
            return true;
        }

        match self {
            Self::Event(Event::Message(message)) => {
                message.kind == MessageEventKind::Drop && is_part_of(&message.src, name)
            }
            Self::Event(Event::Fault(fault)) => {
                let targets = &fault.spec.nodes;
                targets.is_empty() || targets.iter().any(|node| is_part_of(name, node))
            }
            _ => false,
        }
    }
}

/// An iterator over the entries of a run. It holds the logs and the message bodies in memory.
#[derive(Debug)]
pub struct Timeline {
    events: Peekable<EventReader>,
    output: VecDeque<OutputLine>,
    /// The ends of each message for which the journal names processes.
    processes: BTreeMap<u64, [Arc<str>; 2]>,
}

impl Timeline {
    /// Opens the timeline of a run, with the output of the processes `ids`.
    pub fn open(dir: &RunDir, ids: &[String]) -> Result<Self, RunDirError> {
        Ok(Self {
            events: EventReader::open(dir)?.peekable(),
            output: read_output(dir, ids, &["disk", "stdout", "stderr"], MAX_LOG_BYTES).into(),
            processes: BTreeMap::new(),
        })
    }
}

impl Iterator for Timeline {
    type Item = Result<Entry, RunDirError>;

    fn next(&mut self) -> Option<Self::Item> {
        // At one instant, a process reads its input, logs, and then sends.
        let until_ns = match self.events.peek() {
            Some(Ok(Event::Message(message))) if message.kind == MessageEventKind::Deliver => {
                message.time_ns.saturating_sub(1)
            }
            Some(Ok(event)) => event.time_ns(),
            _ => u64::MAX,
        };
        let earlier_line = self
            .output
            .pop_front_if(|line| line.time_us * 1000 <= until_ns);
        if let Some(line) = earlier_line {
            return Some(Ok(Entry::Output(line)));
        }

        let mut event = self.events.next()?;
        if let Ok(Event::Message(message)) = &mut event {
            if let Some(MessageNote::Between(ends)) = &message.note {
                self.processes.insert(message.id, ends.clone());
            }
            if let Some([src, dest]) = self.processes.get(&message.id) {
                message.src = Arc::clone(src);
                message.dest = Arc::clone(dest);
            }
        }
        Some(event.map(Entry::Event))
    }
}
