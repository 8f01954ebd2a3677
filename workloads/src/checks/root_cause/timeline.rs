//! The log of a run, with nodes, updates and messages resolved to indices.

use std::collections::BTreeMap;
use std::hash::BuildHasher;

use checker::EventKind;
use protocol::{BodyHeader, RawValue};
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::log::{Action, EventLog, LoggedOp, Step};
use crate::event::{MessageEvent, MessageEventKind};
use crate::timeline::FaultWindow;

/// An event of the run. Nodes, updates and messages are indices into the lists of the [`Timeline`].
#[derive(Clone, Copy)]
pub(super) enum TimelineEvent {
    /// A node received the request for an update.
    Add {
        node: usize,
        update: usize,
    },
    /// A node received a read.
    ReadStart(Read),
    ReadEnd {
        op: u64,
    },
    Send(usize),
    Deliver(usize),
    Kill(Kill),
}

/// A read to which a node responded with `total`.
#[derive(Clone, Copy)]
pub(super) struct Read {
    pub(super) node: usize,
    pub(super) op: u64,
    pub(super) total: i128,
}

/// The kill of a node by the nemesis.
#[derive(Clone, Copy)]
pub(super) struct Kill {
    pub(super) node: usize,
    pub(super) time_ns: u64,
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
        if self.deliveries.is_empty() {
            self.drop
        } else {
            None
        }
    }
}

/// The events of a run in order, with the updates and inter-node messages that they refer to.
pub(super) struct Timeline<'a> {
    pub(super) log: &'a EventLog,
    pub(super) faults: &'a [FaultWindow],
    pub(super) events: Vec<TimelineEvent>,
    pub(super) updates: Vec<Update<'a>>,
    /// The inter-node messages, sorted by ID.
    pub(super) messages: Vec<PeerMessage<'a>>,
    nodes: FxHashMap<&'a str, usize>,
    /// Maps the invocation index of an add to the index of its update.
    updates_by_op: FxHashMap<u64, usize>,
}

impl<'a> Timeline<'a> {
    pub(super) fn new(log: &'a EventLog, faults: &'a [FaultWindow]) -> Self {
        let mut timeline = Self {
            log,
            faults,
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
                Step::Kill(ref name, time_ns) => timeline
                    .node_index(name)
                    .map(|node| TimelineEvent::Kill(Kill { node, time_ns })),
            };
            if let Some(event) = timeline_event {
                timeline.events.push(event);
            }
        }
        timeline
    }

    /// Collects the updates, and returns the events for client messages, keyed by message ID.
    fn index_ops(&mut self) -> FxHashMap<u64, TimelineEvent> {
        let mut events = FxHashMap::default();
        let mut updates_by_element = FxHashMap::default();
        for op in &self.log.ops {
            if op.outcome == EventKind::Fail {
                continue;
            }
            let Some(node) = self.node_index(&op.node) else {
                continue;
            };
            let Some(request) = op.request else {
                continue;
            };

            match op.action {
                Action::Add(amount, ref element) => {
                    let new_update = self.updates.len();
                    let update = if self.log.is_counter {
                        new_update
                    } else {
                        *updates_by_element.entry(element).or_insert(new_update)
                    };
                    if update == new_update {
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
                    if let Some(response) = op.response {
                        events.insert(response, TimelineEvent::ReadEnd { op: op.index });
                    }
                    let read = Read {
                        node,
                        op: op.index,
                        total,
                    };
                    events.insert(request, TimelineEvent::ReadStart(read));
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

        let index = self
            .messages
            .binary_search_by_key(&event.id, |message| message.send.id)
            .ok()?;
        let message = &mut self.messages[index];
        if event.kind == MessageEventKind::Drop {
            message.drop = Some(event);
            None
        } else {
            message.deliveries.push(event.time_ns);
            Some(TimelineEvent::Deliver(index))
        }
    }

    /// Returns the index of the node with this name.
    pub(super) fn node_index(&self, name: &str) -> Option<usize> {
        self.nodes.get(name).copied()
    }

    /// Returns the index of the update for the add with invocation index `op`.
    pub(super) fn update_index(&self, op: u64) -> Option<usize> {
        self.updates_by_op.get(&op).copied()
    }

    /// Returns all kills, in order.
    pub(super) fn kills(&self) -> impl Iterator<Item = Kill> {
        self.events.iter().filter_map(|event| match *event {
            TimelineEvent::Kill(kill) => Some(kill),
            _ => None,
        })
    }

    /// Converts message indices to message IDs.
    pub(super) fn message_ids(&self, messages: &[usize]) -> Vec<u64> {
        messages
            .iter()
            .map(|index| self.messages[*index].send.id)
            .collect()
    }
}

fn fingerprint(body: &RawValue) -> u64 {
    let fields: BTreeMap<String, &RawValue> = serde_json::from_str(body.get()).unwrap_or_default();
    let contents: Vec<_> = fields
        .iter()
        .filter(|(name, _)| *name != "msg_id")
        .map(|(name, value)| (name, value.get()))
        .collect();
    FxBuildHasher.hash_one(contents)
}
