//! Reports which consistency levels a register history satisfies.

use super::register_sessions::{describe_access, parse_accesses};
use crate::budget::{Budget, Exhausted};
use crate::consistency::{
    ConsistencyReport, DuplicateWriteError, LevelStatus, SessionOp, UnknownReason, Witness,
    check_all, check_selected, measure_staleness,
};
use crate::history::{History, Val};
use crate::level::Level;
use crate::linearizability::explainer::capitalize;
use crate::models::{FailedCas, Settings};
use crate::report::{Anomaly, LevelReport, LevelResult, Step, UnsupportedOp};

/// The step limit for the levels that were not requested, in a small history: about a second. Some
/// levels are very expensive to decide and are rarely needed.
const SMALL_HISTORY_STEPS: u64 = 60_000_000;
/// The greatest number of operations in a small history.
const SMALL_HISTORY_OPS: usize = 5_000;
/// The step limit for each operation of a larger history. It suffices for the session guarantees,
/// and costs about as much as reading the operation.
const STEPS_PER_OP: u64 = 30;

/// Checks a register history at every consistency level, using a small part of the budget. The
/// `requested` level may use the whole budget.
///
/// The level checks assume that a failed compare-and-set had no effect. If the settings treat it as
/// having observed a different value, and the history contains one, all levels are unknown.
///
/// See [`crate::consistency::check_all`] for the time complexity.
///
/// # Errors
///
/// Fails if the history contains an operation that registers do not support.
pub fn build_level_report(
    history: &History,
    settings: &Settings,
    requested: Option<Level>,
    budget: &Budget<'_>,
) -> Result<LevelReport, UnsupportedOp> {
    let initial = settings.initial;
    let accesses = parse_accesses(history)?;
    if settings.failed_cas == FailedCas::Mismatch && accesses.has_failed_cas {
        return Ok(LevelReport {
            unknown_reason: Some(
                "weaker consistency levels cannot be checked if a failed cas counts as a read"
                    .to_owned(),
            ),
            ..LevelReport::default()
        });
    }
    let ops = &accesses.ops;
    let steps = match settings.decides_all_levels {
        true => u64::MAX,
        false if ops.len() <= SMALL_HISTORY_OPS => SMALL_HISTORY_STEPS,
        false => STEPS_PER_OP * ops.len() as u64,
    };
    let mut report = match budget.with_step_limit(steps, |budget| check_all(initial, ops, budget)) {
        Ok(report) => report,
        Err(repeated) => {
            return Ok(LevelReport {
                unknown_reason: Some(describe_duplicate_write(
                    history,
                    &accesses.op_indices,
                    &repeated,
                )),
                ..LevelReport::default()
            });
        }
    };
    if let Some(level) = requested
        && let LevelStatus::Unknown(UnknownReason::Exhausted(_)) = report.status(level)
        && let Ok(more) = check_selected(initial, ops, &[level], budget)
    {
        report.merge(more);
    }
    let times = |number: &u32| {
        let op = &history.ops[*number as usize];
        (op.call_ns, op.ret_ns)
    };
    let times: Vec<(u64, u64)> = accesses.op_indices.iter().map(times).collect();
    Ok(LevelReport {
        levels: level_results(history, &accesses.op_indices, ops, &report),
        strongest: report.strongest(),
        has_step_limited_levels: report.statuses().any(|(_, status)| {
            matches!(
                status,
                LevelStatus::Unknown(UnknownReason::Exhausted(Exhausted::Steps))
            )
        }),
        staleness: measure_staleness(initial, ops, &times).ok().flatten(),
        unknown_reason: None,
    })
}

fn level_results(
    history: &History,
    op_indices: &[u32],
    ops: &[SessionOp<Val>],
    report: &ConsistencyReport<Val>,
) -> Vec<LevelResult> {
    let level = |(level, status): (Level, &LevelStatus<Val>)| {
        let (holds, violation, unknown) = match status {
            LevelStatus::Holds => (Some(true), None, None),
            LevelStatus::Violated(witness) => {
                let violation = build_violation(history, op_indices, ops, witness);
                (Some(false), Some(violation), None)
            }
            LevelStatus::Unknown(reason) => (None, None, Some(describe_unknown(*reason))),
        };
        LevelResult {
            level,
            holds,
            violation,
            unknown_reason: unknown,
        }
    };
    report.statuses().map(level).collect()
}

fn build_violation(
    history: &History,
    op_indices: &[u32],
    ops: &[SessionOp<Val>],
    witness: &Witness<Val>,
) -> Anomaly<u32> {
    // If all operations have the same key, name it once in the label rather than in each step.
    let mut keys = witness
        .ops
        .iter()
        .map(|op| history.ops[op_indices[*op as usize] as usize].key);
    let key = keys.next().filter(|first| keys.all(|key| key == *first));
    let name = |op: u32| history.op_label(op_indices[op as usize]);
    let clause = |op: u32| {
        let (number, timed) = (op_indices[op as usize], &ops[op as usize].timed);
        describe_access(history, number, timed, key.is_none())
    };
    let (last, earlier) = witness.steps.split_last().unzip();
    let summary = last.map_or_else(String::new, |step| step.message(name, clause));
    let steps = earlier.unwrap_or_default().iter().map(|step| Step {
        text: capitalize(&step.message(name, clause)),
        edge: step
            .edge()
            .map(|edge| edge.map_ops(|op| op_indices[op as usize])),
    });
    // `ops` is sorted by invocation.
    let at = |call: u32| ops.binary_search_by_key(&call, |op| op.timed.call).ok();
    let history_index = |op: &SessionOp<Val>| Some(op_indices[at(op.timed.call)?]);
    let sorted = |mut ops: Vec<u32>| {
        ops.sort_unstable();
        ops.dedup();
        ops
    };
    let involved = witness.ops.iter().map(|op| op_indices[*op as usize]);
    let involved = sorted(involved.collect());
    let witness_ops = witness.subhistory.iter().filter_map(history_index);
    Anomaly {
        steps: steps.collect(),
        witness: sorted(witness_ops.chain(involved.iter().copied()).collect()),
        ops: involved,
        ..Anomaly::new(witness.anomaly, summary)
    }
    .with_object(key.unwrap_or(Val::NULL), Val::NULL, history)
}

fn describe_unknown(reason: UnknownReason) -> String {
    match reason {
        UnknownReason::Exhausted(resource) => resource.reason().to_owned(),
        UnknownReason::InsufficientReads => {
            "there are not enough reads after the last writes".to_owned()
        }
        UnknownReason::NotChecked => "the checker cannot decide this kind of history".to_owned(),
    }
}

fn describe_duplicate_write(
    history: &History,
    op_indices: &[u32],
    repeated: &DuplicateWriteError<Val>,
) -> String {
    let ops = repeated.ops.iter().flatten();
    let ops: Vec<String> = ops
        .map(|op| history.op_label(op_indices[*op as usize]))
        .collect();
    let problem = match ops.len() {
        1 => "is the initial value and was also written",
        _ => "was written more than once",
    };
    format!(
        "reads cannot be matched to writes, because {} {problem} ({})",
        history.values.display(repeated.value),
        ops.join(" and ")
    )
}

#[cfg(test)]
mod tests;
