//! Parses container operations from a history and explains their violations.

use std::slice::from_ref;

use super::{excess_removals, value_counts};
use crate::formatting::pluralize;
use crate::history::{EventKind, History, Op, TimedOp, Val, ValueTable};
use crate::linearizability::explainer::{Explainer, Explanation};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::linearizability::object::Object;
use crate::linearizability::subhistory::OpSink;
use crate::models::container::fast_path::{bag, excess_takes, priority_queue, queue, stack};
use crate::models::container::spec::{Container, ContainerOp, Discipline};
use crate::report::{AnomalyKind, Step};

/// Queues, stacks, priority queues and bags. Values are added with `enqueue`, `push`, `insert` or
/// `put`, and removed with `dequeue`, `pop` or `take`. `drain` removes all values.
#[derive(Debug, Clone, Copy)]
pub struct Containers(Container<Val>);

type ModelOp = ContainerOp<Val>;

/// Maximum number of stack operations to explain one by one. For larger witnesses, the explanation
/// only says when each value was present.
const MAX_EXPLAINED_OPS: usize = 6;
/// Maximum number of values for which an explanation says when they were present.
const MAX_EXPLAINED_VALUES: usize = 12;

impl Containers {
    /// Creates initially empty containers with the given removal order.
    #[must_use]
    pub fn new(discipline: Discipline) -> Self {
        Self(Container::new(discipline))
    }

    /// Validates that the container can hold `value`. Priority queues accept only integers.
    fn validate_value(&self, history: &History, value: Val) -> Result<Val, String> {
        if self.0.discipline != Discipline::Priority || value.as_integer().is_some() {
            return Ok(value);
        }
        Err(format!(
            "priority queue values must be integers, got {}. Replace each value with its rank",
            history.values.display(value)
        ))
    }

    fn parse_removal(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, ModelOp>,
    ) -> Result<(), String> {
        match recorded.outcome {
            EventKind::Fail => {}
            EventKind::Ok if recorded.response == Val::NULL => sink.push(ModelOp::ObserveEmpty),
            EventKind::Ok => sink.push(ModelOp::Take(
                self.validate_value(history, recorded.response)?,
            )),
            EventKind::Info | EventKind::Invoke => sink.push(ModelOp::TakeUnknown),
        }
        Ok(())
    }

    fn parse_drain(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, ModelOp>,
    ) -> Result<(), String> {
        match (
            recorded.outcome,
            history.values.collection_items(recorded.response),
        ) {
            (EventKind::Fail, _) => {}
            (EventKind::Ok, Some(values)) => {
                for value in values {
                    sink.push(ModelOp::Take(self.validate_value(history, *value)?));
                }
                // A drain ends when the container is empty.
                sink.push(ModelOp::ObserveEmpty);
            }
            (EventKind::Ok, None) => {
                let shown = history.values.display(recorded.response);
                return Err(format!("a drain must return a list, got {shown}"));
            }
            _ => {
                return Err(
                    "cannot check an indeterminate drain, because it may have removed any number \
                     of values. Remove values one at a time instead"
                        .to_owned(),
                );
            }
        }
        Ok(())
    }
}

impl Object for Containers {
    type Model = Container<Val>;

