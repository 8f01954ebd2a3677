//! Clients: each stays with one node, has one outstanding request, and gives up after a while.

use std::collections::BTreeSet;
use std::sync::Arc;

use checker::run::{Invocation, OpError};
use protocol::{Reply, Request};
use serde_json::Value;
use workloads::event::MessageStep;
use workloads::problem::Problem;
use workloads::random::Stream;
use workloads::{Answer, ClientView, Event, Generator, Op};

use super::lines::quote;
use super::phases::Phase;
use super::recorder::{Details, Message};
use super::{Core, MS, TimeNs, Timer};
use crate::plan::Plan;

/// One client.
pub(super) struct Client {
    pub(super) id: Arc<str>,
    node: usize,
    next_msg_id: u64,
    waiting: Option<Waiting>,
    /// The release of the lease that it holds; it does nothing else meanwhile.
    expiry: Option<Op>,
    /// Requests that were given up and may still be answered.
    given_up: BTreeSet<u64>,
    next_turn_ns: TimeNs,
    timeout_armed: bool,
    /// How many operations of the main phase were drawn for it.
    drawn: u64,
    pace: Stream,
    ops: Stream,
}

struct Waiting {
    msg_id: u64,
    /// The last answer that said to wait.
    not_yet: Option<u64>,
    deadline_ns: TimeNs,
    op: Op,
    invocation: Invocation,
}

impl Client {
    fn is_idle(&self) -> bool {
        self.waiting.is_none() && self.expiry.is_none()
    }

    /// Whether a request of it to this node is open.
    pub(super) fn waits_for(&self, node: usize) -> bool {
        self.node == node && self.waiting.is_some()
    }
}

/// Pause before a client asks again for an operation that was not done yet.
const AGAIN_PAUSE_NS: TimeNs = 10 * MS;
/// Number of timeouts within which such an operation must be done.
const MAX_TIMEOUTS: u64 = 10;

/// A client whose node is away tries again after this time, so that it does not spin.
const DOWN_PAUSE_NS: TimeNs = 50 * MS;

/// All clients of a plan.
pub(super) fn all(plan: &Plan, generator: &dyn Generator) -> Vec<Client> {
    let client = |slot: usize| Client {
        id: generator.client_name(slot).into(),
        node: slot % plan.node_ids.len(),
        next_msg_id: 1,
        waiting: None,
        expiry: None,
        given_up: BTreeSet::new(),
        next_turn_ns: 0,
        timeout_armed: false,
        drawn: 0,
        pace: plan.seed.stream(&format!("process/{slot}/pace")),
        ops: plan.seed.stream(&format!("process/{slot}/ops")),
    };
    (0..plan.options.client_count()).map(client).collect()
}

