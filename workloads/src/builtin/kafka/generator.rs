//! Generates `kafka` operations. Clients send messages, get keys assigned, poll those keys and
//! commit the polled offsets.

use std::collections::{BTreeMap, BTreeSet};

use checker::history::OpError;
use protocol::{Expected, Reply};
use serde_json::Value;

use super::MAX_KEYS_PER_REQUEST;
use super::final_reader::{FinalReader, LogExtent};
use super::wire::{self, LIST, Offsets, POLL, SEND};
use crate::builtin::op_fields::key_str;
use crate::client::conflict::Conflict;
use crate::client::generator::{ClientContext, GeneratedOp, Generator, RunSetup};
use crate::client::key_pool::KeyPool;
use crate::client::values::ValueGenerator;
use crate::random::RandomStream;

/// A client is assigned new keys in one out of this many sampled operations, on average.
const ASSIGN_ONE_IN: u64 = 16;
/// One out of this many assignments follows a simulated client crash, which discards the client's
/// offsets.
const CRASH_ONE_IN: u64 = 4;

/// The operation generator for the `kafka` workload.
pub(super) struct KafkaGenerator {
    pool: KeyPool,
    values: ValueGenerator,
    consumers: Vec<Consumer>,
    /// Whether a newly assigned key is polled from its committed offset. Maelstrom's clients also
    /// request that offset, but then start at 0.
    resumes_from_committed: bool,
    logs: BTreeMap<String, LogExtent>,
    /// Number of clients that read in the final phase.
    reader_count: usize,
    /// The progress of each client that reads in the final phase. Empty until that phase starts.
    readers: Vec<FinalReader>,
}

/// The consumer state of one client in the main phase.
#[derive(Debug, Clone, Default)]
struct Consumer {
    /// The offset of the next poll for each assigned key.
    positions: Offsets,
    /// The last polled offsets that have not been committed yet.
    to_commit: Offsets,
}

impl KafkaGenerator {
    pub(super) fn new(setup: &RunSetup<'_>) -> Self {
        let clients = setup.options.client_count();
        Self {
            pool: KeyPool::new(setup.options),
            values: ValueGenerator::new(clients),
            consumers: vec![Consumer::default(); clients],
            resumes_from_committed: !setup.options.lenient,
            logs: BTreeMap::new(),
            reader_count: setup.reader_count(),
            readers: Vec::new(),
        }
    }

    fn send(&mut self, key: u64, slot: usize) -> GeneratedOp {
        let key = key.to_string();
        // Maelstrom never sends 0, and some programs use it to mean "no message".
        let op = wire::send_op(&key, self.values.next_number(slot) + 1);
        self.logs.entry(key).or_default().send_count += 1;
        op
    }
}

impl Consumer {
    /// Replaces the assignment with `keys`. A key that was already assigned keeps its position, and
    /// a new one starts at its `committed` offset.
    fn assign(&mut self, keys: &Value, committed: &Value) {
        let old_positions = std::mem::take(&mut self.positions);
        for key in wire::keys(keys) {
            let position = match old_positions.get(key) {
                Some(&position) => position,
                None => committed[key].as_u64().unwrap_or(0),
            };
            self.positions.insert(key.to_owned(), position);
        }
    }

    fn advance(&mut self, polled: &Value) {
        for (key, position) in &mut self.positions {
            if let Some(last) = wire::max_polled_offset(polled, key) {
                *position = last.saturating_add(1).max(*position);
                self.to_commit.insert(key.clone(), last);
            }
        }
    }
}

impl Generator for KafkaGenerator {
    fn on_round_start(&mut self, _: usize) {
        self.readers.clear();
        // The last round has read the other logs to their end.
        self.logs
            .retain(|key, _| key.parse().is_ok_and(|key| self.pool.is_active(key)));
    }

    fn conflict_op(
        &mut self,
        conflict: &Conflict,
        process: ClientContext,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        let Some([key]) = self.pool.conflict_keys(conflict) else {
            return self.next(process, random);
        };
        Some(match conflict.competitor {
            Some(_) => self.send(key, process.slot),
            None => wire::list_op([key.to_string()].iter()),
        })
    }

    fn next(&mut self, process: ClientContext, random: &mut RandomStream) -> Option<GeneratedOp> {
        // The logs must be read again after the sends of a closing round.
        self.readers.clear();

        let consumer = &mut self.consumers[process.slot];
        if !consumer.to_commit.is_empty() {
            return Some(wire::commit_op(&std::mem::take(&mut consumer.to_commit)));
        }

        if random.random_ratio(1, 2) {
            let key = self.pool.sample_write_key(random);
            return Some(self.send(key, process.slot));
        }

        // The other half of the sampled operations are sends, so the probability is doubled here.
        let is_reassigned = random.random_ratio(2, ASSIGN_ONE_IN);
        if !is_reassigned && !consumer.positions.is_empty() {
            return Some(wire::poll_op(&consumer.positions));
        }

        if random.random_ratio(1, CRASH_ONE_IN) {
            consumer.positions.clear();
        }

        let mut keys = BTreeSet::new();
        for _ in 0..MAX_KEYS_PER_REQUEST {
            keys.insert(self.pool.sample_read_key(random).to_string());
        }
        Some(wire::list_op(keys.iter()))
    }

    fn next_final_op(
        &mut self,
        _pass: u32,
        step: u32,
        process: ClientContext,
    ) -> Option<GeneratedOp> {
        if self.readers.is_empty() {
            self.readers = vec![FinalReader::new(&self.logs); self.reader_count];
        }

        let reader = self.readers.get_mut(process.slot)?;
        if step == 0 {
            reader.start_pass();
        }
        reader.next_op()
    }

    fn extract_result(
        &mut self,
        process: ClientContext,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> Result<Value, Expected> {
        let result = wire::parse_result(op, reply)?;
        if let Some(reader) = self.readers.get_mut(process.slot) {
            reader.on_result(&op.f, &result);
            return Ok(result);
        }

        let consumer = &mut self.consumers[process.slot];
        match op.f.as_str() {
            SEND => {
                if let Some(log) = self.logs.get_mut(key_str(op.key.as_ref())) {
                    log.max_acked_offset = log.max_acked_offset.max(result[0].as_u64());
                }
            }
            POLL => consumer.advance(&result),
            LIST if self.resumes_from_committed => consumer.assign(&op.value, &result),
            LIST => consumer.assign(&op.value, &Value::Null),
            _ => {}
        }
        Ok(result)
    }

    fn on_op_error(&mut self, process: ClientContext, _op: &GeneratedOp, error: &OpError) {
        if let Some(reader) = self.readers.get_mut(process.slot) {
            reader.on_error(error);
        }
    }
}
