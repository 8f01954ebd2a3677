//! Checks the history of a run against the workload's guarantee, as `splitbrain check` does for a
//! history file.

use std::borrow::Cow;

use checker::history::{HistoryBuilder, Invocation, Operation};
use checker::report::CheckResult;
use checker::{Budget, Guarantee, Level, Settings, Verdict};

use crate::checks::custom_model::ModelLauncher;
use crate::checks::maelstrom;
use crate::monitor::Monitor;
use crate::options::RunOptions;
use crate::workload::{CustomModelSpec, GuaranteeSpec};

/// Maximum number of steps for one check, which corresponds to a few seconds. Unlike a time limit,
/// a step limit gives the same result on every machine.
pub(crate) const MAX_STEPS: u64 = 1_000_000_000;
/// Number of operations at which the history is first checked during the run. It is rechecked
/// whenever it has grown by an eighth, so for a linear-time checker all checks together take at
/// most nine times as long as the last.
const FIRST_CHECK_OPS: usize = 16;

/// Records the history of a run and checks it against a guarantee.
pub(crate) struct GuaranteeMonitor<'a> {
    name: &'a str,
    subject: Subject<'a>,
    /// Pairs of a function name in the history and the model's name for it. Operations with other
    /// functions are not checked.
    functions: &'a [(String, String)],
    history: HistoryBuilder,
    /// The invocation index of each operation, with the message IDs of its request and response.
    messages: Vec<(u64, [Option<u64>; 2])>,
    /// The number of operations at which the next early check runs. `None` unless a violation stops
    /// the run.
    next_check_ops: Option<usize>,
    is_violated: bool,
}

/// The specification that a history is checked against.
enum Subject<'a> {
    BuiltIn {
        guarantee: Guarantee,
        /// Additional consistency levels that must hold.
        extra_levels: Vec<Level>,
        settings: Settings,
        is_maelstrom_workload: bool,
    },
    /// The path of a custom model, and the function that starts it.
    Custom(&'a str, ModelLauncher),
}

impl<'a> GuaranteeMonitor<'a> {
    pub(super) fn new(
        name: &'a str,
        spec: &'a GuaranteeSpec,
        options: &RunOptions,
        is_maelstrom_workload: bool,
    ) -> Self {
        let Guarantee { model, level } = spec.guarantee;
        let requested = options.consistency_models.iter();
        let levels = requested.flat_map(|all| all.levels().iter().copied());
        let mut levels = levels.filter(|it| Guarantee::supported_levels(model).contains(it));
        let level = levels.next().unwrap_or(level);
        let mut history = HistoryBuilder::default();
        let subject = Subject::BuiltIn {
            guarantee: Guarantee { model, level },
            extra_levels: levels.collect(),
            settings: spec.settings(history.values_mut()),
            is_maelstrom_workload,
        };
        Self {
            history,
            ..Self::with_subject(name, subject, &spec.functions, options)
        }
    }

    pub(super) fn for_custom_model(
        name: &'a str,
        spec: &'a CustomModelSpec,
        options: &RunOptions,
        launcher: ModelLauncher,
    ) -> Self {
        Self::with_subject(
            name,
            Subject::Custom(&spec.path, launcher),
            &spec.functions,
            options,
        )
    }

    fn with_subject(
        name: &'a str,
        subject: Subject<'a>,
        functions: &'a [(String, String)],
        options: &RunOptions,
    ) -> Self {
        Self {
            name,
            subject,
            functions,
            history: HistoryBuilder::default(),
            messages: Vec::new(),
            next_check_ops: options.stop_on_violation.then_some(FIRST_CHECK_OPS),
            is_violated: false,
        }
    }

