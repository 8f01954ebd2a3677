//! The messages of a run, each with its deliveries, its response and its operation.

use std::collections::BTreeMap;

use checker::history::{Completion, Invocation};
use workloads::Event;
use workloads::event::{MessageEvent, MessageEventKind, MessageNote};

use super::body::Body;

/// An event of a message, and its position among all events.
#[derive(Clone, Copy)]
pub(super) struct Moment<'a> {
    pub(super) position: usize,
    pub(super) event: &'a MessageEvent,
}

/// A message and all that happened to it.
pub(super) struct Message<'a> {
    pub(super) send: Moment<'a>,
    pub(super) body: Body,
    pub(super) deliveries: Vec<Moment<'a>>,
    pub(super) drop: Option<Moment<'a>>,
    /// The ID of the first response.
    pub(super) response: Option<u64>,
    /// The ID of the message to which this is the first response.
    pub(super) request: Option<u64>,
    /// The operation whose request this is.
    pub(super) op: Option<&'a Invocation>,
}

impl Message<'_> {
    /// Returns the processes that have sent and received the message.
    pub(super) fn parties(&self) -> [&str; 2] {
        let event = self.send.event;
        match &event.note {
            Some(MessageNote::Between([sender, recipient])) => [sender, recipient],
            _ => [event.actual_sender(), &event.dest],
        }
    }
}

/// The messages and the operations of a run.
pub(super) struct Exchanges<'a> {
    /// The messages, by ID.
    pub(super) messages: BTreeMap<u64, Message<'a>>,
    /// The completions, by the index of their invocation.
    pub(super) completions: BTreeMap<u64, &'a Completion>,
}

impl<'a> Exchanges<'a> {
    pub(super) fn new(events: &'a [Event], shows_ids: bool) -> Self {
        let mut exchanges = Self {
            messages: BTreeMap::new(),
            completions: BTreeMap::new(),
        };
        for (position, event) in events.iter().enumerate() {
            match event {
                Event::Message(event) => exchanges.record(Moment { position, event }, shows_ids),
                Event::Complete(op) => {
                    let index = op.invocation.index;
                    exchanges.completions.insert(index, &op.completion);
                }
                _ => {}
            }
        }

        for event in events {
            if let Event::Invoke(op) = event
                && let Some(request) = op.message.and_then(|id| exchanges.messages.get_mut(&id))
            {
                request.op = Some(op);
            }
        }
        exchanges.pair_responses();
        exchanges
    }

    fn record(&mut self, moment: Moment<'a>, shows_ids: bool) {
        let event = moment.event;
        if event.kind == MessageEventKind::Send {
            let message = Message {
                send: moment,
                body: Body::parse(&event.body, shows_ids),
                deliveries: Vec::new(),
                drop: None,
                response: None,
                request: None,
                op: None,
            };
            self.messages.insert(event.id, message);
        } else if let Some(message) = self.messages.get_mut(&event.id) {
            match event.kind {
                MessageEventKind::Deliver => message.deliveries.push(moment),
                _ => message.drop = Some(moment),
            }
        }
    }

    /// Links each response to the latest request that has its `in_reply_to` as `msg_id`.
    fn pair_responses(&mut self) {
        let mut unanswered = BTreeMap::new();
        let mut pairs = Vec::new();
        for (&id, message) in &self.messages {
            let MessageEvent { src, dest, .. } = message.send.event;
            if let Some(in_reply_to) = &message.body.in_reply_to {
                let request = unanswered.remove(&(dest, src, in_reply_to));
                pairs.extend(request.map(|request| (request, id)));
            } else if let Some(msg_id) = &message.body.msg_id {
                unanswered.insert((src, dest, msg_id), id);
            }
        }

        for (request, response) in pairs {
            let entry = self.messages.entry(request);
            entry.and_modify(|message| message.response = Some(response));
            let entry = self.messages.entry(response);
            entry.and_modify(|message| message.request = Some(request));
        }
    }
}
