//! What clients of `kafka` do: send, take keys over, poll them and commit what they have polled.

use std::collections::BTreeMap;

use checker::run::OpError;
use protocol::Reply;
use serde_json::Value;

use super::KEYS_AT_ONCE;
use super::final_reader::{Extent, FinalReader};
use super::wire::{self, LIST, Offsets, POLL, SEND};
use crate::generator::{ClientView, Generator, Op, Setup};
use crate::key_pool::KeyPool;
use crate::random::Stream;
use crate::values::Values;

/// A client is assigned other keys in one of this number of turns.
const ASSIGN_ONE_IN: u64 = 16;
/// One of this number of assignments follows a crash, in which the client forgets its offsets.
const CRASH_ONE_IN: u64 = 4;

/// See the module.
pub(super) struct Clients {
    pool: KeyPool,
    values: Values,
    consumers: Vec<Consumer>,
    /// Whether a new key is polled from its committed offset on. Maelstrom's clients ask for that
    /// offset too, and then begin at 0.
    resumes: bool,
    logs: BTreeMap<String, Extent>,
    /// Number of clients that read in the final phase, and their progress once it has begun.
    reader_count: usize,
    readers: Vec<FinalReader>,
}

/// One client in the main phase.
#[derive(Debug, Clone, Default)]
struct Consumer {
    /// By assigned key: the offset of the next poll.
    positions: Offsets,
    /// What its last poll has brought, and it has not committed yet.
    to_commit: Offsets,
}

impl Clients {
    pub(super) fn new(setup: &Setup<'_>) -> Self {
        let clients = setup.options.client_count();
        Self {
            pool: KeyPool::new(setup.options),
            values: Values::new(clients),
            consumers: vec![Consumer::default(); clients],
            resumes: !setup.options.lenient,
            logs: BTreeMap::new(),
            reader_count: setup.readers(),
            readers: Vec::new(),
        }
    }
}

impl Consumer {
    /// Takes over these keys. One that it has already keeps its position.
    fn assign(&mut self, keys: &Value, committed: &Value) {
        let position = |key: &str| {
            let own = self.positions.get(key).copied();
            (key.to_owned(), own.or(committed[key].as_u64()).unwrap_or(0))
        };
        self.positions = wire::keys(keys).map(position).collect();
    }

    fn advance(&mut self, polled: &Value) {
        for (key, position) in &mut self.positions {
            if let Some(last) = wire::pairs(polled, key).map(|(offset, _)| offset).max() {
                *position = last.saturating_add(1).max(*position);
                self.to_commit.insert(key.clone(), last);
            }
        }
    }
}

impl Generator for Clients {
    fn next(&mut self, process: ClientView, random: &mut Stream) -> Option<Op> {
        let consumer = &mut self.consumers[process.slot];
        if !consumer.to_commit.is_empty() {
            return Some(wire::commit(&std::mem::take(&mut consumer.to_commit)));
        }
        if random.chance(1, 2) {
            let key = self.pool.write(random).to_string();
            // Maelstrom never sends 0, and some programs take it for "no message".
            let op = wire::send(&key, self.values.number(process.slot) + 1);
            self.logs.entry(key).or_default().sends += 1;
            return Some(op);
        }
        // This is the other half of the turns.
        if !random.chance(2, ASSIGN_ONE_IN) && !consumer.positions.is_empty() {
            return Some(wire::poll(&consumer.positions));
        }
        if random.chance(1, CRASH_ONE_IN) {
            consumer.positions.clear();
        }
        let keys = (0..KEYS_AT_ONCE).map(|_| (self.pool.read(random).to_string(), 0));
        Some(wire::list(keys.collect::<Offsets>().keys()))
    }

    fn final_read(&mut self, _pass: u32, round: u32, process: ClientView) -> Option<Op> {
        if self.readers.is_empty() {
            self.readers = vec![FinalReader::new(&self.logs); self.reader_count];
        }
        let reader = self.readers.get_mut(process.slot)?;
        if round == 0 {
            reader.begin_pass();
        }
        reader.next()
    }

    fn value(&mut self, process: ClientView, op: &Op, reply: &Reply) -> Result<Value, String> {
        let result = wire::result(op, reply)?;
        if let Some(reader) = self.readers.get_mut(process.slot) {
            reader.answered(op.f, &result);
            return Ok(result);
        }
        let consumer = &mut self.consumers[process.slot];
        match op.f {
            SEND => {
                if let Some(log) = self.logs.get_mut(wire::key(op.key.as_ref())) {
                    log.last = log.last.max(result[0].as_u64());
                }
            }
            POLL => consumer.advance(&result),
            LIST if self.resumes => consumer.assign(&op.value, &result),
            LIST => consumer.assign(&op.value, &Value::Null),
            _ => {}
        }
        Ok(result)
    }

    fn failed(&mut self, process: ClientView, _op: &Op, error: &OpError) {
        if let Some(reader) = self.readers.get_mut(process.slot) {
            reader.failed(error);
        }
    }
}
