//! The log of a run, with nodes, updates and messages resolved to positions.

use std::collections::BTreeMap;
use std::hash::BuildHasher;

use checker::EventKind;
use protocol::{BodyHead, RawValue};
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::log::{Action, Log, Op, Step};
use crate::event::{MessageEvent, MessageStep};

/// An event. Nodes, updates and messages are positions in the lists of the [`Timeline`].
#[derive(Clone, Copy)]
pub(super) enum Moment {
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

/// One add to a counter, or all adds of one element to a set.
pub(super) struct Update<'a> {
    /// The first add.
    pub(super) op: &'a Op,
    pub(super) amount: i128,
    pub(super) element: &'a str,
}

/// A message from one node to another.
pub(super) struct Message<'a> {
    pub(super) send: &'a MessageEvent,
    pub(super) from: usize,
    pub(super) to: usize,
    /// The `type` of its body.
    pub(super) kind: String,
    pub(super) is_response: bool,
    /// A hash of its body without `msg_id`, which a retransmission may change.
    pub(super) fingerprint: u64,
    /// The time of each delivery.
    pub(super) deliveries: Vec<u64>,
    drop: Option<&'a MessageEvent>,
}

impl Message<'_> {
    /// Returns the event of its loss, unless a duplicate was delivered.
    pub(super) fn dropped(&self) -> Option<&MessageEvent> {
        self.drop.filter(|_| self.deliveries.is_empty())
    }
}

pub(super) struct Timeline<'a> {
    pub(super) log: &'a Log,
    pub(super) moments: Vec<Moment>,
    pub(super) updates: Vec<Update<'a>>,
    /// In the order of their ids.
    pub(super) messages: Vec<Message<'a>>,
    nodes: FxHashMap<&'a str, usize>,
    /// By the invocation index of an add: its update.
    updates_by_op: FxHashMap<u64, usize>,
}

impl<'a> Timeline<'a> {
    pub(super) fn new(log: &'a Log) -> Self {
        let mut timeline = Self {
            log,
            moments: Vec::new(),
            updates: Vec::new(),
            messages: Vec::new(),
            nodes: log.nodes.iter().map(String::as_str).zip(0..).collect(),
            updates_by_op: FxHashMap::default(),
        };
        let of_clients = timeline.index_ops();
        for step in &log.steps {
            let moment = match *step {
                Step::Client(id) => of_clients.get(&id).copied(),
                Step::Peer(ref event) => timeline.push_message(event),
                Step::Kill(ref node, time_ns) => timeline
                    .node(node)
                    .map(|node| Moment::Kill { node, time_ns }),
            };
            timeline.moments.extend(moment);
        }
        timeline
    }

    /// Collects the updates, and returns the moments of client messages by message id.
    fn index_ops(&mut self) -> FxHashMap<u64, Moment> {
        let (mut moments, mut elements) = (FxHashMap::default(), FxHashMap::default());
        for op in self.log.ops.iter().filter(|op| op.end != EventKind::Fail) {
            let (Some(node), Some(request)) = (self.node(&op.node), op.request) else {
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
                    moments.insert(request, Moment::Add { node, update });
                }
                Action::Read(total) => {
                    let end = op.response.map(|id| (id, Moment::ReadEnd { op: op.index }));
                    moments.extend(end);
                    moments.insert(
                        request,
                        Moment::ReadStart {
                            node,
                            op: op.index,
                            total,
                        },
                    );
                }
            }
        }
        moments
    }

    fn push_message(&mut self, event: &'a MessageEvent) -> Option<Moment> {
        if event.step == MessageStep::Send {
            let head = BodyHead::of(&event.body);
            self.messages.push(Message {
                send: event,
                from: self.node(&event.src)?,
                to: self.node(&event.dest)?,
                kind: head.kind.unwrap_or_default().into_owned(),
                is_response: head.in_reply_to.is_some(),
                fingerprint: fingerprint(&event.body),
                deliveries: Vec::new(),
                drop: None,
            });
            return Some(Moment::Send(self.messages.len() - 1));
        }
        let found = self
            .messages
            .binary_search_by_key(&event.id, |message| message.send.id);
        let at = found.ok()?;
        if event.step == MessageStep::Drop {
            self.messages[at].drop = Some(event);
            return None;
        }
        self.messages[at].deliveries.push(event.time_ns);
        Some(Moment::Deliver(at))
    }

    pub(super) fn node(&self, name: &str) -> Option<usize> {
        self.nodes.get(name).copied()
    }

    pub(super) fn update_of(&self, op: u64) -> Option<usize> {
        self.updates_by_op.get(&op).copied()
    }

    /// Returns the node and the time of every kill.
    pub(super) fn kills(&self) -> impl Iterator<Item = (usize, u64)> {
        self.moments.iter().filter_map(|moment| match *moment {
            Moment::Kill { node, time_ns } => Some((node, time_ns)),
            _ => None,
        })
    }

    pub(super) fn ids(&self, messages: &[usize]) -> Vec<u64> {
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
