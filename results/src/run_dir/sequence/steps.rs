//! Describes each message, late arrival and fault of a run as one step.

use std::collections::{BTreeMap, BTreeSet};

use checker::EventKind;
use checker::formatting::format_seconds;
use checker::history::Invocation;
use checker::report::Anomaly;
use workloads::Event;
use workloads::event::MessageNote;

use super::Focus;
use super::body::{MAX_CHARS, MAX_WITNESS_CHARS, shorten};
use super::describe::{
    LATE_NS, changes_data, describe_change, describe_fate, describe_op, is_late, join, op_label,
};
use super::exchanges::{Exchanges, Message, Moment};
use crate::document::SequenceRow;

/// A row before folding.
#[derive(Clone, Default)]
pub(super) struct Step {
    /// The position of its event.
    position: usize,
    pub(super) row: SequenceRow,
    /// The type of the message. Only steps with a type are folded.
    pub(super) kind: Option<String>,
    /// The parts of the outcome that distinguish the message from its repetitions.
    pub(super) fate: String,
    pub(super) response: String,
    /// The node whose state the step may change from outside, by an operation or a restart.
    pub(super) changed_node: Option<String>,
    /// Whether the step is the arrival of a message that something has overtaken.
    pub(super) is_arrival: bool,
    /// Whether it belongs to an operation of the final phase.
    pub(super) is_final: bool,
    /// The ID of the fault that begins or ends.
    pub(super) fault: Option<usize>,
    /// Whether a fault has changed the files of a node.
    pub(super) changes_data: bool,
}

/// Returns the steps of a run in order, up to the point at which its anomaly is certain.
pub(super) fn collect(events: &[Event], exchanges: &Exchanges<'_>, focus: &Focus) -> Vec<Step> {
    let end = find_end(events, &focus.anomaly);
    let describer = Describer::new(events, end, exchanges, focus);
    let mut steps = Vec::new();
    for message in exchanges.messages.values() {
        if describer.is_shown(message) {
            steps.push(describer.message_step(message));
            steps.extend(describer.arrival_steps(message));
        }
    }
    for (position, event) in events.iter().enumerate() {
        if let Some(step) = describer.event_step(event) {
            steps.push(Step { position, ..step });
        }
    }

    steps.retain(|step| step.position <= end);
    steps.sort_by_key(|step| step.position);
    steps
}

/// Returns the position of the last event that `anomaly` refers to. Without an operation, its
/// messages may be only the first of many, so the run is shown to its end.
fn find_end(events: &[Event], anomaly: &Anomaly) -> usize {
    let is_named = |event: &Event| match event {
        Event::Invoke(op) => anomaly.ops.contains(&op.index),
        Event::Complete(op) => anomaly.ops.contains(&op.invocation.index),
        Event::Message(message) => anomaly.messages.contains(&message.id),
        _ => false,
    };
    let end = events.iter().rposition(is_named);
    end.filter(|_| !anomaly.ops.is_empty())
        .unwrap_or(events.len())
}

struct Describer<'a> {
    exchanges: &'a Exchanges<'a>,
    anomaly: &'a Anomaly,
    is_about_element: bool,
    /// The indices of the operations that are shown.
    shown_ops: BTreeSet<u64>,
    /// The node of each of those operations, by the position at which it starts.
    op_nodes: BTreeMap<usize, &'a str>,
    /// The ID of each delivered message, by its recipient and the position of the delivery.
    deliveries: BTreeMap<(&'a str, usize), u64>,
    end_ns: u64,
}

impl<'a> Describer<'a> {
    fn new(
        events: &'a [Event],
        end: usize,
        exchanges: &'a Exchanges<'a>,
        focus: &'a Focus,
    ) -> Self {
        let anomaly = &focus.anomaly;
        let shown = select_ops(&events[..events.len().min(end + 1)], exchanges, anomaly);
        let mut deliveries = BTreeMap::new();
        for (&id, message) in &exchanges.messages {
            for Moment { position, event } in &message.deliveries {
                deliveries.insert((&*event.dest, *position), id);
            }
        }

        let mut op_nodes = BTreeMap::new();
        for &position in shown.values() {
            if let Event::Invoke(op) = &events[position] {
                op_nodes.insert(position, op.node.as_str());
            }
        }

        Self {
            exchanges,
            anomaly,
            is_about_element: focus
                .subject
                .as_ref()
                .is_some_and(|subject| !subject.is_key),
            op_nodes,
            shown_ops: shown.into_keys().collect(),
            deliveries,
            end_ns: events.last().map_or(0, Event::time_ns),
        }
    }

