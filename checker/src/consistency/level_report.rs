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
use crate::models::Settings;
use crate::report::{Anomaly, LevelReport, LevelResult, Observations, Step, UnsupportedOp};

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
/// The level checks assume that a failed compare-and-set had no effect. If one has observed a
/// different value, they can only find violations.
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
    let accesses = parse_accesses(history, settings)?;

    let ops = &accesses.ops;
    let steps = if ops.len() <= SMALL_HISTORY_OPS {
        SMALL_HISTORY_STEPS
    } else {
        STEPS_PER_OP * ops.len() as u64
    };
    let mut report = match budget.with_step_limit(steps, |budget| check_all(initial, ops, budget)) {
        Ok(report) => report,
        Err(error) => {
            let reason = describe_duplicate_write(history, &accesses.op_indices, &error);
            return Ok(unknown_report(reason));
        }
    };

    if let Some(level) = requested
        && let LevelStatus::Unknown(UnknownReason::Exhausted(_)) = report.status(level)
        && let Ok(more) = check_selected(initial, ops, &[level], budget)
    {
        report.merge(more);
    }

    // The other levels come last, so that they cannot starve the requested one.
    let is_exhausted = |status: &LevelStatus<Val>| {
        matches!(status, LevelStatus::Unknown(UnknownReason::Exhausted(_)))
    };
    if settings.decides_all_levels
        && report.statuses().any(|(_, status)| is_exhausted(status))
        && let Ok(more) = check_all(initial, ops, budget)
    {
        report.merge(more);
    }

    let times: Vec<(u64, u64)> = accesses
        .op_indices
        .iter()
        .map(|index| &history.ops[*index as usize])
        .map(|op| (op.call_ns, op.ret_ns))
        .collect();
    let out_of_steps = LevelStatus::Unknown(UnknownReason::Exhausted(Exhausted::Steps));
    let mut results = level_results(history, &accesses.op_indices, ops, &report);
    for result in &mut results {
        if accesses.has_failed_cas && result.holds == Some(true) {
            *result = LevelResult::unknown(
                result.level,
                "this check cannot use a cas that found another value",
            );
        }
    }
    Ok(LevelReport {
        has_step_limited_levels: report.statuses().any(|(_, status)| *status == out_of_steps),
        staleness: measure_staleness(initial, ops, &times).unwrap_or(None),
        ..LevelReport::from_results(results)
    })
}

/// Returns a report in which no level is decided.
fn unknown_report(reason: String) -> LevelReport {
    LevelReport {
        unknown_reason: Some(reason),
        ..LevelReport::default()
    }
}

fn level_results(
    history: &History,
    op_indices: &[u32],
    ops: &[SessionOp<Val>],
    report: &ConsistencyReport<Val>,
) -> Vec<LevelResult> {
    let observations = count_observations(history, ops);
    let mut results = Vec::new();
    for (level, status) in report.statuses() {
        results.push(match status {
            LevelStatus::Holds => LevelResult::unviolated(level, observations),
            LevelStatus::Violated(witness) => {
                let violation = build_violation(history, op_indices, ops, witness);
                LevelResult::violated(level, Some(violation))
            }
            LevelStatus::Unknown(reason) => LevelResult::unknown(level, describe_unknown(*reason)),
        });
    }
    results
}

/// Counts the completed accesses that read a value.
fn count_observations(history: &History, ops: &[SessionOp<Val>]) -> Observations {
    let mut count = 0;
    let mut has_update = false;
    for SessionOp { timed, .. } in ops {
        count += u64::from(timed.op.read_value().is_some() && !timed.is_indeterminate());
        has_update |= timed.op.written_value().is_some();
    }
    Observations::new(history, count, has_update)
}

fn build_violation(
    history: &History,
    op_indices: &[u32],
    ops: &[SessionOp<Val>],
    witness: &Witness<Val>,
) -> Anomaly<u32> {
    let history_index = |op: u32| op_indices[op as usize];
    let mut involved_ops: Vec<u32> = witness.ops.iter().copied().map(history_index).collect();
    involved_ops.sort_unstable();
    involved_ops.dedup();

    // If all operations have the same key, name it once in the label rather than in each step.
    let key = common_key(history, &involved_ops);
    let name = |op: u32| history.op_label(history_index(op));
    let clause = |op: u32| {
        let timed = &ops[op as usize].timed;
        describe_access(history, history_index(op), timed, key.is_none())
    };

    let mut summary = String::new();
    let mut steps = Vec::new();
    if let Some((conclusion, premises)) = witness.steps.split_last() {
        summary = conclusion.message(&name, &clause);
        for step in premises {
            steps.push(Step {
                text: capitalize(&step.message(&name, &clause)),
                edge: step.edge().map(|edge| edge.map_ops(history_index)),
            });
        }
    }

    let mut witness_ops = involved_ops.clone();
    for witness_op in &witness.subhistory {
        // `ops` is sorted by invocation.
        if let Ok(index) = ops.binary_search_by_key(&witness_op.timed.call, |op| op.timed.call) {
            witness_ops.push(op_indices[index]);
        }
    }
    witness_ops.sort_unstable();
    witness_ops.dedup();

    let anomaly = Anomaly {
        steps,
        witness: witness_ops,
        ops: involved_ops,
        ..Anomaly::new(witness.anomaly, summary)
    };
    anomaly.with_object(key.unwrap_or(Val::NULL), Val::NULL, history)
}

/// Returns the key of these operations, if they all have the same.
fn common_key(history: &History, ops: &[u32]) -> Option<Val> {
    let (first, rest) = ops.split_first()?;
    let key = history.ops[*first as usize].key;
    let is_common = rest.iter().all(|op| history.ops[*op as usize].key == key);
    is_common.then_some(key)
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
    error: &DuplicateWriteError<Val>,
) -> String {
    let ops: Vec<String> = error
        .ops
        .iter()
        .flatten()
        .map(|op| history.op_label(op_indices[*op as usize]))
        .collect();
    let problem = match ops.len() {
        1 => "is the initial value and was also written",
        _ => "was written more than once",
    };
    format!(
        "reads cannot be matched to writes, because {} {problem} ({})",
        history.values.display(error.value),
        ops.join(" and ")
    )
}

#[cfg(test)]
mod tests;
