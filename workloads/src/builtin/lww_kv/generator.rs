//! Generates `lww-kv` operations. Clients write, read, and relay entries between nodes through
//! merges.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use protocol::{Expected, Reply, Request, Shape, number};
use serde_json::{Map, Value, json};

use super::conflicts;
use super::entry::{Entry, Timestamp};
use super::keys::{Keys, MAIN_PHASE_TIE_KEY_COUNT, TIE_KEY_COUNT};
use super::pool::EntryPool;
use super::requests::{merge_op, read_op, write_op};
use super::ties;
use crate::builtin::op_fields::key_str;
use crate::client::conflict::Conflict;
use crate::client::generator::{ClientContext, GeneratedOp, Generator, RunSetup, ScriptError};
use crate::client::steps::{ClientQueues, StepScheduler};
use crate::client::values::ValueGenerator;
use crate::random::RandomStream;

/// Fields of a read response that are not part of the entry.
const NON_ENTRY_FIELDS: &[&str] = &["type", "msg_id", "in_reply_to", "key"];
/// Base of the integer timestamps that clients generate. It is far in the past for any wall clock.
const BASE_TS: u64 = 1000;
/// Exclusive upper bound for the random offset that is added to a client's operation count to
/// generate a timestamp. The offset makes timestamps arrive out of order.
const MAX_TS_JITTER: u64 = 16;

/// The operation generator for the `lww-kv` workload.
pub(super) struct LwwKvGenerator {
    node_count: usize,
    client_count: usize,
    keys: Keys,
    /// The number of keys of each kind that the current round writes.
    active_keys: usize,
    /// The keys of a script, which replace `keys`.
    scripted_keys: BTreeSet<String>,
    checks_ties: bool,
    /// Number of operations generated for each client slot.
    op_counts: Vec<u64>,
    values: ValueGenerator,
    /// The last acknowledged value of each key, until a write repeats it. The checks can then tell
    /// which write of a value has an unknown timestamp.
    repeatable: BTreeMap<String, String>,
    pool: EntryPool,
    /// The two conflicting entries of each tie key, by index. They are created on first use.
    tie_pairs: BTreeMap<usize, [Entry; 2]>,
    /// Number of merges sent for each `(tie index, node)` pair.
    tie_merge_counts: BTreeMap<(usize, usize), usize>,
    steps: StepScheduler<FinalOp>,
    in_final_phase: bool,
    /// Whether nodes had exchanged any messages when the current final pass started.
    nodes_communicate: bool,
    /// The entry that each `(node, key)` returned in the current final pass, if any.
    final_reads: BTreeMap<(usize, String), Entry>,
}

#[derive(Debug, Clone)]
enum FinalOp {
    Read(String),
    Merge(Map<String, Value>),
}

impl LwwKvGenerator {
    pub(super) fn new(setup: &RunSetup<'_>) -> Self {
        let client_count = setup.options.client_count();
        Self {
            node_count: setup.node_ids.len(),
            client_count,
            keys: Keys::new(setup.options.key_count),
            active_keys: usize::MAX,
            scripted_keys: BTreeSet::new(),
            checks_ties: setup.options.is_check_enabled(ties::NAME),
            op_counts: vec![0; client_count],
            values: ValueGenerator::new(client_count),
            repeatable: BTreeMap::new(),
            pool: EntryPool::default(),
            tie_pairs: BTreeMap::new(),
            tie_merge_counts: BTreeMap::new(),
            steps: StepScheduler::default(),
            in_final_phase: false,
            nodes_communicate: false,
            final_reads: BTreeMap::new(),
        }
    }

