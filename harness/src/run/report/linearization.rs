//! Computes the longest linearizable prefix of a history, for HTML reports.
//!
//! Linearizability is a safety property, so binary search finds the first completion that violates
//! it. The checker's order for the history before that completion is a partial linearization, like
//! those that Porcupine visualizes.

use std::collections::BTreeMap;
use std::path::Path;

use checker::history::{Op, Val};
use checker::{Budget, History, ModelKind, ProgramModel, Report, Verdict};
use results::quote::escape_and_truncate_end;
use results::run_dir::{HISTORY_FILE, open_regular_file};
use results::trace::Trace;
use workloads::resolve_workload;

use crate::program::Settings;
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

/// The position of the first operation that cannot be linearized.
const REJECTED_POSITION: i32 = -1;

/// The place of an operation in a linearization.
#[derive(Debug, PartialEq, Eq)]
struct LinearizationPoint {
    /// The line of the operation's invocation.
    line: u32,
    /// The 1-based position, or [`REJECTED_POSITION`].
    position: i32,
    /// The state after the operation, which is empty if it was rejected.
    state: String,
}

/// A model that can linearize a history.
pub enum Linearizer {
    /// A built-in model.
    BuiltIn(ModelKind, checker::Settings),
    /// A model that a program implements.
    Custom(Box<ProgramModel>),
}

impl Linearizer {
    /// Checks a history, and returns a report with its linearization.
    fn check(&self, history: &History) -> Option<Report> {
        match self {
            Self::BuiltIn(model, check_settings) => {
                let mut check_settings = *check_settings;
                check_settings.with_linearizations = true;
                let check = |budget: &Budget<'_>| model.check(&check_settings, history, budget);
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
            Self::BuiltIn(model, check_settings) => {
                model.format_states(check_settings, history, order)
            }
            Self::Custom(model) => model.format_states(history, order),
        }
    }
}

/// Annotates the trace of the run in `dir` with a linearization. Returns `None` if the workload
/// does not guarantee linearizability or its files cannot be read.
pub(super) fn annotate_run(dir: &Path, trace: &mut Trace, settings: &Settings) -> Option<()> {
    let recorded = RecordedRun::open(dir).ok()?;
    let launcher = recorded.launcher(settings);
    let workload = resolve_workload(&recorded.plan.options).ok()?;

    if let Some(spec) = workload.custom_model() {
        let history = read_history(dir)?;
        let model = launcher.start_model(&spec.path).ok()?;
        let linearizer = Linearizer::Custom(Box::new(model));
        annotate(trace, &covered_ops(&history, &spec.functions), &linearizer);
    } else {
        let spec = workload.linearizable_guarantee()?;
        let mut history = read_history(dir)?;
        let check_settings = spec.settings(&mut history.values);
        let linearizer = Linearizer::BuiltIn(spec.guarantee.model, check_settings);
        annotate(trace, &covered_ops(&history, &spec.functions), &linearizer);
    }
    Some(())
}

/// Reads the history of the run in `dir`, up to its first malformed line.
fn read_history(dir: &Path) -> Option<History> {
    let file = open_regular_file(&dir.join(HISTORY_FILE), MAX_BYTES).ok()?;
    let (history, _parse_error) = checker::history::read(file).ok()?;
    Some(history)
}

/// Returns the operations whose function the model knows under the same name.
fn covered_ops(history: &History, functions: &[(String, String)]) -> History {
    let indices = find_ops(history, |op| {
        let name = &*history.functions[usize::from(op.function)];
        functions
            .iter()
            .any(|(in_history, in_model)| in_history == name && in_model == name)
    });
    history.subhistory(indices)
}

/// Returns the indices of the operations that satisfy `predicate`.
fn find_ops(history: &History, predicate: impl Fn(&Op) -> bool) -> Vec<u32> {
    let mut indices = Vec::new();
    for (index, op) in history.ops().iter().enumerate() {
        if predicate(op) {
            indices.push(index as u32);
        }
    }
    indices
}

/// Sets the position of each operation in `trace` within the linearization of its key. Linearizes
/// at most `MAX_KEYS` keys, starting with those that have anomalies.
pub(super) fn annotate(trace: &mut Trace, history: &History, model: &Linearizer) {
    let index_by_line: BTreeMap<u64, usize> = trace.ops.iter().map(|op| op.line).zip(0..).collect();
    for key in select_keys(trace, history.ops()) {
        let indices = find_ops(history, |op| op.key == key);
        if indices.len() > MAX_OPS {
            continue;
        }

        let part = history.subhistory(indices);
        let Some(mut points) = linearization_points(&part, model) else {
            continue;
        };
        // A key can have several violations. Mark the one that the report explains.
        if let Some(last) = points.last_mut()
            && last.position == REJECTED_POSITION
            && let Some(line) = blamed_line(trace, &part)
        {
            last.line = line;
        }

        for point in points {
            let line = u64::from(point.line);
            if let Some(&index) = index_by_line.get(&line) {
                trace.ops[index].order = point.position;
                trace.ops[index].state = escape_and_truncate_end(&point.state, MAX_STATE_CHARS);
            }
        }
    }
}

/// Returns the line of the first operation in `history` that an anomaly blames.
fn blamed_line(trace: &Trace, history: &History) -> Option<u32> {
    trace
        .anomalies
        .iter()
        .filter_map(|anomaly| u32::try_from(anomaly.blamed_op? + 1).ok())
        .find(|line| history.ops().iter().any(|op| op.call_line == *line))
}

/// Returns the keys to linearize.
fn select_keys(trace: &Trace, ops: &[Op]) -> Vec<Val> {
    let mut keys = Vec::new();
    let mut add_key = |key| {
        if keys.len() < MAX_KEYS && !keys.contains(&key) {
            keys.push(key);
        }
    };

    for anomaly in &trace.anomalies {
        if let Some(line_index) = anomaly.ops.first()
            && let Some(op) = ops
                .iter()
                .find(|op| u64::from(op.call_line) == line_index + 1)
        {
            add_key(op.key);
        }
    }

    for op in ops {
        add_key(op.key);
    }
    keys
}

/// Returns a point for each linearized operation, and for the first one that cannot be linearized.
fn linearization_points(history: &History, model: &Linearizer) -> Option<Vec<LinearizationPoint>> {
    let rejected_op = first_rejected_op(history, model);
    let prefix = history.prefix_by_position(rejected_op.map_or(u32::MAX, |op| op.ret));
    let report = model.check(&prefix)?;
    if !report.undecided.is_empty() {
        return None;
    }

    let order: &[u32] = match report.linearizations.as_slice() {
        [] => &[],
        [(_, order)] => order,
        // A set has a separate order for each element, so there is no single order to show.
        _ => return None,
    };

    let mut states = model.format_states(&prefix, order).into_iter();
    let mut points = Vec::new();
    for (position, &op) in (1..).zip(order) {
        points.push(LinearizationPoint {
            line: history.ops()[op as usize].call_line,
            position,
            state: states.next().unwrap_or_default(),
        });
    }

    if let Some(op) = rejected_op {
        points.push(LinearizationPoint {
            line: op.call_line,
            position: REJECTED_POSITION,
            state: String::new(),
        });
    }
    Some(points)
}

/// Returns the first operation whose completion violates linearizability.
fn first_rejected_op<'a>(history: &'a History, model: &Linearizer) -> Option<&'a Op> {
    let is_invalid_before = |position: u32| {
        model
            .check(&history.prefix_by_position(position))
            .is_some_and(|report| report.verdict() == Verdict::Invalid)
    };
    if !is_invalid_before(u32::MAX) {
        return None;
    }

    let mut ops: Vec<&Op> = history
        .ops()
        .iter()
        .filter(|op| !op.is_indeterminate())
        .collect();
    ops.sort_unstable_by_key(|op| op.ret);
    let valid_count = ops.partition_point(|op| !is_invalid_before(op.ret + 1));
    ops.get(valid_count).copied()
}

