//! The log of a run, with nodes, updates and messages resolved to indices.

use std::collections::BTreeMap;
use std::hash::BuildHasher;

use checker::EventKind;
use protocol::{BodyHeader, RawValue};
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::log::{Action, EventLog, LoggedOp, Step};
use crate::event::{MessageEvent, MessageEventKind};

/// An event of the run. Nodes, updates and messages are indices into the lists of the [`Timeline`].
#[derive(Clone, Copy)]
pub(super) enum TimelineEvent {
    /// A node received the request for an update.
    Add {
        node: usize,
        update: usize,
    },
    /// A node received a read, to which it later responded with `total`.
    ReadStart {
        node: usize,
        op: u64,
        total: i128,
    },
    ReadEnd {
        op: u64,
    },
    Send(usize),
    Deliver(usize),
    Kill {
        node: usize,
        time_ns: u64,
    },
}

/// A single add to a counter, or all adds of the same element to a set.
pub(super) struct Update<'a> {
    /// The first add.
    pub(super) op: &'a LoggedOp,
    pub(super) amount: i128,
    pub(super) element: &'a str,
}

/// A message from one node to another.
pub(super) struct PeerMessage<'a> {
    pub(super) send: &'a MessageEvent,
    pub(super) from: usize,
    pub(super) to: usize,
    /// The `type` field of the body.
    pub(super) message_type: String,
    pub(super) is_response: bool,
    /// A hash of the body without `msg_id`, which a retransmission may change.
    pub(super) fingerprint: u64,
    /// The time of each delivery, in nanoseconds.
    pub(super) deliveries: Vec<u64>,
    drop: Option<&'a MessageEvent>,
}

impl PeerMessage<'_> {
    /// Returns the event that dropped the message, unless a duplicate was delivered.
    pub(super) fn drop_event(&self) -> Option<&MessageEvent> {
        self.drop.filter(|_| self.deliveries.is_empty())
    }
}

/// The events of a run in order, with the updates and inter-node messages that they refer to.
pub(super) struct Timeline<'a> {
    pub(super) log: &'a EventLog,
    pub(super) events: Vec<TimelineEvent>,
    pub(super) updates: Vec<Update<'a>>,
    /// The inter-node messages, sorted by ID.
    pub(super) messages: Vec<PeerMessage<'a>>,
    nodes: FxHashMap<&'a str, usize>,
    /// Maps the invocation index of an add to the index of its update.
    updates_by_op: FxHashMap<u64, usize>,
}

impl<'a> Timeline<'a> {
    pub(super) fn new(log: &'a EventLog) -> Self {
        let mut timeline = Self {
            log,
            events: Vec::new(),
            updates: Vec::new(),
            messages: Vec::new(),
            nodes: log.nodes.iter().map(String::as_str).zip(0..).collect(),
            updates_by_op: FxHashMap::default(),
        };
        let client_events = timeline.index_ops();
        for step in &log.steps {
            let timeline_event = match *step {
                Step::Client(id) => client_events.get(&id).copied(),
                Step::Peer(ref event) => timeline.push_message(event),
                Step::Kill(ref node, time_ns) => timeline
                    .node_index(node)
                    .map(|node| TimelineEvent::Kill { node, time_ns }),
            };
            timeline.events.extend(timeline_event);
        }
        timeline
    }

    /// Collects the updates, and returns the events for client messages, keyed by message ID.
    fn index_ops(&mut self) -> FxHashMap<u64, TimelineEvent> {
        let (mut events, mut elements) = (FxHashMap::default(), FxHashMap::default());
        for op in self
            .log
            .ops
            .iter()
            .filter(|op| op.outcome != EventKind::Fail)
        {
            let (Some(node), Some(request)) = (self.node_index(&op.node), op.request) else {
                continue;
            };
            match op.action {
                Action::Add(amount, ref element) => {
                    let next = self.updates.len();
                    let update = match self.log.is_counter {
                        true => next,
                        false => *elements.entry(element).or_insert(next),
                    };
                    if update == next {
                        self.updates.push(Update {
                            op,
                            amount,
                            element,
                        });
                    }
                    self.updates_by_op.insert(op.index, update);
                    events.insert(request, TimelineEvent::Add { node, update });
                }
                Action::Read(total) => {
                    let end = op
                        .response
                        .map(|id| (id, TimelineEvent::ReadEnd { op: op.index }));
                    events.extend(end);
                    events.insert(
                        request,
                        TimelineEvent::ReadStart {
                            node,
                            op: op.index,
                            total,
                        },
                    );
                }
            }
        }
        events
    }

    fn push_message(&mut self, event: &'a MessageEvent) -> Option<TimelineEvent> {
        if event.kind == MessageEventKind::Send {
            let head = BodyHeader::parse(&event.body);
            self.messages.push(PeerMessage {
                send: event,
                from: self.node_index(&event.src)?,
                to: self.node_index(&event.dest)?,
                message_type: head.kind.unwrap_or_default().into_owned(),
                is_response: head.in_reply_to.is_some(),
                fingerprint: fingerprint(&event.body),
                deliveries: Vec::new(),
                drop: None,
            });
            return Some(TimelineEvent::Send(self.messages.len() - 1));
        }
        let found = self
            .messages
            .binary_search_by_key(&event.id, |message| message.send.id);
        let at = found.ok()?;
        if event.kind == MessageEventKind::Drop {
            self.messages[at].drop = Some(event);
            return None;
        }
        self.messages[at].deliveries.push(event.time_ns);
        Some(TimelineEvent::Deliver(at))
    }

    /// Returns the index of the node with this name.
    pub(super) fn node_index(&self, name: &str) -> Option<usize> {
        self.nodes.get(name).copied()
    }

    /// Returns the index of the update for the add with invocation index `op`.
    pub(super) fn update_index(&self, op: u64) -> Option<usize> {
        self.updates_by_op.get(&op).copied()
    }

    /// Returns the node index and the time in nanoseconds of every kill.
    pub(super) fn kills(&self) -> impl Iterator<Item = (usize, u64)> {
        self.events.iter().filter_map(|event| match *event {
            TimelineEvent::Kill { node, time_ns } => Some((node, time_ns)),
            _ => None,
        })
    }

    /// Converts message indices to message IDs.
    pub(super) fn message_ids(&self, messages: &[usize]) -> Vec<u64> {
        messages
            .iter()
            .map(|at| self.messages[*at].send.id)
            .collect()
    }
}

fn fingerprint(body: &RawValue) -> u64 {
    let fields: BTreeMap<String, &RawValue> = serde_json::from_str(body.get()).unwrap_or_default();
    let fields = fields.iter().filter(|(name, _)| *name != "msg_id");
    FxBuildHasher.hash_one(Vec::from_iter(
        fields.map(|(name, value)| (name, value.get())),
    ))
}