    fn sample_active_key<'a>(&self, keys: &'a [String], random: &mut RandomStream) -> &'a str {
        sample_key(&keys[..keys.len().min(self.active_keys)], random)
    }

    fn generate_read(&self, random: &mut RandomStream) -> GeneratedOp {
        let roll = random.below(10);
        let keys = match roll {
            0 => &self.keys.unwritten,
            1..=2 => &self.keys.merge_only,
            3..=4 => &self.keys.ties,
            _ => &self.keys.written,
        };
        read_op(sample_key(keys, random))
    }

    /// Generates a merge of previously observed entries, which may be stale, duplicated or
    /// reordered.
    ///
    /// If the nodes replicate on their own, clients do not relay entries between them, but a node
    /// may still receive its own entries again.
    fn generate_relay_merge(
        &self,
        process: ClientContext,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        let mut entries = Map::new();
        for _ in 0..random.between(1, 3) {
            let from_others = !process.nodes_communicate && random.random_ratio(4, 5);
            if let Some(seen) = self.pool.sample(process.node, from_others, random)
                && self.can_relay_to(process.node, &seen.key)
            {
                entries.insert(seen.key.clone(), seen.entry.fields.clone().into());
            }
        }
        (!entries.is_empty()).then(|| merge_op(entries))
    }

    /// Returns `true` if an entry for `key` may be relayed to `node`. A tie key is relayed only to
    /// nodes that have already been sent a merge for it.
    fn can_relay_to(&self, node: usize, key: &str) -> bool {
        match self.keys.ties.iter().position(|tie_key| tie_key == key) {
            Some(tie) => self.tie_merge_counts.contains_key(&(tie, node)),
            None => true,
        }
    }

    /// Generates a merge of client-created entries, for keys that only merges write. The
    /// timestamps are unique and increase with jitter, so that nodes receive both older and newer
    /// entries.
    fn generate_synthetic_merge(
        &mut self,
        slot: usize,
        op_count: u64,
        random: &mut RandomStream,
    ) -> GeneratedOp {
        let jitter = random.below(MAX_TS_JITTER);
        let unique = (op_count + jitter) * MAX_TS_JITTER + jitter;
        let ts = BASE_TS + unique * self.client_count as u64 + slot as u64;

        let mut entries = Map::new();
        for _ in 0..random.between(1, 3) {
            let key = self
                .sample_active_key(&self.keys.merge_only, random)
                .to_owned();
            // Repeat a value sometimes: a merge must adopt a newer timestamp even if the value is
            // unchanged.
            let value = if random.random_ratio(1, 3) {
                "repeated".to_owned()
            } else {
                self.values.next_string(slot, &key)
            };
            entries.insert(key, Entry::new(&value, ts).fields.into());
        }
        merge_op(entries)
    }

    /// Generates a merge of one of two entries with equal timestamps. Different nodes receive the
    /// two in different orders.
    fn generate_tie_merge(
        &mut self,
        node: usize,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        let tie = random.below(MAIN_PHASE_TIE_KEY_COUNT as u64) as usize;
        self.get_or_create_tie_pair(tie)?;
        let merge_count = self.tie_merge_counts.entry((tie, node)).or_default();
        let side = match *merge_count {
            0 => (node + tie) % 2,
            1 => (node + tie + 1) % 2,
            _ => random.below(2) as usize,
        };

        *merge_count += 1;
        let entry = self.tie_pairs.get(&tie)?[side].fields.clone();
        let key = self.keys.ties[tie].clone();
        Some(merge_op(Map::from_iter([(key, entry.into())])))
    }

    /// Returns the two entries of a tie key, creating them on first use. Returns `None` if the pool
    /// cannot yet supply the extra fields that make them appear to come from different nodes.
    fn get_or_create_tie_pair(&mut self, tie: usize) -> Option<&[Entry; 2]> {
        if !self.tie_pairs.contains_key(&tie) {
            let [left, right] = self.pool.extra_fields_for_two_writers(self.node_count)?;
            let pair = [tie_entry(tie, "left", left), tie_entry(tie, "right", right)];
            self.tie_pairs.insert(tie, pair);
        }
        self.tie_pairs.get(&tie)
    }

    /// Returns each client's operations for one phase of a final pass, or `None` after the last
    /// phase.
    ///
    /// The first client of each node reads every key. If the nodes do not communicate, it then
    /// merges the entries of the other nodes and reads again.
    fn next_phase(&self, phase: u32) -> Option<ClientQueues<FinalOp>> {
        let nodes = 0..self.node_count.min(self.client_count);
        match phase {
            0 => Some(nodes.map(|_| self.read_all()).collect()),
            1 if !self.nodes_communicate => {
                Some(nodes.map(|node| self.catch_up_merges(node)).collect())
            }
            2 if !self.nodes_communicate && self.node_count > 1 => {
                Some(nodes.map(|_| self.read_all()).collect())
            }
            _ => None,
        }
    }

    /// Returns a merge of tied entries that all nodes receive simultaneously, so that replication
    /// cannot deliver one entry of a pair before the client delivers the other.
    fn simultaneous_tie_merge(&mut self, node: usize) -> Option<GeneratedOp> {
        let mut entries = Map::new();
        for tie in MAIN_PHASE_TIE_KEY_COUNT..TIE_KEY_COUNT {
            if let Some(pair) = self.get_or_create_tie_pair(tie) {
                let entry = pair[(node + tie) % 2].fields.clone();
                entries.insert(self.keys.ties[tie].clone(), entry.into());
            }
        }
        (!entries.is_empty()).then(|| merge_op(entries))
    }

    fn final_keys(&self) -> Vec<String> {
        if self.scripted_keys.is_empty() {
            self.keys.all().cloned().collect()
        } else {
            self.scripted_keys.iter().cloned().collect()
        }
    }

    fn read_all(&self) -> VecDeque<FinalOp> {
        self.final_keys().into_iter().map(FinalOp::Read).collect()
    }

    /// Returns the merges that give `node` all the newest entries that it did not return. Tied
    /// entries need separate merges, because a merge has one entry per key.
    fn catch_up_merges(&self, node: usize) -> VecDeque<FinalOp> {
        let mut merges: Vec<Map<String, Value>> = Vec::new();
        for key in self.final_keys() {
            let current = self.final_reads.get(&(node, key.clone()));
            let missing = self
                .pool
                .newest(&key)
                .iter()
                .filter(|entry| !current.is_some_and(|current| current.is_same_write(entry)));
            for (layer, entry) in missing.enumerate() {
                if merges.len() == layer {
                    merges.push(Map::new());
                }
                merges[layer].insert(key.clone(), entry.fields.clone().into());
            }
        }
        merges.into_iter().map(FinalOp::Merge).collect()
    }
}

