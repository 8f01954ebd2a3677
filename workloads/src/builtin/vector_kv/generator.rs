//! Generates `vector-kv` operations: gets, resolves, and puts with dominating, dominated and
//! concurrent clocks.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::{ErrorName, OpError};
use checker::models::VectorClock;
use protocol::error_code::KEY_DOES_NOT_EXIST;
use protocol::{Expected, Reply, Request};
use serde_json::{Value, json};

use super::clocks::ClockGenerator;
use super::keys::{CONTESTED_KEY, KeySpace, KeyState, is_shared};
use super::requests::{expected_status, get_op, parse_get_response, parse_put_response, write_op};
use super::wire::{Sibling, is_rejection_code};
use crate::builtin::op_fields::key_str;
use crate::client::conflict::Conflict;
use crate::client::generator::{
    ClientContext, GeneratedOp, Generator, OpOutcome, RunSetup, ScriptError,
    default_interpret_response,
};
use crate::client::steps::StepScheduler;
use crate::client::values::ValueGenerator;
use crate::random::{RandomStream, Seed};

/// The operation generator for `vector-kv`.
pub(super) struct VectorKvGenerator {
    nodes: usize,
    clients: usize,
    keys: KeySpace,
    /// The number of keys of each kind that the current round uses.
    active_keys: usize,
    /// The keys of a script, each with the clocks of its writes.
    scripted_clocks: BTreeMap<String, Vec<VectorClock>>,
    /// The keys that conflicts have written.
    conflict_keys: BTreeSet<String>,
    key_states: BTreeMap<String, KeyState>,
    slots: Vec<ClientState>,
    values: ValueGenerator,
    /// The keys that each client has yet to read in the current final pass.
    steps: StepScheduler<String>,
    final_random: RandomStream,
    is_final_phase: bool,
    /// The clocks that the current final pass last read, by key and node.
    final_clocks: BTreeMap<(String, usize), Vec<VectorClock>>,
}

/// The follow-up operations that one client has planned, and its own knowledge.
#[derive(Debug, Default)]
struct ClientState {
    /// The key to resolve next.
    to_resolve: Option<String>,
    /// The key to get next.
    to_get: Option<String>,
    /// The clocks of [`CONTESTED_KEY`] that this client has read or written.
    contested: KeyState,
}

impl VectorKvGenerator {
    pub(super) fn new(setup: &RunSetup<'_>) -> Self {
        let clients = setup.options.client_count();
        let nodes = setup.node_ids.len();
        Self {
            nodes,
            clients,
            keys: KeySpace::new(clients, nodes),
            active_keys: usize::MAX,
            scripted_clocks: BTreeMap::new(),
            conflict_keys: BTreeSet::new(),
            key_states: BTreeMap::new(),
            slots: (0..clients).map(|_| ClientState::default()).collect(),
            values: ValueGenerator::new(clients),
            steps: StepScheduler::default(),
            // A fixed seed suffices, because any dominating clock resolves a key equally well.
            final_random: Seed(0).stream("vector-kv/final"),
            is_final_phase: false,
            final_clocks: BTreeMap::new(),
        }
    }

    fn sample_key(&self, process: ClientContext, random: &mut RandomStream) -> String {
        let share = random.below(100);
        let mut keys = match share {
            0..50 => KeySpace::private(process.slot),
            // Nodes that have been silent so far may replicate later.
            50..75 if self.nodes > 1 => KeySpace::shared(),
            _ => self.keys.node_local(process.node),
        };
        keys.truncate(self.active_keys);
        random.choose(&keys).cloned().unwrap_or_default()
    }

    fn clock_generator(&self, slot: usize) -> ClockGenerator {
        ClockGenerator::new(slot, self.clients)
    }

    fn put(&mut self, key: &str, slot: usize, random: &mut RandomStream) -> GeneratedOp {
        let clocks = self.clock_generator(slot);
        let state = self.key_states.entry(key.to_owned()).or_default();
        let clock = clocks.generate(state, random);
        state.record_attempt(&clock);
        // Siblings are distinguished by their clocks, and may have equal values.
        let value = if random.random_ratio(1, 4) {
            "repeated".to_owned()
        } else {
            self.values.next_string(slot, key)
        };
        write_op("kv_put", "kv_put_ok", key, &value, &clock)
    }

