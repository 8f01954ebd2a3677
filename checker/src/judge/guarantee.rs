//! What a system guarantees to its clients, and whether a history keeps it.

use super::outcome::{Judgement, UnsupportedOp};
use super::replicated::set::Conflict;
use super::replicated::{by_key, counter, grow_set, register, set};
use super::{ModelKind, Settings, level_report, transactions};
use crate::EventKind;
use crate::levels::{Isolation, Level};
use crate::recorded::{History, Val};
use crate::search::Budget;

/// Maximum number of steps to find out whether copies have converged, which is asked again and
/// again.
const CONVERGENCE_STEPS: u64 = 10_000_000;

/// The levels of transactions. Linearizable ones are strict serializable.
const OF_TRANSACTIONS: [Level; Isolation::ALL.len() + 1] = {
    let (mut all, mut at) = ([Level::Linearizable; Isolation::ALL.len() + 1], 0);
    while at < Isolation::ALL.len() {
        all[at] = Level::Isolation(Isolation::ALL[at]);
        at += 1;
    }
    all
};

/// A data type at a level of consistency: "a set, eventually consistent".
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Guarantee {
    /// How a single copy of the data behaves.
    pub model: ModelKind,
    /// How closely the replicated system resembles that single copy.
    pub level: Level,
}

impl Guarantee {
    /// The levels at which histories of a model can be judged.
    #[must_use]
    pub fn levels(model: ModelKind) -> &'static [Level] {
        match model {
            model if model.has_levels() => &Level::ALL,
            model if model.is_transactional() => &OF_TRANSACTIONS,
            ModelKind::GSet
            | ModelKind::Counter
            | ModelKind::Set
            | ModelKind::OrSet
            | ModelKind::MvRegister
            | ModelKind::LwwRegister => &[Level::Linearizable, Level::Eventual],
            _ => &[Level::Linearizable],
        }
    }

    /// Checks that histories of the model can be judged at the level.
    ///
    /// # Errors
    /// A sentence with the levels that the model has.
    pub fn check(self) -> Result<(), String> {
        let known = Self::levels(self.model);
        if known.contains(&self.level) {
            return Ok(());
        }
        let known: Vec<String> = known.iter().map(|level| level.word().to_owned()).collect();
        let (model, level) = (self.model.word(), self.level.word());
        let known = known.join(", ");
        Err(format!(
            "the {model} model does not support {level} (supported: {known})"
        ))
    }

    /// Judges a history. One in which no operation succeeded is never valid.
    ///
    /// Takes the time of a near-linear rule where one applies, and of a search otherwise, which the
    /// budget bounds.
    ///
    /// # Errors
    /// When the model has no such operation.
    pub fn judge(
        self,
        settings: &Settings,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Judgement, UnsupportedOp> {
        let mut judgement = self.dispatch(settings, history, budget)?;
        if !history.ops.iter().any(|op| op.end == EventKind::Ok) {
            judgement.doubt = Some("Nothing was checked: no operation succeeded.".to_owned());
        }
        Ok(judgement)
    }

    fn dispatch(
        self,
        settings: &Settings,
        history: &History,
        budget: &Budget<'_>,
    ) -> Result<Judgement, UnsupportedOp> {
        let registers = |part: &History| register::judge(part, self.model, settings.initial);
        let has_final_reads = || history.origins.iter().any(|origin| origin.is_final);
        let judgement = match (self.model, self.level) {
            (model, Level::Isolation(level)) if model.is_transactional() => {
                transactions::judge(model, level, history)?
            }
            (model, Level::Linearizable) => return model.judge(settings, history, budget),
            (ModelKind::Counter, _) => by_key(history, counter::judge)?,
            (ModelKind::GSet, _) => by_key(history, grow_set::judge)?,
            (ModelKind::Set, _) => by_key(history, |part| set::judge(part, Conflict::EitherWins))?,
            (ModelKind::OrSet, _) => by_key(history, |part| set::judge(part, Conflict::AddWins))?,
            (ModelKind::MvRegister | ModelKind::LwwRegister, _) => by_key(history, registers)?,
            (model, Level::Eventual) if model.has_levels() && has_final_reads() => {
                by_key(history, registers)?
            }
            (model, level) if model.has_levels() => {
                let linearizable = model.judge(settings, history, budget)?;
                let report = level_report(history, settings, Some(level), budget)?;
                report.judgement(level, linearizable)
            }
            (model, level) => {
                let doubt = format!(
                    "The {} model does not support the consistency level {}.",
                    model.word(),
                    level.word()
                );
                Judgement {
                    doubt: Some(doubt),
                    ..Judgement::default()
                }
            }
        };
        Ok(Judgement {
            level: self.level,
            ..judgement
        })
    }

    /// Whether waiting longer cannot improve the judgement: the copies of a replicated object agree
    /// and lack nothing, or nothing is replicated late.
    #[must_use]
    pub fn has_converged(self, settings: &Settings, history: &History) -> bool {
        let is_one = || history.ops.iter().all(|op| op.key == Val::NULL);
        match (self.model, self.level) {
            (ModelKind::Counter, Level::Eventual) if is_one() => counter::has_converged(history),
            (ModelKind::GSet, Level::Eventual) if is_one() => grow_set::has_converged(history),
            (_, Level::Eventual) => {
                let judge = |budget: &Budget<'_>| self.judge(settings, history, budget);
                // Whether copies differ is found without a search.
                let judged = Budget::AMPLE.share(CONVERGENCE_STEPS, judge);
                judged.is_ok_and(|judgement| judgement.violations.is_empty())
            }
            _ => true,
        }
    }
}

#[cfg(test)]
mod tests;