    fn type_name(&self) -> &'static str {
        match self.0.discipline {
            Discipline::Fifo => "queue",
            Discipline::Lifo => "stack",
            Discipline::Priority => "priority queue",
            Discipline::Unordered => "unordered queue",
        }
    }

    fn model(&self) -> &Container<Val> {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Op,
        sink: &mut OpSink<'_, ModelOp>,
    ) -> Result<(), String> {
        match history.function_name(recorded) {
            "enqueue" | "push" | "insert" | "put" | "add" | "offer" => {
                sink.push_by_outcome(ModelOp::Put(
                    self.validate_value(history, recorded.argument)?,
                ));
            }
            "dequeue" | "pop" | "take" | "poll" | "remove" => {
                self.parse_removal(history, recorded, sink)?;
            }
            "drain" => self.parse_drain(history, recorded, sink)?,
            "peek" | "top" if recorded.outcome == EventKind::Ok => {
                sink.push(match recorded.response {
                    Val::NULL => ModelOp::ObserveEmpty,
                    value => ModelOp::Peek(self.validate_value(history, value)?),
                });
            }
            "peek" | "top" => {}
            other => {
                let [put, take] = self.function_names();
                let noun = self.type_name();
                return Err(format!(
                    "unknown {noun} function `{other}` (expected {put}, {take} or peek)"
                ));
            }
        }
        Ok(())
    }

    fn fast_path(
        &self,
        ops: &[TimedOp<ModelOp>],
        with_order: bool,
    ) -> Option<FastPathResult<ModelOp>> {
        match self.0.discipline {
            Discipline::Fifo => queue::check(ops, with_order),
            Discipline::Lifo => stack::check(ops, with_order),
            Discipline::Priority => priority_queue::check(ops, with_order),
            Discipline::Unordered => bag::check(ops, with_order),
        }
    }

    fn fast_path_name(&self) -> &'static str {
        match self.0.discipline {
            Discipline::Fifo | Discipline::Unordered => "pairs",
            Discipline::Lifo | Discipline::Priority => "clearing",
        }
    }

    fn precheck(&self, ops: &[TimedOp<ModelOp>]) -> Option<(&'static str, Witness<ModelOp>)> {
        Some(("counts", excess_takes::find_violation(ops)?))
    }

    fn format_state(&self, state: &Vec<Val>, history: &History) -> Option<String> {
        Some(crate::models::format_values(state.iter(), history))
    }

    fn describe_op(&self, op: &ModelOp, values: &ValueTable) -> String {
        let [put, took] = self.past_tense_verbs();
        match *op {
            ModelOp::Put(value) => format!("{put} {}", values.display(value)),
            ModelOp::Take(value) => format!("{took} {}", values.display(value)),
            ModelOp::Peek(value) => format!("peeked at {}", values.display(value)),
            ModelOp::ObserveEmpty => format!("found the {} empty", self.type_name()),
            ModelOp::TakeUnknown => format!("{took} an unknown value"),
        }
    }

    fn explain(
        &self,
        explainer: &Explainer<'_, ModelOp>,
        witness: &Witness<ModelOp>,
    ) -> Explanation {
        let (summary, mut steps) = self.explain_witness(explainer, witness);
        steps.extend(
            value_counts::describe_wrong_values(explainer, self.0.discipline)
                .into_iter()
                .map(Step::from),
        );
        (summary, steps)
    }

    fn describe_state(&self, state: &Vec<Val>, values: &ValueTable) -> Option<String> {
        let items: Vec<String> = state.iter().map(|value| values.display(*value)).collect();
        Some(match &items[..] {
            [] => "was empty".to_owned(),
            items => format!("held {}", items.join(", ")),
        })
    }

    fn precheck_guarantees(&self) -> &'static [&'static str] {
        &["No value was removed more times than it was added."]
    }

    fn read_values<'a>(&self, op: &'a ModelOp) -> &'a [Val] {
        match op {
            ModelOp::Take(value) | ModelOp::Peek(value) => from_ref(value),
            _ => &[],
        }
    }

    fn independent_value(&self, op: &ModelOp) -> Option<Val> {
        match *op {
            ModelOp::Put(value) | ModelOp::Take(value) | ModelOp::Peek(value) => Some(value),
            ModelOp::ObserveEmpty | ModelOp::TakeUnknown => None,
        }
    }

    fn written_value(&self, op: &ModelOp) -> Option<Val> {
        match *op {
            ModelOp::Put(value) => Some(value),
            _ => None,
        }
    }
}

