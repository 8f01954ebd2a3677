//! Consistency guarantees, each of which pairs a model with a consistency level.
//!
//! [`Guarantee`] selects the checker for the level, and `dispatch` selects the one for the model.

#[cfg(test)]
mod cliff_tests;
mod detect;
mod dispatch;
mod duplicates;
#[cfg(test)]
mod eventual_tests;
#[cfg(test)]
mod expected_tests;
mod ignored;
#[cfg(test)]
mod ignored_tests;
#[cfg(test)]
mod invariant_tests;
#[cfg(test)]
mod metamorphic_tests;
#[cfg(test)]
pub(crate) mod model_tests;
#[cfg(test)]
mod prefix_tests;
#[cfg(test)]
mod properties;
mod recorded;
#[cfg(test)]
mod result_tests;
mod results;

pub use recorded::Request;

use crate::budget::Budget;
use crate::consistency::build_level_report;
use crate::eventual::check_each_key;
use crate::history::{History, Op, Val};
use crate::level::Level;
use crate::models::set::eventual::ConflictPolicy;
use crate::models::{ModelKind, Settings, container, counter, grow_set, register, set};
use crate::report::{
    Anomaly, AnomalyKind, Coverage, LevelReport, LevelResult, Report, UnsupportedOp, Verdict,
};
use crate::txn;

/// Maximum number of steps for one convergence check. The limit is low because callers poll for
/// convergence.
const MAX_CONVERGENCE_STEPS: u64 = 10_000_000;
/// The steps that the levels share if they were not requested: about a second.
const OTHER_LEVELS_STEPS: u64 = 60_000_000;

/// The levels that transactional models support.
const TRANSACTION_LEVELS: [Level; Level::ISOLATION.len() + Level::FOR_TRANSACTIONS.len()] = {
    let mut levels = [Level::Linearizable; _];
    let (isolation_levels, aliases) = levels.split_at_mut(Level::ISOLATION.len());
    isolation_levels.copy_from_slice(&Level::ISOLATION);

    let mut index = 0;
    while index < aliases.len() {
        let (alias, _) = Level::FOR_TRANSACTIONS[index];
        aliases[index] = alias;
        index += 1;
    }
    levels
};

/// Returns the isolation level that `level` stands for when it is applied to transactions.
fn to_isolation_level(level: Level) -> Level {
    for (alias, isolation_level) in Level::FOR_TRANSACTIONS {
        if alias == level {
            return isolation_level;
        }
    }
    level
}

/// A data type at a consistency level, such as an eventually consistent set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Guarantee {
    /// The sequential specification of the data type.
    pub model: ModelKind,
    /// The consistency level that the replicated system must provide.
    pub level: Level,
}

/// The error for a level at which a model cannot be checked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UnsupportedLevel {
    model: ModelKind,
    level: Level,
}

impl std::fmt::Display for UnsupportedLevel {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let supported = Guarantee::supported_levels(self.model)
            .iter()
            .map(|level| level.as_str())
            .collect::<Vec<_>>()
            .join(", ");
        let model = self.model.as_str();
        let level = self.level.as_str();
        write!(
            f,
            "the {model} model does not support {level} (supported: {supported})"
        )
    }
}

impl std::error::Error for UnsupportedLevel {}

