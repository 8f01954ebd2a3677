//! Judges the history of a run by what its workload guarantees, as `splitbrain check` judges a
//! file.

use std::borrow::Cow;

use checker::recorded::HistoryBuilder;
use checker::run::{CheckResult, Invocation, Operation};
use checker::{Budget, Guarantee, Level, Settings, Verdict};

use crate::maelstrom;
use crate::monitor::Monitor;
use crate::options::RunOptions;
use crate::workload::Guaranteed;

/// Maximum number of steps for a judgement, which takes a few seconds. Unlike a limit of time it
/// ends the same run at the same point on every machine.
pub(crate) const MAX_STEPS: u64 = 1_000_000_000;
/// A history is judged early when it has this number of operations, and again when it has grown by
/// an eighth, so that all judgements take at most nine times as long as the last one.
const FIRST: usize = 16;

/// Records the history of a run.
pub(crate) struct GuaranteeMonitor {
    name: &'static str,
    guarantee: Guarantee,
    /// Further levels that must hold too.
    also: Vec<Level>,
    settings: Settings,
    /// By function in the history: that of the model. Other operations are left out.
    functions: Vec<(&'static str, &'static str)>,
    history: HistoryBuilder,
    /// By operation: its position, and the messages of its request and its answer.
    messages: Vec<(u64, [Option<u64>; 2])>,
    /// Number of operations at which it is judged early, if a violation ends the run.
    due: Option<usize>,
    is_violated: bool,
    is_of_maelstrom: bool,
}

impl GuaranteeMonitor {
    pub(super) fn new(
        name: &'static str,
        what: &Guaranteed,
        options: &RunOptions,
        is_of_maelstrom: bool,
    ) -> Self {
        let Guarantee { model, level } = what.guarantee;
        let asked = options.consistency_models.iter();
        let asked = asked.filter(|_| model.is_transactional());
        let mut levels = asked.flat_map(|all| all.levels().iter().copied().map(Level::Isolation));
        let level = levels.next().unwrap_or(level);
        let mut history = HistoryBuilder::default();
        Self {
            name,
            guarantee: Guarantee { model, level },
            also: levels.collect(),
            settings: what.settings(history.values()),
            functions: what.functions.clone(),
            history,
            messages: Vec::new(),
            due: options.stop_on_violation.then_some(FIRST),
            is_violated: false,
            is_of_maelstrom,
        }
    }

    /// An invocation by the name of the model's function, if it is to be judged.
    fn translated<'a>(&self, op: &'a Invocation) -> Option<Cow<'a, Invocation>> {
        let found = self.functions.iter().find(|(name, _)| *name == op.f);
        match found {
            Some((name, function)) if name != function => Some(Cow::Owned(Invocation {
                f: (*function).to_owned(),
                ..op.clone()
            })),
            _ => found.map(|_| Cow::Borrowed(op)),
        }
    }

    /// The first of the worst results.
    fn judge(&self) -> CheckResult {
        let others = self.also.iter().map(|level| self.judge_at(*level));
        others.fold(self.judge_at(self.guarantee.level), |worst, other| {
            std::cmp::max_by_key(other, worst, |result| result.verdict)
        })
    }

    fn judge_at(&self, level: Level) -> CheckResult {
        let (history, model) = (self.history.so_far(), self.guarantee.model);
        let guarantee = Guarantee { model, level };
        let judge = |budget: &Budget<'_>| guarantee.judge(&self.settings, history, budget);
        match Budget::AMPLE.share(MAX_STEPS, judge) {
            Ok(judgement) => judgement.into_check(self.name, history),
            Err(error) => CheckResult::unknown(self.name, error.to_string()),
        }
    }
}

impl Monitor for GuaranteeMonitor {
    fn name(&self) -> &'static str {
        self.name
    }

    fn on_invoke(&mut self, op: &Invocation) {
        let Some(translated) = self.translated(op) else {
            return;
        };
        let taken = self.history.invoke(&translated);
        taken.expect("a process has one pending operation");
        self.messages.push((op.index, [op.message, None]));
    }

    fn on_complete(&mut self, op: &Operation) {
        let Some(invocation) = self.translated(&op.invocation) else {
            return;
        };
        let taken = match invocation {
            Cow::Borrowed(_) => self.history.complete(op),
            Cow::Owned(invocation) => self.history.complete(&Operation {
                invocation,
                completion: op.completion.clone(),
            }),
        };
        taken.expect("a completion follows its invocation");
        let index = op.invocation.index;
        if let Ok(at) = self
            .messages
            .binary_search_by_key(&index, |(index, _)| *index)
        {
            self.messages[at].1[1] = op.completion.message;
        }
        let count = self.messages.len();
        // Final reads are repeated, so that early ones prove nothing.
        if !op.invocation.is_final && self.due.is_some_and(|due| count >= due) {
            self.due = Some(count + count / 8);
            self.is_violated |= self.judge().verdict == Verdict::Invalid;
        }
    }

    fn is_violated(&self) -> bool {
        self.is_violated
    }

    fn has_converged(&self) -> bool {
        self.guarantee
            .has_converged(&self.settings, self.history.so_far())
    }

    fn finish(&mut self) -> CheckResult {
        let mut result = self.judge();
        if self.is_of_maelstrom && result.verdict == Verdict::Invalid {
            let history = self.history.so_far();
            let why = maelstrom::passes_history(self.guarantee, &self.settings, history);
            let figure = why.map(|why| (maelstrom::PASSES.to_owned(), why.into()));
            result.figures.extend(figure);
        }
        for anomaly in &mut result.anomalies {
            for op in &anomaly.ops {
                let at = self.messages.binary_search_by_key(op, |(index, _)| *index);
                let messages = at.map_or([None; 2], |at| self.messages[at].1);
                anomaly.messages.extend(messages.into_iter().flatten());
            }
        }
        result
    }
}