#[cfg(test)]
mod tests {
    use checker::testing::TestHistory;

    use super::*;

    #[test]
    fn diagram_marks_the_op_of_the_headline() {
        let mut history = TestHistory::new();
        history.ok("n0", "write", 1, 1);
        history.ok("n0", "read", (), ());
        history.ok("n0", "read", (), 9);
        let history = history.into_history();
        let report = ModelKind::Register
            .check(&checker::Settings::default(), &history, &Budget::DEFAULT)
            .unwrap();
        let mut trace = Trace::default();
        super::super::add_ops(&mut trace, &history, &report.violations);
        trace.anomalies = report.into_check_result("register", &history).anomalies;

        let model = Linearizer::BuiltIn(ModelKind::Register, checker::Settings::default());
        annotate(&mut trace, &history, &model);

        assert!(trace.anomalies[0].summary.contains("op 5 read 9"));
        let positions: Vec<i32> = trace.ops.iter().map(|op| op.order).collect();
        assert_eq!(positions, [1, 0, REJECTED_POSITION]);
    }

    #[test]
    fn order_ends_at_first_non_linearizable_op() {
        let mut history = TestHistory::new();
        let slow = history.invoke("n0", "write", 1);
        history.ok("n1", "write", 2, 2);
        history.complete_ok(slow, 1);
        for value in [1, 2, 1] {
            history.ok("n1", "read", (), value);
        }

        let model = Linearizer::BuiltIn(ModelKind::Register, checker::Settings::default());
        let points = linearization_points(&history.into_history(), &model);

        let point = |line, position, state: &str| LinearizationPoint {
            line,
            position,
            state: state.to_owned(),
        };
        let expected = vec![
            point(2, 1, "2"),
            point(1, 2, "1"),
            point(5, 3, "1"),
            point(7, -1, ""),
        ];
        assert_eq!(points, Some(expected));
    }
}
