//! The generator for all workloads with declarative operations.

mod conflicts;
mod generator;

use std::collections::{BTreeMap, VecDeque};

use protocol::{Reply, Request};
use serde_json::Value;

use super::definition::{Domains, FinalMode, OpDef, Operations};
use super::functions::ValueShape;
use super::sources::{ValueSampler, ValueSource, canonical_name};
use crate::client::generator::{ClientContext, GeneratedOp, OpOutcome, RunSetup};
use crate::random::{RandomStream, Seed};
use crate::syntax::pattern::{OwnedBindings, Pattern, VarName, to_plain_string};

/// Generates client requests from operation definitions and interprets the responses.
pub(crate) struct TemplateGenerator<'a> {
    operations: &'a Operations,
    /// The variables by which each rule groups its messages.
    rule_groups: Vec<&'a [VarName]>,
    requires_convergence: bool,
    /// A lenient run has none, because Maelstrom sends only small values.
    domains: Option<&'a Domains>,
    node_ids: Vec<String>,
    reader_count: usize,
    /// The values of `{nodes}` and `{topology}`.
    builtins: OwnedBindings,
    sampler: ValueSampler,
    slots: Vec<ClientState>,
    /// The keys that the final phase reads, by their string form.
    keys: BTreeMap<String, Value>,
    /// The random stream for final reads and lease expiries, which have no client stream.
    fallback_random: RandomStream,
    /// The number of times that the final phase may still repeat a draining operation, such as
    /// `dequeue`. Each call to `next` adds one, which bounds the drain of a node that never reports
    /// that it is empty.
    drain_budget: u64,
}

/// The index of an operation definition, and the values of its variables.
struct BoundOp {
    index: usize,
    bindings: OwnedBindings,
}

impl BoundOp {
    /// Creates an operation whose variables have no values yet.
    fn unbound(index: usize) -> Self {
        Self {
            index,
            bindings: OwnedBindings::default(),
        }
    }

    /// Creates an operation in which only `{key}` has a value.
    fn with_key(index: usize, key: &Value) -> Self {
        let bindings = OwnedBindings::from_iter([("key", key.clone())]);
        Self { index, bindings }
    }
}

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
    /// The latest value of each variable whose source is "last".
    session: OwnedBindings,
    /// The last successful operation, which may have a follow-up operation.
    last_ok: Option<BoundOp>,
    /// The remaining operations of the current final pass. `None` before the final phase.
    final_ops: Option<VecDeque<BoundOp>>,
}