    /// Generates a resolve. `random` is `None` in the final phase.
    fn resolve(
        &mut self,
        key: &str,
        slot: usize,
        random: Option<&mut RandomStream>,
    ) -> GeneratedOp {
        let clocks = self.clock_generator(slot);
        let state = self.key_states.entry(key.to_owned()).or_default();
        let random = random.unwrap_or(&mut self.final_random);
        let clock = clocks.dominate_all(state, random);
        state.record_attempt(&clock);
        let value = self.values.next_string(slot, key);
        write_op("kv_resolve", "kv_resolve_ok", key, &value, &clock)
    }

    /// Generates an operation on [`CONTESTED_KEY`]. A write dominates all that its client has seen.
    fn contest(&mut self, slot: usize, random: &mut RandomStream) -> GeneratedOp {
        let (f, reply_kind) = match random.below(3) {
            0 => return get_op(CONTESTED_KEY),
            1 => ("kv_put", "kv_put_ok"),
            _ => ("kv_resolve", "kv_resolve_ok"),
        };
        self.key_states.entry(CONTESTED_KEY.to_owned()).or_default();

        let clocks = self.clock_generator(slot);
        let state = &mut self.slots[slot].contested;
        let clock = clocks.dominate_all(state, random);
        state.record_attempt(&clock);
        let value = self.values.next_string(slot, CONTESTED_KEY);
        write_op(f, reply_kind, CONTESTED_KEY, &value, &clock)
    }

    /// Returns the keys that a client reads in the final phase. Every client reads its private
    /// keys. The first client of each node also reads that node's keys and the shared keys.
    fn final_keys(&self, slot: usize) -> Vec<String> {
        let mut keys = KeySpace::private(slot);
        if slot < self.reader_count() {
            keys.extend(self.keys.node_local(slot));
            keys.extend(KeySpace::shared());
            keys.push(CONTESTED_KEY.to_owned());
        }

        keys.retain(|key| self.key_states.contains_key(key));
        if slot < self.reader_count() {
            keys.extend(self.scripted_clocks.keys().cloned());
            keys.extend(self.conflict_keys.iter().cloned());
        }
        keys
    }

    fn reader_count(&self) -> usize {
        self.nodes.min(self.clients)
    }

    /// Returns the keys that a client resolves: those with siblings on which all nodes agree.
    fn keys_to_resolve(&self, slot: usize) -> Vec<String> {
        let shared_keys = KeySpace::shared();
        let node = slot % self.nodes;

        let mut resolves = Vec::new();
        for key in self.final_keys(slot) {
            // Each shared key is assigned to one client.
            let shared_index = shared_keys.iter().position(|shared| *shared == key);
            let is_assigned = shared_index.is_none_or(|index| index % self.reader_count() == slot);
            let has_siblings = self
                .final_read(&key, node)
                .is_some_and(|clocks| clocks.len() > 1);
            let is_contested = key == CONTESTED_KEY || self.conflict_keys.contains(&key);
            if is_assigned && has_siblings && !is_contested && self.has_agreement(&key) {
                resolves.push(key);
            }
        }
        resolves
    }

    /// Returns the clocks that `node` last returned for `key` in the current final pass.
    fn final_read(&self, key: &str, node: usize) -> Option<&Vec<VectorClock>> {
        self.final_clocks.get(&(key.to_owned(), node))
    }

    /// Returns whether all nodes that should have the key returned the same clocks for it.
    fn has_agreement(&self, key: &str) -> bool {
        if !is_shared(key) {
            return true;
        }
        let Some(first) = self.final_read(key, 0) else {
            return false;
        };
        (1..self.reader_count()).all(|node| self.final_read(key, node) == Some(first))
    }

    fn record_get(&mut self, process: ClientContext, key: &str, siblings: &[Sibling]) {
        let clock_generator = self.clock_generator(process.slot);
        let state = match key {
            CONTESTED_KEY => &mut self.slots[process.slot].contested,
            _ => self.key_states.entry(key.to_owned()).or_default(),
        };
        for sibling in siblings {
            // Skip malformed clocks. No client wrote them, so the `siblings` check reports them.
            if clock_generator.is_well_formed(&sibling.clock) {
                state.record_stored(&sibling.clock);
            }
        }

        if self.is_final_phase {
            let mut clocks: Vec<VectorClock> = siblings
                .iter()
                .map(|sibling| sibling.clock.clone())
                .collect();
            clocks.sort();
            self.final_clocks
                .insert((key.to_owned(), process.node), clocks);
        } else if siblings.len() > 1 {
            let private_keys = KeySpace::private(process.slot);
            if private_keys.iter().any(|private| private == key) {
                self.slots[process.slot].to_resolve = Some(key.to_owned());
            }
        }
    }
}

