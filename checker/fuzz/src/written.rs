//! Decodes fuzzer input into a model and a small history.

use checker::Verdict;
use checker::history::{History, read_json_lines};
use checker::models::{FailedCas, ModelKind, Settings};

use super::calls::function_specs;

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

/// The options that the second byte of the input selects.
struct Flags {
    failed_cas_is_mismatch: bool,
    has_two_permits: bool,
    with_linearizations: bool,
    /// Most fast paths require unique written values.
    has_unique_values: bool,
    has_keys: bool,
    has_final_reads: bool,
}

impl Flags {
    /// Decodes one flag from each of the low bits.
    fn from_byte(byte: u8) -> Self {
        let is_set = |bit: u8| byte & (1 << bit) != 0;
        Self {
            failed_cas_is_mismatch: is_set(0),
            has_two_permits: is_set(1),
            with_linearizations: is_set(2),
            has_unique_values: is_set(3),
            has_keys: is_set(4),
            has_final_reads: is_set(5),
        }
    }

    /// Returns the settings of the check.
    fn settings(&self) -> Settings {
        let mut settings = Settings::default();
        if self.failed_cas_is_mismatch {
            settings.failed_cas = FailedCas::Mismatch;
        }
        settings.permits = if self.has_two_permits { 2 } else { 1 };
        settings.with_linearizations = self.with_linearizations;
        settings
    }
}

/// The three bytes of input that encode an event.
struct EventBytes {
    /// Selects the process and the key.
    target: usize,
    /// Selects the function of an invocation, or the type of a completion.
    choice: usize,
    /// Selects the argument or the result.
    value: usize,
}

/// A process and its pending operation, if any.
struct Process {
    id: usize,
    pending: Option<PendingOp>,
}

/// An operation that has been invoked.
struct PendingOp {
    function: &'static str,
    results: &'static [&'static str],
    key: &'static str,
    argument: String,
    is_final: bool,
}

impl PendingOp {
    /// Decodes an invocation. `op_number` counts the operations from 1.
    fn decode(event: &EventBytes, op_number: usize, model: ModelKind, flags: &Flags) -> Self {
        let functions = function_specs(model);
        let final_read = if flags.has_final_reads && op_number > MAX_OPS / 2 {
            functions.iter().find(|function| function.name == "read")
        } else {
            None
        };
        let function = final_read.unwrap_or(pick(&functions, event.choice));

        let key = if flags.has_keys {
            *pick(&["1", "2"], event.target / PROCESSES)
        } else {
            "null"
        };
        let value = if flags.has_unique_values {
            op_number
        } else {
            1 + event.value / 8 % 4
        };
        Self {
            function: function.name,
            results: function.results,
            key,
            argument: pick(function.arguments, event.value).replace('#', &value.to_string()),
            is_final: final_read.is_some(),
        }
    }
}

impl FuzzCase {
    /// Decodes fuzzer input. The first two bytes select the model and settings, and each following
    /// group of three bytes encodes one event.
    pub(crate) fn from_bytes(bytes: &[u8]) -> Self {
        let (header, events) = bytes.split_at(bytes.len().min(2));
        let header_byte = |index: usize| header.get(index).copied().unwrap_or(0);
        let model = ModelKind::ALL[usize::from(header_byte(0)) % ModelKind::ALL.len()];
        let flags = Flags::from_byte(header_byte(1));
        let mut case = Self {
            model,
            settings: flags.settings(),
            text: String::new(),
        };

        let mut processes: [Process; PROCESSES] =
            std::array::from_fn(|id| Process { id, pending: None });
        let mut op_count = 0;
        for &[target, choice, value] in events.as_chunks().0 {
            let event = EventBytes {
                target: target.into(),
                choice: choice.into(),
                value: value.into(),
            };
            let process = &mut processes[event.target % PROCESSES];
            if let Some(pending) = process.pending.take() {
                case.complete(process, &pending, &event);
            } else if op_count < MAX_OPS {
                op_count += 1;
                let pending = PendingOp::decode(&event, op_count, model, &flags);
                case.text += &format_event(process.id, "invoke", &pending, &pending.argument);
                process.pending = Some(pending);
            }
        }
        case
    }

    /// Completes the pending operation of `process`, usually with a result that keeps the history
    /// valid.
    fn complete(&mut self, process: &mut Process, pending: &PendingOp, event: &EventBytes) {
        let mut ok_lines = (0..pending.results.len())
            .map(|offset| pick(pending.results, event.value + offset))
            .map(|template| template.replace('#', &pending.argument))
            // Skip appends that return their own value, which could be either an echo or an offset.
            .filter(|result| pending.function != "append" || *result != pending.argument)
            .map(|result| format_event(process.id, "ok", pending, &result));
        let fail_line = format_event(process.id, "fail", pending, &pending.argument);

        let choice = event.choice % 16;
        let completion = match choice {
            0 => format_event(process.id, "info", pending, "null"),
            1 => String::new(),
            2 => fail_line,
            3 | 4 => ok_lines.next().unwrap_or(fail_line),
            _ => ok_lines
                .find(|line| self.is_valid_with(line))
                .unwrap_or(fail_line),
        };
        if choice < 2 {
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
    format!(
        "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{function}\",\"key\":{key},\
         \"final\":{is_final},\"value\":{value}}}\n"
    )
}

fn pick<T>(items: &[T], choice: usize) -> &T {
    &items[choice % items.len()]
}
