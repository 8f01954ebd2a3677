//! Checks a history against all consistency levels and collects the results.

use std::collections::BTreeMap;
use std::hash::Hash;

use super::causal::{self, CausalAnalysis};
use super::dependency_graph::DependencyGraph;
use super::eventual::{self, Convergence};
use super::input::{DuplicateWriteError, SessionOp};
use super::order::DerivedEdge;
use super::witness::{LevelCheckResult, Witness, build_witness, unwritten_read_witness};
use super::{linearizable, minimize, regular, sequential, sessions, views};
use crate::budget::{Budget, Exhausted};
use crate::level::Level;

/// The result of checking one consistency level.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum LevelStatus<V> {
    /// The history satisfies the level.
    Holds,
    /// The history violates the level, as the witness shows.
    Violated(Box<Witness<V>>),
    /// The check was inconclusive.
    Unknown(UnknownReason),
}

/// The reason that a level could not be decided.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UnknownReason {
    /// The budget ran out.
    Exhausted(Exhausted),
    /// The history has too few reads after the last writes to test convergence.
    InsufficientReads,
    /// The level was not checked, or its decision procedure does not apply to this history.
    NotChecked,
}

/// The status of each consistency level for one history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConsistencyReport<V> {
    statuses: BTreeMap<Level, LevelStatus<V>>,
}

impl<V> ConsistencyReport<V> {
    /// Returns the status of `level`, which is unknown if the level was not checked.
    #[must_use]
    pub fn status(&self, level: Level) -> &LevelStatus<V> {
        self.statuses
            .get(&level)
            .unwrap_or(&LevelStatus::Unknown(UnknownReason::NotChecked))
    }

    /// Replaces each unknown status with the corresponding status from `other`.
    pub(crate) fn merge(&mut self, other: Self) {
        for (level, status) in other.statuses {
            if let LevelStatus::Unknown(_) = self.status(level) {
                self.statuses.insert(level, status);
            }
        }
    }

    /// Iterates over the checked levels and their statuses. Each level comes before the levels it
    /// implies.
    pub fn statuses(&self) -> impl Iterator<Item = (Level, &LevelStatus<V>)> {
        self.statuses.iter().map(|(level, status)| (*level, status))
    }

    /// Returns the levels that hold and are not implied by another level that holds.
    #[must_use]
    pub fn strongest(&self) -> Vec<Level> {
        let holds = |level: &Level| matches!(self.status(*level), LevelStatus::Holds);
        let all = || Level::CONSISTENCY.into_iter().filter(holds);
        let is_implied =
            |level: &Level| all().any(|other| other != *level && other.implies(*level));
        all().filter(|level| !is_implied(level)).collect()
    }
}

/// Checks a history against all levels. Every register starts with the value `initial`.
///
/// `ops` may be in any order. Invocation and return positions must be distinct, as
/// [`crate::assign_positions`] ensures. A level that exhausts the budget is unknown, unless its
/// result follows from other levels.
///
/// Takes `O(nk log n)` time and `O(n)` memory for n operations and k concurrent sessions. A history
/// that is causally consistent but not linearizable may take longer, because it needs a search for
/// a sequential order and for per-session orders.
///
/// # Errors
///
/// Fails if a value is written twice to the same key, or if `initial` is written.
pub fn check_all<V: Copy + Eq + Hash>(
    initial: V,
    ops: &[SessionOp<V>],
    budget: &Budget<'_>,
) -> Result<ConsistencyReport<V>, DuplicateWriteError<V>> {
    check_selected(initial, ops, &Level::CONSISTENCY, budget)
}

/// Estimated memory use per operation.
const MEMORY_PER_OP_BYTES: usize = 150;

