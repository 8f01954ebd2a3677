//! Queues, stacks, priority queues and bags.

use std::slice::from_ref;

use super::{balance, function, too_often};
use crate::EventKind;
use crate::judge::explainer::Explainer;
use crate::judge::object::Object;
use crate::judge::parts::Intake;
use crate::model::{Container, ContainerOp, Discipline};
use crate::recorded::{History, Recorded, Val, Values};
use crate::rules::{Kind, Ruling, Witness, bag, more_out, priority_queue, queue, stack};
use crate::timed::Timed;
use crate::words::counted;

/// Containers: values are put in (`enqueue`, `push`, `insert`, `put`) and taken out (`dequeue`,
/// `pop`, `take`). `drain` takes out all of them.
#[derive(Debug, Clone, Copy)]
pub struct Containers(Container<Val>);

type Op = ContainerOp<Val>;

/// Maximum number of operations whose order is explained. Of more, only the presence of values is.
const MAX_CHAIN: usize = 6;
/// Maximum number of values whose presence is explained.
const MAX_PRESENCES: usize = 12;

impl Containers {
    /// Containers that are initially empty.
    #[must_use]
    pub fn new(discipline: Discipline) -> Self {
        Self(Container::new(discipline))
    }

    /// Checks that a container can hold a value.
    fn held(&self, history: &History, value: Val) -> Result<Val, String> {
        if self.0.discipline != Discipline::Greatest || value.as_integer().is_some() {
            return Ok(value);
        }
        Err(format!(
            "priority queue values must be integers, got {}. Replace each value with its rank",
            history.values.show(value)
        ))
    }

    fn take_out(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, Op>,
    ) -> Result<(), String> {
        match recorded.end {
            EventKind::Fail => {}
            EventKind::Ok if recorded.answer == Val::NULL => intake.did(Op::FindNothing),
            EventKind::Ok => intake.did(Op::Take(self.held(history, recorded.answer)?)),
            EventKind::Info | EventKind::Invoke => intake.did(Op::TakeUnseen),
        }
        Ok(())
    }

    fn drain(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, Op>,
    ) -> Result<(), String> {
        match (recorded.end, history.values.items(recorded.answer)) {
            (EventKind::Fail, _) => {}
            (EventKind::Ok, Some(values)) => {
                for value in values {
                    intake.did(Op::Take(self.held(history, *value)?));
                }
                // A drain ends when the container is empty.
                intake.did(Op::FindNothing);
            }
            (EventKind::Ok, None) => {
                let shown = history.values.show(recorded.answer);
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

    fn noun(&self) -> &'static str {
        match self.0.discipline {
            Discipline::First => "queue",
            Discipline::Last => "stack",
            Discipline::Greatest => "priority queue",
            Discipline::Any => "unordered queue",
        }
    }

    fn model(&self) -> &Container<Val> {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, Op>,
    ) -> Result<(), String> {
        match function(history, recorded) {
            "enqueue" | "push" | "insert" | "put" | "add" | "offer" => {
                intake.did_unless_failed(Op::Put(self.held(history, recorded.argument)?));
            }
            "dequeue" | "pop" | "take" | "poll" | "remove" => {
                self.take_out(history, recorded, intake)?;
            }
            "drain" => self.drain(history, recorded, intake)?,
            "peek" | "top" if recorded.end == EventKind::Ok => intake.did(match recorded.answer {
                Val::NULL => Op::FindNothing,
                value => Op::Peek(self.held(history, value)?),
            }),
            "peek" | "top" => {}
            other => {
                let [put, take] = self.words();
                let noun = self.noun();
                return Err(format!(
                    "unknown {noun} function `{other}` (expected {put}, {take} or peek)"
                ));
            }
        }
        Ok(())
    }

    fn rule(&self, ops: &[Timed<Op>], with_order: bool) -> Option<Ruling<Op>> {
        match self.0.discipline {
            Discipline::First => queue::judge(ops, with_order),
            Discipline::Last => stack::judge(ops, with_order),
            Discipline::Greatest => priority_queue::judge(ops, with_order),
            Discipline::Any => bag::judge(ops, with_order),
        }
    }

    fn rule_name(&self) -> &'static str {
        match self.0.discipline {
            Discipline::First | Discipline::Any => "pairs",
            Discipline::Last | Discipline::Greatest => "clearing",
        }
    }

    fn broken(&self, ops: &[Timed<Op>]) -> Option<(&'static str, Witness<Op>)> {
        Some(("counts", more_out::more_out(ops)?))
    }

    fn did(&self, op: &Op, values: &Values) -> String {
        let [put, took] = self.verbs();
        match *op {
            Op::Put(value) => format!("{put} {}", values.show(value)),
            Op::Take(value) => format!("{took} {}", values.show(value)),
            Op::Peek(value) => format!("peeked at {}", values.show(value)),
            Op::FindNothing => format!("found the {} empty", self.noun()),
            Op::TakeUnseen => format!("{took} an unknown value"),
        }
    }

    fn why(&self, explainer: &Explainer<'_, Op>, witness: &Witness<Op>) -> (String, Vec<String>) {
        let (summary, mut steps) = self.why_of_one(explainer, witness);
        steps.extend(balance::wrong_values(explainer, self.0.discipline));
        (summary, steps)
    }

    fn state(&self, state: &Vec<Val>, values: &Values) -> Option<String> {
        let held: Vec<String> = state.iter().map(|value| values.show(*value)).collect();
        Some(match &held[..] {
            [] => "was empty".to_owned(),
            held => format!("held {}", held.join(", ")),
        })
    }

    fn conditions(&self) -> &'static [&'static str] {
        &["No value was removed more times than it was added."]
    }

