//! Checks the history of a run against the workload's guarantee, as `splitbrain check` does for a
//! history file.

use std::borrow::Cow;

use checker::history::{HistoryBuilder, Invocation, Operation};
use checker::report::CheckResult;
use checker::{Anomaly, AnomalyKind, Budget, Guarantee, Level, Settings, Verdict};

use crate::checks::launcher::Launcher;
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

/// Number of operations from which the history is rechecked only when it has doubled.
const LONG_HISTORY_OPS: usize = 1024;

/// Records the history of a run and checks it against a guarantee.
pub(crate) struct GuaranteeMonitor<'a> {
    name: &'a str,
    subject: Subject<'a>,
    /// Pairs of a function name in the history and the model's name for it. Operations with other
    /// functions are not checked.
    functions: &'a [(String, String)],
    history: HistoryBuilder,
    /// The messages of each operation, in order of invocation.
    messages: Vec<OpMessages>,
    /// The number of operations at which the next early check runs. `None` unless a violation stops
    /// the run.
    next_check_ops: Option<usize>,
    /// Whether only the violations that Maelstrom would report stop the run.
    is_lenient: bool,
    is_violated: bool,
    is_interrupted: bool,
}

/// The message IDs of the request and the response of an operation.
struct OpMessages {
    /// The index of the invocation.
    op: u64,
    request: Option<u64>,
    response: Option<u64>,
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
    Custom(&'a str, &'a dyn Launcher),
}

impl<'a> GuaranteeMonitor<'a> {
    pub(super) fn new(
        name: &'a str,
        spec: &'a GuaranteeSpec,
        options: &RunOptions,
        is_maelstrom_workload: bool,
    ) -> Self {
        let model = spec.guarantee.model;
        let requested_levels = match &options.level {
            Some(models) => models.levels(),
            None => &[],
        };
        let mut levels = requested_levels
            .iter()
            .copied()
            .filter(|level| Guarantee::supported_levels(model).contains(level));

        let level = levels.next().unwrap_or(spec.guarantee.level);
        let mut history = HistoryBuilder::default();
        let subject = Subject::BuiltIn {
            guarantee: Guarantee { model, level },
            extra_levels: levels.collect(),
            settings: spec.settings(history.values_mut()),
            is_maelstrom_workload,
        };

        let mut monitor = Self {
            history,
            is_lenient: options.lenient && is_maelstrom_workload,
            ..Self::with_subject(name, subject, &spec.functions, options)
        };
        if monitor.is_lenient && maelstrom::may_excuse_model(model) {
            monitor.next_check_ops = None;
        }
        monitor
    }