    fn message(&self, id: Option<u64>) -> Option<&'a Message<'a>> {
        self.exchanges.messages.get(&id?)
    }

    /// Returns whether `message` gets a row of its own.
    fn is_shown(&self, message: &Message<'_>) -> bool {
        if let Some(request) = self.message(message.request) {
            let is_relevant = self.is_shown(request) || self.is_witness(message);
            return is_relevant && self.inline_response(request).is_none();
        }
        if let Some(op) = message.op {
            return self.shown_ops.contains(&op.index);
        }
        if self.is_witness(message) || message.drop.is_some_and(has_failed) {
            return true;
        }

        let send = message.send.event;
        let is_connection = message.body.is_traffic && message.body.kind == "connection";
        let is_setup = !send.is_internal && message.response.is_some();
        !is_connection && !is_setup && !self.is_in_flight(message)
    }

    /// Returns whether the run has ended too soon for `message` to arrive.
    fn is_in_flight(&self, message: &Message<'_>) -> bool {
        message.deliveries.is_empty() && self.end_ns - message.send.event.time_ns < LATE_NS
    }

    fn describe_fate(&self, message: &Message<'_>) -> String {
        if self.is_in_flight(message) && message.drop.is_none() {
            return String::new();
        }
        describe_fate(message)
    }

    fn is_witness(&self, message: &Message<'_>) -> bool {
        let is_named = |id: u64| self.anomaly.messages.contains(&id);
        let op = self.message(message.request).unwrap_or(message).op;
        is_named(message.send.event.id)
            || message.response.is_some_and(is_named)
            || op.is_some_and(|op| self.anomaly.ops.contains(&op.index))
    }

    /// Returns the room for a message. Any part of a witness may be the mistake, unless that is
    /// one element of a set.
    fn max_chars(&self, message: &Message<'_>) -> usize {
        if self.is_witness(message) && !self.is_about_element {
            MAX_WITNESS_CHARS
        } else {
            MAX_CHARS
        }
    }

    /// Returns whether a node sent `message` right after it had received a witness.
    fn follows_witness(&self, message: &Message<'_>) -> bool {
        let send = message.send;
        let node = &*send.event.src;
        let earlier = self.deliveries.range((node, 0)..(node, send.position));
        let cause = self.message(earlier.map(|(_, id)| *id).next_back());
        cause.is_some_and(|cause| {
            let mut arrivals = cause.deliveries.iter();
            self.is_witness(cause) && arrivals.all(|arrival| !is_late(*arrival, send))
        })
    }

