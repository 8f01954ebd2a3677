//! Faults that react to the messages between nodes, without knowledge of their protocol.
//!
//! - `events`: does the same for file operations and connections.
//! - `shape`: tells the steps of a protocol apart.

mod events;
mod shape;

use std::collections::{BTreeMap, VecDeque};

use protocol::BodyHeader;
use workloads::fault::{FaultAction, Selection, TriggerMessage};

use super::{Nemesis, NemesisAction, record_trigger, schedule_start};
use crate::context::Context;
use crate::ids::FaultId;
use crate::plan::{Plan, RareMessage, Trigger};
use crate::recorder::Message;
use crate::router::streams::Route;
use crate::{TimeNs, Timer};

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
    /// The faults that wait for a message.
    armed: BTreeMap<FaultId, RareMessage>,
    /// The active faults that hold messages back.
    holds: BTreeMap<FaultId, Hold>,
    /// The receivers of the latest messages.
    receivers: VecDeque<usize>,
}

/// The messages of one shape that are held back on one link.
struct Hold {
    route: Route,
    shape: u64,
    trigger: RareMessage,
    messages: Vec<Message>,
}

impl Hold {
    /// Returns whether the hold ends on a message whose sender has not used its shape for
    /// `silence_ns`.
    fn ends_on(&self, route: Route, shape: u64, silence_ns: TimeNs) -> bool {
        if self.messages.len() >= MAX_HELD_MESSAGES {
            return true;
        }
        let is_overtaking = self.route.to == route.to && !self.applies_to(route, shape);
        let is_rare = silence_ns >= self.trigger.quiet_ns;
        is_overtaking && is_rare && self.trigger.selects_release(shape)
    }

    /// Returns whether messages with this route and shape are held back.
    fn applies_to(&self, route: Route, shape: u64) -> bool {
        self.route == route && self.shape == shape
    }
}

impl Triggers {
    pub(super) fn new(plan: &Plan) -> Self {
        Self {
            is_watching_shapes: plan
                .faults
                .iter()
                .any(|fault| matches!(fault.trigger, Trigger::Message(_))),
            is_watching_deliveries: plan.faults.iter().any(|fault| fault.aim.is_at_leader),
            ..Self::default()
        }
    }

    /// Gives up the faults that still wait for a message.
    pub(super) fn disarm(&mut self) {
        self.armed.clear();
    }

    /// Records that `node` sends a shape. Returns the time since it last did, or `TimeNs::MAX`.
    fn record_shape(&mut self, node: usize, shape: u64, now_ns: TimeNs) -> TimeNs {
        if self.last_sent_ns.len() >= MAX_SHAPES {
            self.last_sent_ns.clear();
        }
        let last_ns = self.last_sent_ns.insert((node, shape), now_ns);
        last_ns.map_or(TimeNs::MAX, |last_ns| now_ns - last_ns)
    }

    /// Returns the actions that send the messages that a fault has held back.
    pub(super) fn release_hold(&mut self, id: FaultId) -> Vec<NemesisAction> {
        let Some(hold) = self.holds.remove(&id) else {
            return Vec::new();
        };
        hold.messages
            .into_iter()
            .map(|message| NemesisAction::Transmit(hold.route, message))
            .collect()
    }

    /// Returns the node that received most of the latest messages. A leader hears from all its
    /// followers, even if they forward requests and therefore answer clients too.
    pub(super) fn busiest_node(&self) -> usize {
        self.receivers
            .iter()
            .copied()
            .max_by_key(|&node| self.deliveries_to(node))
            .unwrap_or(0)
    }

    /// Counts the latest messages that `node` has received.
    fn deliveries_to(&self, node: usize) -> usize {
        self.receivers
            .iter()
            .filter(|&&receiver| receiver == node)
            .count()
    }
}