impl Generator for VectorKvGenerator {
    fn on_round_start(&mut self, key_count: usize) {
        self.active_keys = key_count;
        self.steps = StepScheduler::default();
        self.is_final_phase = false;
    }

    fn next(&mut self, process: ClientContext, random: &mut RandomStream) -> Option<GeneratedOp> {
        let client = &mut self.slots[process.slot];
        let to_resolve = client.to_resolve.take();
        let to_get = client.to_get.take();
        if let Some(key) = to_get {
            return Some(get_op(&key));
        }

        if let Some(key) = to_resolve
            && random.random_ratio(1, 2)
        {
            client.to_get = Some(key.clone());
            return Some(self.resolve(&key, process.slot, Some(random)));
        }

        if self.nodes > 1 && random.random_ratio(1, 4) {
            return Some(self.contest(process.slot, random));
        }

        let key = self.sample_key(process, random);
        Some(match random.below(10) {
            0..4 => get_op(&key),
            _ => self.put(&key, process.slot, random),
        })
    }

    fn conflict_op(
        &mut self,
        conflict: &Conflict,
        process: ClientContext,
        _: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        // A key of a single node is checked exactly.
        let key = match self.nodes {
            1 => format!("n0-{}", conflict.string_key()),
            _ => conflict.string_key(),
        };
        if conflict.competitor.is_none() {
            return Some(get_op(&key));
        }

        let clock = self.clock_generator(process.slot).twin(conflict);
        let has_equal_values = conflict.shared("values").random_ratio(1, 3);
        let value = if has_equal_values {
            "repeated".to_owned()
        } else {
            conflict.twin_string()
        };
        let op = write_op("kv_put", "kv_put_ok", &key, &value, &clock);
        self.conflict_keys.insert(key);
        Some(op)
    }

    fn scripted_op(
        &mut self,
        _: ClientContext,
        request: &Request,
    ) -> Result<GeneratedOp, ScriptError> {
        let string_field = |name| request.body.get(name).and_then(Value::as_str);
        let key = string_field("key").ok_or(ScriptError::UnknownRequest)?;
        let clocks = self.scripted_clocks.entry(key.to_owned()).or_default();
        let (f, reply_kind) = match string_field("type") {
            Some("kv_get") => return Ok(get_op(key)),
            Some("kv_put") => ("kv_put", "kv_put_ok"),
            _ => ("kv_resolve", "kv_resolve_ok"),
        };

        let value = string_field("value").ok_or(ScriptError::UnknownRequest)?;
        let body = Value::from(request.body.clone());
        let Some(Sibling { clock, .. }) = Sibling::from_value(&body) else {
            return Err(ScriptError::UnknownRequest);
        };

        let is_ambiguous = clocks
            .iter()
            .any(|earlier| *earlier == clock || earlier.0.len() != clock.0.len());
        if is_ambiguous {
            return Err(ScriptError::AmbiguousClock);
        }
        clocks.push(clock.clone());
        Ok(write_op(f, reply_kind, key, value, &clock))
    }

    fn next_final_op(
        &mut self,
        pass: u32,
        step: u32,
        process: ClientContext,
    ) -> Option<GeneratedOp> {
        self.is_final_phase = true;
        if step == 0 && process.slot == 0 {
            self.final_clocks.clear();
        }

        let mut steps = std::mem::take(&mut self.steps);
        let key = steps.next_op((pass, step), process.slot, |phase| {
            let queues = (0..self.clients).map(|slot| self.final_keys(slot).into());
            (phase == 0).then(|| queues.collect())
        });
        self.steps = steps;
        Some(get_op(&key?))
    }

    fn next_closing_op(&mut self, step: u32, process: ClientContext) -> Option<GeneratedOp> {
        if !self.scripted_clocks.is_empty() {
            return None;
        }
        let keys = self.keys_to_resolve(process.slot);
        Some(self.resolve(keys.get(step as usize)?, process.slot, None))
    }

