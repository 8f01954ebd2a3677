//! Consistency guarantees, each of which pairs a model with a consistency level.
//!
//! [`Guarantee`] selects the checker for the level, and `dispatch` selects the one for the model.

mod dispatch;
#[cfg(test)]
mod eventual_tests;
#[cfg(test)]
pub(crate) mod model_tests;
#[cfg(test)]
mod properties;

use crate::budget::Budget;
use crate::consistency::build_level_report;
use crate::eventual::check_each_key;
use crate::history::{EventKind, History, Val};
use crate::level::Level;
use crate::models::set::eventual::ConflictPolicy;
use crate::models::{ModelKind, Settings, counter, grow_set, register, set};
use crate::report::{Report, UnsupportedOp};
use crate::txn;

/// Maximum number of steps for one convergence check. The limit is low because callers poll for
/// convergence.
const MAX_CONVERGENCE_STEPS: u64 = 10_000_000;

/// The levels that transactional models support. For them, `Linearizable` means strict
/// serializable.
const TRANSACTION_LEVELS: [Level; Level::ISOLATION.len() + 1] = {
    let (mut all, mut at) = ([Level::Linearizable; Level::ISOLATION.len() + 1], 0);
    while at < Level::ISOLATION.len() {
        all[at] = Level::ISOLATION[at];
        at += 1;
    }
    all
};

/// A data type at a consistency level, such as an eventually consistent set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Guarantee {
    /// The sequential specification of the data type.
    pub model: ModelKind,
    /// The consistency level that the replicated system must provide.
    pub level: Level,
}

impl Guarantee {
    /// Returns the consistency levels at which a model can be checked.
    #[must_use]
    pub fn supported_levels(model: ModelKind) -> &'static [Level] {
        match model {
            model if model.is_plain_register() => &Level::CONSISTENCY,
            model if model.is_transactional() => &TRANSACTION_LEVELS,
            ModelKind::GSet
            | ModelKind::Counter
            | ModelKind::Set
            | ModelKind::OrSet
            | ModelKind::MvRegister
            | ModelKind::LwwRegister => &[Level::Linearizable, Level::Eventual],
            _ => &[Level::Linearizable],
        }
    }

    /// Validates that the model supports the consistency level.
    ///
    /// # Errors
    ///
    /// Returns a message that lists the supported levels.
    pub fn validate(self) -> Result<(), String> {
        let supported = Self::supported_levels(self.model);
        if supported.contains(&self.level) {
            return Ok(());
        }
        let supported: Vec<String> = supported
            .iter()
            .map(|level| level.as_str().to_owned())
            .collect();
        let (model, level) = (self.model.as_str(), self.level.as_str());
        let supported = supported.join(", ");
        Err(format!(
            "the {model} model does not support {level} (supported: {supported})"
        ))
    }

    /// Checks a history against this guarantee. A history in which no operation succeeded is never
    /// valid. The verdict is unknown if the model does not support the level.
    ///
    /// Uses a near-linear fast path if one applies, and a search bounded by `budget` otherwise.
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
        let mut report = self.dispatch(settings, history, budget)?;
        if !history.ops.iter().any(|op| op.outcome == EventKind::Ok) {
            report.unknown_reason = Some("Nothing was checked: no operation succeeded.".to_owned());
        }
        Ok(report)
    }

    fn dispatch(
        self,
        settings: &Settings,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Report, UnsupportedOp> {
        let registers =
            |part: &History| register::eventual::check(part, self.model, settings.initial);
        let has_final_reads = || history.origins.iter().any(|origin| origin.is_final);
        let report = match (self.model, self.level) {
            (model, level) if !Self::supported_levels(model).contains(&level) => {
                let reason = format!(
                    "The {} model does not support the consistency level {}.",
                    model.as_str(),
                    level.as_str()
                );
                Report {
                    unknown_reason: Some(reason),
                    ..Report::default()
                }
            }
            (model, level) if model.is_transactional() && level.is_isolation() => {
                txn::check(model, level, history)?
            }
            (model, Level::Linearizable) => return model.check(settings, history, budget),
            (ModelKind::Counter, _) => check_each_key(history, counter::eventual::check)?,
            (ModelKind::GSet, _) => check_each_key(history, grow_set::eventual::check)?,
            (ModelKind::Set, _) => check_each_key(history, |part| {
                set::eventual::check(part, ConflictPolicy::EitherWins)
            })?,
            (ModelKind::OrSet, _) => check_each_key(history, |part| {
                set::eventual::check(part, ConflictPolicy::AddWins)
            })?,
            (ModelKind::MvRegister | ModelKind::LwwRegister, _) => {
                check_each_key(history, registers)?
            }
            (model, Level::Eventual) if model.is_plain_register() && has_final_reads() => {
                check_each_key(history, registers)?
            }
            (model, level) => {
                let linearizable = model.check(settings, history, budget)?;
                let levels = build_level_report(history, settings, Some(level), budget)?;
                levels.into_report(level, linearizable)
            }
        };
        Ok(Report {
            level: self.level,
            ..report
        })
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
                let check = |budget: &Budget<'_>| self.check(settings, history, budget);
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
