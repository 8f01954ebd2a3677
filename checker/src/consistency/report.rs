//! Checks a history against all consistency levels and collects the results.

use std::collections::BTreeMap;
use std::hash::Hash;

use super::causal::{self, CausalAnalysis};
use super::dependency_graph::DependencyGraph;
use super::eventual::{self, Convergence};
use super::input::{DuplicateWriteError, SessionOp};
use super::linearizable::LinearizabilityResult;
use super::sequential::SequentialResult;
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

impl<V> LevelStatus<V> {
    /// Returns the status of a level that `witness` violates.
    fn violated(witness: Witness<V>) -> Self {
        Self::Violated(Box::new(witness))
    }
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
        Level::CONSISTENCY
            .into_iter()
            .filter(|level| self.holds(*level) && !self.has_stronger_level(*level))
            .collect()
    }

    /// Returns whether `level` is known to hold.
    fn holds(&self, level: Level) -> bool {
        matches!(self.status(level), LevelStatus::Holds)
    }

    /// Returns whether another level holds that implies `level`.
    fn has_stronger_level(&self, level: Level) -> bool {
        Level::CONSISTENCY
            .into_iter()
            .any(|other| other != level && other.implies(level) && self.holds(other))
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
            report.set_all(Level::CONSISTENCY, &LevelStatus::violated(witness));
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
    if !checker.report.holds(Level::Linearizable) {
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
            Ok(Some((anomaly, steps))) => {
                LevelStatus::violated(build_witness(self.ops, self.graph, anomaly, steps))
            }
            Err(exhausted) => LevelStatus::Unknown(UnknownReason::Exhausted(exhausted)),
        };
        self.set(level, status);
    }

    /// Checks the levels that depend on real time. If the history is linearizable, all levels hold.
    fn check_real_time_levels(&mut self) {
        let linearizable = match linearizable::check(self.initial, self.ops) {
            LinearizabilityResult::Holds => {
                self.report.set_all(Level::CONSISTENCY, &LevelStatus::Holds);
                return;
            }
            LinearizabilityResult::Violated(witness) => LevelStatus::violated(witness),
            LinearizabilityResult::Unknown => LevelStatus::Unknown(UnknownReason::NotChecked),
        };
        self.set(Level::Linearizable, linearizable);

        let regular = match regular::find_violation(self.ops, self.graph) {
            Some(witness) => LevelStatus::violated(witness),
            None => LevelStatus::Holds,
        };
        self.set(Level::Regular, regular);

        let eventual = match eventual::check(self.ops, self.graph) {
            Convergence::Converged => LevelStatus::Holds,
            Convergence::InsufficientReads => {
                LevelStatus::Unknown(UnknownReason::InsufficientReads)
            }
            Convergence::Diverged(witness) => LevelStatus::violated(witness),
        };
        self.set(Level::Eventual, eventual);
    }

    /// Checks the levels that do not depend on real time. The cheap, weak levels come first,
    /// because a violation of one also violates every stronger level.
    fn check_session_order_levels(&mut self) {
        self.check_session_guarantees();

        let causal_result = causal::check(self.graph, self.budget);
        let analysis = causal_result.as_ref().map_err(|exhausted| *exhausted);
        self.check_causal_levels(analysis);

        if let Some(witness) = self.implied_violation(Level::Sequential) {
            self.set(Level::Sequential, LevelStatus::Violated(witness));
        } else if self.levels.contains(&Level::Sequential) {
            self.check_sequential(analysis);
        }

        let contested = analysis.map(|analysis| Some(&analysis.contested[..]));
        self.check_views(Level::CausalMemory, contested);
        self.check_views(Level::Pram, Ok(None));
    }

    /// Checks the levels that follow from the causal analysis.
    fn check_causal_levels(&mut self, analysis: Result<&CausalAnalysis, Exhausted>) {
        let causal = analysis.map(|analysis| analysis.causal_violation.clone());
        self.set_result(Level::Causal, causal);

        let convergence = analysis.map(|analysis| analysis.convergence_violation.clone());
        self.set_result(Level::CausalConvergence, convergence);

        let writes_follow_reads = analysis.and_then(|analysis| {
            sessions::check(self.graph, &analysis.suspects, self.budget).writes_follow_reads
        });
        self.set_result(Level::WritesFollowReads, writes_follow_reads);
    }

    /// Checks causal memory or PRAM, unless other levels decide it. `contested` is the argument for
    /// [`views::check`], or an error if the budget did not suffice to compute it.
    fn check_views(&mut self, level: Level, contested: Result<Option<&[bool]>, Exhausted>) {
        if self.report.has_stronger_level(level) {
            self.set(level, LevelStatus::Holds);
        } else if let Some(witness) = self.implied_violation(level) {
            self.set(level, LevelStatus::Violated(witness));
        } else if self.levels.contains(&level) {
            let result = contested.and_then(|contested| {
                self.with_partial_budget(|budget| views::check(self.graph, contested, budget))
            });
            self.set_result(level, result);
        }
    }

    /// Runs `work` with at most a third of the remaining budget, to leave some for later checks.
    fn with_partial_budget<T>(&self, work: impl FnOnce(&Budget<'_>) -> T) -> T {
        self.budget
            .with_step_limit(self.budget.remaining_steps() / 3, work)
    }

    /// Returns the shortest witness among the violated levels that `level` implies.
    fn implied_violation(&self, level: Level) -> Option<Box<Witness<V>>> {
        let witnesses = self
            .report
            .statuses()
            .filter_map(|(weak, status)| match status {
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

    fn check_sequential(&mut self, analysis: Result<&CausalAnalysis, Exhausted>) {
        let result = analysis.and_then(|analysis| {
            let edges = &analysis.derived_edges;
            self.with_partial_budget(|budget| sequential::check(self.graph, edges, budget))
        });

        let status = match result {
            Ok(SequentialResult::Consistent) => LevelStatus::Holds,
            Ok(SequentialResult::Contradiction(anomaly, steps)) => {
                LevelStatus::violated(build_witness(self.ops, self.graph, anomaly, steps))
            }
            Ok(SequentialResult::NoOrder) => {
                let witness =
                    minimize::sequential_witness(self.initial, self.ops, self.graph, self.budget);
                LevelStatus::violated(witness)
            }
            Err(exhausted) => LevelStatus::Unknown(UnknownReason::Exhausted(exhausted)),
        };
        self.set(Level::Sequential, status);
    }
}
