//! Generates transactions over lists and registers, in the style of Elle.

pub(crate) mod convergence;

use std::collections::BTreeSet;

use checker::ModelKind;
use checker::history::{OpError, Val};
use protocol::{Expected, Reply, Request, Shape};
use serde_json::{Value, json};

use crate::client::conflict::Conflict;
use crate::client::generator::{
    ClientContext, GeneratedOp, Generator, GeneratorFactory, OpOutcome, RunSetup,
    default_interpret_response,
};
use crate::client::key_pool::KeyPool;
use crate::client::values::ValueGenerator;
use crate::random::RandomStream;

/// The most micro-operations in a transaction of a conflict.
const CONFLICT_LENGTH: u32 = 3;

/// Returns the generator constructor for a transactional model, or `None` for other models.
pub(crate) fn generator_for(model: ModelKind) -> Option<GeneratorFactory> {
    match model {
        ModelKind::ListAppend => Some(GeneratorFactory {
            create: |setup| Box::new(TxnGenerator::new("append", setup)),
            options: &["key_count", "max_writes_per_key", "max_txn_length"],
        }),
        ModelKind::RwRegister => Some(GeneratorFactory {
            create: |setup| Box::new(TxnGenerator::new("w", setup)),
            options: &["key_count", "max_writes_per_key", "max_txn_length", "scans"],
        }),
        _ => None,
    }
}

/// Generates transactions of random length up to the maximum, with reads and writes equally likely.
/// The final phase reads every written key at every node.
struct TxnGenerator {
    /// The function name of write micro-operations: `append` or `w`.
    write_function: &'static str,
    max_length: u32,
    /// Whether each read before the final phase is a scan.
    has_scans: bool,
    pool: KeyPool,
    values: ValueGenerator,
    written_keys: BTreeSet<u64>,
    /// The number of clients that read in the final phase.
    reader_count: usize,
    /// The progress of each client that reads in the final phase. Empty until that phase starts.
    readers: Vec<FinalReader>,
}

#[derive(Debug, Clone)]
struct FinalReader {
    /// The keys that remain to be read, in reverse order.
    unread: Vec<u64>,
    /// Whether the node timed out or was unavailable in this pass.
    is_waiting: bool,
}

impl TxnGenerator {
    fn new(write_function: &'static str, setup: &RunSetup<'_>) -> Self {
        Self {
            write_function,
            max_length: setup.options.max_txn_length,
            has_scans: setup.options.scans && write_function == "w",
            pool: KeyPool::new(setup.options),
            values: ValueGenerator::new(setup.options.client_count()),
            written_keys: BTreeSet::new(),
            reader_count: setup.reader_count(),
            readers: Vec::new(),
        }
    }

    fn generate_micro_op(&mut self, slot: usize, random: &mut RandomStream) -> Value {
        if random.random_ratio(1, 2) {
            let key = self.pool.sample_read_key(random);
            if self.has_scans {
                // New keys are the greatest ones, so the range often includes the next inserts.
                return json!(["scan", [key, key + self.pool.key_count()], null]);
            }
            return read_micro_op(key);
        }

        let key = self.pool.sample_write_key(random);
        self.write_micro_op(key, slot)
    }

    fn write_micro_op(&mut self, key: u64, slot: usize) -> Value {
        self.written_keys.insert(key);
        // Maelstrom never writes 0, and some programs treat it as "no value".
        let value = self.values.next_number(slot) + 1;
        json!([self.write_function, key, value])
    }

    /// Marks the keys of the client's current final read as done, so that they are not read again.
    fn finish_final_read(&mut self, process: ClientContext) {
        if let Some(FinalReader { unread, .. }) = self.readers.get_mut(process.slot) {
            unread.truncate(unread.len().saturating_sub(self.max_length as usize));
        }
    }
}

fn read_micro_op(key: u64) -> Value {
    json!(["r", key, null])
}

