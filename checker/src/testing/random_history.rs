//! Generates random histories of each kind of object for end-to-end tests of the checker.

use rand::RngExt;
use serde_json::{Value, json};

use crate::history::{Event, EventKind, History, HistoryBuilder, Origin, Val};
use crate::testing::oracle::{SeededRng, one_in};

/// The kind of object that a random history operates on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ObjectKind {
    Register,
    Cas,
    Counter,
    GSet,
    Fifo,
    Stack,
    PriorityQueue,
    Bag,
    Set,
    WholeSet,
    Log,
}

/// An event of a random history.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct GeneratedEvent {
    pub(crate) process: i64,
    pub(crate) kind: EventKind,
    pub(crate) function: &'static str,
    pub(crate) value: Value,
}

/// A pending operation.
struct PendingOp {
    function: &'static str,
    arg: Value,
    /// The completion event, set once the operation has taken effect.
    response: Option<(EventKind, Value)>,
}

/// Generates a history of at least ten operations by two to four concurrent processes. Some
/// operations are indeterminate. Half of the histories may contain incorrect responses.
pub(crate) fn generate_events(kind: ObjectKind, rng: &mut SeededRng) -> Vec<GeneratedEvent> {
    let count = rng.random_range(10..=max_ops(kind));
    let mut pending: Vec<Option<PendingOp>> = Vec::new();
    pending.resize_with(rng.random_range(2..=4), || None);
    let mut process_ids: Vec<i64> = (0..pending.len() as i64).collect();
    let mut next_process_id = 10;
    let is_unique = one_in(rng, 2);
    let has_wrong_responses = one_in(rng, 2);
    let (mut started, mut object) = (0, Vec::new());
    let mut events = Vec::new();
    while started < count || pending.iter().any(Option::is_some) {
        let at = rng.random_range(0..pending.len());
        let mut record = |kind, function, value| {
            events.push(GeneratedEvent {
                process: process_ids[at],
                kind,
                function,
                value,
            });
        };
        match pending[at].take() {
            None if started == count => {}
            None => {
                started += 1;
                let fresh = if is_unique {
                    started
                } else {
                    rng.random_range(1..4)
                };
                let (function, arg) = sample_invocation(kind, fresh, rng);
                record(EventKind::Invoke, function, arg.clone());
                let response = None;
                pending[at] = Some(PendingOp {
                    function,
                    arg,
                    response,
                });
            }
            Some(op) if one_in(rng, 20) => {
                // The operation stays indeterminate, so the process continues under a new ID.
                if op.response.is_none() && one_in(rng, 2) {
                    apply(kind, &mut object, (op.function, &op.arg), rng);
                }
                if one_in(rng, 2) {
                    record(EventKind::Info, op.function, Value::Null);
                }
                process_ids[at] = next_process_id;
                next_process_id += 1;
            }
            Some(mut op) => match op.response.take() {
                None => {
                    op.response = Some(apply(kind, &mut object, (op.function, &op.arg), rng));
                    pending[at] = Some(op);
                }
                Some((end, response)) => {
                    let is_informative = op.arg.is_null()
                        || matches!(
                            kind,
                            ObjectKind::Set | ObjectKind::WholeSet | ObjectKind::Log
                        );
                    let is_wrong = has_wrong_responses && is_informative && one_in(rng, 15);
                    let response = if is_wrong {
                        sample_wrong_response(kind, op.function, rng)
                    } else {
                        response
                    };
                    record(end, op.function, response);
                }
            },
        }
    }
    events
}

/// Returns the maximum history length. It is lower for bags and logs, which are slow to search.
fn max_ops(kind: ObjectKind) -> i64 {
    match kind {
        ObjectKind::Bag | ObjectKind::Log => 16,
        _ => 25,
    }
}

fn sample_invocation(kind: ObjectKind, fresh: i64, rng: &mut SeededRng) -> (&'static str, Value) {
    let small = rng.random_range(1..4);
    match kind {
        ObjectKind::Register | ObjectKind::Cas | ObjectKind::Counter | ObjectKind::GSet
            if one_in(rng, 2) =>
        {
            ("read", Value::Null)
        }
        ObjectKind::Cas if one_in(rng, 2) => {
            let near = rng.random_range(1..=fresh);
            ("cas", json!([near, fresh]))
        }
        ObjectKind::Register | ObjectKind::Cas => ("write", json!(fresh)),
        ObjectKind::Counter => ("add", json!(small)),
        ObjectKind::GSet => ("add", json!(fresh)),
        ObjectKind::WholeSet if one_in(rng, 3) => ("read", Value::Null),
        ObjectKind::Set | ObjectKind::WholeSet => match rng.random_range(0..4) {
            0 => ("add", json!(fresh)),
            1 => ("remove", json!(rng.random_range(1..=fresh))),
            _ => ("contains", json!(rng.random_range(1..=fresh))),
        },
        ObjectKind::Log => match rng.random_range(0..5) {
            0..2 => ("append", json!(fresh)),
            2 => ("poll", json!(rng.random_range(0..6))),
            _ => ("read", Value::Null),
        },
        // No fast path supports `peek`, so keep it rare in histories with unique values.
        ObjectKind::Bag if fresh < 4 && one_in(rng, 8) => ("peek", Value::Null),
        _ if one_in(rng, 2) => ("enqueue", json!(fresh)),
        _ => ("dequeue", Value::Null),
    }
}