/// Checks a history against `levels`. The report also includes any other levels that are cheap to
/// check.
///
/// # Errors
///
/// Fails if a value is written twice to the same key, or if `initial` is written.
pub(crate) fn check_selected<V: Copy + Eq + Hash>(
    initial: V,
    ops: &[SessionOp<V>],
    levels: &[Level],
    budget: &Budget<'_>,
) -> Result<ConsistencyReport<V>, DuplicateWriteError<V>> {
    let mut report = ConsistencyReport {
        statuses: BTreeMap::new(),
    };
    if let Some(exhausted) = budget.spend(0, ops.len() * MEMORY_PER_OP_BYTES) {
        let unknown = LevelStatus::Unknown(UnknownReason::Exhausted(exhausted));
        report.set_all(Level::CONSISTENCY, &unknown);
        return Ok(report);
    }
    let graph = match DependencyGraph::new(initial, ops)? {
        Ok(graph) => graph,
        Err(unwritten) => {
            let witness = unwritten_read_witness(ops, &unwritten);
            report.set_all(
                Level::CONSISTENCY,
                &LevelStatus::Violated(Box::new(witness)),
            );
            return Ok(report);
        }
    };
    let mut checker = LevelChecker {
        initial,
        ops,
        graph: &graph,
        levels,
        budget,
        report,
    };
    checker.check_real_time_levels();
    if !matches!(
        checker.report.status(Level::Linearizable),
        LevelStatus::Holds
    ) {
        checker.check_session_order_levels();
    }
    Ok(checker.report)
}

impl<V: Clone> ConsistencyReport<V> {
    fn set_all(&mut self, levels: impl IntoIterator<Item = Level>, status: &LevelStatus<V>) {
        for level in levels {
            self.statuses.insert(level, status.clone());
        }
    }
}

struct LevelChecker<'a, V> {
    initial: V,
    ops: &'a [SessionOp<V>],
    graph: &'a DependencyGraph,
    levels: &'a [Level],
    budget: &'a Budget<'a>,
    report: ConsistencyReport<V>,
}

