//! The generator for all workloads with declarative operations.

use std::collections::{BTreeMap, VecDeque};

use checker::history::OpError;
use protocol::{Body, Expected, Reply, Request};
use serde_json::Value;

use super::definition::{FinalMode, OpDef, Operations};
use super::exchange::ResponseKind;
use super::functions::ValueShape;
use super::sources::{ValueSampler, ValueSource, canonical_name};
use crate::client::generator::{
    ClientContext, GeneratedOp, Generator, OpOutcome, RunSetup, ScriptError,
    default_interpret_response,
};
use crate::random::{RandomStream, Seed};
use crate::syntax::pattern::{OwnedBindings, Pattern, to_plain_string};

/// Generates client requests from operation definitions and interprets the responses.
pub(crate) struct TemplateGenerator<'a> {
    operations: &'a Operations,
    node_ids: Vec<String>,
    reader_count: usize,
    /// The values of `{nodes}` and `{topology}`.
    builtins: OwnedBindings,
    sampler: ValueSampler,
    slots: Vec<ClientState>,
    /// The keys used so far, by their string form.
    keys: BTreeMap<String, Value>,
    /// The random stream for final reads and lease expiries, which have no client stream.
    fallback_random: RandomStream,
    /// The number of times that the final phase may still repeat a draining operation, such as
    /// `dequeue`. Each call to `next` adds one, which bounds the drain of a node that never reports
    /// that it is empty.
    drain_budget: u64,
}

/// The index of an operation definition, and the values of its variables.
type BoundOp = (usize, OwnedBindings);

/// The state of one client.
#[derive(Default)]
struct ClientState {
    name: String,
    /// The fraction of read-only operations, if it overrides the shares of the workload.
    read_share: Option<f64>,
    pending: Option<BoundOp>,
    /// Whether the pending request should be sent again after it succeeds.
    should_resend: bool,
    has_resent: bool,
    /// The variables inherited from the operations that the pending one follows.
    inherited: OwnedBindings,
    /// The last successful operation, which may have a follow-up operation.
    last_ok: Option<BoundOp>,
    /// The remaining operations of the current final pass. `None` before the final phase.
    final_ops: Option<VecDeque<BoundOp>>,
}

impl<'a> TemplateGenerator<'a> {
    pub(crate) fn new(operations: &'a Operations, setup: &RunSetup<'_>) -> Self {
        let clients = setup.options.client_count();
        let nodes = setup
            .node_ids
            .iter()
            .chain(operations.peer_clients.iter().take(clients));
        let slot = |slot: usize| ClientState {
            name: operations
                .peer_clients
                .get(slot)
                .cloned()
                .unwrap_or(format!("c{}", slot + 1)),
            ..ClientState::default()
        };
        Self {
            operations,
            node_ids: setup.node_ids.to_vec(),
            reader_count: setup.reader_count(),
            builtins: OwnedBindings::from_iter([
                ("nodes", nodes.cloned().collect()),
                ("topology", setup.topology().into()),
            ]),
            sampler: ValueSampler::new(clients, setup.options.key_count),
            slots: (0..clients).map(slot).collect(),
            keys: BTreeMap::new(),
            // The values sampled in the final phase do not affect the verdict, so a fixed seed is
            // fine.
            fallback_random: Seed(0).stream("workload-file/final"),
            drain_budget: 0,
        }
    }

    /// Returns the operations that client `slot` may invoke after operation `after`. With `None`,
    /// returns those that have no predecessor.
    fn candidates(
        &self,
        after: Option<usize>,
        slot: usize,
    ) -> impl Iterator<Item = (usize, &OpDef)> {
        let is_allowed = move |op: &OpDef| {
            op.client_names.is_empty() || op.client_names.contains(&self.slots[slot].name)
        };
        let ops = self.operations.ops.iter().enumerate();
        ops.filter(move |(_, op)| op.after == after && op.share > 0.0 && is_allowed(op))
    }

