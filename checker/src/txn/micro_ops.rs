//! Parses transactions into micro-operations and indexes the writer of each value.

use rustc_hash::{FxHashMap, FxHashSet};

use crate::history::{History, Val};
use crate::models::ModelKind;
use crate::report::UnsupportedOp;

/// A read or a write of one key.
#[derive(Debug, Clone, Copy)]
pub(super) struct MicroOp {
    pub(super) is_write: bool,
    pub(super) key: Val,
    /// The value written or read. A read has a result only if the response matches the request.
    pub(super) value: Val,
}

/// The micro-operation that wrote a value.
#[derive(Debug, Clone, Copy)]
pub(super) struct Write {
    /// The index of the transaction in the history.
    pub(super) op: u32,
    /// The index of the write in `Transactions::micro_ops`.
    pub(super) position: usize,
    /// Whether the same transaction writes the key again later.
    pub(super) is_intermediate: bool,
}

/// The parsed transactions of a history, with an index of their writes.
pub(super) struct Transactions<'a> {
    pub(super) history: &'a History,
    pub(super) is_list_append: bool,
    pub(super) micro_ops: Vec<MicroOp>,
    /// The index of each transaction's first micro-operation, followed by the total count.
    starts: Vec<usize>,
    /// For each transaction, whether the response repeats the request, apart from the values read.
    pub(super) response_matches: Vec<bool>,
    /// The write of each `(key, value)` pair.
    pub(super) writes: FxHashMap<(Val, Val), Write>,
    /// Caches whether each function name is a write. `None` marks a function that the model does
    /// not support.
    is_write_by_function: FxHashMap<Val, Option<bool>>,
}

impl<'a> Transactions<'a> {
    /// Parses all operations in `history`.
    ///
    /// # Errors
    ///
    /// Fails if a request is malformed, writes null, or repeats a value already written to the same
    /// key.
    pub(super) fn parse(model: ModelKind, history: &'a History) -> Result<Self, UnsupportedOp> {
        let mut txns = Self {
            history,
            is_list_append: model == ModelKind::ListAppend,
            micro_ops: Vec::new(),
            starts: vec![0],
            response_matches: Vec::new(),
            writes: FxHashMap::default(),
            is_write_by_function: FxHashMap::default(),
        };
        for (number, op) in (0..).zip(&history.ops) {
            let line = op.call_line;
            let result = txns.push_request(op.argument);
            let result = result.and_then(|()| txns.index_writes(number));
            result.map_err(|message| UnsupportedOp { line, message })?;
            let is_match = txns.apply_response(number, op.response).is_some();
            txns.response_matches.push(is_match);
        }
        Ok(txns)
    }

    /// Returns the range of `micro_ops` that belongs to transaction `op`.
    pub(super) fn micro_op_range(&self, op: u32) -> std::ops::Range<usize> {
        self.starts[op as usize]..self.starts[op as usize + 1]
    }

    /// Returns the written values that a read result contains. Null contains no values. Returns
    /// `None` if the model uses lists and the result is not a list.
    pub(super) fn elements<'b>(&'b self, read: &'b Val) -> Option<&'b [Val]> {
        match *read {
            Val::NULL => Some(&[]),
            _ if self.is_list_append => self.history.values.list_items(*read),
            _ => Some(std::slice::from_ref(read)),
        }
    }

    fn write_function(&self) -> &'static str {
        if self.is_list_append { "append" } else { "w" }
    }

    fn parse_micro_op(&mut self, triple: Val) -> Option<MicroOp> {
        let (values, write) = (&self.history.values, self.write_function());
        let [function, key, value] = *values.list_items(triple)? else {
            return None;
        };
        let is_write = self
            .is_write_by_function
            .entry(function)
            .or_insert_with(|| {
                let name = values.to_json(function);
                let name = name.trim_matches('"');
                (name == "r" || name == write).then_some(name == write)
            });
        Some(MicroOp {
            is_write: (*is_write)?,
            key,
            value,
        })
    }

    fn parse_micro_ops(&mut self, list: Val) -> Option<Vec<MicroOp>> {
        let triples = self.history.values.list_items(list)?.iter();
        triples.map(|triple| self.parse_micro_op(*triple)).collect()
    }

    fn push_request(&mut self, request: Val) -> Result<(), String> {
        let requested = self.parse_micro_ops(request).ok_or_else(|| {
            format!(
                "a transaction must be a list of [\"{}\", key, value] and [\"r\", key, null], got \
                 {}",
                self.write_function(),
                self.history.values.display(request)
            )
        })?;
        self.micro_ops.extend(requested);
        self.starts.push(self.micro_ops.len());
        Ok(())
    }

    fn index_writes(&mut self, op: u32) -> Result<(), String> {
        let mut written_later = FxHashSet::default();
        for position in self.micro_op_range(op).rev() {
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
                let [key, value] = [micro_op.key, micro_op.value].map(|it| self.format_value(it));
                return Err(format!(
                    "key {key} has already held {value}, but checking transactions requires \
                     unique values per key"
                ));
            }
        }
        Ok(())
    }

    /// Fills in the values read from a response. Returns `None` if the response does not match the
    /// request.
    fn apply_response(&mut self, op: u32, response: Val) -> Option<()> {
        let (returned, positions) = (self.parse_micro_ops(response)?, self.micro_op_range(op));
        let requested = &mut self.micro_ops[positions];
        let request_fields = |one: &MicroOp| (one.key, one.is_write.then_some(one.value));
        let is_match = requested
            .iter()
            .map(request_fields)
            .eq(returned.iter().map(request_fields));
        is_match.then(|| requested.copy_from_slice(&returned))
    }

    /// Returns the label of a transaction in messages, such as `op 7`.
    pub(super) fn label(&self, op: u32) -> String {
        self.history.op_label(op)
    }

    pub(super) fn format_value(&self, value: Val) -> String {
        self.history.values.display(value)
    }
}
