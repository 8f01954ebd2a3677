//! The generator of all workloads whose operations are data.

use std::collections::{BTreeMap, VecDeque};

use checker::run::OpError;
use protocol::{Body, Reply, Request};
use serde_json::Value;

use super::definition::{AtTheEnd, OpDef, Operations};
use super::draws::{Draws, Source, shown_as};
use super::exchange::Meaning;
use super::functions::Shape;
use crate::generator::{Answer, ClientView, Generator, Op, Setup, understand};
use crate::pattern::{Known, Pattern, text_of};
use crate::random::{Seed, Stream};

/// See the module.
pub(crate) struct Clients {
    operations: &'static Operations,
    node_ids: Vec<String>,
    readers: usize,
    /// `{nodes}` and `{topology}`.
    given: Known,
    draws: Draws,
    slots: Vec<Slot>,
    /// The keys that were used.
    keys: BTreeMap<String, Value>,
    /// Draws outside of a client's turns.
    spare: Stream,
    /// How often a drain may still go on: once for each turn of the main phase.
    left: u64,
}

/// An operation by its number, with its variables.
type Asked = (usize, Known);

/// One client.
#[derive(Default)]
struct Slot {
    name: String,
    pending: Option<Asked>,
    /// Whether the pending request is to be sent again, and whether it was.
    resends: bool,
    has_resent: bool,
    /// What the operations before the pending one have told.
    before: Known,
    /// The last operation that went well: others may follow it.
    done: Option<Asked>,
    /// The rest of a final pass, once the final phase has begun.
    finals: Option<VecDeque<Asked>>,
}

impl Clients {
    pub(crate) fn new(operations: &'static Operations, setup: &Setup<'_>) -> Self {
        let clients = setup.options.client_count();
        let nodes = setup
            .node_ids
            .iter()
            .chain(operations.players.iter().take(clients));
        let slot = |slot: usize| Slot {
            name: operations
                .players
                .get(slot)
                .cloned()
                .unwrap_or(format!("c{}", slot + 1)),
            ..Slot::default()
        };
        Self {
            operations,
            node_ids: setup.node_ids.to_vec(),
            readers: setup.readers(),
            given: Known::from_iter([
                ("nodes", nodes.cloned().collect()),
                ("topology", setup.topology().into()),
            ]),
            draws: Draws::new(clients, setup.options.key_count),
            slots: (0..clients).map(slot).collect(),
            keys: BTreeMap::new(),
            // Which of several good values is asked for in the end decides nothing.
            spare: Seed(0).stream("workload-file/final"),
            left: 0,
        }
    }

    /// The operations of a client that follow another one, or none.
    fn following(
        &self,
        after: Option<usize>,
        slot: usize,
    ) -> impl Iterator<Item = (usize, &OpDef)> {
        let may = move |op: &OpDef| {
            op.played_by.is_empty() || op.played_by.contains(&self.slots[slot].name)
        };
        let ops = self.operations.ops.iter().enumerate();
        ops.filter(move |(_, op)| op.after == after && op.share > 0.0 && may(op))
    }

    /// One of them by its share, given a number from 0 to 1.
    fn choose(&self, after: Option<usize>, slot: usize, mut unit: f64) -> Option<usize> {
        let chosen = self.following(after, slot).find(|(_, op)| {
            unit -= op.share;
            unit < 0.0
        });
        Some(chosen?.0)
    }

