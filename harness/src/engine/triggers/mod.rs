//! Faults that react to the messages between nodes, without knowledge of their protocol.
//!
//! - `shape`: tells the steps of a protocol apart.

mod shape;

use std::collections::{BTreeMap, VecDeque};

use protocol::BodyHeader;
use workloads::event::{Selection, TriggerMessage};

use super::recorder::Message;
use super::{Engine, TimeNs, Timer};
use crate::plan::{FaultAction, Plan, RareMessage, Trigger};

/// The number of deliveries per node from which the busiest node is determined.
const RECENT_DELIVERIES_PER_NODE: usize = 4;
/// Maximum number of shapes that are remembered. Beyond it, all are forgotten.
const MAX_SHAPES: usize = 10_000;
/// Maximum number of messages that one fault holds back. It ends when it has that many.
const MAX_HELD_MESSAGES: usize = 1000;

/// The recent traffic, as far as the planned faults depend on it.
#[derive(Default)]
pub(super) struct Triggers {
    is_watching_shapes: bool,
    is_watching_deliveries: bool,
    /// The last time at which each node sent each shape.
    last_sent_ns: BTreeMap<(usize, u64), TimeNs>,
    /// The faults that wait for a message, by index in the plan.
    armed: BTreeMap<usize, RareMessage>,
    /// The active faults that hold messages back, by index in the plan.
    holds: BTreeMap<usize, Hold>,
    /// The receivers of the latest messages.
    receivers: VecDeque<usize>,
}

/// The messages of one shape that are held back on one link.
struct Hold {
    link: (usize, usize),
    shape: u64,
    trigger: RareMessage,
    messages: Vec<Message>,
}

impl Triggers {
    pub(super) fn new(plan: &Plan) -> Self {
        let mut faults = plan.faults.iter();
        Self {
            is_watching_shapes: faults
                .clone()
                .any(|it| matches!(it.trigger, Trigger::Message(_))),
            is_watching_deliveries: faults.any(|it| it.aim.is_at_leader),
            ..Self::default()
        }
    }
}

impl Engine<'_> {
    /// Lets a fault wait for a rare message from now on.
    pub(super) fn arm_message_trigger(&mut self, index: usize) {
        if let Trigger::Message(trigger) = self.plan.faults[index].trigger {
            self.triggers.armed.insert(index, trigger);
            let deadline_ns = self.now_ns.saturating_add(trigger.timeout_ns);
            self.timers
                .schedule(deadline_ns, Timer::TriggerTimeout(index));
        }
    }

    /// Starts a fault whose message never came, unless it needs one to act on.
    pub(super) fn on_trigger_timeout(&mut self, index: usize) {
        let is_hold = matches!(self.plan.faults[index].action, FaultAction::Hold(_));
        self.record_trigger(index);
        if self.triggers.armed.remove(&index).is_some() && !is_hold {
            self.start_fault(index);
        }
    }

    /// Triggers the faults that waited for a message like this one, and sends it unless a fault
    /// holds it back. Takes time linear in the size of the message, if any fault waits for one.
    pub(super) fn send_between_nodes(&mut self, from: usize, to: usize, message: &Message) {
        if !self.triggers.is_watching_shapes || from == to {
            return self.transmit(from, to, message);
        }
        let shape = shape::shape_of(&message.body);
        if self.triggers.last_sent_ns.len() >= MAX_SHAPES {
            self.triggers.last_sent_ns.clear();
        }
        let last_ns = self
            .triggers
            .last_sent_ns
            .insert((from, shape), self.now_ns);
        let silence_ns = last_ns.map_or(TimeNs::MAX, |last_ns| self.now_ns - last_ns);
        for (index, hold) in &self.triggers.holds {
            let is_overtaking = hold.link.1 == to && (hold.link.0, hold.shape) != (from, shape);
            let is_rare = silence_ns >= hold.trigger.quiet_ns;
            if is_overtaking && is_rare && hold.trigger.selects_release(shape)
                || hold.messages.len() >= MAX_HELD_MESSAGES
            {
                let at_ns = self.now_ns + hold.trigger.reaction_ns;
                self.timers.schedule(at_ns, Timer::FaultEnd(*index));
            }
        }
        let matches = |it: &RareMessage| silence_ns >= it.quiet_ns && it.selects(shape, 0);
        let first = self
            .triggers
            .armed
            .extract_if(.., |_, it| matches(it))
            .next();
        if let Some((index, trigger)) = first {
            self.fire(index, trigger, (from, to), shape, message);
        }
        let mut holds = self.triggers.holds.values_mut();
        match holds.find(|hold| (hold.link, hold.shape) == ((from, to), shape)) {
            Some(hold) => hold.messages.push(message.clone()),
            None => self.transmit(from, to, message),
        }
    }

    fn fire(
        &mut self,
        index: usize,
        trigger: RareMessage,
        link: (usize, usize),
        shape: u64,
        message: &Message,
    ) {
        let fault = &self.plan.faults[index];
        let kind = BodyHeader::parse(&message.body).kind.unwrap_or_default();
        let selection = Selection::Sender(Some(TriggerMessage {
            id: message.id,
            kind: format!("{kind:.40}"),
        }));
        if !matches!(fault.action, FaultAction::Hold(_)) {
            self.nemesis
                .aimed
                .insert(index, fault.at_node(link.0, selection));
            return self.trigger_fault(index, self.now_ns + trigger.reaction_ns);
        }
        let mut aimed = fault.clone();
        (aimed.action, aimed.aim.selection) = (FaultAction::Hold(link), Some(selection));
        self.nemesis.aimed.insert(index, aimed);
        self.start_fault(index);
        if self.nemesis.active.contains(&index) {
            let messages = Vec::new();
            self.triggers.holds.insert(
                index,
                Hold {
                    link,
                    shape,
                    trigger,
                    messages,
                },
            );
        }
    }

    /// Sends the messages that a fault has held back.
    pub(super) fn release_hold(&mut self, index: usize) {
        if let Some(Hold { link, messages, .. }) = self.triggers.holds.remove(&index) {
            messages
                .iter()
                .for_each(|it| self.transmit(link.0, link.1, it));
        }
    }

    /// Records that a message from another node has reached `node`.
    pub(super) fn count_delivery(&mut self, node: usize) {
        if self.triggers.is_watching_deliveries {
            let receivers = &mut self.triggers.receivers;
            receivers.push_back(node);
            if receivers.len() > RECENT_DELIVERIES_PER_NODE * self.nodes.len() {
                receivers.pop_front();
            }
        }
    }

    /// Returns the node that received most of the latest messages. A leader hears from all its
    /// followers, even if they forward requests and therefore answer clients too.
    pub(super) fn busiest_node(&self) -> usize {
        let count = |node: &usize| {
            self.triggers
                .receivers
                .iter()
                .filter(|it| *it == node)
                .count()
        };
        self.triggers
            .receivers
            .iter()
            .copied()
            .max_by_key(count)
            .unwrap_or(0)
    }
}

impl RareMessage {
    /// Returns whether this trigger selects `shape`. Each `purpose` selects its own shapes.
    fn selects(&self, shape: u64, purpose: u32) -> bool {
        let hash = shape::mix(shape, &self.salt.wrapping_add(purpose).to_le_bytes());
        hash.is_multiple_of(self.one_in.max(1))
    }

    fn selects_release(&self, shape: u64) -> bool {
        self.selects(shape, 1)
    }
}