impl Nemesis<'_> {
    /// Lets a fault wait for a rare message from now on.
    pub(crate) fn arm_trigger(&mut self, cx: &mut Context<'_>, id: FaultId) {
        if let Trigger::Message(trigger) = self.fault(id).trigger {
            self.triggers.armed.insert(id, trigger);
            cx.schedule_in(trigger.timeout_ns, Timer::TriggerTimeout(id));
        }
    }

    /// Starts a fault whose message never came, unless it needs one to act on.
    pub(crate) fn on_trigger_timeout(
        &mut self,
        cx: &mut Context<'_>,
        id: FaultId,
    ) -> Vec<NemesisAction> {
        let is_hold = matches!(self.fault(id).action, FaultAction::Hold(_));
        record_trigger(cx, id);
        let was_armed = self.triggers.armed.remove(&id).is_some();
        if was_armed && !is_hold {
            self.start(cx, id)
        } else {
            Vec::new()
        }
    }

    /// Triggers the faults that waited for a message like this one. Returns whether a fault holds
    /// it back. Takes time linear in the size of the message, if any fault waits for one.
    pub(crate) fn intercept(
        &mut self,
        cx: &mut Context<'_>,
        route: Route,
        message: &Message,
    ) -> bool {
        let triggers = &mut self.triggers;
        if !triggers.is_watching_shapes || route.is_local() {
            return false;
        }
        let shape = shape::shape_of(&message.body);
        let silence_ns = triggers.record_shape(route.from, shape, cx.now_ns);

        for (&id, hold) in &triggers.holds {
            if hold.ends_on(route, shape, silence_ns) {
                cx.schedule_in(hold.trigger.reaction_ns, Timer::FaultEnd(id));
            }
        }

        let first_match = triggers
            .armed
            .iter()
            .find(|(_, trigger)| silence_ns >= trigger.quiet_ns && trigger.selects_start(shape));
        if let Some((&id, &trigger)) = first_match {
            triggers.armed.remove(&id);
            let hold = Hold {
                route,
                shape,
                trigger,
                messages: Vec::new(),
            };
            self.fire(cx, id, hold, message);
        }

        for hold in self.triggers.holds.values_mut() {
            if hold.applies_to(route, shape) {
                hold.messages.push(message.clone());
                return true;
            }
        }
        false
    }

    /// Aims a fault at the sender of `message`, or makes it hold back what `hold` describes.
    fn fire(&mut self, cx: &mut Context<'_>, id: FaultId, hold: Hold, message: &Message) {
        let fault = &self.plan.faults[id.0];
        let kind = BodyHeader::parse(&message.body).kind.unwrap_or_default();
        let selection = Selection::Sender(Some(TriggerMessage {
            id: message.id,
            kind: format!("{kind:.40}"),
        }));
        if !matches!(fault.action, FaultAction::Hold(_)) {
            self.aimed
                .insert(id, fault.at_node(hold.route.from, selection));
            schedule_start(cx, id, hold.trigger.reaction_ns);
            return;
        }

        let mut aimed_fault = fault.clone();
        aimed_fault.action = FaultAction::Hold((hold.route.from, hold.route.to));
        aimed_fault.aim.selection = Some(selection);
        self.aimed.insert(id, aimed_fault);

        let actions = self.start(cx, id);
        debug_assert!(actions.is_empty(), "a hold needs no help from the engine");
        if self.active.contains(&id) {
            self.triggers.holds.insert(id, hold);
        }
    }

    /// Records that a message from another node has reached `node`.
    pub(crate) fn on_delivery(&mut self, node: usize) {
        if self.triggers.is_watching_deliveries {
            let receivers = &mut self.triggers.receivers;
            receivers.push_back(node);
            if receivers.len() > RECENT_DELIVERIES_PER_NODE * self.plan.layout.processes.len() {
                receivers.pop_front();
            }
        }
    }
}

impl RareMessage {
    /// Returns whether this trigger selects `shape`. Each `purpose` selects its own shapes.
    fn selects(&self, shape: u64, purpose: u32) -> bool {
        let hash = shape::mix(shape, &self.salt.wrapping_add(purpose).to_le_bytes());
        hash.is_multiple_of(self.one_in.max(1))
    }

    /// Returns whether a rare message of this shape starts the fault.
    fn selects_start(&self, shape: u64) -> bool {
        self.selects(shape, 0)
    }

    /// Returns whether a rare message of this shape ends a hold.
    fn selects_release(&self, shape: u64) -> bool {
        self.selects(shape, 1)
    }
}
