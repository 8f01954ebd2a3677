//! Writes the history and the journal while a run is in progress.

use std::borrow::Cow;

use checker::history::HistoryLine;
use protocol::RawValue;
use results::RunDir;
use results::run_dir::{
    FaultRecord, HistoryWriter, JournalEvent, JournalLine, JournalWriter, RunDirError,
};
use serde_json::json;
use workloads::Event;
use workloads::event::{FaultEvent, MessageEvent, MessageEventKind, NodeEvent, NodeEventKind};

/// Journal text for a node that has responded to `init`.
pub(super) const READY_TEXT: &str = "it takes part";
/// Journal text for a node that the nemesis killed.
pub(super) const KILLED_TEXT: &str = "it was killed by the nemesis";
/// Journal text for a node that the nemesis paused.
pub(super) const PAUSED_TEXT: &str = "it was stopped by the nemesis";
/// Journal text for a node that the nemesis resumed.
pub(super) const RESUMED_TEXT: &str = "it was continued by the nemesis";

/// Journal text for a node that the adapters report as the new leader.
pub(super) const LEADER_TEXT: &str = "became the leader";
/// Journal text for an adapter that the harness stopped in order to start a new one.
pub(super) const REPLACED_TEXT: &str = "the adapter is restarted";

/// Writes each event of a run to the history or the journal.
pub(super) struct RunRecorder {
    history: HistoryWriter,
    journal: JournalWriter,
    /// The first write error. Nothing is written after an error.
    first_error: Option<RunDirError>,
}

/// The result of recording a run.
pub(crate) struct RecordingSummary {
    pub(crate) journal_hash: String,
    /// The first write error, if any.
    pub(crate) first_error: Option<RunDirError>,
}

impl RunRecorder {
    /// Creates the history and journal files in `directory`.
    pub(super) fn create(directory: &RunDir) -> Result<Self, RunDirError> {
        let (history, journal) = (directory.create_history()?, directory.create_journal()?);
        Ok(Self {
            history,
            journal,
            first_error: None,
        })
    }

    /// Records an event. A write error, such as a full disk, is stored and does not stop the run.
    pub(super) fn on_event(&mut self, event: &Event) {
        if self.first_error.is_none() {
            self.first_error = self.write(event).err();
        }
    }

    fn write(&mut self, event: &Event) -> Result<(), RunDirError> {
        match event {
            Event::Invoke(_) | Event::Complete(_) => write_operation(&mut self.history, event),
            Event::Message(message) => self.journal.write(&message_line(message)),
            Event::Fault(fault) => {
                self.write_fault(fault)?;
                // Flush so that the journal shows the injected faults even if the run is killed
                // later.
                self.journal.flush()
            }
            Event::Node(node) => self.write_node(node),
        }
    }

    fn write_fault(&mut self, fault: &FaultEvent) -> Result<(), RunDirError> {
        let details = json!({
            "fault": fault.fault.as_str(), "begins": fault.is_start, "nodes": fault.nodes,
        });
        let body = serde_json::value::to_raw_value(&details).unwrap_or_default();
        let why = FaultRecord::format_why(&fault.description, fault.is_start);
        self.journal.write(&JournalLine {
            body: Some(&body),
            why: Some(Cow::Owned(why)),
            ..JournalLine::new(fault.time_ns, JournalEvent::Fault)
        })
    }

    fn write_node(&mut self, event: &NodeEvent) -> Result<(), RunDirError> {
        let (text, body) = node_line(&event.kind);
        self.journal.write(&JournalLine {
            src: Some(Cow::Borrowed(&event.node)),
            body: body.as_deref(),
            why: Some(text),
            ..JournalLine::new(event.time_ns, JournalEvent::Node)
        })
    }

    /// Flushes both files, and returns the journal hash and the first error.
    pub(super) fn finish(self) -> RecordingSummary {
        let Self {
            mut history,
            journal,
            first_error: write_error,
        } = self;
        let flushed = history.flush();
        let (journal_hash, hashed) = match journal.finish() {
            Ok(hash) => (hash, Ok(())),
            Err(error) => (String::new(), Err(error)),
        };
        let first_error = write_error.or(flushed.err()).or(hashed.err());
        RecordingSummary {
            journal_hash,
            first_error,
        }
    }
}

/// Writes an invocation or a completion to the history. Other events are ignored.
fn write_operation(writer: &mut HistoryWriter, event: &Event) -> Result<(), RunDirError> {
    match event {
        Event::Invoke(invocation) => writer.write(&HistoryLine::from(&**invocation)),
        Event::Complete(operation) => writer.write(&HistoryLine::from(&**operation)),
        _ => Ok(()),
    }
}

fn message_line(message: &MessageEvent) -> JournalLine<'_> {
    let event = match message.kind {
        MessageEventKind::Send => JournalEvent::Send,
        MessageEventKind::Deliver => JournalEvent::Deliver,
        MessageEventKind::Drop => JournalEvent::Drop,
    };
    JournalLine {
        id: Some(message.id),
        src: Some(Cow::Borrowed(&message.src)),
        dest: Some(Cow::Borrowed(&message.dest)),
        body: (message.kind == MessageEventKind::Send).then_some(&*message.body),
        why: message.note.as_ref().map(|note| note.to_string().into()),
        ..JournalLine::new(message.time_ns, event)
    }
}

fn node_line(kind: &NodeEventKind) -> (Cow<'_, str>, Option<Box<RawValue>>) {
    let plain = |text| (Cow::Borrowed(text), None);
    match kind {
        NodeEventKind::Starting(1) => plain("its process is started"),
        NodeEventKind::Starting(n) => (
            Cow::Owned(format!("its process is started, time {n}")),
            None,
        ),
        NodeEventKind::Ready => plain(READY_TEXT),
        NodeEventKind::Killed => plain(KILLED_TEXT),
        NodeEventKind::LostChanges(changes) => (Cow::Owned(format!("it lost {changes}")), None),
        NodeEventKind::Paused => plain(PAUSED_TEXT),
        NodeEventKind::Resumed => plain(RESUMED_TEXT),
        NodeEventKind::Leader => plain(LEADER_TEXT),
        NodeEventKind::Replaced => plain(REPLACED_TEXT),
        NodeEventKind::Exited(status) => (Cow::Owned(format!("it exited with {status}")), None),
        NodeEventKind::Checked(outcome) => (
            Cow::Borrowed(&outcome.summary),
            serde_json::value::to_raw_value(outcome).ok(),
        ),
        NodeEventKind::Problem(problem) => {
            let details = json!({
                "problem": problem.problem, "hint": problem.hint,
                "message": problem.message, "op": problem.op,
            });
            let body = serde_json::value::to_raw_value(&details).ok();
            (Cow::Borrowed(&problem.description), body)
        }
    }
}