impl<'a> TemplateGenerator<'a> {
    pub(crate) fn new(
        operations: &'a Operations,
        rule_groups: Vec<&'a [VarName]>,
        requires_convergence: bool,
        setup: &RunSetup<'_>,
    ) -> Self {
        let clients = setup.options.client_count();
        let peers = operations.peer_clients.iter().take(clients);
        let nodes = setup.node_ids.iter().chain(peers);

        let mut slots = Vec::with_capacity(clients);
        for slot in 0..clients {
            let name = match operations.peer_clients.get(slot) {
                Some(name) => name.clone(),
                None => format!("c{}", slot + 1),
            };
            slots.push(ClientState {
                name,
                ..ClientState::default()
            });
        }

        Self {
            operations,
            rule_groups,
            requires_convergence,
            domains: (!setup.options.lenient).then_some(&operations.domains),
            node_ids: setup.node_ids.to_vec(),
            reader_count: setup.reader_count(),
            builtins: OwnedBindings::from_iter([
                ("nodes", nodes.cloned().collect()),
                ("topology", setup.topology().into()),
            ]),
            sampler: ValueSampler::new(clients, setup.options.key_count),
            slots,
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
        self.operations
            .ops
            .iter()
            .enumerate()
            .filter(move |(_, op)| op.after == after && op.share > 0.0 && is_allowed(op))
    }

    /// Starts an operation, sampling the variables that are not yet bound. Returns `None` if it
    /// needs a value that no response has provided yet.
    fn start_op(
        &mut self,
        mut bound_op: BoundOp,
        inherited: OwnedBindings,
        process: ClientContext,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        let op = &self.operations.ops[bound_op.index];
        let bindings = &mut bound_op.bindings;
        for name in &op.variables.builtins {
            bindings.set(name, self.builtin_value(name, process));
        }
        self.bind_variables(op, bindings, &inherited, process.slot, random)?;

        let key = bindings.get("key").cloned();
        if let Some(key) = &key {
            self.keys.insert(to_plain_string(key), key.clone());
        }

        let client_op = GeneratedOp {
            f: op.f.clone(),
            key,
            value: op.argument.fill(bindings),
            request: build_request(&op.exchange.invoke, bindings),
            reply_kind: op.exchange.reply_kind().into(),
            is_read_only: op.is_read_only,
        };

        let client = &mut self.slots[process.slot];
        // Unbound, these variables capture the next value instead of requiring the same one.
        for name in op.session_variables() {
            client.session.set(name, bindings.get_or_null(name).clone());
            bindings.retain(|other, _| other != name);
        }
        client.should_resend = op.resend > 0.0 && random.random_bool(op.resend);
        client.has_resent = false;
        client.pending = Some(bound_op);
        client.inherited = inherited;
        Some(client_op)
    }

    /// Returns the value of a built-in variable for a client.
    fn builtin_value(&self, name: &str, process: ClientContext) -> Value {
        match name {
            "client" => self.slots[process.slot].name.as_str().into(),
            "node" => self.node_ids[process.node].as_str().into(),
            _ => self.builtins.get_or_null(name).clone(),
        }
    }

    /// Gives each unbound variable a value from its source. Returns `None` if one is not available.
    fn bind_variables(
        &mut self,
        op: &OpDef,
        bindings: &mut OwnedBindings,
        inherited: &OwnedBindings,
        slot: usize,
        random: &mut RandomStream,
    ) -> Option<()> {
        let mut names_to_recall = Vec::new();
        for (name, source) in &op.variables.sources {
            if bindings.contains(name) {
                continue;
            }
            if let ValueSource::Last = source {
                bindings.set(name, self.slots[slot].session.get_or_null(name).clone());
                continue;
            }
            if let ValueSource::Inherited = source {
                let value = inherited
                    .get(name)
                    .or(inherited.get(canonical_name(name)))?;
                bindings.set(name, value.clone());
                continue;
            }
            match self.sampler.sample(source, slot, name, bindings, random) {
                Some(value) => bindings.set(name, value),
                None => names_to_recall.push(name.as_str()),
            }
        }

        // The remaining values all come from the same earlier operation.
        if !names_to_recall.is_empty() {
            let record = self
                .sampler
                .sample_record(&names_to_recall, bindings, random)?;
            for name in names_to_recall {
                bindings.set(name, record.get_or_null(canonical_name(name)).clone());
            }
        }
        Some(())
    }

    /// Chooses one of a client's operations that have no predecessor, according to their shares.
    fn choose_independent_op(&self, slot: usize, random: &mut RandomStream) -> Option<usize> {
        let read_share = self.slots[slot].read_share;
        let wants_read = read_share.map(|share| random.random_bool(share));
        let is_wanted = |op: &OpDef| wants_read.is_none_or(|is_read| op.is_read_only == is_read);
        let candidates = || self.candidates(None, slot).filter(|(_, op)| is_wanted(op));

        let fraction = if candidates().count() > 1 {
            random.next_f64()
        } else {
            0.0
        };
        let total_share: f64 = candidates().map(|(_, op)| op.share).sum();
        choose(candidates(), fraction * total_share)
    }

    /// Returns the first operation whose template matches the request of a script.
    fn match_request(&self, request: &Request) -> Option<BoundOp> {
        let body = Value::Object(request.body.clone());
        let no_bindings = OwnedBindings::default();
        for (index, op) in self.operations.ops.iter().enumerate() {
            if op.is_sent()
                && let Some(mut bindings) = op.exchange.invoke.first_match(&body, &no_bindings)
            {
                bindings.restore_numbers(&op.variables.numbers_in_strings);
                return Some(BoundOp { index, bindings });
            }
        }
        None
    }

    /// Starts a follow-up to the client's last operation, if one is chosen. The final phase always
    /// runs the follow-up.
    fn start_follow_up(
        &mut self,
        process: ClientContext,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        let slot = process.slot;
        let last_op = self.slots[slot].last_ok.take()?;
        let follow_ups = || self.candidates(Some(last_op.index), slot);
        let (first, _) = follow_ups().next()?;

        let is_final_phase = self.slots[slot].final_ops.is_some();
        let index = if is_final_phase {
            first
        } else {
            choose(follow_ups(), random.next_f64())?
        };
        self.start_op(BoundOp::unbound(index), last_op.bindings, process, random)
    }

    /// Returns a client's operations for one final pass. The first client of each node reads every
    /// key.
    fn final_ops(&self, slot: usize) -> VecDeque<BoundOp> {
        let mut final_ops = VecDeque::new();
        if slot >= self.reader_count {
            return final_ops;
        }

        for (index, op) in self.operations.ops.iter().enumerate() {
            if op.final_mode == FinalMode::Skip || !op.client_names.is_empty() {
                continue;
            }
            if op.has_key() {
                for key in self.keys.values() {
                    final_ops.push_back(BoundOp::with_key(index, key));
                }
            } else {
                final_ops.push_back(BoundOp::unbound(index));
            }
        }
        final_ops
    }

    /// Records a successful operation and returns its outcome.
    fn complete_op(&mut self, slot: usize, index: usize, mut bindings: OwnedBindings) -> OpOutcome {
        let op = &self.operations.ops[index];
        let session = &mut self.slots[slot].session;
        for name in self
            .operations
            .ops
            .iter()
            .flat_map(OpDef::session_variables)
        {
            if let Some(value) = bindings.get(name) {
                session.set(name, value.clone());
            }
        }

        let result = match op.completion_value(&bindings, &self.node_ids) {
            Ok(result) => result,
            Err(expected) => return OpOutcome::Malformed(expected),
        };

        let client = &mut self.slots[slot];
        let keep_draining =
            op.final_mode == FinalMode::Drain && !result.is_null() && self.drain_budget > 0;
        if keep_draining && let Some(final_ops) = &mut client.final_ops {
            self.drain_budget -= 1;
            let repetition = match bindings.get("key") {
                Some(key) if op.has_key() => BoundOp::with_key(index, key),
                _ => BoundOp::unbound(index),
            };
            final_ops.push_front(repetition);
        }

        bindings.retain(|name, value| {
            let is_list_result = name == "value" && op.shape() == ValueShape::List;
            !value.is_null() && !is_list_result
        });
        self.sampler.record(index, bindings.clone());

        bindings.inherit(std::mem::take(&mut client.inherited));
        client.last_ok = Some(BoundOp { index, bindings });
        OpOutcome::Ok(result)
    }

    /// Determines the outcome of an operation from its HTTP response.
    fn interpret_http(&mut self, slot: usize, pending: &BoundOp, reply: &Reply) -> OpOutcome {
        let op = &self.operations.ops[pending.index];
        let exchange = &op.exchange;
        match exchange.classify_http(&reply.body, &pending.bindings, op.is_read_only) {
            Ok(mut captured) => {
                captured.restore_numbers(&op.variables.numbers_in_strings);
                self.complete_op(slot, pending.index, captured)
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
        let op = &self.operations.ops[index];
        let client = &mut self.slots[slot];
        if op.is_function("release") && client.final_ops.is_none() {
            client.last_ok = op.after.map(|predecessor| BoundOp {
                index: predecessor,
                bindings: client.inherited.clone(),
            });
        }
    }
}

/// Picks the operation whose interval contains `point`, when the shares of all `candidates` are
/// laid end to end. Returns `None` if `point` is beyond their sum.
fn choose<'a>(
    candidates: impl Iterator<Item = (usize, &'a OpDef)>,
    mut point: f64,
) -> Option<usize> {
    for (index, op) in candidates {
        point -= op.share;
        if point < 0.0 {
            return Some(index);
        }
    }
    None
}

fn build_request(template: &Pattern, bindings: &OwnedBindings) -> Request {
    match template.fill(bindings) {
        Value::Object(body) => Request { body },
        _ => Request::new(""),
    }
}
