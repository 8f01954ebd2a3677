//! Checks operations against a [`Model`] written in Rust.

use std::fmt::Debug;
use std::hash::Hash;

use rustc_hash::FxHashMap;

use super::observers::require_observer;
use crate::budget::Budget;
use crate::history::{
    Endpoint, Event, EventKind, History, HistoryBuilder, Op, Origin, TimedOp, Val, ValueTable,
};
use crate::linearizability::{Model, Object, OpSink, ParseOpError, Role, check_linearizability};
use crate::report::Report;

/// The step limit of a check that takes no budget.
pub(crate) const DEFAULT_STEPS: u64 = 2_000_000_000;

/// Checks whether `ops` are linearizable with respect to `model`.
///
/// If they are not, the report has one [violation](Report::violations) with a minimal
/// [witness](crate::Anomaly::witness). Reports identify an operation by its index in `ops`.
///
/// The verdict is unknown unless `ops` include an update, and a completed operation that observes
/// the state. That is a [`Role::Observer`], or an operation that the model rejects in the initial
/// state or directly after itself.
///
/// The check is NP-complete. It takes time exponential in the number of concurrent operations, in
/// the worst case, and gives up with an unknown verdict at 1 GiB of memory or after two billion
/// [steps](Budget). Use [`check_partitioned`] to set other limits.
pub fn check<M>(model: &M, ops: &[TimedOp<M::Op>]) -> Report
where
    M: Model<Op: Debug + Send + Sync, State: Debug + Send> + Sync,
{
    Budget::DEFAULT.with_step_limit(DEFAULT_STEPS, |budget| {
        check_objects(model, ops, &mut |_, _| Val::NULL, budget)
    })
}

/// Like [`check`], for operations on several independent objects. `key` returns the object of an
/// operation, and `model` describes a single object. The objects are checked in parallel, and each
/// one that is not linearizable has a violation.
pub fn check_partitioned<M, K>(
    model: &M,
    ops: &[TimedOp<M::Op>],
    key: impl Fn(&M::Op) -> K,
    budget: &Budget<'_>,
) -> Report
where
    M: Model<Op: Debug + Send + Sync, State: Debug + Send> + Sync,
    K: Debug + Eq + Hash,
{
    let mut handles = FxHashMap::default();
    let mut names = KeyNames::default();
    let mut intern_key = |index: usize, values: &mut ValueTable| {
        let entry = handles.entry(key(&ops[index].op));
        *entry.or_insert_with_key(|new_key| names.intern(new_key, values))
    };
    check_objects(model, ops, &mut intern_key, budget)
}

/// Gives different names to different keys, even if they print alike.
#[derive(Default)]
struct KeyNames {
    /// The number of keys that print as each string.
    counts: FxHashMap<String, usize>,
}

impl KeyNames {
    /// Interns the name of a key that has none yet.
    fn intern(&mut self, key: &dyn Debug, values: &mut ValueTable) -> Val {
        let text = format!("{key:?}").replace('"', "");
        let name = values.intern_str(&text);

        let count = self.counts.entry(text).or_default();
        *count += 1;
        if *count == 1 {
            return name;
        }
        let suffix = values.intern(&(*count).into());
        values.intern_list([name, suffix])
    }
}

/// A callback that interns the key of the operation with the given index.
type InternKey<'a> = &'a mut dyn FnMut(usize, &mut ValueTable) -> Val;

fn check_objects<M>(
    model: &M,
    ops: &[TimedOp<M::Op>],
    intern_key: InternKey<'_>,
    budget: &Budget<'_>,
) -> Report
where
    M: Model<Op: Debug + Send + Sync, State: Debug + Send> + Sync,
{
    let history = build_history(ops, intern_key);
    let mut report = check_linearizability(&NativeObject { model, ops }, &history, budget, false)
        .expect("`NativeObject` supports every operation");
    let completed_ops = ops
        .iter()
        .filter(|timed| !timed.is_indeterminate())
        .map(|timed| timed.op.clone());
    require_observer(&mut report, model, completed_ops);

    let index_in_ops = |op: u32| history.ops[op as usize].call_line;
    for violation in &mut report.violations {
        *violation = violation.clone().map_ops(index_in_ops);
        for &index in &violation.witness {
            let text = describe_timing(index, &ops[index as usize]);
            violation.steps.push(text.into());
        }
    }
    report
}

/// States when an operation ran, such as `Op 3 ran at 4..7: Add(1)`.
fn describe_timing<O: Debug>(index: u32, timed: &TimedOp<O>) -> String {
    let TimedOp { call, ret, op } = timed;
    if timed.is_indeterminate() {
        format!("Op {index} ran at {call}..: {op:?}")
    } else {
        format!("Op {index} ran at {call}..{ret}: {op:?}")
    }
}

/// Builds a history in which the line and the process of each operation are its index in `ops`.
fn build_history<O>(ops: &[TimedOp<O>], intern_key: InternKey<'_>) -> History {
    let mut events = Vec::with_capacity(2 * ops.len());
    for (index, timed) in (0_u32..).zip(ops) {
        events.push((timed.call, Endpoint::Call, index));
        if !timed.is_indeterminate() {
            events.push((timed.ret.max(timed.call), Endpoint::Return, index));
        }
    }
    // At equal positions, invocations come first, so that the operations count as concurrent.
    events.sort_unstable();

    let mut builder = HistoryBuilder::default();
    for (_, endpoint, index) in events {
        let event = Event {
            line: index,
            process: Val::from_integer(index.into()).unwrap_or_default(),
            kind: match endpoint {
                Endpoint::Call => EventKind::Invoke,
                Endpoint::Return => EventKind::Ok,
            },
            function: "",
            key: intern_key(index as usize, builder.values_mut()),
            value: Val::NULL,
            time_ns: None,
            origin: Origin::default(),
        };
        let result = builder.push(&event);
        debug_assert!(result.is_ok(), "each process has one operation");
    }
    builder.finish()
}

/// Connects a model to the history that `build_history` creates.
struct NativeObject<'a, M: Model> {
    model: &'a M,
    ops: &'a [TimedOp<M::Op>],
}

impl<M> Object for NativeObject<'_, M>
where
    M: Model<Op: Debug + Send + Sync, State: Debug + Send> + Sync,
{
    type Model = M;

    const IS_CUSTOM: bool = true;

    fn type_name(&self) -> &'static str {
        "object"
    }

    fn model(&self) -> &M {
        self.model
    }

    fn parse(
        &self,
        _: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, M::Op>,
    ) -> Result<(), ParseOpError> {
        let op = &self.ops[recorded.call_line as usize].op;
        if self.model.role(op) != Role::Overwrite {
            sink.mark_as_observation();
        }
        sink.push(op.clone());
        Ok(())
    }

    fn describe_op(&self, op: &M::Op, _: &ValueTable) -> String {
        format!("was {op:?}")
    }

    fn describe_state(&self, state: &M::State, _: &ValueTable) -> Option<String> {
        Some(format!("was in the state {state:?}"))
    }
}
