//! Faults that react to the messages between nodes, without knowledge of their protocol.
//!
//! - `shape`: tells the steps of a protocol apart.

mod shape;

use std::collections::{BTreeMap, VecDeque};

use protocol::BodyHeader;
use workloads::fault::{FaultAction, Selection, TriggerMessage};

use super::{Nemesis, NemesisAction, record_trigger, schedule_start};
use crate::engine::context::Context;
use crate::engine::ids::FaultId;
use crate::engine::recorder::Message;
use crate::engine::{TimeNs, Timer};
use crate::plan::{Plan, RareMessage, Trigger};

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

    /// Returns the actions that send the messages that a fault has held back.
    pub(super) fn release_hold(
        &mut self,
        id: FaultId,
    ) -> impl Iterator<Item = NemesisAction> + use<> {
        self.holds.remove(&id).into_iter().flat_map(|hold| {
            let messages = hold.messages.into_iter();
            messages.map(move |message| NemesisAction::Transmit(hold.link, message))
        })
    }

    /// Returns the node that received most of the latest messages. A leader hears from all its
    /// followers, even if they forward requests and therefore answer clients too.
    pub(super) fn busiest_node(&self) -> usize {
        let count = |node: &usize| self.receivers.iter().filter(|it| *it == node).count();
        let receivers = self.receivers.iter().copied();
        receivers.max_by_key(count).unwrap_or(0)
    }
}

impl Nemesis<'_> {
    /// Lets a fault wait for a rare message from now on.
    pub(in crate::engine) fn arm_trigger(&mut self, cx: &mut Context<'_>, id: FaultId) {
        if let Trigger::Message(trigger) = self.fault(id).trigger {
            self.triggers.armed.insert(id, trigger);
            cx.schedule_in(trigger.timeout_ns, Timer::TriggerTimeout(id));
        }
    }

    /// Starts a fault whose message never came, unless it needs one to act on.
    pub(in crate::engine) fn on_trigger_timeout(
        &mut self,
        cx: &mut Context<'_>,
        id: FaultId,
    ) -> Vec<NemesisAction> {
        let is_hold = matches!(self.fault(id).action, FaultAction::Hold(_));
        record_trigger(cx, id);
        match self.triggers.armed.remove(&id) {
            Some(_) if !is_hold => self.start(cx, id),
            _ => Vec::new(),
        }
    }

    /// Triggers the faults that waited for a message like this one. Returns whether a fault holds
    /// it back. Takes time linear in the size of the message, if any fault waits for one.
    pub(in crate::engine) fn intercept(
        &mut self,
        cx: &mut Context<'_>,
        (from, to): (usize, usize),
        message: &Message,
    ) -> bool {
        let triggers = &mut self.triggers;
        if !triggers.is_watching_shapes || from == to {
            return false;
        }
        let shape = shape::shape_of(&message.body);
        if triggers.last_sent_ns.len() >= MAX_SHAPES {
            triggers.last_sent_ns.clear();
        }
        let last_ns = triggers.last_sent_ns.insert((from, shape), cx.now_ns);
        let silence_ns = last_ns.map_or(TimeNs::MAX, |last_ns| cx.now_ns - last_ns);
        for (id, hold) in &triggers.holds {
            let is_overtaking = hold.link.1 == to && (hold.link.0, hold.shape) != (from, shape);
            let is_rare = silence_ns >= hold.trigger.quiet_ns;
            if is_overtaking && is_rare && hold.trigger.selects_release(shape)
                || hold.messages.len() >= MAX_HELD_MESSAGES
            {
                cx.schedule_in(hold.trigger.reaction_ns, Timer::FaultEnd(*id));
            }
        }
        let matches = |it: &RareMessage| silence_ns >= it.quiet_ns && it.selects(shape, 0);
        let first = triggers.armed.extract_if(.., |_, it| matches(it)).next();
        if let Some((id, trigger)) = first {
            let (link, messages) = ((from, to), Vec::new());
            self.fire(
                cx,
                id,
                Hold {
                    link,
                    shape,
                    trigger,
                    messages,
                },
                message,
            );
        }
        let mut holds = self.triggers.holds.values_mut();
        let hold = holds.find(|hold| (hold.link, hold.shape) == ((from, to), shape));
        hold.map(|hold| hold.messages.push(message.clone()))
            .is_some()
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
            self.aimed.insert(id, fault.at_node(hold.link.0, selection));
            return schedule_start(cx, id, hold.trigger.reaction_ns);
        }
        let mut aimed = fault.clone();
        (aimed.action, aimed.aim.selection) = (FaultAction::Hold(hold.link), Some(selection));
        self.aimed.insert(id, aimed);
        let actions = self.start(cx, id);
        debug_assert!(actions.is_empty(), "a hold needs no help from the engine");
        if self.active.contains(&id) {
            self.triggers.holds.insert(id, hold);
        }
    }

    /// Records that a message from another node has reached `node`.
    pub(in crate::engine) fn on_delivery(&mut self, node: usize) {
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

    fn selects_release(&self, shape: u64) -> bool {
        self.selects(shape, 1)
    }
}