impl Core<'_> {
    /// Lets clients begin: each at a random moment of its first gap.
    pub(super) fn start_clients(&mut self) {
        if self.plan.options.rate == 0.0 {
            return;
        }
        for slot in 0..self.clients.len() {
            let gap_ns = self.draw_gap_ns(slot) / 2;
            self.clients[slot].next_turn_ns = self.now_ns + gap_ns;
            self.timers.at(self.now_ns + gap_ns, Timer::Client(slot));
        }
    }

    /// The time between two operations of a client: uniform between 0 and twice the mean.
    fn draw_gap_ns(&mut self, slot: usize) -> TimeNs {
        let mean_ns = self.clients.len() as f64 / self.plan.options.rate * 1e9;
        (self.clients[slot].pace.unit() * 2.0 * mean_ns) as TimeNs
    }

    /// A client's turn in the main phase.
    pub(super) fn client_turn(&mut self, slot: usize) {
        if !matches!(self.phase, Phase::Main { .. }) || !self.clients[slot].is_idle() {
            return;
        }
        let process = self.client_view(slot);
        let gap_ns = self.draw_gap_ns(slot);
        let client = &mut self.clients[slot];
        // A client that was late does not catch up: that would be a burst.
        client.next_turn_ns = client.next_turn_ns.max(self.now_ns.saturating_sub(gap_ns)) + gap_ns;
        let op = self.generator.next(process, &mut client.ops);
        match op.filter(|_| self.is_issued(slot)) {
            Some(op) => self.invoke(slot, op, false),
            None => self.next_turn(slot),
        }
    }

    /// Counts an operation that was drawn; false when the plan leaves it out. It lets the turn
    /// pass, and so moves nothing else.
    fn is_issued(&mut self, slot: usize) -> bool {
        let number = self.clients[slot].drawn;
        self.clients[slot].drawn += 1;
        !self.plan.left_out.contains(slot, number)
    }

    fn client_view(&self, slot: usize) -> ClientView {
        let nodes_talk = self.recorder.between_nodes > 0;
        ClientView {
            slot,
            node: self.clients[slot].node,
            nodes_talk,
        }
    }

    /// The next operation of a client in the final phase. A node that is gone is asked once.
    pub(super) fn final_read(&mut self, pass: u32, round: u32, slot: usize) -> Option<Op> {
        if pass > 0 && self.nodes[self.clients[slot].node].is_gone() {
            return None;
        }
        let process = self.client_view(slot);
        self.generator.final_read(pass, round, process)
    }

    fn next_turn(&mut self, slot: usize) {
        let is_gone = self.nodes[self.clients[slot].node].is_gone();
        if matches!(self.phase, Phase::Main { .. })
            && !is_gone
            && self.clients[slot].expiry.is_none()
        {
            let at_ns = self.clients[slot].next_turn_ns.max(self.now_ns);
            self.timers.at(at_ns, Timer::Client(slot));
        }
    }

    /// Gives an operation its place in the history.
    fn invocation(&mut self, slot: usize, op: &Op, is_final: bool) -> Invocation {
        self.recorder.ops += 1;
        let (index, process) = self.recorder.history.invoke(slot);
        let node = self.clients[slot].node;
        Invocation {
            index,
            time_ns: self.now_ns,
            process,
            f: op.f.to_owned(),
            key: op.key.clone(),
            value: op.value.clone(),
            node: self.nodes[node].id.to_string(),
            message: None,
            is_final,
        }
    }

    /// A client begins an operation.
    pub(super) fn invoke(&mut self, slot: usize, op: Op, is_final: bool) {
        let mut invocation = self.invocation(slot, &op, is_final);
        let node = self.clients[slot].node;
        if let Some(why) = self.nodes[node].unreachable_because() {
            self.emit(Event::Invoke(Box::new(invocation.clone())));
            self.refuse(slot, &op, invocation, why);
            return;
        }
        let (src, dest) = (Arc::clone(&self.clients[slot].id), self.node_id(node));
        let msg_id = self.clients[slot].next_msg_id;
        self.clients[slot].next_msg_id += 1;
        let message =
            self.recorder
                .message(&src, &dest, Arc::from(op.request.to_raw(msg_id)), false);
        invocation.message = Some(message.id);
        self.emit(Event::Invoke(Box::new(invocation.clone())));
        let deadline_ns = self.now_ns + self.plan.options.timeout * MS;
        self.clients[slot].waiting = Some(Waiting {
            msg_id,
            not_yet: None,
            deadline_ns,
            op,
            invocation,
        });
        self.arm_timeout(slot, deadline_ns);
        self.record_message(MessageStep::Send, &message, None);
        self.deliver_to_node(node, &message);
    }

    /// The node is not there: the request is never sent, so it certainly has no effect.
    fn refuse(&mut self, slot: usize, op: &Op, invocation: Invocation, why: &str) {
        let error = OpError {
            code: None,
            name: "node-down".to_owned(),
            text: why.to_owned(),
        };
        let process = self.client_view(slot);
        self.generator.failed(process, op, &error);
        self.complete(slot, invocation, Answer::Fail(error), None);
        let client = &mut self.clients[slot];
        client.next_turn_ns = client.next_turn_ns.max(self.now_ns + DOWN_PAUSE_NS);
        self.next_turn(slot);
    }

    fn arm_timeout(&mut self, slot: usize, deadline_ns: TimeNs) {
        if !std::mem::replace(&mut self.clients[slot].timeout_armed, true) {
            self.timers.at(deadline_ns, Timer::Timeout(slot));
        }
    }

    /// One timer serves all requests of a client: it is set again when it comes too early.
    pub(super) fn client_timeout(&mut self, slot: usize) {
        self.clients[slot].timeout_armed = false;
        let Some(deadline_ns) = self.clients[slot].waiting.as_ref().map(|w| w.deadline_ns) else {
            return;
        };
        if deadline_ns > self.now_ns {
            self.arm_timeout(slot, deadline_ns);
            return;
        }
        let mut text = format!("no answer within {} ms", self.plan.options.timeout);
        if let Some(cause) = self.missing_newline(self.clients[slot].node) {
            text = format!("{cause}, so {text}");
        }
        self.give_up(slot, "timeout", &text);
    }

    /// Ends the open operation of a client without an answer.
    fn give_up(&mut self, slot: usize, name: &str, text: &str) {
        let Some(waiting) = self.clients[slot].waiting.take() else {
            return;
        };
        self.clients[slot].given_up.insert(waiting.msg_id);
        let error = OpError {
            code: None,
            name: name.to_owned(),
            text: text.to_owned(),
        };
        let process = self.client_view(slot);
        self.generator.failed(process, &waiting.op, &error);
        let answer = match waiting.op.is_read_only {
            true => Answer::Fail(error),
            false => Answer::Info(error),
        };
        self.complete(slot, waiting.invocation, answer, waiting.not_yet);
        self.next_turn(slot);
    }

    /// Ends all open operations at a node that can no longer answer.
    pub(super) fn fail_requests_to(&mut self, node: usize, why: &str) {
        for slot in 0..self.clients.len() {
            if self.clients[slot].node == node {
                self.give_up(slot, "node-lost", why);
            }
        }
    }

    /// Ends all open operations because the run ends.
    pub(super) fn give_up_everything(&mut self, why: &str) {
        for slot in 0..self.clients.len() {
            self.give_up(slot, "interrupted", why);
        }
    }

    /// A message that answers a request of a client.
    pub(super) fn client_reply(
        &mut self,
        slot: usize,
        from: usize,
        message: &Message,
        msg_id: u64,
    ) {
        let client = &mut self.clients[slot];
        match client.waiting.take_if(|w| w.msg_id == msg_id) {
            Some(waiting) => self.answered(slot, from, message, waiting),
            None => self.unexpected_reply(slot, from, message, msg_id),
        }
    }

    fn answered(&mut self, slot: usize, from: usize, message: &Message, waiting: Waiting) {
        let process = self.client_view(slot);
        let reply = serde_json::from_str(message.body.get()).map(Reply::new);
        if let Ok(reply) = &reply
            && let Some(request) = self.generator.ask_again(process, reply)
        {
            self.wait_longer(slot, waiting, request, message.id);
            return;
        }
        let Waiting { op, invocation, .. } = waiting;
        let answer = match reply {
            Ok(reply) => {
                let answer = self.generator.answer(process, &op, &reply);
                let about = (message, &op, invocation.index);
                self.note_spellings(from, about, reply.spellings());
                answer
            }
            // Well-formed, but no text or not of this world: half a character, a thousand levels.
            Err(error) => Answer::Malformed(format!("a body that can be read ({error})")),
        };
        if let Answer::Malformed(expected) = &answer {
            self.malformed_reply(from, message, &op, &invocation, expected);
            let error = Answer::malformed(expected);
            self.generator.failed(process, &op, &error);
        }
        let answer = self
            .hold_lease(slot, invocation.time_ns)
            .map_or_else(Answer::Fail, |()| answer);
        self.complete(slot, invocation, answer, Some(message.id));
        self.next_turn(slot);
    }

    /// A lease counts from its request, so one that is granted too late was never held.
    fn hold_lease(&mut self, slot: usize, asked_ns: TimeNs) -> Result<(), OpError> {
        let Some((release, lease_ns)) = self.generator.expiry(self.client_view(slot)) else {
            return Ok(());
        };
        if asked_ns + lease_ns <= self.now_ns {
            let text = "the lease was over when its answer came".to_owned();
            return Err(OpError {
                code: None,
                name: "expired".to_owned(),
                text,
            });
        }
        self.clients[slot].expiry = Some(release);
        self.timers.at(asked_ns + lease_ns, Timer::Expiry(slot));
        Ok(())
    }

    /// Records a release for which no message is sent.
    pub(super) fn lease_expires(&mut self, slot: usize) {
        if let Some(release) = self.clients[slot].expiry.take() {
            let invocation = self.invocation(slot, &release, false);
            self.emit(Event::Invoke(Box::new(invocation.clone())));
            self.complete(slot, invocation, Answer::Ok(release.value), None);
            self.next_turn(slot);
        }
    }

    /// An operation is not done yet: another request follows after a pause.
    fn wait_longer(&mut self, slot: usize, waiting: Waiting, request: Request, answer: u64) {
        let timeout_ns = self.plan.options.timeout * MS;
        let last_ns = waiting.invocation.time_ns + MAX_TIMEOUTS * timeout_ns;
        self.clients[slot].waiting = Some(Waiting {
            msg_id: 0,
            not_yet: Some(answer),
            deadline_ns: last_ns.min(self.now_ns + timeout_ns),
            op: Op {
                request,
                ..waiting.op
            },
            ..waiting
        });
        self.timers
            .at(self.now_ns + AGAIN_PAUSE_NS, Timer::Again(slot));
    }

    /// Sends the request that follows an answer that said to wait.
    pub(super) fn ask_again(&mut self, slot: usize) {
        let client = &mut self.clients[slot];
        let Some(waiting) = client.waiting.as_mut().filter(|w| w.msg_id == 0) else {
            return;
        };
        waiting.msg_id = client.next_msg_id;
        client.next_msg_id += 1;
        let body = Arc::from(waiting.op.request.to_raw(waiting.msg_id));
        let (src, node) = (Arc::clone(&client.id), client.node);
        let dest = self.node_id(node);
        let message = self.recorder.message(&src, &dest, body, false);
        self.record_message(MessageStep::Send, &message, None);
        self.deliver_to_node(node, &message);
    }

    fn malformed_reply(
        &mut self,
        from: usize,
        message: &Message,
        op: &Op,
        invocation: &Invocation,
        expected: &str,
    ) {
        let exchange = self.exchange(from, message, op);
        let what = format!("{exchange}; expected {expected}.");
        let details = Details {
            hint: None,
            message: Some(message.id),
            op: Some(invocation.index),
        };
        self.problem(from, Problem::MalformedReply, what, details);
    }

    /// A request and its answer, as the beginning of a sentence.
    pub(super) fn exchange(&self, from: usize, message: &Message, op: &Op) -> String {
        let request = Value::Object(op.request.body.clone()).to_string();
        format!(
            "{} answered {} with {}",
            self.nodes[from].id,
            quote(request.as_bytes()),
            quote(message.body.get().as_bytes()),
        )
    }

    fn unexpected_reply(&mut self, slot: usize, from: usize, message: &Message, msg_id: u64) {
        let client = &mut self.clients[slot];
        let problem = if client.given_up.remove(&msg_id) {
            Problem::LateReply
        } else if msg_id >= 1 && msg_id < client.next_msg_id {
            Problem::SecondReply
        } else {
            Problem::ReplyToNobody
        };
        self.report_reply(from, message, problem);
    }

    /// Reports an answer that no client waits for.
    pub(super) fn report_reply(&mut self, from: usize, message: &Message, problem: Problem) {
        let trouble = match problem {
            Problem::LateReply => "that had been given up",
            Problem::SecondReply => "that was answered already",
            _ => "that it was never sent",
        };
        let what = format!(
            "{} answered a request of {} {trouble}: {}.",
            self.nodes[from].id,
            message.dest,
            quote(message.body.get().as_bytes())
        );
        let details = Details {
            message: Some(message.id),
            ..Details::default()
        };
        self.problem(from, problem, what, details);
    }

    /// Records the completion of an operation.
    fn complete(
        &mut self,
        slot: usize,
        invocation: Invocation,
        answer: Answer,
        message: Option<u64>,
    ) {
        let history = &mut self.recorder.history;
        let operation = history.complete(slot, invocation, answer, message, self.now_ns);
        self.count_unanswered(self.clients[slot].node, &operation);
        self.emit(Event::Complete(Box::new(operation)));
    }

    /// Whether no operation is open.
    pub(super) fn all_idle(&self) -> bool {
        self.clients.iter().all(Client::is_idle)
    }
}

#[cfg(test)]
mod tests;