    /// An operation with these variables and others that are drawn; none as long as an answer must
    /// tell them first.
    fn ask(
        &mut self,
        (number, mut known): Asked,
        before: Known,
        view: ClientView,
        random: &mut Stream,
    ) -> Option<Op> {
        let op = &self.operations.ops[number];
        for name in &op.variables.given {
            known.set(
                name,
                match *name {
                    "client" => self.client_name(view.slot).into(),
                    "node" => self.node_ids[view.node].as_str().into(),
                    other => self.given.value(other).clone(),
                },
            );
        }
        let mut recalled = Vec::new();
        for (name, source) in &op.variables.sources {
            let value = match source {
                _ if known.has(name) => continue,
                Source::Before => Some(before.get(name).or(before.get(shown_as(name)))?.clone()),
                _ => self.draws.draw(source, (view.slot, name), &known, random),
            };
            match value {
                Some(value) => known.set(name, value),
                None => recalled.push(*name),
            }
        }
        if !recalled.is_empty() {
            let record = self.draws.recall(&recalled, &known, random)?;
            recalled
                .iter()
                .for_each(|name| known.set(name, record.value(shown_as(name)).clone()));
        }
        let key = known.get("key").cloned();
        self.keys
            .extend(key.clone().map(|key| (text_of(&key), key)));
        let asked = Op {
            f: op.f,
            key,
            value: op.argument.fill(&known),
            request: request(&op.exchange.invoke, &known),
            reply_kind: op.exchange.reply_kind(),
            is_read_only: op.is_read_only,
        };
        let slot = &mut self.slots[view.slot];
        (slot.resends, slot.has_resent) = (op.resend > 0.0 && random.probability(op.resend), false);
        (slot.pending, slot.before) = (Some((number, known)), before);
        Some(asked)
    }

    /// The operation that a client invokes after its last one. In the final phase none is left out.
    fn follower(&mut self, view: ClientView, random: &mut Stream) -> Option<Op> {
        let (last, before) = self.slots[view.slot].done.take()?;
        let (first, _) = self.following(Some(last), view.slot).next()?;
        let number = match self.slots[view.slot].finals {
            Some(_) => first,
            None => self.choose(Some(last), view.slot, random.unit())?,
        };
        self.ask((number, Known::default()), before, view, random)
    }

    /// The operations of a client in a final pass: the first client of each node reads everything.
    fn finals(&self, slot: usize) -> VecDeque<Asked> {
        let mut finals = VecDeque::new();
        for (number, op) in self.operations.ops.iter().enumerate() {
            let of_key = |key: &Value| (number, Known::from_iter([("key", key.clone())]));
            match op.has_key() {
                _ if slot >= self.readers
                    || op.at_the_end == AtTheEnd::No
                    || !op.played_by.is_empty() => {}
                true => finals.extend(self.keys.values().map(of_key)),
                false => finals.push_back((number, Known::default())),
            }
        }
        finals
    }

    /// An operation went well.
    fn done(&mut self, slot: usize, (number, mut told): Asked) -> Result<Answer, String> {
        let (op, slot) = (&self.operations.ops[number], &mut self.slots[slot]);
        let result = op.completion(&told, &self.node_ids)?;
        let goes_on = op.at_the_end == AtTheEnd::Drain && !result.is_null() && self.left > 0;
        if let Some(finals) = slot.finals.as_mut().filter(|_| goes_on) {
            self.left -= 1;
            let key = told
                .get("key")
                .filter(|_| op.has_key())
                .map(|key| ("key", key.clone()));
            finals.push_front((number, key.into_iter().collect()));
        }
        told.retain(|name, value| {
            !(value.is_null() || name == "value" && op.shape() == Shape::List)
        });
        self.draws.learn(number, told.clone());
        told.inherit(std::mem::take(&mut slot.before));
        slot.done = Some((number, told));
        Ok(Answer::Ok(result))
    }

    fn at_node(&self, node: usize) -> Known {
        let mut known = self.given.clone();
        known.set("node", self.node_ids[node].as_str().into());
        known
    }

    /// A client holds its lock until a release may have happened, so a failed one is repeated.
    fn release_again(&mut self, slot: usize, number: usize) {
        let (op, slot) = (&self.operations.ops[number], &mut self.slots[slot]);
        if op.is("release") && slot.finals.is_none() {
            slot.done = op.after.map(|before| (before, slot.before.clone()));
        }
    }
}

fn request(template: &Pattern, known: &Known) -> Request {
    match template.fill(known) {
        Value::Object(body) => Request { body },
        _ => Request::new(""),
    }
}

impl Generator for Clients {
    fn client_name(&self, slot: usize) -> String {
        self.slots[slot].name.clone()
    }

    fn init(&self, node: usize) -> Body {
        let init = self.operations.init.as_ref();
        let mut body = init.map_or_else(Body::new, |init| request(init, &self.at_node(node)).body);
        if !self.operations.players.is_empty() {
            body.insert("node_ids".to_owned(), self.given.value("nodes").clone());
        }
        body
    }