impl Containers {
    /// Explains the witness itself, which usually involves a single value.
    fn explain_witness(
        &self,
        explainer: &Explainer<'_, ModelOp>,
        witness: &Witness<ModelOp>,
    ) -> Explanation {
        let [added, _] = self.past_tense_verbs();
        let (summary, mut steps) = match (witness.kind, &witness.ops[..]) {
            (AnomalyKind::UnexpectedValue | AnomalyKind::ThinAirRead, [take, ..]) => (
                format!(
                    "{}, but that value was never {added}.",
                    explainer.describe(*take)
                ),
                Vec::new(),
            ),
            (AnomalyKind::DuplicateTake, all)
                if excess_removals::has_multiple_puts(explainer, all) =>
            {
                excess_removals::explain(explainer, all)
            }
            (AnomalyKind::DuplicateTake, [one, other, put]) => (
                format!(
                    "{}, but that value was {added} only once ({}).",
                    // A single drain can return both duplicates.
                    match explainer.op_label(*one) == explainer.op_label(*other) {
                        true => format!("{} twice", explainer.describe(*one)),
                        false => explainer.describe_all(&[*one, *other]),
                    },
                    explainer.op_label(*put)
                ),
                Vec::new(),
            ),
            (AnomalyKind::TakeBeforePut, [take, put]) => (
                format!(
                    "{} before {} {added} it.",
                    explainer.describe(*take),
                    explainer.op_label(*put)
                ),
                vec![
                    explainer.describe_order(*take, *put),
                    format!("No other operation {added} that value.").into(),
                ],
            ),
            (AnomalyKind::PriorityViolation, [taken, others @ ..]) => (
                format!(
                    "{}, but a greater value was present.",
                    explainer.describe(*taken)
                ),
                describe_other_lifetimes(explainer, others, *taken),
            ),
            (AnomalyKind::MissedValue, [find, others @ ..]) => (
                format!(
                    "{}, but it held at least one value throughout that operation.",
                    explainer.describe(*find)
                ),
                describe_other_lifetimes(explainer, others, *find),
            ),
            (kind, all) if self.0.discipline == Discipline::Lifo => {
                explain_stack_order(explainer, kind, all)
            }
            (kind, all) => explain_queue_order(explainer, kind, all),
        };
        steps.extend(describe_indeterminate_removals(explainer, &witness.ops).map(Step::from));
        (summary, steps)
    }

    /// Returns the past-tense verbs for adding and removing a value.
    fn past_tense_verbs(&self) -> [&'static str; 2] {
        match self.0.discipline {
            Discipline::Fifo | Discipline::Unordered => ["enqueued", "dequeued"],
            Discipline::Lifo => ["pushed", "popped"],
            Discipline::Priority => ["inserted", "removed"],
        }
    }

    /// Returns the conventional function names for adding and removing a value.
    fn function_names(&self) -> [&'static str; 2] {
        match self.0.discipline {
            Discipline::Fifo | Discipline::Unordered => ["enqueue", "dequeue"],
            Discipline::Lifo => ["push", "pop"],
            Discipline::Priority => ["insert", "take"],
        }
    }
}

/// Explains a violation of LIFO order.
fn explain_stack_order(
    explainer: &Explainer<'_, ModelOp>,
    kind: AnomalyKind,
    all: &[u32],
) -> Explanation {
    let summary = match kind {
        AnomalyKind::LostValue => "a value was never popped, although a value below it was.",
        _ => "values were not popped in last-in, first-out order.",
    };
    let steps = if all.len() > MAX_EXPLAINED_OPS {
        describe_lifetimes(
            explainer,
            &excess_removals::filter_puts(explainer, all),
            all,
        )
    } else {
        explainer.describe_sequence(all)
    };
    (summary.to_owned(), steps)
}