    fn reads<'a>(&self, op: &'a Op) -> &'a [Val] {
        match op {
            Op::Take(value) | Op::Peek(value) => from_ref(value),
            _ => &[],
        }
    }

    fn alone(&self, op: &Op) -> Option<Val> {
        match *op {
            Op::Put(value) | Op::Take(value) | Op::Peek(value) => Some(value),
            Op::FindNothing | Op::TakeUnseen => None,
        }
    }

    fn writes(&self, op: &Op) -> Option<Val> {
        match *op {
            Op::Put(value) => Some(value),
            _ => None,
        }
    }
}

impl Containers {
    /// Explains the witness of a rule, which mostly concerns one value.
    fn why_of_one(
        &self,
        explainer: &Explainer<'_, Op>,
        witness: &Witness<Op>,
    ) -> (String, Vec<String>) {
        let [added, _] = self.verbs();
        let (summary, mut steps) = match (witness.kind, &witness.ops[..]) {
            (Kind::NeverPut | Kind::ThinAir, [take, ..]) => (
                format!(
                    "{}, but that value was never {added}.",
                    explainer.describe(*take)
                ),
                Vec::new(),
            ),
            (Kind::TakenTwice, all) if too_often::is_put_often(explainer, all) => {
                too_often::explain(explainer, all)
            }
            (Kind::TakenTwice, [one, other, put]) => (
                format!(
                    "{}, but that value was {added} only once ({}).",
                    // A drain can return both.
                    match explainer.name(*one) == explainer.name(*other) {
                        true => format!("{} twice", explainer.describe(*one)),
                        false => explainer.describe_all(&[*one, *other]),
                    },
                    explainer.name(*put)
                ),
                Vec::new(),
            ),
            (Kind::TakenEarly, [take, put]) => (
                format!(
                    "{} before {} {added} it.",
                    explainer.describe(*take),
                    explainer.name(*put)
                ),
                vec![
                    explainer.before(*take, *put),
                    format!("No other operation {added} that value."),
                ],
            ),
            (Kind::NotGreatest, [taken, others @ ..]) => (
                format!(
                    "{}, but a greater value was present.",
                    explainer.describe(*taken)
                ),
                presences(explainer, others, *taken),
            ),
            (Kind::MissedValue, [find, others @ ..]) => (
                format!(
                    "{}, but it held at least one value throughout that operation.",
                    explainer.describe(*find)
                ),
                presences(explainer, others, *find),
            ),
            (kind, all) if self.0.discipline == Discipline::Last => of_stack(explainer, kind, all),
            (kind, all) => of_queue(explainer, kind, all),
        };
        steps.extend(unseen(explainer, &witness.ops));
        (summary, steps)
    }

    /// The past tense of adding and removing a value.
    fn verbs(&self) -> [&'static str; 2] {
        match self.0.discipline {
            Discipline::First | Discipline::Any => ["enqueued", "dequeued"],
            Discipline::Last => ["pushed", "popped"],
            Discipline::Greatest => ["inserted", "removed"],
        }
    }

