//! Counters with add and read.

use super::function;
use crate::EventKind;
use crate::judge::explainer::Explainer;
use crate::judge::object::{FinalState, Object};
use crate::judge::parts::Intake;
use crate::model::{Counter, CounterOp};
use crate::recorded::{History, Recorded, Val, Values};
use crate::rules::{Kind, Ruling, Witness, counter};
use crate::timed::Timed;
use crate::words::counted;

/// Counters with the functions `add` (or `inc`, `dec`) and `read`.
#[derive(Debug, Clone, Copy, Default)]
pub struct Counters(Counter);

impl Counters {
    fn number(history: &History, value: Val) -> Result<i64, String> {
        value.as_integer().ok_or_else(|| {
            format!(
                "counter values must be integers of at most 62 bits, got {}",
                history.values.show(value)
            )
        })
    }
}

impl Object for Counters {
    type Model = Counter;

    fn noun(&self) -> &'static str {
        "counter"
    }

    fn model(&self) -> &Counter {
        &self.0
    }

    fn parse(
        &self,
        history: &History,
        recorded: &Recorded,
        intake: &mut Intake<'_, CounterOp>,
    ) -> Result<(), String> {
        let name = function(history, recorded);
        match name {
            "read" | "r" => {
                if recorded.end == EventKind::Ok {
                    let found = Self::number(history, recorded.answer)?;
                    intake.did(CounterOp::Read(found));
                }
            }
            "add" | "inc" | "dec" => {
                let number = match recorded.argument {
                    Val::NULL => 1,
                    value => Self::number(history, value)?,
                };
                let number = if name == "dec" { -number } else { number };
                intake.did_unless_failed(CounterOp::Add(number));
            }
            other => {
                return Err(format!(
                    "unknown counter function `{other}` (expected add or read)"
                ));
            }
        }
        Ok(())
    }

    fn rule(&self, ops: &[Timed<CounterOp>], with_order: bool) -> Option<Ruling<CounterOp>> {
        counter::judge(ops, with_order)
    }

    fn rule_name(&self) -> &'static str {
        "bounds"
    }

    fn conditions(&self) -> &'static [&'static str] {
        &["Every read is within the range of possible totals."]
    }

    fn did(&self, op: &CounterOp, _: &Values) -> String {
        match op {
            CounterOp::Add(number) => format!("added {number}"),
            CounterOp::Read(found) => format!("read {found}"),
        }
    }

    fn why(
        &self,
        explainer: &Explainer<'_, CounterOp>,
        witness: &Witness<CounterOp>,
    ) -> (String, Vec<String>) {
        let number = |op: &u32| match explainer.op(*op).op {
            CounterOp::Add(number) | CounterOp::Read(number) => i128::from(number),
        };
        let at_least = |read: &u32, least: i128| {
            format!("{}, expected at least {least}.", explainer.describe(*read))
        };
        let only_grows = "No operation in this history decreases the counter.".to_owned();
        match (witness.kind, &witness.ops[..]) {
            (Kind::StaleRead, [first, second]) => (
                at_least(second, number(first)),
                vec![explainer.did_before(*first, *second), only_grows],
            ),
            (Kind::MissedAdd, [first, second, between @ ..]) => {
                let sum: i128 = between.iter().map(number).sum();
                let added = format!(
                    "{}, and {} totaling {sum} started and completed between the two reads.",
                    explainer.sentence(*first),
                    counted(between.len(), "acknowledged add")
                );
                (
                    at_least(second, number(first) + sum),
                    vec![added, only_grows],
                )
            }
            (_, [read, ..]) => bounds(explainer, witness, *read),
            _ => (String::new(), Vec::new()),
        }
    }

    fn final_states(&self, ops: &[Timed<CounterOp>]) -> Option<Vec<FinalState<i128, CounterOp>>> {
        let sum = ops.iter().try_fold(0i64, |sum, timed| match timed.op {
            CounterOp::Add(number) => sum.checked_add(number),
            CounterOp::Read(_) => Some(sum),
        })?;
        Some(vec![FinalState {
            state: sum.into(),
            setup: (sum != 0)
                .then_some(CounterOp::Add(sum))
                .into_iter()
                .collect(),
            probe: CounterOp::Read(sum),
        }])
    }

    fn state(&self, state: &i128, _: &Values) -> Option<String> {
        Some(format!("was {state}"))
    }
}

/// Explains the least or greatest value that a read can find.
fn bounds(
    explainer: &Explainer<'_, CounterOp>,
    witness: &Witness<CounterOp>,
    read: u32,
) -> (String, Vec<String>) {
    let mut sums = [0i128; 2];
    let mut counts = [0usize; 2];
    for timed in &witness.proof {
        if let CounterOp::Add(number) = timed.op {
            sums[usize::from(number < 0)] += i128::from(number);
            counts[usize::from(number < 0)] += 1;
        }
    }
    let (added, taken) = (sums[0], -sums[1]);
    let (read, limit) = (explainer.describe(read), added - taken);
    let (summary, adds, subtractions) = match witness.kind {
        Kind::MissedAdd => (
            format!("{read}, expected at least {limit}."),
            format!(
                "Before the read started, {} had added {added}.",
                counted(counts[0], "acknowledged operation")
            ),
            format!("At most {taken} could have been subtracted before the read completed."),
        ),
        _ => (
            format!("{read}, expected at most {limit}."),
            format!("Before the read completed, adds totaling {added} had started."),
            format!("Before the read started, acknowledged operations had subtracted {taken}."),
        ),
    };
    let subtractions = (counts[1] > 0).then_some(subtractions);
    (summary, [adds].into_iter().chain(subtractions).collect())
}
