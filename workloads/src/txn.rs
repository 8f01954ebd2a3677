//! The clients of transactions over lists and registers, as Elle generates them.

use std::collections::BTreeSet;

use checker::ModelKind;
use checker::run::OpError;
use protocol::{Reply, Request};
use serde_json::{Value, json};

use crate::generator::{ClientView, Generator, NewGenerator, Op, Setup};
use crate::key_pool::KeyPool;
use crate::random::Stream;
use crate::values::Values;

/// The clients of a model, if it is one of transactions.
pub(crate) fn clients_of(model: ModelKind) -> Option<NewGenerator> {
    match model {
        ModelKind::ListAppend => Some(|setup| Box::new(Clients::new("append", setup))),
        ModelKind::RwRegister => Some(|setup| Box::new(Clients::new("w", setup))),
        _ => None,
    }
}

/// Transactions of any length up to the maximum, in which reads and writes are equally likely. In
/// the end every key that was written is read at every node.
struct Clients {
    /// The function of micro-operations that write.
    write: &'static str,
    max_length: u32,
    pool: KeyPool,
    values: Values,
    written: BTreeSet<u64>,
    /// Number of clients that read in the final phase, and their progress once it has begun.
    reader_count: usize,
    readers: Vec<FinalReader>,
}

#[derive(Debug, Clone)]
struct FinalReader {
    /// The keys that it has yet to read, the next one last.
    unread: Vec<u64>,
    /// Whether its node was silent or unavailable in this pass.
    is_waiting: bool,
}

impl Clients {
    fn new(write: &'static str, setup: &Setup<'_>) -> Self {
        Self {
            write,
            max_length: setup.options.max_txn_length,
            pool: KeyPool::new(setup.options),
            values: Values::new(setup.options.client_count()),
            written: BTreeSet::new(),
            reader_count: setup.readers(),
            readers: Vec::new(),
        }
    }

    /// A final read is over, and is not made again.
    fn settle(&mut self, process: ClientView) {
        if let Some(FinalReader { unread, .. }) = self.readers.get_mut(process.slot) {
            unread.truncate(unread.len().saturating_sub(self.max_length as usize));
        }
    }
}

fn read(key: u64) -> Value {
    json!(["r", key, null])
}

fn txn(micro_ops: Vec<Value>) -> Op {
    Op {
        f: "txn",
        key: None,
        request: Request::new("txn").with("txn", micro_ops.clone()),
        reply_kind: "txn_ok",
        is_read_only: micro_ops.iter().all(|micro_op| micro_op[0] == "r"),
        value: micro_ops.into(),
    }
}

impl Generator for Clients {
    fn next(&mut self, process: ClientView, random: &mut Stream) -> Option<Op> {
        let length = random.between(1, self.max_length.into());
        let micro_op = |_| {
            if random.chance(1, 2) {
                return read(self.pool.read(random));
            }
            let key = self.pool.write(random);
            self.written.insert(key);
            // Maelstrom never writes 0, and some programs take it for "no value".
            json!([self.write, key, self.values.number(process.slot) + 1])
        };
        Some(txn((0..length).map(micro_op).collect()))
    }

    fn final_read(&mut self, _pass: u32, round: u32, process: ClientView) -> Option<Op> {
        if self.readers.is_empty() {
            let reader = FinalReader {
                unread: self.written.iter().rev().copied().collect(),
                is_waiting: false,
            };
            self.readers = vec![reader; self.reader_count];
        }
        let reader = self.readers.get_mut(process.slot)?;
        reader.is_waiting &= round > 0;
        let keys = reader.unread.iter().rev().take(self.max_length as usize);
        let has_work = !reader.is_waiting && !reader.unread.is_empty();
        has_work.then(|| txn(keys.copied().map(read).collect()))
    }

    fn value(&mut self, process: ClientView, _op: &Op, reply: &Reply) -> Result<Value, String> {
        let is_triple = |one: &Value| one.as_array().is_some_and(|parts| parts.len() == 3);
        let micro_ops = reply.get("txn").and_then(Value::as_array);
        let micro_ops = micro_ops.filter(|all| all.iter().all(is_triple));
        let micro_ops = micro_ops.ok_or("in `txn` a list of [function, key, value]")?;
        self.settle(process);
        Ok(micro_ops.clone().into())
    }

    fn failed(&mut self, process: ClientView, _op: &Op, error: &OpError) {
        if error.code.is_some() && !error.is_temporary() {
            self.settle(process);
        } else if let Some(reader) = self.readers.get_mut(process.slot) {
            reader.is_waiting = true;
        }
    }
}