    /// Returns the response to `request` if it shares its row, because it depends on nothing else.
    fn inline_response(&self, request: &Message<'_>) -> Option<&'a Message<'a>> {
        let response = self.message(request.response)?;
        let arrival = request.deliveries.first()?;
        let responder = &*arrival.event.dest;
        let next_delivery = self.deliveries.range((responder, arrival.position + 1)..);
        let has_heard_more = next_delivery
            .take_while(|(key, _)| **key < (responder, response.send.position))
            .any(|(_, id)| *id != request.send.event.id);

        let is_immediate = !has_heard_more && !is_late(*arrival, response.send);
        let is_in_order = |message: &Message<'_>| {
            let mut deliveries = message.deliveries.iter();
            !deliveries.any(|delivery| self.is_out_of_order(message, *delivery))
        };
        (is_immediate && is_in_order(request) && is_in_order(response)).then_some(response)
    }

    /// Returns whether the row of `message` would misplace this delivery: another message on its
    /// link has overtaken it, or an operation on its recipient, or on any node during a long delay.
    fn is_out_of_order(&self, message: &Message<'_>, delivery: Moment<'_>) -> bool {
        let send = message.send;
        if delivery.position <= send.position {
            return false;
        }
        let dest = &*delivery.event.dest;
        let mut started_ops = self.op_nodes.range(send.position..delivery.position);
        let is_racing = |node: &str| node == dest && message.op.is_none();
        if started_ops.any(|(_, node)| is_late(send, delivery) || is_racing(node)) {
            return true;
        }

        self.overtaker(message, delivery)
            .is_some_and(|other| other.send.event.src == send.event.src)
    }

    /// Returns a different message that was sent after `message`, and arrived just before it.
    fn overtaker(&self, message: &Message<'_>, delivery: Moment<'_>) -> Option<&'a Message<'a>> {
        let dest = &*delivery.event.dest;
        let start = message.send.position.min(delivery.position);
        let between = (dest, start)..(dest, delivery.position);
        let (_, id) = self.deliveries.range(between).next_back()?;
        self.message(Some(*id)).filter(|other| {
            other.send.position > message.send.position
                && !other.body.has_same_content(&message.body)
        })
    }

    fn message_step(&self, message: &Message<'_>) -> Step {
        let end = find_break(message);
        let mut step = self.plain_step(message, end.unwrap_or(message.send));
        if end.is_some() {
            step.row.text = "established connection".to_owned();
        }

        let mut response = String::new();
        if let Some(inline) = self.inline_response(message) {
            response = inline
                .body
                .text_as_response(&message.body, self.max_chars(inline));
            let fate = self.describe_fate(inline);
            if !fate.is_empty() {
                response += &format!(" (response {fate})");
            }
        } else if let Some(op) = message.op
            && message.response.is_none()
        {
            response = self.describe_completion(op);
        }

        step.fate = self.describe_fate(message);
        let mut fate = step.fate.clone();
        if let [delivery] = message.deliveries[..] {
            let arrival = format_seconds(delivery.event.time_ns);
            if is_late(message.send, delivery) {
                fate = format!("{fate} until {arrival}");
            } else if self.overtaker(message, delivery).is_some()
                && !self.is_out_of_order(message, delivery)
            {
                fate = join(&[&fate, &format!("arrives at {arrival}")]);
            }
        }

        step.row.outcome = join(&[&fate, &response]);
        step.row.is_lost = message.deliveries.is_empty() && message.drop.is_some();
        // This may be the only attempt to pass on a lost update, so other drops must not hide it.
        if step.row.is_lost && self.follows_witness(message) {
            step.kind = step.kind.map(|kind| format!("{kind} after a witness"));
        }
        step.changed_node = message
            .op
            .filter(|op| !op.is_final)
            .map(|op| op.node.clone());
        Step { response, ..step }
    }

    fn arrival_steps(&self, message: &Message<'_>) -> Vec<Step> {
        let mut steps = Vec::new();
        for (index, &delivery) in message.deliveries.iter().enumerate() {
            if self.is_out_of_order(message, delivery) {
                let mut step = self.plain_step(message, delivery);
                let fate = if index == 0 {
                    "arrives"
                } else {
                    "arrives again"
                };
                step.fate = fate.to_owned();
                step.is_arrival = true;
                // An old value does harm where a recent one would not.
                step.kind = step.kind.map(|_| step.row.text.clone());
                step.row.outcome = fate.to_owned();
                steps.push(step);
            }
        }
        steps
    }

    /// Returns a step for `message` at `moment`, without an outcome.
    fn plain_step(&self, message: &Message<'_>, moment: Moment<'_>) -> Step {
        let [src, dest] = message.parties().map(shorten);
        let op = self.message(message.request).unwrap_or(message).op;
        let row = SequenceRow {
            time: moment.event.time_ns,
            op: op.map(op_label).unwrap_or_default(),
            src,
            dests: vec![dest],
            text: message.body.text(self.max_chars(message)),
            message: Some(message.send.event.id),
            is_witness: self.is_witness(message),
            ..SequenceRow::default()
        };

        // The programs on sockets have roles, and their requests differ in more than a counter. So
        // only the equal ones on one link are folded.
        let kind = if message.body.is_traffic {
            format!("{} {}", row.route(), row.text)
        } else {
            message.body.kind.clone()
        };
        // The final requests are the same in every run, so they explain less than the others.
        let may_fold = op.is_none_or(|op| op.is_final) && !row.is_witness;
        Step {
            position: moment.position,
            kind: may_fold.then_some(kind),
            is_final: op.is_some_and(|op| op.is_final),
            row,
            ..Step::default()
        }
    }

    /// Returns the step for a fault, an event of a process, or an operation without a message.
    fn event_step(&self, event: &Event) -> Option<Step> {
        let mut step = Step::default();
        step.row.time = event.time_ns();
        match event {
            Event::Fault(fault) => {
                step.row.text = shorten(&event.to_string());
                step.fault = Some(fault.id);
            }
            Event::Node(node) => {
                step.row.text = shorten(&format!("{}: {}", node.node, describe_change(node)?));
                step.changed_node = Some(node.node.to_string());
                step.changes_data = changes_data(node);
            }
            Event::Invoke(op)
                if self.shown_ops.contains(&op.index) && self.message(op.message).is_none() =>
            {
                step.row.op = op_label(op);
                step.row.src = "client".to_owned();
                step.row.dests = vec![op.node.clone()];
                step.row.text = shorten(&describe_op(op));
                step.row.outcome = self.describe_completion(op);
                let completion = self.exchanges.completions.get(&op.index);
                step.row.is_lost = completion.is_some_and(|end| end.kind == EventKind::Fail);
                step.row.is_witness = self.anomaly.ops.contains(&op.index);
                step.changed_node = Some(op.node.clone());
                step.is_final = op.is_final;
            }
            _ => return None,
        }
        Some(step)
    }

    fn describe_completion(&self, op: &Invocation) -> String {
        let Some(completion) = self.exchanges.completions.get(&op.index) else {
            return "no response".to_owned();
        };
        match &completion.error {
            Some(error) if completion.message.is_none() => format!("no response ({})", error.name),
            Some(error) => shorten(error.name.as_ref()),
            // The response was not kept, and its value may not have been read.
            None if completion.message.is_some() && completion.value.is_null() => "ok".to_owned(),
            None => shorten(&format!("ok {}", completion.value)),
        }
    }
}

