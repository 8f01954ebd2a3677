//! Sequential implementations of the benchmarked objects, which compute the results of generated
//! operations.

use std::collections::VecDeque;

use rand::{Rng, RngExt};

use crate::operations::{Op, Outcome, Value};

/// The kind of object that a generated history operates on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ObjectKind {
    /// The given number of registers. Every written value is unique.
    Registers(u32),
    /// One compare-and-set register with the given number of distinct values.
    Cas(i64),
    /// A counter whose increments range from 1 to the given maximum.
    Counter(i64),
    /// A FIFO queue.
    Queue,
    /// A LIFO stack.
    Stack,
    /// A priority queue that returns its greatest value first.
    PriorityQueue,
    /// An unordered queue that may return any of its values.
    Bag,
    /// A set with `add`, `remove` and `contains`. Each element is added once.
    Set,
    /// An append-only log that is polled one offset at a time.
    Log,
}

impl ObjectKind {
    /// Picks a random function name and key. The key is 0 unless the object has several registers.
    pub(crate) fn sample_call(self, rng: &mut impl Rng) -> (&'static str, u32) {
        let either = |rng: &mut _, one, other| {
            let is_one = RngExt::random_bool(rng, 0.5);
            if is_one { one } else { other }
        };
        match self {
            Self::Registers(keys) => (either(rng, "read", "write"), rng.random_range(0..keys)),
            Self::Cas(_) => (["read", "write", "cas"][rng.random_range(0..3)], 0),
            Self::Counter(_) => (either(rng, "read", "add"), 0),
            Self::Queue | Self::Bag => (either(rng, "enqueue", "dequeue"), 0),
            Self::PriorityQueue => (either(rng, "insert", "take"), 0),
            Self::Log => (either(rng, "append", "poll"), 0),
            Self::Stack => (either(rng, "push", "pop"), 0),
            Self::Set => (["add", "remove", "contains"][rng.random_range(0..3)], 0),
        }
    }

    /// Returns whether the function can change the state of the object.
    pub(crate) fn is_mutating(function: &str) -> bool {
        !matches!(function, "read" | "contains" | "poll")
    }
}

/// The current state of the simulated object.
pub(crate) struct ObjectState {
    kind: ObjectKind,
    /// The last unique value that was written or inserted. Values count up from 1.
    last_value: i64,
    /// Values of the registers, by key.
    registers: Vec<Value>,
    sum: i64,
    items: VecDeque<i64>,
    /// For each element of the set, whether it is absent because it was removed or its `add` was
    /// lost.
    removed: Vec<bool>,
}

impl ObjectState {
    pub(crate) fn new(kind: ObjectKind) -> Self {
        let keys = match kind {
            ObjectKind::Registers(keys) => keys as usize,
            _ => 1,
        };
        Self {
            kind,
            last_value: 0,
            registers: vec![Value::Null; keys],
            sum: 0,
            items: VecDeque::new(),
            removed: Vec::new(),
        }
    }

    /// Generates the argument of an operation, applies the operation, and sets its result.
    pub(crate) fn apply(&mut self, op: &mut Op, rng: &mut impl Rng) {
        let takes_effect = op.outcome != Outcome::InfoDropped;
        match (self.kind, op.function) {
            (ObjectKind::Registers(_) | ObjectKind::Cas(_), _) => self.apply_register_op(op, rng),
            (ObjectKind::Set, function) => return self.apply_set_op(op, function, rng),
            (ObjectKind::Counter(_), "read") => op.result = Value::Number(self.sum),
            (ObjectKind::Counter(max), _) => {
                let n = rng.random_range(1..=max);
                op.argument = Value::Number(n);
                self.sum += if takes_effect { n } else { 0 };
            }
            (ObjectKind::Log, "poll") => {
                // Readers poll near the end of the log.
                let end = self.items.len();
                let offset = rng.random_range(end.saturating_sub(20)..=end);
                op.argument = Value::Number(offset as i64);
                op.result = self
                    .items
                    .get(offset)
                    .map_or(Value::Null, |v| Value::Number(*v));
            }
            (ObjectKind::Log, _) => {
                self.last_value += 1;
                op.argument = Value::Number(self.last_value);
                op.result = Value::Number(self.items.len() as i64);
                self.items.extend(takes_effect.then_some(self.last_value));
                return;
            }
            (kind, "enqueue" | "push" | "insert") => {
                self.last_value += 1;
                // Priority queues receive their values in pseudo-random order.
                let value = match kind {
                    ObjectKind::PriorityQueue => self.last_value * 7_368_787 % 1_000_003,
                    _ => self.last_value,
                };
                op.argument = Value::Number(value);
                self.items.extend(takes_effect.then_some(value));
            }
            (kind, _) => {
                let taken = if takes_effect {
                    self.pop_next(kind, rng)
                } else {
                    None
                };
                op.result = taken.map_or(Value::Null, Value::Number);
                return;
            }
        }
        if !matches!(op.function, "read" | "poll") {
            op.result = op.argument;
        }
    }

    /// Removes and returns the next value according to the container's ordering.
    fn pop_next(&mut self, kind: ObjectKind, rng: &mut impl Rng) -> Option<i64> {
        match kind {
            ObjectKind::Queue => self.items.pop_front(),
            ObjectKind::Stack => self.items.pop_back(),
            ObjectKind::PriorityQueue => {
                let greatest = (0..self.items.len()).max_by_key(|at| self.items[*at])?;
                self.items.swap_remove_back(greatest)
            }
            _ if self.items.is_empty() => None,
            _ => self
                .items
                .swap_remove_back(rng.random_range(0..self.items.len())),
        }
    }

    fn apply_register_op(&mut self, op: &mut Op, rng: &mut impl Rng) {
        let takes_effect = op.outcome != Outcome::InfoDropped;
        let current = &mut self.registers[op.key as usize];
        let mut value = || match self.kind {
            ObjectKind::Cas(values) => rng.random_range(0..values),
            _ => {
                self.last_value += 1;
                self.last_value
            }
        };
        match op.function {
            "read" => op.result = *current,
            "write" => {
                op.argument = Value::Number(value());
                *current = if takes_effect { op.argument } else { *current };
            }
            _ => {
                let (from, to) = (value(), value());
                op.argument = Value::Pair(from, to);
                op.result = op.argument;
                if *current == Value::Number(from) {
                    *current = if takes_effect {
                        Value::Number(to)
                    } else {
                        *current
                    };
                } else if op.outcome == Outcome::Ok {
                    op.outcome = Outcome::Fail;
                }
            }
        }
    }

    /// Applies a set operation, which adds a new element or targets one of the last 1,000.
    fn apply_set_op(&mut self, op: &mut Op, function: &str, rng: &mut impl Rng) {
        let count = self.removed.len();
        if function == "add" || count == 0 {
            op.function = "add";
            op.argument = Value::Number(count as i64);
            op.result = Value::Bool(true);
            self.removed.push(op.outcome == Outcome::InfoDropped);
            return;
        }
        let at = rng.random_range(count.saturating_sub(1000)..count);
        op.argument = Value::Number(at as i64);
        op.result = Value::Bool(!self.removed[at]);
        self.removed[at] |= function == "remove" && op.outcome != Outcome::InfoDropped;
    }
}
