//! Micro-operations, the steps of a transaction, and their compact storage.

use std::ops::Range;

use super::ValueTable;
use super::handle::{Decoded, Val};

/// The function of a micro-operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum MicroFunction {
    Read,
    Write,
    Append,
    /// Reads the rows of a range. Its key is the list of the bounds.
    Scan,
}

impl MicroFunction {
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Read => "r",
            Self::Write => "w",
            Self::Append => "append",
            Self::Scan => "scan",
        }
    }

    #[inline]
    pub(super) fn from_name(name: &str) -> Option<Self> {
        Some(match name {
            "r" | "read" => Self::Read,
            "w" | "write" => Self::Write,
            "append" => Self::Append,
            "scan" => Self::Scan,
            _ => return None,
        })
    }

    /// Parses a JSON string. It may hold an EDN keyword or symbol, with its mark.
    #[inline]
    pub(super) fn from_json(json: &str) -> Option<Self> {
        let name = json.strip_prefix('"')?.strip_suffix('"')?;
        Self::from_name(name.strip_prefix([':', '\'']).unwrap_or(name))
    }
}

/// One step of a transaction, written `[function, key, value]`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct MicroOp {
    pub(crate) function: MicroFunction,
    pub(crate) key: Val,
    /// The value that is written, or the result of a read.
    pub(crate) value: Val,
}

impl MicroOp {
    /// Returns whether this is a read or a scan.
    pub(crate) fn is_read(&self) -> bool {
        matches!(self.function, MicroFunction::Read | MicroFunction::Scan)
    }

    pub(crate) fn is_scan(&self) -> bool {
        self.function == MicroFunction::Scan
    }

    /// Returns the micro-operation as it was requested, without the result of a read.
    pub(crate) fn to_request(self) -> Self {
        let value = if self.is_read() {
            Val::NULL
        } else {
            self.value
        };
        Self { value, ..self }
    }
}

/// The micro-operations of all transactions, at 17 bytes each. A request and its response share
/// their storage.
#[derive(Debug, Clone, Default)]
pub(super) struct MicroOpArena {
    functions: Vec<MicroFunction>,
    keys_and_values: Vec<(Val, Val)>,
}

impl MicroOpArena {
    fn get(&self, range: Range<usize>) -> impl Iterator<Item = MicroOp> {
        let functions = self.functions[range.clone()].iter().copied();
        let keys_and_values = self.keys_and_values[range].iter().copied();
        functions
            .zip(keys_and_values)
            .map(|(function, (key, value))| MicroOp {
                function,
                key,
                value,
            })
    }

    fn push(&mut self, micro_ops: &[MicroOp]) -> Range<usize> {
        let start = self.functions.len();
        self.functions
            .extend(micro_ops.iter().map(|op| op.function));
        self.keys_and_values
            .extend(micro_ops.iter().map(|op| (op.key, op.value)));
        start..self.functions.len()
    }

    /// Stores the request of a transaction.
    pub(super) fn push_request(&mut self, micro_ops: &[MicroOp]) -> Val {
        Val::request(self.push(micro_ops))
    }

    /// Stores the response to `request`.
    pub(super) fn push_response(&mut self, request: Val, micro_ops: &[MicroOp]) -> Val {
        match request.decode() {
            Decoded::Request(range) if self.is_request_of(range.clone(), micro_ops) => {
                let slots = &mut self.keys_and_values[range.clone()];
                for ((_, value), op) in slots.iter_mut().zip(micro_ops) {
                    *value = op.value;
                }
                Val::response(range)
            }
            _ => Val::response(self.push(micro_ops)),
        }
    }

    /// Returns whether `response` differs from the stored `request` only in the results of reads.
    fn is_request_of(&self, request: Range<usize>, response: &[MicroOp]) -> bool {
        let without_results = response.iter().map(|op| op.to_request());
        self.get(request)
            .map(MicroOp::to_request)
            .eq(without_results)
    }
}

impl ValueTable {
    /// Replaces the contents of `micro_ops` with those of the transaction `value`. Returns `None`
    /// if the value is not a list of micro-operations.
    pub(crate) fn read_micro_ops(&self, value: Val, micro_ops: &mut Vec<MicroOp>) -> Option<()> {
        micro_ops.clear();
        match value.decode() {
            Decoded::Request(range) => {
                micro_ops.extend(self.micro_ops.get(range).map(MicroOp::to_request));
            }
            Decoded::Response(range) => micro_ops.extend(self.micro_ops.get(range)),
            _ => {
                for item in self.collection_items(value)? {
                    micro_ops.push(self.parse_micro_op(*item)?);
                }
            }
        }
        Some(())
    }

    /// Parses the list `[function, key, value]`. A read may omit its value.
    fn parse_micro_op(&self, list: Val) -> Option<MicroOp> {
        let [name, key, rest @ ..] = self.list_items(list)? else {
            return None;
        };
        let function = MicroFunction::from_json(self.json_text(*name)?)?;
        let value = match rest {
            [value] => *value,
            [] if matches!(function, MicroFunction::Read | MicroFunction::Scan) => Val::NULL,
            _ => return None,
        };
        Some(MicroOp {
            function,
            key: *key,
            value,
        })
    }

    /// Returns whether `value` is a list of one or more micro-operations.
    pub(crate) fn is_transaction(&self, value: Val) -> bool {
        if let Decoded::Request(range) | Decoded::Response(range) = value.decode() {
            return !range.is_empty();
        }
        let mut micro_ops = Vec::new();
        self.read_micro_ops(value, &mut micro_ops).is_some() && !micro_ops.is_empty()
    }
}