/// Applies an operation and returns its completion.
fn apply(
    kind: ObjectKind,
    object: &mut Vec<i64>,
    (function, arg): (&str, &Value),
    rng: &mut SeededRng,
) -> (EventKind, Value) {
    let ok = |value: Value| (EventKind::Ok, value);
    let number = arg.as_i64().unwrap_or_default();
    let position = object.iter().position(|held| *held == number);
    match (kind, function) {
        (ObjectKind::Register | ObjectKind::Cas, "read") => ok(json!(object.first())),
        (ObjectKind::Register | ObjectKind::Cas, "write") => {
            *object = vec![number];
            ok(arg.clone())
        }
        (_, "cas") => {
            if object.first().map(|held| json!(held)).as_ref() != arg.get(0) {
                return (EventKind::Fail, arg.clone());
            }
            *object = arg[1].as_i64().into_iter().collect();
            ok(arg.clone())
        }
        (ObjectKind::Counter, "read") => ok(json!(object.iter().sum::<i64>())),
        (ObjectKind::GSet | ObjectKind::WholeSet | ObjectKind::Log, "read") => ok(json!(object)),
        (ObjectKind::Set | ObjectKind::WholeSet, "contains") => ok(json!(position.is_some())),
        (ObjectKind::Set | ObjectKind::WholeSet, _) => {
            match (function, position) {
                ("add", None) => object.push(number),
                ("remove", Some(at)) => drop(object.remove(at)),
                _ => {}
            }
            object.sort_unstable();
            let was_present = position.is_some();
            match one_in(rng, 3) {
                true => ok(arg.clone()),
                false => ok(json!(was_present == (function == "remove"))),
            }
        }
        (ObjectKind::Log, "poll") => ok(json!(object.get(number as usize))),
        (ObjectKind::Log, _) => {
            object.push(number);
            match one_in(rng, 2) {
                true => ok(Value::Null),
                false => ok(json!(object.len() - 1)),
            }
        }
        (ObjectKind::GSet, _) => {
            object.push(number);
            object.sort_unstable();
            object.dedup();
            ok(arg.clone())
        }
        (_, "add" | "enqueue") => {
            object.push(number);
            ok(arg.clone())
        }
        _ if object.is_empty() => ok(Value::Null),
        _ => {
            if kind == ObjectKind::PriorityQueue {
                object.sort_unstable();
            }
            let at = match kind {
                ObjectKind::Stack | ObjectKind::PriorityQueue => object.len() - 1,
                ObjectKind::Bag => rng.random_range(0..object.len()),
                _ => 0,
            };
            match function {
                "peek" => ok(json!(object[at])),
                _ => ok(json!(object.remove(at))),
            }
        }
    }
}

fn sample_wrong_response(kind: ObjectKind, function: &str, rng: &mut SeededRng) -> Value {
    let number = rng.random_range(1..12);
    match kind {
        ObjectKind::Set | ObjectKind::WholeSet if function != "read" => json!(one_in(rng, 2)),
        _ if matches!(
            kind,
            ObjectKind::GSet | ObjectKind::WholeSet | ObjectKind::Log
        ) && function == "read" =>
        {
            json!([number])
        }
        _ if one_in(rng, 5) => match kind {
            ObjectKind::Counter => json!(0),
            _ => Value::Null,
        },
        _ => json!(number),
    }
}

/// Builds a history from generated events.
pub(crate) fn build_history(events: &[GeneratedEvent]) -> History {
    let mut builder = HistoryBuilder::default();
    for (line, generated) in (1..).zip(events) {
        let values = builder.values_mut();
        let event = Event {
            line,
            process: values.intern(&generated.process.into()),
            kind: generated.kind,
            function: generated.function,
            key: Val::NULL,
            value: values.intern(&generated.value),
            time_ns: Some(u64::from(line)),
            origin: Origin::default(),
        };
        builder
            .push(&event)
            .expect("generated events are well-formed");
    }
    builder.finish()
}