    /// Returns the invocation with its function renamed for the model, or `None` if the function is
    /// not checked.
    fn translate<'op>(&self, op: &'op Invocation) -> Option<Cow<'op, Invocation>> {
        let found = self.functions.iter().find(|(name, _)| *name == op.f);
        match found {
            Some((name, function)) if name != function => Some(Cow::Owned(Invocation {
                f: function.clone(),
                ..op.clone()
            })),
            _ => found.map(|_| Cow::Borrowed(op)),
        }
    }

    /// Checks every level and returns the first result with the worst verdict.
    fn check(&self) -> CheckResult {
        match &self.subject {
            Subject::Custom(path, launch) => self.check_custom_model(path, *launch),
            Subject::BuiltIn {
                guarantee,
                extra_levels,
                settings,
                ..
            } => {
                let mut worst = self.check_guarantee(*guarantee, settings);
                for &level in extra_levels {
                    let result = self.check_guarantee(
                        Guarantee {
                            level,
                            ..*guarantee
                        },
                        settings,
                    );
                    if result.verdict > worst.verdict {
                        worst = result;
                    }
                }
                worst
            }
        }
    }

    fn check_guarantee(&self, guarantee: Guarantee, settings: &Settings) -> CheckResult {
        let history = self.history.history();
        let outcome = Budget::DEFAULT.with_step_limit(MAX_STEPS, |budget| {
            guarantee.check(settings, history, budget)
        });
        match outcome {
            Ok(report) => report.into_check_result(self.name, history),
            Err(error) => CheckResult::unknown(self.name, error.to_string()),
        }
    }

    fn check_custom_model(&self, path: &str, launch: ModelLauncher) -> CheckResult {
        let history = self.history.history();
        let report = match launch(path) {
            Ok(model) => Budget::DEFAULT
                .with_step_limit(MAX_STEPS, |budget| model.check(history, budget, false)),
            Err(error) => return CheckResult::unknown(self.name, error.to_string()),
        };
        report.into_check_result(self.name, history)
    }
}

impl Monitor for GuaranteeMonitor<'_> {
    fn name(&self) -> &str {
        self.name
    }

    fn on_invoke(&mut self, op: &Invocation) {
        let Some(translated) = self.translate(op) else {
            return;
        };
        let result = self.history.invoke(&translated);
        result.expect("a process has one pending operation");
        self.messages.push((op.index, [op.message, None]));
    }

    fn on_complete(&mut self, op: &Operation) {
        let Some(invocation) = self.translate(&op.invocation) else {
            return;
        };
        let result = match invocation {
            Cow::Borrowed(_) => self.history.complete(op),
            Cow::Owned(invocation) => self.history.complete(&Operation {
                invocation,
                completion: op.completion.clone(),
            }),
        };
        result.expect("a completion follows its invocation");
        let index = op.invocation.index;
        if let Ok(at) = self
            .messages
            .binary_search_by_key(&index, |(index, _)| *index)
        {
            self.messages[at].1[1] = op.completion.message;
        }
        let count = self.messages.len();
        // Final reads are retried until the nodes converge, so an early mismatch is not a
        // violation.
        if !op.invocation.is_final && self.next_check_ops.is_some_and(|due| count >= due) {
            self.next_check_ops = Some(count + count / 8);
            self.is_violated |= self.check().verdict == Verdict::Invalid;
        }
    }

    fn is_violated(&self) -> bool {
        self.is_violated
    }

    fn has_converged(&self) -> bool {
        match &self.subject {
            Subject::BuiltIn {
                guarantee,
                settings,
                ..
            } => guarantee.has_converged(settings, self.history.history()),
            Subject::Custom(..) => true,
        }
    }

    fn finish(&mut self) -> CheckResult {
        let mut result = self.check();
        if let Subject::BuiltIn {
            guarantee,
            settings,
            is_maelstrom_workload: true,
            ..
        } = &self.subject
            && result.verdict == Verdict::Invalid
        {
            let history = self.history.history();
            let reason = maelstrom::history_pass_reason(*guarantee, settings, history);
            let stat = reason.map(|reason| (maelstrom::PASS_REASON_KEY.to_owned(), reason.into()));
            result.stats.extend(stat);
        }
        for anomaly in &mut result.anomalies {
            // A custom model has no step-by-step explanation, so show its whole counterexample.
            if matches!(self.subject, Subject::Custom(..)) && !anomaly.witness.is_empty() {
                anomaly.ops.clone_from(&anomaly.witness);
            }
            for op in &anomaly.ops {
                let at = self.messages.binary_search_by_key(op, |(index, _)| *index);
                let messages = at.map_or([None; 2], |at| self.messages[at].1);
                anomaly.messages.extend(messages.into_iter().flatten());
            }
        }
        result
    }
}
