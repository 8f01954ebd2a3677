//! Checks a history in two phases: first the verdict for each object, then the explanation of each
//! violation.

use std::sync::Arc;

use rayon::prelude::*;

use super::evidence::EvidenceBuilder;
use super::is_linearizable::run_prechecks;
use super::minimize::minimize;
use super::object::{Object, ObjectOp};
use super::subhistory::Subhistory;
use super::window;
use crate::budget::{Budget, Exhausted};
use crate::formatting::pluralize;
use crate::history::{History, Val};
use crate::linearizability::by_key::{OpsByKey, parse_parts};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::linearizability::search::{SearchProgress, SearchResult, search};
use crate::report::{Anomaly, Coverage, Report, UndecidedObject, UnsupportedOp};

/// Maximum number of steps for minimizing the witnesses of all violations, about half a second.
const MAX_EXPLAIN_STEPS: u64 = 50_000_000;
/// The part of `MAX_EXPLAIN_STEPS` that remains available after a timeout, so that violations still
/// get a useful witness.
const MIN_EXPLAIN_STEPS: u64 = MAX_EXPLAIN_STEPS / 10;

/// The step limit of each object in the first round: a fixed part, and one for each operation.
const FIRST_STEPS: [u64; 2] = [1_000_000, 2_000];

/// The factor by which the step limit grows in each round.
const GROWTH: u64 = 16;

/// Checks that every object in a history is linearizable. Objects are checked in parallel. If
/// `with_linearizations` is set, the report includes a linearization of each valid object.
///
/// Uses the object's fast path if one applies, and a search bounded by `budget` otherwise. The
/// searches take turns with growing step limits, so that a hard object cannot starve the others.
/// The check ends after the first round that finds a violation.
///
/// # Errors
///
/// Fails if the history contains an operation that the object does not support.
pub fn check_linearizability<O: Object>(
    object: &O,
    history: &History,
    budget: &Budget<'_>,
    with_linearizations: bool,
) -> Result<Report, UnsupportedOp> {
    let by_key = OpsByKey::new(history);
    let keys = by_key.groups();
    // Split the steps evenly, so that thread scheduling cannot change which objects are decided.
    let steps_per_key = budget.remaining_steps() / (keys.len() as u64).max(1);
    let check_key = |key: usize, factor: u64| {
        let parts = Arc::new(parse_parts(object, history, keys[key])?.all);
        let steps_per_part = steps_per_key / (parts.len() as u64).max(1);
        // Split the memory among the searches that can run concurrently.
        let concurrency = rayon::current_num_threads().min(parts.len().max(keys.len()));
        let budget = Budget {
            memory_bytes: budget.memory_bytes / concurrency.max(1),
            ..*budget
        };
        let check_part = |at: usize| {
            let part = &parts[at];
            let run = |budget: &Budget<'_>| decide(object, part, budget, with_linearizations);
            let steps =
                (FIRST_STEPS[0] + FIRST_STEPS[1] * part.ops.len() as u64).saturating_mul(factor);
            let (method, decision) = budget.with_step_limit(steps.min(steps_per_part), run);
            let wants_more = steps < steps_per_part
                && matches!(decision, Decision::Undecided(it) if it.exhausted == Exhausted::Steps);
            let outcome = match decision {
                Decision::Linearizable(order) => {
                    let numbers = order.iter().map(|op| part.op_indices[*op as usize]);
                    PartOutcome::Linearizable(
                        with_linearizations.then(|| (part.key, numbers.collect())),
                    )
                }
                Decision::Contradiction(contradiction) => {
                    let parts = Arc::clone(&parts);
                    let explain = move |budget: &Budget<'_>| {
                        explain(object, history, &parts[at], &contradiction, budget)
                    };
                    PartOutcome::NotLinearizable(Box::new(explain))
                }
                Decision::Undecided(stopped) => PartOutcome::Undecided(
                    EvidenceBuilder::new(object, history, part).explain_undecided(stopped),
                ),
            };
            PartResult {
                method,
                wants_more,
                checked_ops: part.ops.len(),
                coverage: Coverage::from_ops(object.model(), &part.ops),
                outcome,
            }
        };
        Ok(par_map(parts.len(), &check_part))
    };
    let results = check_in_rounds(keys.len(), &check_key);
    let report = Report {
        noun: object.type_name(),
        coverage: Coverage::from_history(history),
        ..Report::default()
    };
    report.with_results(results, budget)
}