    /// Starts an operation, sampling the variables that are not yet bound. Returns `None` if it
    /// needs a value that no response has provided yet.
    fn start_op(
        &mut self,
        (index, mut bindings): BoundOp,
        inherited: OwnedBindings,
        process: ClientContext,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        let op = &self.operations.ops[index];
        for name in &op.variables.builtins {
            bindings.set(
                name,
                match *name {
                    "client" => self.slots[process.slot].name.as_str().into(),
                    "node" => self.node_ids[process.node].as_str().into(),
                    other => self.builtins.get_or_null(other).clone(),
                },
            );
        }
        let mut recalled = Vec::new();
        for (name, source) in &op.variables.sources {
            let value = match source {
                _ if bindings.contains(name) => continue,
                ValueSource::Inherited => Some(
                    inherited
                        .get(name)
                        .or(inherited.get(canonical_name(name)))?
                        .clone(),
                ),
                _ => self
                    .sampler
                    .sample(source, (process.slot, name), &bindings, random),
            };
            match value {
                Some(value) => bindings.set(name, value),
                None => recalled.push(name.as_str()),
            }
        }
        if !recalled.is_empty() {
            let record = self.sampler.sample_record(&recalled, &bindings, random)?;
            recalled.iter().for_each(|name| {
                bindings.set(name, record.get_or_null(canonical_name(name)).clone());
            });
        }
        let key = bindings.get("key").cloned();
        self.keys
            .extend(key.clone().map(|key| (to_plain_string(&key), key)));
        let client_op = GeneratedOp {
            f: op.f.clone(),
            key,
            value: op.argument.fill(&bindings),
            request: build_request(&op.exchange.invoke, &bindings),
            reply_kind: op.exchange.reply_kind().into(),
            is_read_only: op.is_read_only,
        };
        let slot = &mut self.slots[process.slot];
        (slot.should_resend, slot.has_resent) =
            (op.resend > 0.0 && random.random_bool(op.resend), false);
        (slot.pending, slot.inherited) = (Some((index, bindings)), inherited);
        Some(client_op)
    }

    /// Starts a follow-up to the client's last operation, if one is chosen. The final phase always
    /// runs the follow-up.
    fn start_follow_up(
        &mut self,
        process: ClientContext,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        let (last, inherited) = self.slots[process.slot].last_ok.take()?;
        let (first, _) = self.candidates(Some(last), process.slot).next()?;
        let index = match self.slots[process.slot].final_ops {
            Some(_) => first,
            None => choose(self.candidates(Some(last), process.slot), random.next_f64())?,
        };
        self.start_op(
            (index, OwnedBindings::default()),
            inherited,
            process,
            random,
        )
    }

    /// Returns a client's operations for one final pass. The first client of each node reads every
    /// key.
    fn final_ops(&self, slot: usize) -> VecDeque<BoundOp> {
        let mut finals = VecDeque::new();
        for (index, op) in self.operations.ops.iter().enumerate() {
            let for_key = |key: &Value| (index, OwnedBindings::from_iter([("key", key.clone())]));
            match op.has_key() {
                _ if slot >= self.reader_count
                    || op.final_mode == FinalMode::Skip
                    || !op.client_names.is_empty() => {}
                true => finals.extend(self.keys.values().map(for_key)),
                false => finals.push_back((index, OwnedBindings::default())),
            }
        }
        finals
    }

    /// Records a successful operation and returns its outcome.
    fn complete_op(
        &mut self,
        slot: usize,
        (index, mut bindings): BoundOp,
    ) -> Result<OpOutcome, Expected> {
        let (op, slot) = (&self.operations.ops[index], &mut self.slots[slot]);
        let result = op.completion_value(&bindings, &self.node_ids)?;
        let keep_draining =
            op.final_mode == FinalMode::Drain && !result.is_null() && self.drain_budget > 0;
        if let Some(finals) = slot.final_ops.as_mut().filter(|_| keep_draining) {
            self.drain_budget -= 1;
            let key = bindings
                .get("key")
                .filter(|_| op.has_key())
                .map(|key| ("key", key.clone()));
            finals.push_front((index, key.into_iter().collect()));
        }
        bindings.retain(|name, value| {
            !(value.is_null() || name == "value" && op.shape() == ValueShape::List)
        });
        self.sampler.record(index, bindings.clone());
        bindings.inherit(std::mem::take(&mut slot.inherited));
        slot.last_ok = Some((index, bindings));
        Ok(OpOutcome::Ok(result))
    }