impl<V: Copy + Eq + Hash> LevelChecker<'_, V> {
    fn set(&mut self, level: Level, status: LevelStatus<V>) {
        self.report.statuses.insert(level, status);
    }

    /// Records the result of a check.
    fn set_result(&mut self, level: Level, result: LevelCheckResult) {
        let status = match result {
            Ok(None) => LevelStatus::Holds,
            Ok(Some((anomaly, steps))) => LevelStatus::Violated(Box::new(build_witness(
                self.ops, self.graph, anomaly, steps,
            ))),
            Err(exhausted) => LevelStatus::Unknown(UnknownReason::Exhausted(exhausted)),
        };
        self.set(level, status);
    }

    /// Checks the levels that depend on real time. If the history is linearizable, all levels hold.
    fn check_real_time_levels(&mut self) {
        let status = match linearizable::check(self.initial, self.ops) {
            linearizable::LinearizabilityResult::Holds => {
                self.report.set_all(Level::CONSISTENCY, &LevelStatus::Holds);
                return;
            }
            linearizable::LinearizabilityResult::Violated(witness) => {
                LevelStatus::Violated(Box::new(witness))
            }
            linearizable::LinearizabilityResult::Unknown => {
                LevelStatus::Unknown(UnknownReason::NotChecked)
            }
        };
        self.set(Level::Linearizable, status);
        let violation = regular::find_violation(self.ops, self.graph);
        let violated = |witness| LevelStatus::Violated(Box::new(witness));
        self.set(
            Level::Regular,
            violation.map_or(LevelStatus::Holds, violated),
        );
        let eventual = match eventual::check(self.ops, self.graph) {
            Convergence::Converged => LevelStatus::Holds,
            Convergence::InsufficientReads => {
                LevelStatus::Unknown(UnknownReason::InsufficientReads)
            }
            Convergence::Diverged(witness) => violated(witness),
        };
        self.set(Level::Eventual, eventual);
    }

    /// Checks the levels that do not depend on real time. The cheap, weak levels come first,
    /// because a violation of one also violates every stronger level.
    fn check_session_order_levels(&mut self) {
        self.check_session_guarantees();
        let analysis = causal::check(self.graph, self.budget);
        let (causal, convergent) = match &analysis {
            Ok(analysis) => (
                Ok(analysis.causal_violation.clone()),
                Ok(analysis.convergence_violation.clone()),
            ),
            Err(exhausted) => (Err(*exhausted), Err(*exhausted)),
        };
        self.set_result(Level::Causal, causal);
        self.set_result(Level::CausalConvergence, convergent);
        let writes_follow_reads = |analysis: &CausalAnalysis| {
            sessions::check(self.graph, &analysis.suspects, self.budget).writes_follow_reads
        };
        let result = analysis.as_ref().map_err(|exhausted| *exhausted);
        self.set_result(
            Level::WritesFollowReads,
            result.and_then(writes_follow_reads),
        );
        if let Some(witness) = self.implied_violation(Level::Sequential) {
            self.set(Level::Sequential, LevelStatus::Violated(witness));
        } else if self.levels.contains(&Level::Sequential) {
            self.check_sequential(
                analysis
                    .as_ref()
                    .map(|analysis| &analysis.derived_edges[..]),
            );
        }
        let is_sequential = matches!(self.report.status(Level::Sequential), LevelStatus::Holds);
        let contested = analysis.as_ref().map(|causes| &causes.contested[..]);
        let levels = [
            (Level::CausalMemory, contested.map(Some)),
            (Level::Pram, Ok(None)),
        ];
        for (level, contested) in levels {
            let holds = |strong: &Level| matches!(self.report.status(*strong), LevelStatus::Holds);
            let mut stronger = Level::CONSISTENCY
                .iter()
                .filter(|strong| strong.implies(level));
            if is_sequential || stronger.any(holds) {
                self.set(level, LevelStatus::Holds);
            } else if let Some(witness) = self.implied_violation(level) {
                self.set(level, LevelStatus::Violated(witness));
            } else if self.levels.contains(&level) {
                let result = contested.map_err(|exhausted| *exhausted);
                let result = result.and_then(|contested| {
                    self.with_partial_budget(|budget| views::check(self.graph, contested, budget))
                });
                self.set_result(level, result);
            }
        }
    }

    /// Runs `work` with at most a third of the remaining budget, to leave some for later checks.
    fn with_partial_budget<T>(&self, work: impl FnOnce(&Budget<'_>) -> T) -> T {
        self.budget
            .with_step_limit(self.budget.remaining_steps() / 3, work)
    }

    /// Returns the shortest witness among the violated levels that `level` implies.
    fn implied_violation(&self, level: Level) -> Option<Box<Witness<V>>> {
        let weaker = self.report.statuses();
        let witnesses = weaker.filter_map(|(weak, status)| match status {
            LevelStatus::Violated(witness) if level.implies(weak) => Some(witness),
            _ => None,
        });
        witnesses.min_by_key(|witness| witness.ops.len()).cloned()
    }

    /// Checks the three session guarantees that do not need the causal analysis.
    fn check_session_guarantees(&mut self) {
        let results = sessions::check(self.graph, &[], self.budget);
        self.set_result(Level::ReadYourWrites, results.read_your_writes);
        self.set_result(Level::MonotonicReads, results.monotonic_reads);
        self.set_result(Level::MonotonicWrites, results.monotonic_writes);
    }

    fn check_sequential(&mut self, edges: Result<&[DerivedEdge], &Exhausted>) {
        let search = edges.map_err(|exhausted| *exhausted);
        let search = search.and_then(|edges| {
            self.with_partial_budget(|budget| sequential::check(self.graph, edges, budget))
        });
        let result = match search {
            Ok(sequential::SequentialResult::Consistent) => Ok(None),
            Ok(sequential::SequentialResult::Contradiction(anomaly, steps)) => {
                Ok(Some((anomaly, steps)))
            }
            Ok(sequential::SequentialResult::NoOrder) => {
                let witness =
                    minimize::sequential_witness(self.initial, self.ops, self.graph, self.budget);
                self.set(Level::Sequential, LevelStatus::Violated(Box::new(witness)));
                return;
            }
            Err(exhausted) => Err(exhausted),
        };
        self.set_result(Level::Sequential, result);
    }
}
