//! Computes the longest linearizable prefix of a history, for HTML reports.
//!
//! Linearizability is a safety property, so binary search finds the first completion that violates
//! it. The checker's order for the history before that completion is a partial linearization, like
//! those that Porcupine visualizes.

use std::path::Path;

use checker::history::Val;
use checker::{Budget, History, ModelKind, ProgramModel, Report, Settings, Verdict};
use results::quote::escape_and_truncate_end;
use results::run_dir::{HISTORY_FILE, open_regular_file};
use results::trace::Trace;
use workloads::resolve_workload;

use crate::run::recorded_run::RecordedRun;

/// Maximum number of keys to linearize. This limit and the following ones keep report generation
/// fast.
const MAX_KEYS: usize = 8;
/// Maximum number of operations on one key.
const MAX_OPS: usize = 20_000;
/// Maximum number of steps in one search.
const MAX_STEPS: u64 = 5_000_000;
/// The same for a custom model, whose requests count as many steps.
const MAX_CUSTOM_STEPS: u64 = 10 * MAX_STEPS;
/// Maximum length of a displayed state.
const MAX_STATE_CHARS: usize = 200;
/// Maximum size of the history file.
const MAX_BYTES: u64 = 32 << 20;

/// A model that can linearize a history.
pub enum Linearizer {
    /// A built-in model.
    BuiltIn(ModelKind, Settings),
    /// A model that a program implements.
    Custom(Box<ProgramModel>),
}

impl Linearizer {
    /// Checks a history, and returns a report with its linearization.
    fn check(&self, history: &History) -> Option<Report> {
        match self {
            Self::BuiltIn(model, settings) => {
                let settings = Settings {
                    with_linearizations: true,
                    ..*settings
                };
                let check = |budget: &Budget<'_>| model.check(&settings, history, budget);
                Budget::DEFAULT.with_step_limit(MAX_STEPS, check).ok()
            }
            Self::Custom(model) => {
                let check = |budget: &Budget<'_>| model.check(history, budget, true);
                let report = Budget::DEFAULT.with_step_limit(MAX_CUSTOM_STEPS, check);
                report.unknown_reason.is_none().then_some(report)
            }
        }
    }

    fn format_states(&self, history: &History, order: &[u32]) -> Vec<String> {
        match self {
            Self::BuiltIn(model, settings) => model.format_states(settings, history, order),
            Self::Custom(model) => model.format_states(history, order),
        }
    }
}

/// Annotates the trace of the run in `dir` with a linearization. Returns `None` if the workload
/// does not guarantee linearizability or its files cannot be read.
pub(super) fn annotate_run(dir: &Path, trace: &mut Trace) -> Option<()> {
    let recorded = RecordedRun::open(dir).ok()?;
    let launch_model = recorded.model_launcher();
    let workload = resolve_workload(&recorded.plan.options).ok()?;
    let read = || {
        Some(
            checker::history::read(open_regular_file(&dir.join(HISTORY_FILE), MAX_BYTES).ok()?)
                .ok()?
                .0,
        )
    };
    let (history, model, functions) = match workload.custom_model() {
        Some(spec) => (
            read()?,
            Linearizer::Custom(Box::new(launch_model(&spec.path).ok()?)),
            &spec.functions,
        ),
        None => {
            let (spec, mut history) = (workload.linearizable_guarantee()?, read()?);
            let settings = spec.settings(&mut history.values);
            (
                history,
                Linearizer::BuiltIn(spec.guarantee.model, settings),
                &spec.functions,
            )
        }
    };
    let is_covered = |number: &u32| {
        let f = &*history.functions[usize::from(history.ops()[*number as usize].function)];
        functions
            .iter()
            .any(|(recorded, in_model)| recorded == f && in_model == f)
    };
    let covered = history.subhistory((0..history.ops().len() as u32).filter(is_covered));
    annotate(trace, &covered, &model);
    Some(())
}

