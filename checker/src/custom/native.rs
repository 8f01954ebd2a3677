//! Checks operations against a [`Model`] written in Rust.

use std::fmt::Debug;
use std::hash::Hash;

use rustc_hash::FxHashMap;

use crate::budget::Budget;
use crate::history::{
    Event, EventKind, History, HistoryBuilder, Op, Origin, TimedOp, Val, ValueTable,
};
use crate::linearizability::{Model, Object, OpSink, check_linearizability};
use crate::report::Report;

/// Checks whether `ops` are linearizable with respect to `model`.
///
/// If they are not, the report has one [violation](Report::violations) with a minimal
/// [witness](crate::Anomaly::witness). Reports identify an operation by its index in `ops`.
///
/// The check is NP-complete. It takes time exponential in the number of concurrent operations, in
/// the worst case, and gives up with an unknown verdict at 1 GiB of memory. Use
/// [`check_partitioned`] to set other limits.
pub fn check<M>(model: &M, ops: &[TimedOp<M::Op>]) -> Report
where
    M: Model<Op: Debug + Send + Sync, State: Debug + Send> + Sync,
{
    check_objects(model, ops, |_, _| Val::NULL, &Budget::DEFAULT)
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
    let (mut handles, mut uses) = (FxHashMap::default(), FxHashMap::<String, usize>::default());
    let intern = |op: &M::Op, values: &mut ValueTable| {
        *handles.entry(key(op)).or_insert_with_key(|key| {
            // Different keys must get different names, even if they print alike.
            let name = format!("{key:?}").replace('"', "");
            let count = uses
                .entry(name.clone())
                .and_modify(|count| *count += 1)
                .or_insert(1);
            match count {
                1 => values.intern_str(&name),
                _ => {
                    let parts = [values.intern_str(&name), values.intern(&(*count).into())];
                    values.intern_list(parts)
                }
            }
        })
    };
    check_objects(model, ops, intern, budget)
}

fn check_objects<M>(
    model: &M,
    ops: &[TimedOp<M::Op>],
    key: impl FnMut(&M::Op, &mut ValueTable) -> Val,
    budget: &Budget<'_>,
) -> Report
where
    M: Model<Op: Debug + Send + Sync, State: Debug + Send> + Sync,
{
    let history = build_history(ops, key);
    let mut report = check_linearizability(&NativeObject { model, ops }, &history, budget, false)
        .expect("`NativeObject` supports every operation");
    let index = |op: u32| history.ops[op as usize].call_line;
    for violation in &mut report.violations {
        *violation = violation.clone().map_ops(index);
        let lines = violation.witness.iter().map(|op| {
            let TimedOp {
                call,
                ret,
                op: value,
            } = &ops[*op as usize];
            let end = if ops[*op as usize].is_indeterminate() {
                String::new()
            } else {
                ret.to_string()
            };
            format!("Op {op} ran at {call}..{end}: {value:?}").into()
        });
        violation.steps.extend(lines);
    }
    report
}

/// Builds a history in which the line and the process of each operation are its index in `ops`.
fn build_history<O>(
    ops: &[TimedOp<O>],
    mut key: impl FnMut(&O, &mut ValueTable) -> Val,
) -> History {
    // At equal positions, invocations come first, so that the operations count as concurrent.
    let calls = (0..).zip(ops).map(|(index, op)| (op.call, false, index));
    let completed = (0..).zip(ops).filter(|(_, op)| !op.is_indeterminate());
    let returns = completed.map(|(index, op)| (op.ret.max(op.call), true, index));
    let mut events: Vec<(u32, bool, u32)> = calls.chain(returns).collect();
    events.sort_unstable();
    let mut builder = HistoryBuilder::default();
    for (_, is_return, index) in events {
        let event = Event {
            line: index,
            process: Val::from_integer(index.into()).unwrap_or_default(),
            kind: if is_return {
                EventKind::Ok
            } else {
                EventKind::Invoke
            },
            function: "",
            key: key(&ops[index as usize].op, builder.values_mut()),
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

    fn type_name(&self) -> &'static str {
        "object"
    }

    fn model(&self) -> &M {
        self.model
    }

    fn is_custom(&self) -> bool {
        true
    }

    fn parse(
        &self,
        _: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, M::Op>,
    ) -> Result<(), String> {
        sink.push(self.ops[recorded.call_line as usize].op.clone());
        Ok(())
    }

    fn describe_op(&self, op: &M::Op, _: &ValueTable) -> String {
        format!("was {op:?}")
    }

    fn describe_state(&self, state: &M::State, _: &ValueTable) -> Option<String> {
        Some(format!("was in the state {state:?}"))
    }
}
