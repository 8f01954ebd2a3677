//! Decodes fuzzer input into a model and a small history.

use std::fmt::Write;

use splitbrain_checker::Verdict;
use splitbrain_checker::history::{History, read_json_lines};
use splitbrain_checker::models::{FailedCas, ModelKind, Settings};

use super::calls::{FunctionSpec, function_specs};

/// A small generated history with the model and settings to check it against.
pub(crate) struct FuzzCase {
    pub(crate) model: ModelKind,
    pub(crate) settings: Settings,
    /// The history as JSON Lines. Failed assertions print it so that you can reproduce them.
    pub(crate) text: String,
}

/// Maximum number of operations in a history, which keeps searches short.
const MAX_OPS: usize = 12;
/// Number of concurrent processes.
const PROCESSES: usize = 4;

/// A process and its pending operation, if any.
#[derive(Clone)]
struct Process {
    id: usize,
    pending: Option<PendingOp>,
}

#[derive(Clone)]
struct PendingOp {
    function: &'static str,
    results: &'static [&'static str],
    key: &'static str,
    argument: String,
    is_final: bool,
}

impl FuzzCase {
    /// Decodes fuzzer input. The first two bytes select the model and settings, and each following
    /// group of three bytes encodes one event.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Self {
        let (head, events) = bytes.split_at(bytes.len().min(2));
        let byte = |at: usize| head.get(at).copied().unwrap_or(0);
        let model = ModelKind::ALL[usize::from(byte(0)) % ModelKind::ALL.len()];
        let flag = |bit: u8| byte(1) >> bit & 1 == 1;
        let settings = Settings {
            failed_cas: [FailedCas::NoEffect, FailedCas::Mismatch][usize::from(flag(0))],
            permits: 1 + u32::from(flag(1)),
            with_linearizations: flag(2),
            ..Settings::default()
        };
        let mut case = Self {
            model,
            settings,
            text: String::new(),
        };
        // Most fast paths require unique written values.
        let (is_unique, has_keys) = (flag(3), flag(4));
        let mut processes = [0, 1, 2, 3].map(|id| Process { id, pending: None });
        let mut started = 0;
        for event in events.chunks_exact(3) {
            let [at, choice, value] = [event[0], event[1], event[2]].map(usize::from);
            let process = &mut processes[at % PROCESSES];
            if process.pending.is_some() {
                case.complete(process, choice, value);
            } else if started < MAX_OPS {
                started += 1;
                let number = if is_unique {
                    started
                } else {
                    1 + value / 8 % 4
                };
                let final_read = function_specs(model)
                    .iter()
                    .find(|it| it.0 == "read" && flag(5) && started > MAX_OPS / 2);
                let FunctionSpec(function, arguments, results) =
                    final_read.unwrap_or(pick(function_specs(model), choice));
                let pending = PendingOp {
                    function,
                    results,
                    key: if has_keys {
                        ["1", "2"][at / PROCESSES % 2]
                    } else {
                        "null"
                    },
                    is_final: final_read.is_some(),
                    argument: pick(arguments, value).replace('#', &number.to_string()),
                };
                case.text += &format_event(process.id, "invoke", &pending, &pending.argument);
                process.pending = Some(pending);
            }
        }
        case
    }

    /// Completes the pending operation of `process`, usually with a result that keeps the history
    /// valid.
    fn complete(&mut self, process: &mut Process, choice: usize, value: usize) {
        let Some(pending) = process.pending.take() else {
            return;
        };
        let all = pending.results;
        let results =
            (0..all.len()).map(|at| pick(all, at + value).replace('#', &pending.argument));
        // Skip appends that return their own value, which could be either an echo or an offset.
        let results =
            results.filter(|result| pending.function != "append" || *result != pending.argument);
        let mut lines = results.map(|result| format_event(process.id, "ok", &pending, &result));
        let failed = format_event(process.id, "fail", &pending, &pending.argument);
        let completion = match choice % 16 {
            0 => format_event(process.id, "info", &pending, "null"),
            1 => String::new(),
            2 => failed,
            3 | 4 => lines.next().unwrap_or(failed),
            _ => lines
                .find(|line| self.is_valid_with(line))
                .unwrap_or(failed),
        };
        if choice % 16 < 2 {
            // The operation is indeterminate, so the process continues under a new ID.
            process.id += PROCESSES;
        }
        self.text += &completion;
    }

    /// Returns whether appending `line` leaves the history free of violations.
    fn is_valid_with(&self, line: &str) -> bool {
        let (history, _) = read_json_lines((self.text.clone() + line).as_bytes());
        let result = super::check_history(self, &history);
        result.is_ok_and(|report| report.verdict() != Verdict::Invalid)
    }

    /// Parses the generated JSON Lines into a history.
    pub(crate) fn to_history(&self) -> History {
        let (history, error) = read_json_lines(self.text.as_bytes());
        assert_eq!(error, None, "{}", self.text);
        history
    }
}

fn format_event(process: usize, kind: &str, pending: &PendingOp, value: &str) -> String {
    let PendingOp {
        function,
        key,
        is_final,
        ..
    } = pending;
    let mut line = String::new();
    // Writing into a string cannot fail.
    let _ = writeln!(
        line,
        "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{function}\",\"key\":{key},\
         \"final\":{is_final},\"value\":{value}}}"
    );
    line
}

fn pick<T>(items: &[T], at: usize) -> &T {
    &items[at % items.len()]
}
