//! The transactions of a history as micro-operations, and the writer of each value.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::judge::{ModelKind, UnsupportedOp};
use crate::recorded::{History, Val};

/// A read or a write of one key.
#[derive(Debug, Clone, Copy)]
pub(super) struct MicroOp {
    pub(super) is_write: bool,
    pub(super) key: Val,
    /// What is written; for a read what the answer has, if there is one that fits the request.
    pub(super) value: Val,
}

/// The origin of a value.
#[derive(Debug, Clone, Copy)]
pub(super) struct Write {
    /// The number of its transaction.
    pub(super) op: u32,
    /// The number of its micro-operation, among those of all transactions.
    pub(super) position: usize,
    /// Whether its transaction writes the key again.
    pub(super) is_intermediate: bool,
}

/// See the module.
pub(super) struct Transactions<'a> {
    pub(super) history: &'a History,
    pub(super) has_lists: bool,
    pub(super) micro_ops: Vec<MicroOp>,
    /// By transaction: its first micro-operation. The last entry is the number of all.
    starts: Vec<usize>,
    /// By transaction: whether its answer repeats its request, but for the values of reads.
    pub(super) is_echoed: Vec<bool>,
    /// By key and value.
    pub(super) writes: FxHashMap<(Val, Val), Write>,
    /// By function of a micro-operation: whether it writes; `None` if the model lacks it.
    functions: FxHashMap<Val, Option<bool>>,
}

impl<'a> Transactions<'a> {
    /// Parses all operations.
    pub(super) fn of(model: ModelKind, history: &'a History) -> Result<Self, UnsupportedOp> {
        let mut all = Self {
            history,
            has_lists: model == ModelKind::ListAppend,
            micro_ops: Vec::new(),
            starts: vec![0],
            is_echoed: Vec::new(),
            writes: FxHashMap::default(),
            functions: FxHashMap::default(),
        };
        for (number, op) in (0..).zip(&history.ops) {
            let line = op.call_line;
            let taken = all.take_request(op.argument);
            let taken = taken.and_then(|()| all.index_writes(number));
            taken.map_err(|what| UnsupportedOp { line, what })?;
            let is_echoed = all.take_answer(number, op.answer).is_some();
            all.is_echoed.push(is_echoed);
        }
        Ok(all)
    }

    /// The positions of the micro-operations of a transaction.
    pub(super) fn positions(&self, op: u32) -> std::ops::Range<usize> {
        self.starts[op as usize]..self.starts[op as usize + 1]
    }

    /// The written values that a read shows: none for null. `None` if a list is something else.
    pub(super) fn elements<'b>(&'b self, read: &'b Val) -> Option<&'b [Val]> {
        match *read {
            Val::NULL => Some(&[]),
            _ if self.has_lists => self.history.values.items(*read),
            _ => Some(std::slice::from_ref(read)),
        }
    }

    fn write_function(&self) -> &'static str {
        if self.has_lists { "append" } else { "w" }
    }

    fn micro_op(&mut self, triple: Val) -> Option<MicroOp> {
        let (values, write) = (&self.history.values, self.write_function());
        let [function, key, value] = *values.items(triple)? else {
            return None;
        };
        let is_write = self.functions.entry(function).or_insert_with(|| {
            let name = values.whole(function);
            let name = name.trim_matches('"');
            (name == "r" || name == write).then_some(name == write)
        });
        Some(MicroOp {
            is_write: (*is_write)?,
            key,
            value,
        })
    }

    fn micro_ops(&mut self, list: Val) -> Option<Vec<MicroOp>> {
        let triples = self.history.values.items(list)?.iter();
        triples.map(|triple| self.micro_op(*triple)).collect()
    }

    fn take_request(&mut self, request: Val) -> Result<(), String> {
        let asked = self.micro_ops(request).ok_or_else(|| {
            format!(
                "a transaction must be a list of [\"{}\", key, value] and [\"r\", key, null], got \
                 {}",
                self.write_function(),
                self.history.values.show(request)
            )
        })?;
        self.micro_ops.extend(asked);
        self.starts.push(self.micro_ops.len());
        Ok(())
    }

    fn index_writes(&mut self, op: u32) -> Result<(), String> {
        let mut written_later = FxHashSet::default();
        for position in self.positions(op).rev() {
            let micro_op = self.micro_ops[position];
            if !micro_op.is_write {
                continue;
            }
            let write = Write {
                op,
                position,
                is_intermediate: !written_later.insert(micro_op.key),
            };
            let before = self.writes.insert((micro_op.key, micro_op.value), write);
            if before.is_some() || micro_op.value == Val::NULL {
                let [key, value] = [micro_op.key, micro_op.value].map(|it| self.show(it));
                return Err(format!(
                    "key {key} has already held {value}, but checking transactions requires \
                     unique values per key"
                ));
            }
        }
        Ok(())
    }

    /// Takes the values of reads, if the answer repeats the request.
    fn take_answer(&mut self, op: u32, answer: Val) -> Option<()> {
        let (answered, positions) = (self.micro_ops(answer)?, self.positions(op));
        let asked = &mut self.micro_ops[positions];
        let given = |one: &MicroOp| (one.key, one.is_write.then_some(one.value));
        let is_echoed = asked.iter().map(given).eq(answered.iter().map(given));
        is_echoed.then(|| asked.copy_from_slice(&answered))
    }

    /// Returns the name of a transaction: `op 7`.
    pub(super) fn name(&self, op: u32) -> String {
        self.history.cite(op)
    }

    pub(super) fn show(&self, value: Val) -> String {
        self.history.values.show(value)
    }
}