    fn extract_result(
        &mut self,
        process: ClientContext,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> Result<Value, Expected> {
        let key = key_str(op.key.as_ref());
        match op.f.as_str() {
            "kv_put" => {
                let (result, is_stored) = parse_put_response(reply)?;
                if is_stored && let Some(sibling) = Sibling::from_value(&op.value) {
                    let state = self.key_states.entry(key.to_owned()).or_default();
                    state.record_stored(&sibling.clock);
                }
                Ok(result)
            }
            "kv_get" => {
                let siblings = parse_get_response(reply)?;
                self.record_get(process, key, &siblings);
                Ok(siblings.iter().map(Sibling::to_value).collect())
            }
            _ => {
                let state = self.key_states.entry(key.to_owned()).or_default();
                if let Some(sibling) = Sibling::from_value(&op.value) {
                    state.record_stored(&sibling.clock);
                }
                // The specification does not define the status of a resolve that leaves siblings.
                match reply.get("status").and_then(Value::as_str) {
                    Some("resolved") => {}
                    Some(status) if key == CONTESTED_KEY => return Ok(json!({"status": status})),
                    Some("conflict") if state.stored.len() > 1 => {}
                    _ => return Err(expected_status(&["resolved"])),
                }
                Ok(json!({"status": "resolved"}))
            }
        }
    }

    fn on_op_error(&mut self, process: ClientContext, op: &GeneratedOp, error: &OpError) {
        let key = key_str(op.key.as_ref());
        if op.f == "kv_get" && error.code == Some(KEY_DOES_NOT_EXIST) {
            self.record_get(process, key, &[]);
        } else if op.f == "kv_put"
            && error.code.is_none()
            && let Some(sibling) = Sibling::from_value(&op.value)
        {
            // The put may have been applied, so later clocks should account for it.
            let state = self.key_states.entry(key.to_owned()).or_default();
            state.record_stored(&sibling.clock);
        }
    }

    /// Treats an error response to a put as a rejection, unless its code rules that out. The
    /// specification does not define a code for rejections.
    fn interpret_response(
        &mut self,
        process: ClientContext,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> OpOutcome {
        let is_contested = !op.is_read_only && key_str(op.key.as_ref()) == CONTESTED_KEY;
        match reply.error_code() {
            Some(code) if (op.f == "kv_put" || is_contested) && is_rejection_code(code) => {
                let text = reply
                    .get("text")
                    .and_then(Value::as_str)
                    .unwrap_or_default();
                let error = OpError::new(Some(code), ErrorName::Rejected, text);
                self.on_op_error(process, op, &error);
                OpOutcome::Fail(error)
            }
            _ => default_interpret_response(self, process, op, reply),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::options::RunOptions;

    #[test]
    fn malformed_clock_is_recorded_but_not_built_on() {
        let options = RunOptions {
            node_count: 2,
            concurrency: "2".parse().expect("a count"),
            ..RunOptions::default()
        };

        let node_ids = &options.node_ids();
        let process = ClientContext {
            slot: 1,
            node: 1,
            nodes_communicate: false,
        };

        for clock in [vec![], vec![999], vec![u64::MAX; 2], vec![0, 0, u64::MAX]] {
            let mut generator = VectorKvGenerator::new(&RunSetup {
                options: &options,
                node_ids,
            });
            let values = json!([{"value": "v", "clock": clock}]);
            let body = json!({"type": "kv_get_ok", "values": values});
            let reply = Reply::new(body.as_object().cloned().expect("an object"));
            let outcome = generator.interpret_response(process, &get_op("k"), &reply);
            assert_eq!(outcome, OpOutcome::Ok(values));
            let mut random = Seed(1).stream("clocks");
            for _ in 0..50 {
                let put = generator.put("k", process.slot, &mut random);
                assert_eq!(put.value["clock"].as_array().map(Vec::len), Some(2));
            }
        }
    }

    #[test]
    fn only_a_key_with_siblings_is_resolved_at_the_end() {
        let options = RunOptions::default();
        let mut generator = VectorKvGenerator::new(&RunSetup {
            options: &options,
            node_ids: &options.node_ids(),
        });
        let key = KeySpace::private(0).remove(0);
        generator.put(&key, 0, &mut Seed(1).stream("clocks"));

        for (clocks, is_resolved) in [
            (vec![], false),
            (vec![vec![1, 0]], false),
            (vec![vec![1, 0], vec![0, 1]], true),
        ] {
            let clocks = clocks.into_iter().map(VectorClock).collect();
            generator.final_clocks.insert((key.clone(), 0), clocks);
            assert_eq!(generator.keys_to_resolve(0).contains(&key), is_resolved);
        }
    }
}