impl Generator for LwwKvGenerator {
    fn on_round_start(&mut self, key_count: usize) {
        self.active_keys = key_count;
        self.steps = StepScheduler::default();
        self.in_final_phase = false;
    }

    fn next(&mut self, process: ClientContext, random: &mut RandomStream) -> Option<GeneratedOp> {
        let op_count = self.op_counts[process.slot];
        self.op_counts[process.slot] += 1;
        let key = self
            .sample_active_key(&self.keys.written, random)
            .to_owned();
        let generated = match random.below(100) {
            0..30 => Some(self.generate_read(random)),
            30..52 => self.generate_relay_merge(process, random),
            52..61 => Some(self.generate_synthetic_merge(process.slot, op_count, random)),
            61..70 => self.generate_tie_merge(process.node, random),
            _ => None,
        };
        if generated.is_some() {
            return generated;
        }

        // A write also takes the place of a merge that has nothing to send yet.
        let repeats = random.random_ratio(1, 5);
        let repeated = repeats.then(|| self.repeatable.remove(&key)).flatten();
        let value = repeated.unwrap_or_else(|| self.values.next_string(process.slot, &key));
        Some(write_op(&key, &value))
    }

    fn conflict_op(
        &mut self,
        conflict: &Conflict,
        _: ClientContext,
        _: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        let key = conflict.string_key();
        let op = conflicts::request(conflict, &key, self.checks_ties);
        self.keys.contested.insert(key);
        Some(op)
    }

    fn scripted_op(
        &mut self,
        _: ClientContext,
        request: &Request,
    ) -> Result<GeneratedOp, ScriptError> {
        let field = |name| request.body.get(name).unwrap_or(&Value::Null);
        let string_field = |name| field(name).as_str().ok_or(ScriptError::UnknownRequest);
        let is_entry = |json: &Value| Entry::from_json(json).is_some();
        let entries = field("entries")
            .as_object()
            .filter(|entries| entries.values().all(is_entry));

        if let Some(key) = field("key").as_str() {
            self.scripted_keys.insert(key.to_owned());
        }
        if let Some(entries) = entries {
            self.scripted_keys.extend(entries.keys().cloned());
        }

        match string_field("type")? {
            "write" => {
                let key = string_field("key")?;
                let value = string_field("value")?;
                Ok(write_op(key, value))
            }
            "kv_read" => string_field("key").map(read_op),
            "kv_merge" => {
                let entries = entries.ok_or(ScriptError::UnknownRequest)?;
                Ok(merge_op(entries.clone()))
            }
            _ => Err(ScriptError::UnknownRequest),
        }
    }