impl Guarantee {
    /// Returns the consistency levels at which a model can be checked.
    #[must_use]
    pub fn supported_levels(model: ModelKind) -> &'static [Level] {
        match model {
            model if model.is_plain_register() => &Level::CONSISTENCY,
            model if model.is_transactional() => &TRANSACTION_LEVELS,
            ModelKind::Counter => &[Level::Linearizable, Level::Bounded, Level::Eventual],
            ModelKind::Queue | ModelKind::FifoQueue => &[Level::Linearizable, Level::AtLeastOnce],
            ModelKind::Kafka => &[Level::Ordered],
            ModelKind::Bank => &[Level::Balanced],
            ModelKind::UniqueIds => &[Level::Unique],
            ModelKind::GSet
            | ModelKind::Set
            | ModelKind::OrSet
            | ModelKind::MvRegister
            | ModelKind::LwwRegister => &[Level::Linearizable, Level::Eventual],
            _ => &[Level::Linearizable],
        }
    }

    /// Pairs a model with a level.
    ///
    /// # Errors
    ///
    /// Fails if the model does not support the level.
    pub fn new(model: ModelKind, level: Level) -> Result<Self, UnsupportedLevel> {
        if Self::supported_levels(model).contains(&level) {
            Ok(Self { model, level })
        } else {
            Err(UnsupportedLevel { model, level })
        }
    }

    /// Checks a history against this guarantee. The verdict is unknown if the history tests
    /// nothing, such as a register that nobody read, or if the model does not support the level.
    ///
    /// Uses a near-linear fast path if one applies, and a search bounded by `budget` otherwise.
    /// Under eventual consistency, the replicas must converge in every round of final reads, and
    /// each round takes another pass over the history.
    ///
    /// # Errors
    ///
    /// Fails if the history contains an operation that the model does not support.
    pub fn check(
        self,
        settings: &Settings,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Report, UnsupportedOp> {
        if self.level == Level::Eventual {
            let is_read = |op: &Op| history.is_read(self.model.interface(), op);
            for start in history.round_starts(is_read) {
                let earlier_rounds = history.subhistory(0..start);
                let report = self.check_last_round(settings, &earlier_rounds, budget)?;
                if !report.violations.is_empty() {
                    return Ok(report);
                }
            }
        }
        self.check_last_round(settings, history, budget)
    }

    /// Like [`Self::check`], but requires convergence only at the end of the history.
    ///
    /// # Errors
    ///
    /// Fails if the history contains an operation that the model does not support.
    pub fn check_last_round(
        self,
        settings: &Settings,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Report, UnsupportedOp> {
        let mut report = self.check_level(settings, history, budget)?;
        report.notes.extend(self.describe_ignored(history));
        Ok(report)
    }

    fn check_level(
        self,
        settings: &Settings,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Report, UnsupportedOp> {
        let Self { model, level } = self;
        if !Self::supported_levels(model).contains(&level) {
            let reason = format!(
                "The {} model does not support the consistency level {}.",
                model.as_str(),
                level.as_str()
            );
            return Ok(Report {
                level,
                unknown_reason: Some(reason),
                ..Report::default()
            });
        }
        if model.is_transactional() {
            return txn::check(model, to_isolation_level(level), settings, history, budget);
        }

        self.validate_results(history)?;
        if level == Level::Linearizable {
            return model.check(settings, history, budget);
        }

        let mut report = self.check_weaker_level(settings, history, budget)?;
        if report.coverage == Coverage::default() {
            report.coverage = Coverage::by_interface(history, model.interface());
        }
        Ok(Report { level, ..report }.with_interface(model.interface(), history))
    }

    /// Returns the kinds of the violations in a growing history that no later event can undo.
    ///
    /// A level that promises convergence or delivery judges the end of a history, so it yields only
    /// reads of values that nobody wrote. An unsupported operation yields nothing.
    #[must_use]
    pub fn definite_violations(
        self,
        settings: &Settings,
        history: &History,
        budget: &Budget<'_>,
    ) -> Vec<AnomalyKind> {
        let violations = if self.model == ModelKind::Log {
            self.model
                .check_prefix(settings, history, budget)
                .map(Vec::from_iter)
        } else {
            self.check_last_round(settings, history, budget)
                .map(|report| report.violations)
        };
        let judges_the_end = matches!(
            self.level,
            Level::Eventual | Level::AtLeastOnce | Level::Ordered
        );

        violations
            .unwrap_or_default()
            .iter()
            .map(|violation| violation.kind)
            .filter(|&kind| !judges_the_end || kind == AnomalyKind::ThinAirRead)
            .collect()
    }

    /// Checks a supported level that is neither linearizability nor an isolation level.
    fn check_weaker_level(
        self,
        settings: &Settings,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Report, UnsupportedOp> {
        let Self { model, level } = self;
        let check_register =
            |part: &History| register::eventual::check(part, model, settings.initial);
        let check_sets =
            |policy| check_each_key(history, |part| set::eventual::check(part, policy));
        let has_final_reads = || history.origins.iter().any(|origin| origin.is_final);

        match (model, level) {
            (ModelKind::Bank | ModelKind::Kafka | ModelKind::UniqueIds, _) => {
                model.check(settings, history, budget)
            }
            (_, Level::Bounded) => {
                let report = check_each_key(history, counter::bounds::check)?;
                Ok(counter::with_adds(report, history))
            }
            (_, Level::AtLeastOnce) => check_each_key(history, container::at_least_once::check),
            (ModelKind::Counter, _) => {
                let report = check_each_key(history, counter::eventual::check)?;
                Ok(counter::with_adds(report, history))
            }
            (ModelKind::GSet, _) if settings.is_complete && !has_final_reads() => {
                check_each_key(history, grow_set::eventual::check_stability)
            }
            (ModelKind::GSet, _) => check_each_key(history, grow_set::eventual::check),
            (ModelKind::Set, _) => check_sets(ConflictPolicy::EitherWins),
            (ModelKind::OrSet, _) => check_sets(ConflictPolicy::AddWins),
            (ModelKind::MvRegister | ModelKind::LwwRegister, _) => {
                check_each_key(history, check_register)
            }
            (_, Level::Eventual) if model.is_plain_register() && has_final_reads() => {
                check_each_key(history, check_register)
            }
            _ => {
                let linearizable = model.check(settings, history, budget)?;
                let levels = build_level_report(history, settings, Some(level), budget)?;
                // Unlike the other checks, the search supports repeated values and deletes.
                let is_decided = levels
                    .level(level)
                    .is_some_and(|result| result.holds.is_some());
                if !is_decided
                    && level != Level::Eventual
                    && linearizable.verdict() == Verdict::Valid
                {
                    return Ok(linearizable);
                }
                Ok(levels.into_report(level, linearizable))
            }
        }
    }

    /// Checks a history that violates this guarantee at the model's other levels. Returns `None` if
    /// the model has only one level.
    ///
    /// These levels get a small part of the budget, unless
    /// [`Settings::decides_all_levels`] is set.
    #[must_use]
    pub fn check_other_levels(
        self,
        violation: &Anomaly<u32>,
        settings: &Settings,
        history: &History,
        budget: &Budget<'_>,
    ) -> Option<LevelReport> {
        if self.model.is_plain_register() {
            return build_level_report(history, settings, None, budget).ok();
        }
        let levels = Self::supported_levels(self.model);
        if levels.len() <= 1 {
            return None;
        }

        let steps = if settings.decides_all_levels {
            u64::MAX
        } else {
            OTHER_LEVELS_STEPS / levels.len() as u64
        };
        let mut results = Vec::with_capacity(levels.len());
        for &level in levels {
            if level == self.level {
                results.push(LevelResult::violated(level, Some(violation.clone())));
            } else {
                let report = budget.with_step_limit(steps, |budget| {
                    Self { level, ..self }.check(settings, history, budget)
                });
                results.push(LevelResult::from_check(level, report));
            }
        }
        Some(LevelReport::from_results(results))
    }

    /// Returns whether replicas must converge even if they are never read. Plain registers may rely
    /// on read repair.
    #[must_use]
    pub fn converges_without_reads(self) -> bool {
        self.level == Level::Eventual && !self.model.is_plain_register()
    }

    /// Returns whether the replicas agree and have all updates, so that waiting longer cannot
    /// improve the verdict. Always returns `true` for levels other than eventual consistency.
    #[must_use]
    pub fn has_converged(self, settings: &Settings, history: &History) -> bool {
        let is_single_object = || history.ops.iter().all(|op| op.key == Val::NULL);
        match (self.model, self.level) {
            (ModelKind::Counter, Level::Eventual) if is_single_object() => {
                counter::eventual::has_converged(history)
            }
            (ModelKind::GSet, Level::Eventual) if is_single_object() => {
                grow_set::eventual::has_converged(history)
            }
            (_, Level::Eventual) => {
                let check = |budget: &Budget<'_>| self.check_last_round(settings, history, budget);
                // Divergence is detected without a search, so a small budget is enough.
                let result = Budget::DEFAULT.with_step_limit(MAX_CONVERGENCE_STEPS, check);
                result.is_ok_and(|report| report.violations.is_empty())
            }
            _ => true,
        }
    }
}

#[cfg(test)]
mod tests;