    fn setup(&self, node: usize) -> Vec<(Request, &'static str)> {
        let setup = self.operations.setup.iter();
        setup
            .map(|one| (request(&one.invoke, &self.at_node(node)), one.reply_kind()))
            .collect()
    }

    fn next(&mut self, view: ClientView, random: &mut Stream) -> Option<Op> {
        self.left += 1;
        self.follower(view, random).or_else(|| {
            let shares = || self.following(None, view.slot).map(|(_, op)| op.share);
            let unit = if shares().count() > 1 {
                random.unit()
            } else {
                0.0
            };
            let number = self.choose(None, view.slot, unit * shares().sum::<f64>())?;
            self.ask((number, Known::default()), Known::default(), view, random)
        })
    }

    fn final_read(&mut self, _: u32, round: u32, view: ClientView) -> Option<Op> {
        if round == 0 {
            self.slots[view.slot].finals = Some(self.finals(view.slot));
        }
        let mut random = self.spare.clone();
        let mut op = self.follower(view, &mut random);
        while op.is_none() {
            let asked = self.slots[view.slot].finals.as_mut()?.pop_front()?;
            op = self.ask(asked, Known::default(), view, &mut random);
        }
        self.spare = random;
        op
    }

    fn ask_again(&mut self, view: ClientView, reply: &Reply) -> Option<Request> {
        let slot = &mut self.slots[view.slot];
        let (number, known) = slot.pending.as_mut()?;
        let op = &self.operations.ops[*number];
        if !slot.resends {
            op.exchange.saying(Meaning::NotYet).next()?;
        }
        match op.understand(&reply.clone(), known).ok()?? {
            (Meaning::NotYet, mut told) => {
                // A job's number stays known; a place in a queue may change.
                let poll = op.poll.as_ref().unwrap_or(&op.exchange.invoke);
                told.retain(|name, _| poll.variables().contains(name));
                known.inherit(told);
                Some(request(poll, known))
            }
            (Meaning::Ok, _) if slot.resends => {
                (slot.resends, slot.has_resent) = (false, true);
                Some(request(&op.exchange.invoke, known))
            }
            _ => None,
        }
    }

    fn expiry(&mut self, view: ClientView) -> Option<(Op, u64)> {
        let (last, _) = self.slots[view.slot].done.as_ref()?;
        let mut ops = self.operations.ops.iter().enumerate();
        let (number, op) =
            ops.find(|(_, op)| op.after == Some(*last) && op.expires_ns.is_some())?;
        let (_, before) = self.slots[view.slot].done.take()?;
        self.ask(
            (number, Known::default()),
            before,
            view,
            &mut self.spare.clone(),
        )
        .zip(op.expires_ns)
    }

    fn value(&mut self, _: ClientView, op: &Op, _: &Reply) -> Result<Value, String> {
        Ok(op.value.clone())
    }

    fn failed(&mut self, view: ClientView, _: &Op, error: &OpError) {
        let pending = self.slots[view.slot].pending.take();
        if let Some((number, _)) = pending.filter(|_| error.name == "node-down") {
            self.release_again(view.slot, number);
        }
    }

    fn answer(&mut self, view: ClientView, op: &Op, reply: &Reply) -> Answer {
        let Some((number, known)) = self.slots[view.slot].pending.take() else {
            return understand(self, view, op, reply);
        };
        let refused = || OpError {
            code: reply.error_code(),
            name: "refused".to_owned(),
            text: reply.get("text").map(text_of).unwrap_or_default(),
        };
        let meaning = self.operations.ops[number].understand(reply, &known);
        let answer = meaning.and_then(|meaning| match meaning {
            Some((Meaning::Ok, told)) => self.done(view.slot, (number, told)),
            Some((Meaning::Fail, _)) => Ok(Answer::Fail(refused())),
            Some(_) => Ok(Answer::Info(refused())),
            None => Ok(understand(self, view, op, reply)),
        });
        match answer.unwrap_or_else(Answer::Malformed) {
            // The first request took effect.
            Answer::Fail(error) if self.slots[view.slot].has_resent => Answer::Info(error),
            Answer::Fail(error) => {
                self.release_again(view.slot, number);
                Answer::Fail(error)
            }
            answer => answer,
        }
    }
}