/// Returns the position of each operation that is shown, by its index. A final read is repeated
/// until the nodes agree, so only its last attempt counts, and only if it is on a key of `anomaly`.
fn select_ops(
    events: &[Event],
    exchanges: &Exchanges<'_>,
    anomaly: &Anomaly,
) -> BTreeMap<u64, usize> {
    let mut ops = Vec::new();
    for (position, event) in events.iter().enumerate() {
        if let Event::Invoke(op) = event {
            ops.push((op, position));
        }
    }
    let is_witness = |op: &Invocation| anomaly.ops.contains(&op.index);
    let witnesses = Vec::from_iter(ops.iter().map(|(op, _)| *op).filter(|op| is_witness(op)));
    let keys = Vec::from_iter(witnesses.iter().filter_map(|op| op.key.as_ref()));

    let mut shown = BTreeMap::new();
    let mut later_requests = BTreeSet::new();
    let mut later_results = BTreeSet::new();
    for (op, position) in ops.into_iter().rev() {
        let is_other_key = |key| !keys.is_empty() && !keys.contains(&key);
        let mut is_relevant = !op.is_final;
        if op.is_final && !op.key.as_ref().is_some_and(is_other_key) {
            let completion = exchanges.completions.get(&op.index);
            let result = completion.map(|completion| completion.value.to_string());
            let key = op.key.as_ref().map(ToString::to_string);
            is_relevant = later_requests.insert((&op.node, describe_op(op)));
            is_relevant &= later_results.insert((&op.node, &op.f, key, result));
        }
        if is_relevant || is_witness(op) {
            shown.insert(op.index, position);
        }
    }
    shown
}

/// Returns whether a drop is more than the orderly end of a connection.
fn has_failed(drop: Moment<'_>) -> bool {
    drop.event.note.as_ref().is_none_or(MessageNote::is_drop)
}

/// Returns the end of a connection that has carried data before it failed.
fn find_break<'a>(message: &Message<'a>) -> Option<Moment<'a>> {
    message.drop.filter(|drop| match drop.event.note {
        Some(MessageNote::Closed { bytes, .. }) => bytes != [0, 0],
        _ => false,
    })
}