    /// Determines the outcome of an operation from its HTTP response.
    fn interpret_http(
        &mut self,
        slot: usize,
        (index, bindings): BoundOp,
        reply: &Reply,
    ) -> OpOutcome {
        let op = &self.operations.ops[index];
        match op
            .exchange
            .classify_http(&reply.body, &bindings, op.is_read_only)
        {
            Ok(mut captured) => {
                captured.restore_numbers(&op.variables.numbers_in_strings);
                let outcome = self.complete_op(slot, (index, captured));
                outcome.unwrap_or_else(OpOutcome::Malformed)
            }
            // The resend failed, but the original request took effect.
            Err(OpOutcome::Fail(error)) if self.slots[slot].has_resent => OpOutcome::Info(error),
            Err(OpOutcome::Fail(error)) => {
                self.retry_release(slot, index);
                OpOutcome::Fail(error)
            }
            Err(outcome) => outcome,
        }
    }

    fn node_bindings(&self, node: usize) -> OwnedBindings {
        let mut bindings = self.builtins.clone();
        bindings.set("node", self.node_ids[node].as_str().into());
        bindings
    }

    /// Schedules a failed `release` to be retried. A client holds its lock until a release may have
    /// taken effect.
    fn retry_release(&mut self, slot: usize, index: usize) {
        let (op, slot) = (&self.operations.ops[index], &mut self.slots[slot]);
        if op.is_function("release") && slot.final_ops.is_none() {
            slot.last_ok = op.after.map(|before| (before, slot.inherited.clone()));
        }
    }
}

/// Picks the operation whose interval contains `point`, when the shares of all `candidates` are
/// laid end to end. Returns `None` if `point` is beyond their sum.
fn choose<'a>(
    mut candidates: impl Iterator<Item = (usize, &'a OpDef)>,
    mut point: f64,
) -> Option<usize> {
    let chosen = candidates.find(|(_, op)| {
        point -= op.share;
        point < 0.0
    });
    Some(chosen?.0)
}

fn build_request(template: &Pattern, bindings: &OwnedBindings) -> Request {
    match template.fill(bindings) {
        Value::Object(body) => Request { body },
        _ => Request::new(""),
    }
}

