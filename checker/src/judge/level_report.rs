//! The consistency levels of a history of registers.

use std::collections::BTreeMap;

use super::explainer::capital;
use super::model_kind::Settings;
use super::objects::FailedCas;
use super::outcome::{Judgement, UnsupportedOp, Violation};
use super::registers_by_session::{accesses, describe};
use crate::budget::{Budget, Exhausted};
use crate::levels::{
    Level, NotUnique, Report, SessionOp, Staleness, Standing, Why, Witness, judge, judge_some,
    staleness,
};
use crate::recorded::{History, Val};

/// The results for all consistency levels.
#[derive(Debug, Clone, Default)]
pub struct LevelReport {
    /// The levels, stronger ones before those that they imply.
    pub levels: Vec<LevelResult>,
    /// The levels that hold and are not implied by others that do.
    pub strongest: Vec<Level>,
    /// How stale reads are. Durations need a history with times.
    pub staleness: Option<Staleness>,
    /// Why no level was judged, if so.
    pub unknown: Option<String>,
}

/// The result for one consistency level.
#[derive(Debug, Clone)]
pub struct LevelResult {
    /// The level.
    pub level: Level,
    /// Whether the history satisfies the level, if that is known.
    pub holds: Option<bool>,
    /// Why it does not.
    pub violation: Option<Violation>,
    /// Why it is unknown.
    pub unknown: Option<String>,
}

impl LevelReport {
    /// The result for one level.
    #[must_use]
    pub fn level(&self, level: Level) -> Option<&LevelResult> {
        self.levels.iter().find(|result| result.level == level)
    }

    /// The judgement by one level, given that by the strongest one.
    pub(super) fn judgement(self, level: Level, linearizable: Judgement) -> Judgement {
        let result = self.level(level);
        let holds = result.and_then(|result| result.holds);
        let violation = result.and_then(|result| result.violation.clone());
        let unknown = result.and_then(|result| result.unknown.as_ref());
        let doubt = || {
            let why = unknown.or(self.unknown.as_ref());
            let why = why.map_or_else(String::new, |why| format!(": {why}"));
            format!(
                "Could not determine whether the history is {}{why}.",
                level.adjective()
            )
        };
        let doubt = (holds.is_none() && linearizable.judged > 0).then(doubt);
        Judgement {
            objects: 1,
            violations: violation.into_iter().collect(),
            undecided: Vec::new(),
            methods: BTreeMap::new(),
            doubt,
            levels: Some(self),
            ..linearizable
        }
    }
}

/// Maximum number of steps for all levels, unless one is asked for: a constant, and steps for each
/// operation. Some levels take unbounded time, and are seldom needed.
const STEPS: u64 = 60_000_000;
const STEPS_EACH: u64 = 300;

/// Judges a history of registers by all levels, with a small part of the budget. The level that is
/// `asked` for may use all of it.
///
/// The levels assume that a failed compare-and-set had no effect. If the settings say that it found
/// another value, a history that contains one has no known levels.
///
/// Takes the time that [`crate::levels::judge`] takes.
///
/// # Errors
/// When an operation is not one of a register.
pub fn level_report(
    history: &History,
    settings: &Settings,
    asked: Option<Level>,
    budget: &Budget<'_>,
) -> Result<LevelReport, UnsupportedOp> {
    let initial = settings.initial;
    let accesses = accesses(history)?;
    if settings.failed_cas == FailedCas::FoundAnother && accesses.have_failed_cas {
        return Ok(LevelReport {
            unknown: Some(
                "weaker consistency levels cannot be checked with --failed-cas-found-another"
                    .to_owned(),
            ),
            ..LevelReport::default()
        });
    }
    let ops = &accesses.ops;
    let steps = STEPS + STEPS_EACH * ops.len() as u64;
    let mut report = match budget.share(steps, |budget| judge(initial, ops, budget)) {
        Ok(report) => report,
        Err(repeated) => {
            return Ok(LevelReport {
                unknown: Some(not_unique(history, &accesses.numbers, &repeated)),
                ..LevelReport::default()
            });
        }
    };
    if let Some(level) = asked
        && let Standing::Unknown(Why::Exhausted(_)) = report.standing(level)
        && let Ok(more) = judge_some(initial, ops, &[level], budget)
    {
        report.learn(more);
    }
    let times = |number: &u32| {
        let op = &history.ops[*number as usize];
        (op.call_ns, op.ret_ns)
    };
    let times: Vec<(u64, u64)> = accesses.numbers.iter().map(times).collect();
    Ok(LevelReport {
        levels: levels(history, &accesses.numbers, ops, &report),
        strongest: report.strongest(),
        staleness: staleness(initial, ops, &times).ok().flatten(),
        unknown: None,
    })
}

