//! History and journal of a run, written while it lasts.

use std::borrow::Cow;

use checker::run::HistoryLine;
use protocol::RawValue;
use results::RunDir;
use results::run_dir::{HistoryWriter, JournalEvent, JournalLine, JournalWriter, RunDirError};
use serde_json::json;
use workloads::Event;
use workloads::event::{FaultEvent, MessageEvent, MessageStep, NodeEvent, NodeEventKind};

/// What the journal says of a node that answered `init`.
pub(super) const READY: &str = "it takes part";
pub(super) const KILLED: &str = "it was killed by the nemesis";
pub(super) const PAUSED: &str = "it was stopped by the nemesis";
pub(super) const RESUMED: &str = "it was continued by the nemesis";

/// Writes every event of a run to its file.
pub(super) struct Record {
    history: HistoryWriter,
    journal: JournalWriter,
    /// The first thing that could not be written; nothing is written after it.
    trouble: Option<RunDirError>,
}

/// A finished record.
pub(crate) struct Finished {
    pub(crate) journal_hash: String,
    /// The first thing that could not be written.
    pub(crate) trouble: Option<RunDirError>,
}

impl Record {
    pub(super) fn begin(directory: &RunDir) -> Result<Self, RunDirError> {
        let (history, journal) = (directory.history()?, directory.journal()?);
        Ok(Self {
            history,
            journal,
            trouble: None,
        })
    }

    /// Takes an event. A full disk does not end the run.
    pub(super) fn take(&mut self, event: &Event) {
        if self.trouble.is_none() {
            self.trouble = self.write(event).err();
        }
    }

    fn write(&mut self, event: &Event) -> Result<(), RunDirError> {
        match event {
            Event::Invoke(_) | Event::Complete(_) => write_operation(&mut self.history, event),
            Event::Message(message) => self.journal.write(&message_line(message)),
            Event::Fault(fault) => {
                self.write_fault(fault)?;
                // A run that is killed later still shows what had been done to it.
                self.journal.flush()
            }
            Event::Node(node) => self.write_node(node),
        }
    }

    fn write_fault(&mut self, fault: &FaultEvent) -> Result<(), RunDirError> {
        let details = json!({
            "fault": fault.fault.word(), "begins": fault.begins, "nodes": fault.nodes,
        });
        let body = serde_json::value::to_raw_value(&details).unwrap_or_default();
        let verb = if fault.begins { "begins" } else { "ends" };
        self.journal.write(&JournalLine {
            body: Some(&body),
            why: Some(Cow::Owned(format!("{} ({verb})", fault.what))),
            ..JournalLine::new(fault.time_ns, JournalEvent::Fault)
        })
    }

    fn write_node(&mut self, event: &NodeEvent) -> Result<(), RunDirError> {
        let (why, body) = node_line(&event.kind);
        self.journal.write(&JournalLine {
            src: Some(Cow::Borrowed(&event.node)),
            body: body.as_deref(),
            why: Some(why),
            ..JournalLine::new(event.time_ns, JournalEvent::Node)
        })
    }

    pub(super) fn finish(self) -> Finished {
        let Self {
            mut history,
            journal,
            trouble,
        } = self;
        let flushed = history.flush();
        let (journal_hash, hashed) = match journal.finish() {
            Ok(hash) => (hash, Ok(())),
            Err(error) => (String::new(), Err(error)),
        };
        let trouble = trouble.or(flushed.err()).or(hashed.err());
        Finished {
            journal_hash,
            trouble,
        }
    }
}

/// Writes the line of an invocation or a completion.
pub(crate) fn write_operation(
    writer: &mut HistoryWriter,
    event: &Event,
) -> Result<(), RunDirError> {
    match event {
        Event::Invoke(invocation) => writer.write(&HistoryLine::from(&**invocation)),
        Event::Complete(operation) => writer.write(&HistoryLine::from(&**operation)),
        _ => Ok(()),
    }
}

fn message_line(message: &MessageEvent) -> JournalLine<'_> {
    let event = match message.step {
        MessageStep::Send => JournalEvent::Send,
        MessageStep::Deliver => JournalEvent::Deliver,
        MessageStep::Drop => JournalEvent::Drop,
    };
    JournalLine {
        id: Some(message.id),
        src: Some(Cow::Borrowed(&message.src)),
        dest: Some(Cow::Borrowed(&message.dest)),
        body: (message.step == MessageStep::Send).then_some(&*message.body),
        why: message.why.as_deref().map(Cow::Borrowed),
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
        NodeEventKind::Ready => plain(READY),
        NodeEventKind::Killed => plain(KILLED),
        NodeEventKind::Paused => plain(PAUSED),
        NodeEventKind::Resumed => plain(RESUMED),
        NodeEventKind::Problem(problem) => {
            let details = json!({
                "problem": problem.problem, "hint": problem.hint,
                "message": problem.message, "op": problem.op,
            });
            let body = serde_json::value::to_raw_value(&details).ok();
            (Cow::Borrowed(&problem.what), body)
        }
    }
}