    /// The usual names of putting in and taking out.
    fn words(&self) -> [&'static str; 2] {
        match self.0.discipline {
            Discipline::First | Discipline::Any => ["enqueue", "dequeue"],
            Discipline::Last => ["push", "pop"],
            Discipline::Greatest => ["insert", "take"],
        }
    }
}

/// Explains values of a stack that contradict its order.
fn of_stack(explainer: &Explainer<'_, Op>, kind: Kind, all: &[u32]) -> (String, Vec<String>) {
    let summary = match kind {
        Kind::LostValue => "a value was never popped, although a value below it was.",
        _ => "values were not popped in last-in, first-out order.",
    };
    let steps = if all.len() > MAX_CHAIN {
        presences_of(explainer, &too_often::puts(explainer, all), all)
    } else {
        explainer.sequence(all)
    };
    (summary.to_owned(), steps)
}

/// Explains values of a queue that contradict its order.
fn of_queue(explainer: &Explainer<'_, Op>, kind: Kind, all: &[u32]) -> (String, Vec<String>) {
    let value = |op: &u32| match explainer.op(*op).op {
        Op::Put(value) | Op::Take(value) | Op::Peek(value) => explainer.show(value),
        Op::FindNothing | Op::TakeUnseen => "another value".to_owned(),
    };
    let enqueued = |first: &u32, second: &u32| {
        format!(
            "{} and completed before the enqueue of {} ({}) started.",
            explainer.sentence(*first),
            value(second),
            explainer.name(*second)
        )
    };
    match (kind, all) {
        (Kind::OutOfOrder, [first, second, taken, late]) => (
            format!(
                "{}, but {} was still ahead of it in the queue.",
                explainer.describe(*taken),
                value(first)
            ),
            vec![
                enqueued(first, second),
                format!(
                    "{}, but started after {} completed.",
                    explainer.sentence(*late),
                    explainer.name(*taken)
                ),
            ],
        ),
        (Kind::LostValue, [first, second, taken, ..]) => (
            format!(
                "{}, but {} was ahead of it and was never dequeued.",
                explainer.describe(*taken),
                value(first)
            ),
            vec![enqueued(first, second)],
        ),
        (_, all) => (explainer.together(all), Vec::new()),
    }
}

/// Explains the possible effect of indeterminate operations.
fn unseen(explainer: &Explainer<'_, Op>, ops: &[u32]) -> Option<String> {
    let is_unseen = |op: &&u32| matches!(explainer.op(**op).op, Op::TakeUnseen);
    let unseen = ops.iter().filter(is_unseen).count();
    (unseen > 0).then(|| {
        format!(
            "The missing values cannot all be explained by {}.",
            counted(unseen, "indeterminate removal")
        )
    })
}

/// The presence of all values except the one of an operation.
fn presences(explainer: &Explainer<'_, Op>, ops: &[u32], except: u32) -> Vec<String> {
    let about = |op: u32| match explainer.op(op).op {
        Op::Put(value) | Op::Take(value) => Some(value),
        _ => None,
    };
    let mut others = too_often::puts(explainer, ops);
    others.retain(|put| about(*put) != about(except));
    presences_of(explainer, &others, ops)
}

/// The presence of values, given their puts: of the first ones, if there are many.
fn presences_of(explainer: &Explainer<'_, Op>, puts: &[u32], among: &[u32]) -> Vec<String> {
    let sentences = puts
        .iter()
        .take(MAX_PRESENCES)
        .map(|put| presence(explainer, *put, among));
    let more = puts.len().saturating_sub(MAX_PRESENCES);
    let more = (more > 0).then(|| format!("The same applies to {}.", counted(more, "more value")));
    sentences.chain(more).collect()
}

/// Explains when a value was certainly present.
fn presence(explainer: &Explainer<'_, Op>, put: u32, among: &[u32]) -> String {
    let Op::Put(value) = explainer.op(put).op else {
        return String::new();
    };
    let takes = |op: &&u32| explainer.op(**op).op == Op::Take(value);
    let (value, put) = (explainer.show(value), explainer.name(put));
    match among.iter().find(takes) {
        Some(take) => format!(
            "The value {value} was present from the completion of {put} until the start of {}.",
            explainer.name(*take)
        ),
        None => format!("The value {value} was added by {put} and never removed."),
    }
}