fn levels(
    history: &History,
    numbers: &[u32],
    ops: &[SessionOp<Val>],
    report: &Report<Val>,
) -> Vec<LevelResult> {
    let level = |(level, standing): (Level, &Standing<Val>)| {
        let (holds, violation, unknown) = match standing {
            Standing::Holds => (Some(true), None, None),
            Standing::Broken(witness) => {
                let violation = violation(history, numbers, ops, witness);
                (Some(false), Some(violation), None)
            }
            Standing::Unknown(why) => (None, None, Some(unknown_reason(level, *why))),
        };
        LevelResult {
            level,
            holds,
            violation,
            unknown,
        }
    };
    report.standings().map(level).collect()
}

fn violation(
    history: &History,
    numbers: &[u32],
    ops: &[SessionOp<Val>],
    witness: &Witness<Val>,
) -> Violation {
    // A single key is named once, in the label.
    let mut keys = witness
        .ops
        .iter()
        .map(|op| history.ops[numbers[*op as usize] as usize].key);
    let key = keys.next().filter(|first| keys.all(|key| key == *first));
    let name = |op: u32| history.cite(numbers[op as usize]);
    let clause = |op: u32| {
        let (number, timed) = (numbers[op as usize], &ops[op as usize].timed);
        describe(history, number, timed, key.is_none())
    };
    let steps = witness.steps.iter();
    let mut steps: Vec<String> = steps.map(|step| step.sentence(name, clause)).collect();
    let summary = steps.pop().unwrap_or_default();
    let steps = steps.iter().map(|step| capital(step)).collect();
    // They are sorted by their calls.
    let at = |call: u32| ops.binary_search_by_key(&call, |op| op.timed.call).ok();
    let in_proof = |op: &SessionOp<Val>| Some(numbers[at(op.timed.call)?]);
    let sorted = |mut ops: Vec<u32>| {
        ops.sort_unstable();
        ops.dedup();
        ops
    };
    let concerned = witness.ops.iter().map(|op| numbers[*op as usize]);
    let concerned = sorted(concerned.collect());
    let proof = witness.proof.iter().filter_map(in_proof);
    Violation {
        key: Val::NULL,
        element: Val::NULL,
        kind: witness.flaw.word(),
        summary,
        steps,
        proof: sorted(proof.chain(concerned.iter().copied()).collect()),
        ops: concerned,
    }
    .labeled_on(key.unwrap_or(Val::NULL), history)
}

fn unknown_reason(level: Level, why: Why) -> String {
    match why {
        Why::Exhausted(Exhausted::Steps) => {
            format!("{} (--level {})", Exhausted::Steps.reason(), level.word())
        }
        Why::Exhausted(lacking) => lacking.reason().to_owned(),
        Why::NotShown => "there are not enough reads after the last writes".to_owned(),
        Why::NoRule => "the checker cannot decide this kind of history".to_owned(),
    }
}

fn not_unique(history: &History, numbers: &[u32], repeated: &NotUnique<Val>) -> String {
    let ops = repeated.ops.iter().flatten();
    let ops: Vec<String> = ops.map(|op| history.cite(numbers[*op as usize])).collect();
    let problem = match ops.len() {
        1 => "is the initial value and was also written",
        _ => "was written more than once",
    };
    format!(
        "reads cannot be matched to writes, because {} {problem} ({})",
        history.values.show(repeated.value),
        ops.join(" and ")
    )
}

#[cfg(test)]
mod tests;