/// Explains a violation of FIFO order.
fn explain_queue_order(
    explainer: &Explainer<'_, ModelOp>,
    kind: AnomalyKind,
    all: &[u32],
) -> Explanation {
    let value = |op: &u32| match explainer.op(*op).op {
        ModelOp::Put(value) | ModelOp::Take(value) | ModelOp::Peek(value) => {
            explainer.format_value(value)
        }
        ModelOp::ObserveEmpty | ModelOp::TakeUnknown => "another value".to_owned(),
    };
    let enqueued = |first: &u32, second: &u32| {
        let text = format!(
            "{} and completed before the enqueue of {} ({}) started.",
            explainer.describe_capitalized(*first),
            value(second),
            explainer.op_label(*second)
        );
        explainer.real_time_step(*first, *second, text)
    };
    match (kind, all) {
        (AnomalyKind::OutOfOrder, [first, second, taken, late]) => (
            format!(
                "{}, but {} was still ahead of it in the queue.",
                explainer.describe(*taken),
                value(first)
            ),
            vec![
                enqueued(first, second),
                explainer.real_time_step(
                    *taken,
                    *late,
                    format!(
                        "{}, but started after {} completed.",
                        explainer.describe_capitalized(*late),
                        explainer.op_label(*taken)
                    ),
                ),
            ],
        ),
        (AnomalyKind::LostValue, [first, second, taken, ..]) => (
            format!(
                "{}, but {} was ahead of it and was never dequeued.",
                explainer.describe(*taken),
                value(first)
            ),
            vec![enqueued(first, second)],
        ),
        (_, all) => (explainer.describe_conflict(all), Vec::new()),
    }
}

/// Returns a note that the indeterminate removals in `ops` cannot explain the violation, or `None`
/// if there are none.
fn describe_indeterminate_removals(
    explainer: &Explainer<'_, ModelOp>,
    ops: &[u32],
) -> Option<String> {
    let is_indeterminate = |op: &&u32| matches!(explainer.op(**op).op, ModelOp::TakeUnknown);
    let count = ops.iter().filter(is_indeterminate).count();
    (count > 0).then(|| {
        format!(
            "The missing values cannot all be explained by {}.",
            pluralize(count, "indeterminate removal")
        )
    })
}

/// Describes when each value in `ops` was present, skipping the value of the operation `except`.
fn describe_other_lifetimes(
    explainer: &Explainer<'_, ModelOp>,
    ops: &[u32],
    except: u32,
) -> Vec<Step<u32>> {
    let op_value = |op: u32| match explainer.op(op).op {
        ModelOp::Put(value) | ModelOp::Take(value) => Some(value),
        _ => None,
    };
    let mut others = excess_removals::filter_puts(explainer, ops);
    others.retain(|put| op_value(*put) != op_value(except));
    describe_lifetimes(explainer, &others, ops)
}

/// Describes when the value of each put was present, for at most `MAX_EXPLAINED_VALUES` values.
fn describe_lifetimes(
    explainer: &Explainer<'_, ModelOp>,
    puts: &[u32],
    among: &[u32],
) -> Vec<Step<u32>> {
    let messages = puts
        .iter()
        .take(MAX_EXPLAINED_VALUES)
        .map(|put| describe_lifetime(explainer, *put, among));
    let more = puts.len().saturating_sub(MAX_EXPLAINED_VALUES);
    let more =
        (more > 0).then(|| format!("The same applies to {}.", pluralize(more, "more value")));
    messages.chain(more).map(Step::from).collect()
}

/// Describes the interval in which the value of `put` must have been in the container. Looks for
/// the matching take in `among`.
fn describe_lifetime(explainer: &Explainer<'_, ModelOp>, put: u32, among: &[u32]) -> String {
    let ModelOp::Put(value) = explainer.op(put).op else {
        return String::new();
    };
    let takes = |op: &&u32| explainer.op(**op).op == ModelOp::Take(value);
    let (value, put) = (explainer.format_value(value), explainer.op_label(put));
    match among.iter().find(takes) {
        Some(take) => format!(
            "The value {value} was present from the completion of {put} until the start of {}.",
            explainer.op_label(*take)
        ),
        None => format!("The value {value} was added by {put} and never removed."),
    }
}