type KeyResult<'a> = Result<Vec<PartResult<'a>>, UnsupportedOp>;

/// Calls `check_key` with each key and a factor for its step limit, until no key wants more.
fn check_in_rounds<'a>(
    count: usize,
    check_key: &(dyn Fn(usize, u64) -> KeyResult<'a> + Sync),
) -> Vec<KeyResult<'a>> {
    let mut results = Vec::from_iter((0..count).map(|_| Ok(Vec::new())));
    let (mut open, mut factor) = (Vec::from_iter(0..count), 1);
    while !open.is_empty() {
        factor = if open.len() == 1 { u64::MAX } else { factor };
        for (key, result) in open
            .iter()
            .zip(par_map(open.len(), &|at| check_key(open[at], factor)))
        {
            results[*key] = result;
        }
        let is_over = results.iter().any(Result::is_err)
            || results
                .iter()
                .flatten()
                .flatten()
                .any(|it| matches!(it.outcome, PartOutcome::NotLinearizable(_)));
        open.retain(|key| !is_over && results[*key].iter().flatten().any(|it| it.wants_more));
        factor = factor.saturating_mul(GROWTH);
    }
    results
}

/// Calls `f` on each index in `0..count` in parallel. Takes a trait object, so that the rayon code
/// is not monomorphized for each kind of object.
fn par_map<T: Send>(count: usize, f: &(dyn Fn(usize) -> T + Sync)) -> Vec<T> {
    (0..count).into_par_iter().map(f).collect()
}

/// The result for one independently checked part of a history, and the name of the method that
/// decided it.
struct PartResult<'a> {
    method: &'static str,
    /// Whether the search stopped only because its round was over.
    wants_more: bool,
    checked_ops: usize,
    coverage: Coverage,
    outcome: PartOutcome<'a>,
}

enum PartOutcome<'a> {
    /// Holds the key and its linearization as indices into the history, if linearizations were
    /// requested.
    Linearizable(Option<(Val, Vec<u32>)>),
    NotLinearizable(ExplainFn<'a>),
    Undecided(UndecidedObject),
}

/// A closure that builds a violation. It runs only after all verdicts are known.
type ExplainFn<'a> = Box<dyn Fn(&Budget<'_>) -> Anomaly<u32> + Send + Sync + 'a>;

impl Report {
    /// Adds the results of all keys to the report, and explains their violations.
    fn with_results(
        mut self,
        results: Vec<KeyResult<'_>>,
        budget: &Budget<'_>,
    ) -> Result<Self, UnsupportedOp> {
        let (mut errors, mut violations) = (Vec::new(), Vec::new());
        let skipped = results
            .iter()
            .flatten()
            .flatten()
            .filter(|it| it.wants_more)
            .count();
        self.notes.extend((skipped > 0).then(|| {
            format!(
                "The search stopped early for {}.",
                pluralize(skipped, "other object")
            )
        }));
        for results in results {
            match results {
                Ok(results) => {
                    let explanations = results
                        .into_iter()
                        .filter_map(|result| self.add_result(result));
                    violations.extend(explanations);
                }
                Err(error) => errors.push(error),
            }
        }
        // Report the error that comes first in the file, regardless of its key.
        if let Some(error) = errors.into_iter().min_by_key(|error| error.line) {
            return Err(error);
        }
        self.violations = explain_all(&violations, budget);
        self.violation_count = self.violations.len() as u64;
        Ok(self)
    }

    /// Adds the result for one object. If the object is not linearizable, returns the closure that
    /// explains the violation.
    fn add_result<'a>(&mut self, result: PartResult<'a>) -> Option<ExplainFn<'a>> {
        self.object_count += 1;
        self.checked_ops += result.checked_ops;
        *self.methods.entry(result.method).or_default() += 1;
        self.coverage.merge(result.coverage);
        match result.outcome {
            PartOutcome::Linearizable(order) => self.linearizations.extend(order),
            PartOutcome::NotLinearizable(explain) => return Some(explain),
            PartOutcome::Undecided(_) if result.wants_more => {}
            PartOutcome::Undecided(undecided) => self.undecided.push(undecided),
        }
        None
    }
}