fn txn_op(micro_ops: Vec<Value>) -> GeneratedOp {
    GeneratedOp {
        f: "txn".into(),
        key: None,
        request: Request::new("txn").with("txn", micro_ops.clone()),
        reply_kind: "txn_ok".into(),
        is_read_only: micro_ops
            .iter()
            .all(|micro_op| micro_op[0] == "r" || micro_op[0] == "scan"),
        value: micro_ops.into(),
    }
}

impl Generator for TxnGenerator {
    fn on_round_start(&mut self, _: usize) {
        self.readers.clear();
    }

    fn next(&mut self, process: ClientContext, random: &mut RandomStream) -> Option<GeneratedOp> {
        let length = random.between(1, self.max_length.into());
        let micro_ops = (0..length)
            .map(|_| self.generate_micro_op(process.slot, random))
            .collect();
        Some(txn_op(micro_ops))
    }

    fn conflict_op(
        &mut self,
        conflict: &Conflict,
        process: ClientContext,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp> {
        let is_possible = !self.has_scans && self.max_length >= CONFLICT_LENGTH;
        let keys = is_possible.then(|| self.pool.conflict_keys(conflict));
        let Some([first, second]) = keys.flatten() else {
            return self.next(process, random);
        };

        let slot = process.slot;
        let mut micro_ops = vec![read_micro_op(first), read_micro_op(second)];
        if let Some(position) = conflict.competitor {
            let [own, other] = [[first, second], [second, first]][position % 2];
            // These risk a lost update, a write skew and a write cycle.
            match conflict.shared("kind").below(3) {
                0 => micro_ops.push(self.write_micro_op(first, slot)),
                1 => micro_ops.push(self.write_micro_op(own, slot)),
                _ => micro_ops = Vec::from([own, other].map(|key| self.write_micro_op(key, slot))),
            }
        }
        Some(txn_op(micro_ops))
    }

    fn next_final_op(
        &mut self,
        _pass: u32,
        step: u32,
        process: ClientContext,
    ) -> Option<GeneratedOp> {
        if self.readers.is_empty() {
            let reader = FinalReader {
                unread: self.written_keys.iter().rev().copied().collect(),
                is_waiting: false,
            };
            self.readers = vec![reader; self.reader_count];
        }

        let reader = self.readers.get_mut(process.slot)?;
        if step == 0 {
            reader.is_waiting = false;
            // Another pass means that the nodes have not converged yet.
            if reader.unread.is_empty() {
                reader.unread.extend(self.written_keys.iter().rev());
            }
        }
        if reader.is_waiting || reader.unread.is_empty() {
            return None;
        }

        let keys = reader.unread.iter().rev().take(self.max_length as usize);
        Some(txn_op(keys.copied().map(read_micro_op).collect()))
    }

    fn extract_result(
        &mut self,
        process: ClientContext,
        _op: &GeneratedOp,
        reply: &Reply,
    ) -> Result<Value, Expected> {
        let is_triple = |step: &Value| step.as_array().is_some_and(|parts| parts.len() == 3);
        let micro_ops = match reply.get("txn") {
            Some(Value::Array(steps)) if steps.iter().all(is_triple) => steps,
            _ => return Err(Shape::MicroOps.in_field("txn")),
        };
        self.finish_final_read(process);
        Ok(micro_ops.clone().into())
    }

    fn interpret_response(
        &mut self,
        process: ClientContext,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> OpOutcome {
        let outcome = default_interpret_response(self, process, op, reply);
        let OpOutcome::Ok(value) = outcome else {
            return outcome;
        };

        let commit_ts = reply.get("commit_ts").unwrap_or(&Value::Null);
        if commit_ts.is_null() {
            return OpOutcome::Ok(value);
        }

        match commit_ts.as_i64() {
            Some(time) if Val::from_integer(time).is_some() => OpOutcome::Committed(value, time),
            _ => OpOutcome::Malformed(Shape::Timestamp.in_field("commit_ts")),
        }
    }

    fn on_op_error(&mut self, process: ClientContext, _op: &GeneratedOp, error: &OpError) {
        if error.code.is_some() && !error.is_temporary() {
            self.finish_final_read(process);
        } else if let Some(reader) = self.readers.get_mut(process.slot) {
            reader.is_waiting = true;
        }
    }
}