impl Generator for TemplateGenerator<'_> {
    fn init_fields(&self, node: usize) -> Body {
        let init = self.operations.init.as_ref();
        let mut body = init.map_or_else(Body::new, |init| {
            build_request(init, &self.node_bindings(node)).body
        });
        if !self.operations.peer_clients.is_empty() {
            body.insert(
                "node_ids".to_owned(),
                self.builtins.get_or_null("nodes").clone(),
            );
        }
        body
    }

    fn setup_requests(&self, node: usize) -> Vec<(Request, String)> {
        let mut requests = Vec::new();
        for exchange in &self.operations.setup {
            let request = build_request(&exchange.invoke, &self.node_bindings(node));
            requests.push((request, exchange.reply_kind().to_owned()));
        }
        requests
    }

    fn set_read_share(&mut self, slot: usize, share: f64) {
        self.slots[slot].read_share = Some(share);
    }

    fn next(&mut self, process: ClientContext, random: &mut RandomStream) -> Option<GeneratedOp> {
        self.drain_budget += 1;
        self.start_follow_up(process, random).or_else(|| {
            let is_read = self.slots[process.slot]
                .read_share
                .map(|it| random.random_bool(it));
            let is_wanted =
                move |(_, op): &(usize, &OpDef)| is_read.is_none_or(|it| op.is_read_only == it);
            let candidates = || self.candidates(None, process.slot).filter(is_wanted);
            let shares = || candidates().map(|(_, op)| op.share);
            let fraction = if shares().count() > 1 {
                random.next_f64()
            } else {
                0.0
            };
            let index = choose(candidates(), fraction * shares().sum::<f64>())?;
            self.start_op(
                (index, OwnedBindings::default()),
                OwnedBindings::default(),
                process,
                random,
            )
        })
    }

    fn scripted_op(
        &mut self,
        process: ClientContext,
        request: &Request,
    ) -> Result<GeneratedOp, ScriptError> {
        self.drain_budget += 1;
        let (body, none) = (request.body.clone().into(), OwnedBindings::default());
        let mut sent = self
            .operations
            .ops
            .iter()
            .enumerate()
            .filter(|(_, op)| op.is_sent());
        let bound = sent.find_map(|(index, op)| {
            let mut bindings = op.exchange.invoke.first_match(&body, &none)?;
            bindings.restore_numbers(&op.variables.numbers_in_strings);
            Some((index, bindings))
        });
        let random = &mut self.fallback_random.clone();
        bound
            .and_then(|it| self.start_op(it, none, process, random))
            .ok_or(ScriptError::UnknownRequest)
    }

    fn next_final_op(&mut self, _: u32, round: u32, process: ClientContext) -> Option<GeneratedOp> {
        if round == 0 {
            self.slots[process.slot].final_ops = Some(self.final_ops(process.slot));
        }
        let mut random = self.fallback_random.clone();
        let mut op = self.start_follow_up(process, &mut random);
        while op.is_none() {
            let bound_op = self.slots[process.slot].final_ops.as_mut()?.pop_front()?;
            op = self.start_op(bound_op, OwnedBindings::default(), process, &mut random);
        }
        self.fallback_random = random;
        op
    }

    fn follow_up_request(&mut self, process: ClientContext, reply: &Reply) -> Option<Request> {
        let slot = &mut self.slots[process.slot];
        let (index, bindings) = slot.pending.as_mut()?;
        let op = &self.operations.ops[*index];
        if !slot.should_resend {
            op.exchange.patterns(ResponseKind::NotYet).next()?;
        }
        let matched = match op.exchange.is_http() {
            true => op
                .exchange
                .match_response(&reply.body.clone().into(), bindings),
            false => op.match_response(&reply.clone(), bindings).ok()?,
        };
        match matched? {
            (ResponseKind::NotYet, mut captured) => {
                // Keep only the variables that the poll uses, such as a job ID. Others, such as a
                // queue position, may change.
                let poll = op.poll.as_ref().unwrap_or(&op.exchange.invoke);
                captured.retain(|name, _| poll.variables().contains(name));
                bindings.inherit(captured);
                Some(build_request(poll, bindings))
            }
            (ResponseKind::Ok, _) if slot.should_resend => {
                (slot.should_resend, slot.has_resent) = (false, true);
                Some(build_request(&op.exchange.invoke, bindings))
            }
            _ => None,
        }
    }

    fn lease_expiry(&mut self, process: ClientContext) -> Option<(GeneratedOp, u64)> {
        let (last, _) = self.slots[process.slot].last_ok.as_ref()?;
        let mut ops = self.operations.ops.iter().enumerate();
        let (index, op) = ops.find(|(_, op)| op.after == Some(*last) && op.expires_ns.is_some())?;
        let (_, inherited) = self.slots[process.slot].last_ok.take()?;
        self.start_op(
            (index, OwnedBindings::default()),
            inherited,
            process,
            &mut self.fallback_random.clone(),
        )
        .zip(op.expires_ns)
    }

    fn extract_result(
        &mut self,
        _: ClientContext,
        op: &GeneratedOp,
        _: &Reply,
    ) -> Result<Value, Expected> {
        Ok(op.value.clone())
    }

    fn on_op_error(&mut self, process: ClientContext, _: &GeneratedOp, error: &OpError) {
        let pending = self.slots[process.slot].pending.take();
        if let Some((index, _)) = pending.filter(|_| error.was_not_sent()) {
            self.retry_release(process.slot, index);
        }
    }

    fn interpret_response(
        &mut self,
        process: ClientContext,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> OpOutcome {
        let Some((index, bindings)) = self.slots[process.slot].pending.take() else {
            return default_interpret_response(self, process, op, reply);
        };
        let refused = || OpError {
            code: reply.error_code(),
            name: "refused".to_owned(),
            text: reply.get("text").map(to_plain_string).unwrap_or_default(),
            cause: None,
        };
        let definition = &self.operations.ops[index];
        // A node or an adapter may also respond to an HTTP request with an error message.
        if definition.exchange.is_http() && reply.error_code().is_none() {
            return self.interpret_http(process.slot, (index, bindings), reply);
        }
        let matched = definition.match_response(reply, &bindings);
        let outcome = matched.and_then(|matched| match matched {
            Some((ResponseKind::Ok, captured)) => self.complete_op(process.slot, (index, captured)),
            Some((ResponseKind::Fail, _)) => Ok(OpOutcome::Fail(refused())),
            Some(_) => Ok(OpOutcome::Info(refused())),
            None => Ok(default_interpret_response(self, process, op, reply)),
        });
        match outcome.unwrap_or_else(OpOutcome::Malformed) {
            // The resend failed, but the original request took effect.
            OpOutcome::Fail(error) if self.slots[process.slot].has_resent => OpOutcome::Info(error),
            OpOutcome::Fail(error) => {
                self.retry_release(process.slot, index);
                OpOutcome::Fail(error)
            }
            other => other,
        }
    }
}