/// Explains all violations in parallel, giving each an equal share of the step budget.
fn explain_all(violations: &[ExplainFn<'_>], budget: &Budget<'_>) -> Vec<Anomaly<u32>> {
    let count = (violations.len() as u64).max(1);
    let steps = MAX_EXPLAIN_STEPS.min(budget.remaining_steps()) / count;
    let explain = |at: usize| {
        budget.with_step_limit(steps, |share| {
            let is_timed_out = || {
                (budget.is_timed_out)()
                    && steps - share.remaining_steps() >= MIN_EXPLAIN_STEPS / count
            };
            violations[at](&Budget {
                is_timed_out: &is_timed_out,
                ..*share
            })
        })
    };
    par_map(violations.len(), &explain)
}

/// The result of a fast path, a precheck or a search.
enum Decision<O> {
    /// A linearization as operation indices. Empty unless it was requested.
    Linearizable(Vec<u32>),
    Contradiction(Contradiction<O>),
    Undecided(SearchProgress),
}

/// The reason why no linearization exists.
enum Contradiction<O> {
    /// A subset of the operations that is not linearizable.
    Witness(Witness<O>),
    /// The index of an operation that has no valid linearization point.
    Stuck(u32),
}

/// Decides whether the subhistory `part` is linearizable by trying the fast path, the prechecks and
/// the search, in that order. Also returns the name of the method that was used.
fn decide<O: Object>(
    object: &O,
    part: &Subhistory<ObjectOp<O>>,
    budget: &Budget<'_>,
    with_linearizations: bool,
) -> (&'static str, Decision<ObjectOp<O>>) {
    let contradiction = |witness| Decision::Contradiction(Contradiction::Witness(witness));
    if let Some(result) = object.fast_path(&part.ops, with_linearizations) {
        let decision = match result {
            FastPathResult::Linearizable(order) => Decision::Linearizable(order),
            FastPathResult::NotLinearizable(witness) => contradiction(witness),
        };
        return (object.fast_path_name(), decision);
    }
    if let Some((condition, witness)) = run_prechecks(object, &part.ops) {
        return (condition, contradiction(witness));
    }
    let decision = match search(object.model(), &part.ops, budget, with_linearizations) {
        SearchResult::Linearizable(order) => Decision::Linearizable(order),
        SearchResult::NotLinearizable { op: stuck } => {
            Decision::Contradiction(Contradiction::Stuck(stuck))
        }
        SearchResult::Undecided(stopped) => Decision::Undecided(stopped),
    };
    ("search", decision)
}

/// Builds the anomaly that reports `contradiction`, with a witness that is as small as the budget
/// allows.
fn explain<O: Object>(
    object: &O,
    history: &History,
    part: &Subhistory<ObjectOp<O>>,
    contradiction: &Contradiction<ObjectOp<O>>,
    budget: &Budget<'_>,
) -> Anomaly<u32> {
    let evidence = EvidenceBuilder::new(object, history, part);
    match contradiction {
        Contradiction::Witness(witness) => evidence.explain_witness(witness, budget),
        Contradiction::Stuck(stuck) => {
            let window = match object.is_custom() {
                true => window::extract_by_probing(object.model(), &part.ops, *stuck, budget),
                false => window::extract(object.model(), &part.ops, *stuck, budget),
            };
            let window = minimize(object, &window, *stuck, budget);
            evidence.explain_stuck_op(*stuck, &window)
        }
    }
}

/// Checks a single part and returns its violation, if one is found within the budget.
pub(crate) fn find_violation<O: Object>(
    object: &O,
    history: &History,
    part: &Subhistory<ObjectOp<O>>,
    budget: &Budget<'_>,
) -> Option<Anomaly<u32>> {
    let Decision::Contradiction(contradiction) = decide(object, part, budget, false).1 else {
        return None;
    };
    let explain = |budget: &Budget<'_>| explain(object, history, part, &contradiction, budget);
    explain_all(&[Box::new(explain)], budget).pop()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::read_diagram;
    use crate::models::{FailedCas, Registers};
    use crate::report::AnomalyKind;

    #[test]
    fn thin_air_reads_need_no_search() {
        // The value 1 is written twice, so no fast path applies.
        let (history, _) = read_diagram("0: |- write 1 -|  |- write 1 -|  |- read 7 -|");
        let registers = Registers::new(Val::NULL, FailedCas::NoEffect);
        let report = check_linearizability(&registers, &history, &Budget::DEFAULT, false);
        let report = report.expect("the history has only register operations");
        let kinds: Vec<_> = report
            .violations
            .iter()
            .map(|violation| violation.kind)
            .collect();
        assert_eq!(kinds, [AnomalyKind::ThinAirRead]);
        assert_eq!(
            report.methods.into_iter().collect::<Vec<_>>(),
            [("values", 1)]
        );
    }
}