    fn next_final_op(
        &mut self,
        pass: u32,
        step: u32,
        process: ClientContext,
    ) -> Option<GeneratedOp> {
        self.in_final_phase = true;
        if step == 0 && process.slot == 0 {
            self.final_reads.clear();
            self.nodes_communicate = process.nodes_communicate;
        }

        let mut steps = std::mem::take(&mut self.steps);
        let next_op = steps.next_op((pass, step), process.slot, |phase| self.next_phase(phase));
        self.steps = steps;
        Some(match next_op? {
            FinalOp::Read(key) => read_op(&key),
            FinalOp::Merge(entries) => merge_op(entries),
        })
    }

    fn next_closing_op(&mut self, step: u32, process: ClientContext) -> Option<GeneratedOp> {
        if step > 0 || process.slot >= self.node_count || !self.scripted_keys.is_empty() {
            return None;
        }
        self.simultaneous_tie_merge(process.slot)
    }

    fn extract_result(
        &mut self,
        process: ClientContext,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> Result<Value, Expected> {
        let key = key_str(op.key.as_ref());
        match op.f.as_str() {
            "write" => {
                let ts = Timestamp::from_json(reply.get("ts"))
                    .ok_or_else(|| Shape::Number.in_field("ts"))?;
                let mut fields = Map::new();
                fields.insert("value".to_owned(), op.value.clone());
                fields.insert("ts".to_owned(), Value::Number(ts.0));
                if let Some(entry) = Entry::from_fields(&fields) {
                    self.pool.record(process.node, key, &entry);
                }
                if let Some(value) = op.value.as_str() {
                    self.repeatable.insert(key.to_owned(), value.to_owned());
                }
                Ok(fields.into())
            }
            "kv_read" => self.on_read_response(process, key, reply),
            _ => {
                let updated = reply.get_integer("updated", number::to_u64)?;
                self.on_merge_response(process, op);
                Ok(json!({"updated": updated}))
            }
        }
    }
}

impl LwwKvGenerator {
    fn on_read_response(
        &mut self,
        process: ClientContext,
        key: &str,
        reply: &Reply,
    ) -> Result<Value, Expected> {
        if let Some(returned_key) = reply.get("key")
            && returned_key != key
        {
            return Err(Expected::RequestedKey(key.to_owned()));
        }
        let mut fields = reply.body.clone();
        fields.retain(|name, _| !NON_ENTRY_FIELDS.contains(&name.as_str()));

        // A null value for a missing key is well-formed. The checks report it as an anomaly.
        if fields.get("value").is_none_or(Value::is_null) {
            return Ok(fields.into());
        }

        let entry = Entry::from_fields(&fields).ok_or_else(|| Shape::Number.in_field("ts"))?;
        self.pool.record(process.node, key, &entry);
        self.pool.record_extra_fields(process.node, &fields);
        if self.in_final_phase {
            self.final_reads
                .insert((process.node, key.to_owned()), entry);
        }
        Ok(fields.into())
    }

    fn on_merge_response(&mut self, process: ClientContext, op: &GeneratedOp) {
        let Some(entries) = op.value.as_object() else {
            return;
        };

        for (key, json) in entries {
            if let Some(entry) = Entry::from_json(json) {
                self.pool.record(process.node, key, &entry);
            }
        }
    }
}

/// Creates one of the two entries of a tie key, which have the same timestamp and different values.
/// `extra_fields` may identify its writer.
fn tie_entry(tie: usize, side: &str, extra_fields: Map<String, Value>) -> Entry {
    let mut entry = Entry::new(&format!("{side}-{tie}"), BASE_TS + tie as u64);
    entry.fields.extend(extra_fields);
    entry
}

fn sample_key<'a>(keys: &'a [String], random: &mut RandomStream) -> &'a str {
    random.choose(keys).map_or("", String::as_str)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RunOptions;

    #[test]
    fn tie_is_relayed_only_to_nodes_that_were_sent_one_of_its_entries() {
        let mut generator = LwwKvGenerator::new(&RunSetup {
            options: &RunOptions::default(),
            node_ids: &["n0", "n1"].map(String::from),
        });
        generator.tie_merge_counts.insert((0, 1), 1);
        let keys = &generator.keys;

        assert!(generator.can_relay_to(1, &keys.ties[0]));
        assert!(!generator.can_relay_to(0, &keys.ties[0]));
        assert!(!generator.can_relay_to(1, &keys.ties[1]));
        assert!(generator.can_relay_to(0, &keys.written[0]));
    }
}
