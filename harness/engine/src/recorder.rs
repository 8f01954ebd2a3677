//! Assigns IDs to messages, and emits the events of a run.

use std::sync::Arc;

use checker::history::EndReason;
use protocol::RawValue;
use workloads::Event;
use workloads::event::{
    Excerpt, FaultEvent, MessageEvent, MessageEventKind, MessageNote, NodeEvent, NodeEventKind,
    Problem, ProblemCategory, ProblemEvent, Symptom,
};

use super::context::Context;
use super::ids::FaultId;
use crate::plan::PlannedFault;

/// A message in transit.
#[derive(Debug, Clone)]
pub(super) struct Message {
    pub(super) id: u64,
    pub(super) src: Arc<str>,
    pub(super) dest: Arc<str>,
    pub(super) body: Arc<RawValue>,
    pub(super) between_nodes: bool,
}

impl Message {
    /// Estimates the memory that the message uses while queued, including a fixed overhead.
    pub(super) fn size_bytes(&self) -> usize {
        const OVERHEAD_BYTES: usize = 192;
        self.body.get().len() + OVERHEAD_BYTES
    }

    /// Returns the start of the body, for a problem report.
    pub(super) fn excerpt(&self) -> Excerpt {
        Excerpt::new(self.body.get().as_bytes())
    }
}

impl Context<'_> {
    /// Creates a message with the next ID.
    pub(super) fn new_message(
        &mut self,
        src: Arc<str>,
        dest: Arc<str>,
        body: Arc<RawValue>,
        between_nodes: bool,
    ) -> Message {
        let id = self.messages.total;
        self.messages.total += 1;
        if between_nodes {
            self.messages.between_nodes += 1;
        }

        Message {
            id,
            src,
            dest,
            body,
            between_nodes,
        }
    }

    /// Emits an event for the sending, delivery or drop of a message.
    pub(super) fn record_message(
        &mut self,
        kind: MessageEventKind,
        message: &Message,
        note: Option<MessageNote>,
    ) {
        debug_assert!(
            kind != MessageEventKind::Send || message.id + 1 == self.messages.total,
            "messages must be sent in the order of their IDs"
        );
        debug_assert_eq!(
            kind == MessageEventKind::Drop,
            note.as_ref().is_some_and(MessageNote::is_drop),
            "a message has a drop reason if and only if it is dropped"
        );

        self.emit(Event::Message(MessageEvent {
            time_ns: self.now_ns,
            id: message.id,
            kind,
            src: Arc::clone(&message.src),
            dest: Arc::clone(&message.dest),
            is_internal: message.between_nodes,
            body: Arc::clone(&message.body),
            note,
        }));
    }

    /// Records that a node sent a message. Names the actual sender if it differs from `src`.
    pub(super) fn record_send(&mut self, from: usize, message: &Message) {
        let writer = self.plan.layout.node_of(from);
        let note = if *self.plan.layout.ids[writer] == *message.src {
            None
        } else {
            Some(MessageNote::WrittenBy(self.name(writer)))
        };
        self.record_message(MessageEventKind::Send, message, note);
    }

    /// Records that a message was dropped, with the reason.
    pub(super) fn record_drop(&mut self, message: &Message, reason: impl Into<MessageNote>) {
        self.record_message(MessageEventKind::Drop, message, Some(reason.into()));
    }

    /// Records a change of a node's state.
    pub(super) fn record_node_event(&mut self, node: usize, kind: NodeEventKind) {
        self.emit(Event::Node(NodeEvent {
            time_ns: self.now_ns,
            node: self.name(node),
            kind,
        }));
    }

    /// Reports a problem with a node, such as a protocol violation or a crash.
    pub(super) fn report_problem(
        &mut self,
        node: usize,
        problem: Problem,
        symptom: Symptom,
        details: ProblemDetails,
    ) {
        let ProblemDetails { message, op } = details;
        let event = ProblemEvent {
            problem,
            symptom,
            message,
            op,
        };
        self.record_node_event(node, NodeEventKind::Problem(Box::new(event)));

        let is_test_broken = match problem.category() {
            ProblemCategory::Start => self.plan.layout.has_adapters(),
            ProblemCategory::Note => false,
            _ => self.plan.layout.client_of(node).is_some(),
        };
        if is_test_broken {
            self.abort_reason = Some(EndReason::SetupFailed);
        }
    }

    /// Reports a response that is late, a duplicate, or matches no request.
    pub(super) fn report_unexpected_reply(
        &mut self,
        from: usize,
        message: &Message,
        problem: Problem,
    ) {
        let symptom = Symptom::UnexpectedResponse {
            client: message.dest.to_string(),
            body: message.excerpt(),
        };
        let details = ProblemDetails::message(Some(message.id));
        self.report_problem(from, problem, symptom, details);
    }

    /// Records the start or end of a fault.
    pub(super) fn record_fault(
        &mut self,
        FaultId(id): FaultId,
        fault: &PlannedFault,
        is_start: bool,
    ) {
        self.emit(Event::Fault(FaultEvent {
            time_ns: self.now_ns,
            id,
            is_start,
            spec: Box::new(self.plan.fault_spec(fault)),
        }));
    }
}

/// Optional context for a reported problem.
#[derive(Debug, Clone, Copy)]
pub(super) struct ProblemDetails {
    /// The ID of the related message.
    pub(super) message: Option<u64>,
    /// The history index of the related operation.
    pub(super) op: Option<u64>,
}

impl ProblemDetails {
    /// No related message or operation.
    pub(super) const NONE: Self = Self::message(None);

    /// Returns the context of a problem that concerns the message with this ID, if any.
    pub(super) const fn message(message: Option<u64>) -> Self {
        Self { message, op: None }
    }
}
