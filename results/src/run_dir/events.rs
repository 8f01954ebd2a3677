//! Writes and reads the events of a run. Operations are stored in the history and all other events
//! in the journal. The `seq` field of each line orders the events across both files.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::EventKind;
use checker::history::{HistoryLine, Invocation, Operation};
use serde_json::value::RawValue;
use workloads::Event;
use workloads::event::MessageEventKind;

use super::history::HistoryWriter;
use super::journal::JournalWriter;
use super::{HISTORY_FILE, HistoryReader, JOURNAL_FILE, JournalReader, RunDir, RunDirError};

/// Writes each event of a run to the history or the journal.
#[derive(Debug)]
pub struct EventWriter {
    history: HistoryWriter,
    journal: JournalWriter,
    next_seq: u64,
    /// The first write error. Nothing is written after an error.
    first_error: Option<RunDirError>,
}

/// The result of recording a run.
#[derive(Debug)]
pub struct RecordingSummary {
    /// The hash of the journal, or an empty string if the journal could not be completed.
    pub journal_hash: String,
    /// The first write error, if any.
    pub first_error: Option<RunDirError>,
}

impl EventWriter {
    /// Creates the history and the journal in `directory`.
    pub fn create(directory: &RunDir) -> Result<Self, RunDirError> {
        Ok(Self {
            history: HistoryWriter::create(&directory.path().join(HISTORY_FILE))?,
            journal: JournalWriter::create(&directory.path().join(JOURNAL_FILE))?,
            next_seq: 0,
            first_error: None,
        })
    }

    /// Records an event. A write error, such as a full disk, is stored and does not stop the run.
    pub fn on_event(&mut self, event: &Event) {
        if self.first_error.is_none() {
            self.first_error = self.write(self.next_seq, event).err();
            self.next_seq += 1;
        }
    }

    fn write(&mut self, seq: u64, event: &Event) -> Result<(), RunDirError> {
        match event {
            Event::Invoke(op) => self.history.write(&HistoryLine::invocation(seq, op)),
            Event::Complete(op) => self.history.write(&HistoryLine::completion(seq, op)),
            Event::Message(_) | Event::Node(_) => self.journal.write(seq, event),
            Event::Fault(_) => {
                self.journal.write(seq, event)?;
                // The journal must show the injected faults even if the run is killed later.
                self.journal.flush()
            }
        }
    }

    /// Flushes both files, and returns the journal hash and the first error.
    #[must_use]
    pub fn finish(mut self) -> RecordingSummary {
        let history_error = self.history.flush().err();
        let first_error = self.first_error.or(history_error);

        match self.journal.finish() {
            Ok(journal_hash) => RecordingSummary {
                journal_hash,
                first_error,
            },
            Err(error) => RecordingSummary {
                journal_hash: String::new(),
                first_error: first_error.or(Some(error)),
            },
        }
    }
}

/// An iterator over the events of a recorded run, in their original order. It keeps the body of
/// every message in memory, because a message may be delivered late or more than once.
#[derive(Debug)]
pub struct EventReader {
    history: HistoryReader,
    journal: JournalReader,
    /// The next line of the history, if it has been read.
    next_op: Option<HistoryLine>,
    /// The next line of the journal, if it has been read.
    next_line: Option<super::JournalLine>,
    /// The pending operation of each process.
    pending: BTreeMap<u64, Invocation>,
    /// The messages that have been sent, by ID.
    sent: BTreeMap<u64, SentMessage>,
}

/// The fields of a message that only its `send` line stores.
#[derive(Debug)]
struct SentMessage {
    body: Arc<RawValue>,
    is_internal: bool,
}

impl EventReader {
    /// Opens the history and the journal. They may be incomplete if the run was killed.
    pub fn open(directory: &RunDir) -> Result<Self, RunDirError> {
        Ok(Self {
            history: directory.read_history()?,
            journal: directory.read_journal()?,
            next_op: None,
            next_line: None,
            pending: BTreeMap::new(),
            sent: BTreeMap::new(),
        })
    }

    /// Replaces long results with null, because parsing them can take most of the time.
    #[must_use]
    pub(super) fn without_long_results(mut self) -> Self {
        self.history.skips_long_results = true;
        self
    }

    fn read(&mut self) -> Result<Option<Event>, RunDirError> {
        if self.next_op.is_none() {
            self.next_op = self.history.next_parsed()?;
        }
        if self.next_line.is_none() {
            self.next_line = self.journal.next_parsed()?;
        }
        let journal_seq = self.next_line.as_ref().map_or(u64::MAX, |line| line.seq);
        if let Some(op) = self.next_op.take_if(|op| op.seq < journal_seq) {
            return self.pair_operation(op).map(Some);
        }
        match self.next_line.take() {
            Some(line) => Ok(Some(self.restore_body(line.event))),
            None => Ok(None),
        }
    }

    fn pair_operation(&mut self, line: HistoryLine) -> Result<Event, RunDirError> {
        if line.kind == EventKind::Invoke {
            if self.pending.contains_key(&line.process) {
                let error = format!(
                    "the process of event {} already has a pending operation",
                    line.index
                );
                return Err(self.history.parse_error(serde::de::Error::custom(error)));
            }
            let invocation = Invocation::from(line);
            self.pending.insert(invocation.process, invocation.clone());
            return Ok(Event::Invoke(Box::new(invocation)));
        }
        let Some(invocation) = self.pending.remove(&line.process) else {
            let error = format!("event {} completes no operation", line.index);
            return Err(self.history.parse_error(serde::de::Error::custom(error)));
        };
        Ok(Event::Complete(Box::new(Operation {
            invocation,
            completion: line.into(),
        })))
    }

    fn restore_body(&mut self, mut event: Event) -> Event {
        if let Event::Message(message) = &mut event {
            if message.kind == MessageEventKind::Send {
                let sent = SentMessage {
                    body: Arc::clone(&message.body),
                    is_internal: message.is_internal,
                };
                self.sent.insert(message.id, sent);
            } else if let Some(sent) = self.sent.get(&message.id) {
                message.body = Arc::clone(&sent.body);
                message.is_internal = sent.is_internal;
            }
        }
        event
    }
}

impl Iterator for EventReader {
    type Item = Result<Event, RunDirError>;

    fn next(&mut self) -> Option<Self::Item> {
        self.read().transpose()
    }
}