/// Sets the position of each operation in `trace` within the linearization of its key. Linearizes
/// at most `MAX_KEYS` keys, starting with those that have anomalies.
pub(super) fn annotate(trace: &mut Trace, history: &History, model: &Linearizer) {
    let (ops, mut keys) = (history.ops(), Vec::<Val>::new());
    let indices = trace.anomalies.iter().flat_map(|anomaly| &anomaly.ops);
    let anomalous = indices.filter_map(|index| {
        ops.binary_search_by_key(&(index + 1), |op| op.call_line.into())
            .ok()
    });
    for op in anomalous.map(|at| &ops[at]).chain(ops) {
        if keys.len() < MAX_KEYS && !keys.contains(&op.key) {
            keys.push(op.key);
        }
    }
    for key in keys {
        let numbers: Vec<u32> = (0..)
            .zip(ops)
            .filter(|(_, op)| op.key == key)
            .map(|(at, _)| at)
            .collect();
        let positions = (numbers.len() <= MAX_OPS)
            .then(|| linearization_positions(&history.subhistory(numbers), model));
        for (line, position, state) in positions.flatten().unwrap_or_default() {
            if let Ok(at) = trace.ops.binary_search_by_key(&line.into(), |op| op.line) {
                trace.ops[at].order = position;
                trace.ops[at].state = escape_and_truncate_end(&state, MAX_STATE_CHARS);
            }
        }
    }
}

/// Returns (invocation line, 1-based position, state afterwards) for each linearized operation. The
/// first operation that cannot be linearized has position -1 and no state.
fn linearization_positions(
    history: &History,
    model: &Linearizer,
) -> Option<Vec<(u32, i32, String)>> {
    let check_prefix = |end: u32| model.check(&history.prefix(end));
    let is_invalid =
        |end: u32| check_prefix(end).is_some_and(|report| report.verdict() == Verdict::Invalid);
    let mut ends: Vec<(u32, u32)> = history
        .ops()
        .iter()
        .map(|op| (op.ret_line, op.call_line))
        .collect();
    ends.sort_unstable();
    let first_invalid = is_invalid(u32::MAX)
        .then(|| ends.get(ends.partition_point(|(line, _)| !is_invalid(line + 1))))
        .flatten();
    let end = first_invalid.map_or(u32::MAX, |(line, _)| *line);
    let before = check_prefix(end)?;
    // A set has a separate order for each element, so there is no single order to show.
    if !before.undecided.is_empty() || before.linearizations.len() > 1 {
        return None;
    }
    let order = before
        .linearizations
        .first()
        .map_or(&[][..], |(_, order)| order);
    let mut states = model.format_states(&history.prefix(end), order).into_iter();
    let points = order.iter().zip(1..).map(|(op, position)| {
        let line = history.ops()[*op as usize].call_line;
        (line, position, states.next().unwrap_or_default())
    });
    let rejected = first_invalid.map(|(_, line)| (*line, -1, String::new()));
    Some(points.chain(rejected).collect())
}

#[cfg(test)]
mod tests {
    use checker::testing::TestHistory;

    use super::*;

    #[test]
    fn order_ends_at_first_non_linearizable_op() {
        let mut history = TestHistory::new();
        let slow = history.invoke("n0", "write", 1);
        history.ok("n1", "write", 2, 2);
        history.complete_ok(slow, 1);
        for found in [1, 2, 1] {
            history.ok("n1", "read", (), found);
        }
        let positions = linearization_positions(
            &history.into_history(),
            &Linearizer::BuiltIn(ModelKind::Register, Settings::default()),
        );
        let expected = [(2, 1, "2"), (1, 2, "1"), (5, 3, "1"), (7, -1, "")];
        let expected = expected.map(|(line, position, state)| (line, position, state.to_owned()));
        assert_eq!(positions, Some(expected.to_vec()));
    }
}