    pub(super) fn for_custom_model(
        name: &'a str,
        spec: &'a CustomModelSpec,
        options: &RunOptions,
        launcher: &'a dyn Launcher,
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
            is_lenient: false,
            is_violated: false,
            is_interrupted: false,
        }
    }

    /// Returns the invocation with its function renamed for the model, or `None` if the function is
    /// not checked.
    fn translate<'op>(&self, op: &'op Invocation) -> Option<Cow<'op, Invocation>> {
        let (name, model_name) = self.functions.iter().find(|(name, _)| *name == op.f)?;
        if name == model_name {
            return Some(Cow::Borrowed(op));
        }
        Some(Cow::Owned(Invocation {
            f: model_name.clone(),
            ..op.clone()
        }))
    }

    /// Returns the position in `messages` of the operation with this invocation index.
    fn position_of(&self, op: u64) -> Option<usize> {
        self.messages
            .binary_search_by_key(&op, |messages| messages.op)
            .ok()
    }

    /// Returns the reason why Maelstrom accepts a history that violates the guarantee, if it does.
    fn maelstrom_pass_reason(&self) -> Option<&'static str> {
        match &self.subject {
            Subject::BuiltIn {
                guarantee,
                settings,
                is_maelstrom_workload: true,
                ..
            } => maelstrom::history_pass_reason(*guarantee, settings, self.history.history()),
            _ => None,
        }
    }

    /// Checks every level and returns the first result with the worst verdict.
    fn check(&self) -> CheckResult {
        match &self.subject {
            Subject::Custom(path, launcher) => self.check_custom_model(path, *launcher),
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
                    if result.verdict() > worst.verdict() {
                        worst = result;
                    }
                }
                worst
            }
        }
    }

    /// Returns whether the check must fail, however the run continues.
    fn has_definite_violation(&self) -> bool {
        let Subject::BuiltIn {
            guarantee,
            extra_levels,
            settings,
            ..
        } = &self.subject
        else {
            return self.check().verdict() == Verdict::Invalid;
        };

        let mut kinds = Vec::new();
        for &level in [guarantee.level].iter().chain(extra_levels) {
            let guarantee = Guarantee {
                level,
                ..*guarantee
            };
            kinds.extend(Budget::DEFAULT.with_step_limit(MAX_STEPS, |budget| {
                guarantee.definite_violations(settings, self.history.history(), budget)
            }));
        }
        kinds
            .into_iter()
            .any(|kind| !self.is_lenient || !maelstrom::may_excuse_anomaly(kind))
    }

    fn check_guarantee(&self, guarantee: Guarantee, settings: &Settings) -> CheckResult {
        let history = self.history.history();
        // A round follows only one that has converged.
        let outcome = Budget::DEFAULT.with_step_limit(MAX_STEPS, |budget| {
            guarantee.check_last_round(settings, history, budget)
        });
        match outcome {
            Ok(report) => report.into_check_result(self.name, history),
            Err(error) => CheckResult::unknown(self.name, error.to_string()),
        }
    }

    fn check_custom_model(&self, path: &str, launcher: &dyn Launcher) -> CheckResult {
        let history = self.history.history();
        let report = match launcher.start_model(path) {
            Ok(model) => Budget::DEFAULT
                .with_step_limit(MAX_STEPS, |budget| model.check(history, budget, false)),
            Err(error) => return CheckResult::unknown(self.name, error.describe_for_model(path)),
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

        self.history
            .invoke(&translated)
            .expect("a process has one pending operation");
        self.messages.push(OpMessages {
            op: op.index,
            request: op.message,
            response: None,
        });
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

        if let Some(position) = self.position_of(op.invocation.index) {
            self.messages[position].response = op.completion.message;
        }

        let count = self.messages.len();
        // Final reads may be repeated, so an early mismatch is not a violation.
        if !op.invocation.is_final && self.next_check_ops.is_some_and(|due| count >= due) {
            let growth = if count < LONG_HISTORY_OPS {
                count / 8
            } else {
                count
            };
            self.next_check_ops = Some(count + growth);

            self.is_violated |= self.has_definite_violation();
        }
    }

    fn is_violated(&self) -> bool {
        self.is_violated
    }

    fn has_round_failed(&self) -> bool {
        self.check().verdict() == Verdict::Invalid
    }

    fn on_interrupt(&mut self) {
        self.is_interrupted = true;
    }

    fn is_eventual(&self) -> bool {
        match &self.subject {
            Subject::BuiltIn { guarantee, .. } => guarantee.converges_without_reads(),
            Subject::Custom(..) => false,
        }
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
        let is_divergence = |anomaly: &Anomaly| anomaly.kind == AnomalyKind::Disagreement;
        if self.is_interrupted
            && result.verdict() == Verdict::Invalid
            && result.anomalies.iter().all(is_divergence)
        {
            let reason = "The run was stopped before the nodes had to converge.";
            return CheckResult::unknown(self.name, reason);
        }

        if result.verdict() == Verdict::Invalid
            && let Some(reason) = self.maelstrom_pass_reason()
        {
            result.maelstrom_passes = Some(reason.to_owned());
        }

        for anomaly in &mut result.anomalies {
            // A custom model has no step-by-step explanation, so show its whole counterexample.
            if matches!(self.subject, Subject::Custom(..)) && !anomaly.witness.is_empty() {
                anomaly.ops.clone_from(&anomaly.witness);
            }
            for op in &anomaly.ops {
                let Some(position) = self.position_of(*op) else {
                    continue;
                };
                let messages = &self.messages[position];
                if let Some(request) = messages.request {
                    anomaly.messages.push(request);
                }
                if let Some(response) = messages.response {
                    anomaly.messages.push(response);
                }
            }
        }
        result
    }
}
