//! Loads a history file, and adapts to the conventions of the tool that wrote it.

use checker::ModelKind;
use checker::formatting::pluralize;
use checker::history::{History, TimeOrder};
use checker::report::Anomaly;

use super::args::CheckArgs;
use super::{CheckLimits, bad_data_error, input, online};
use crate::cli::FatalError;

const IGNORE_TIME_HINT: &str = "Pass --ignore-time to use the order of the lines.";

/// The position at which checking stopped before the end of the file, and the reason.
pub(super) struct Truncation {
    /// The first line that was not checked.
    pub(super) line: u32,
    pub(super) reason: String,
}

impl Truncation {
    pub(super) fn new(line: u32, reason: &impl ToString) -> Self {
        let reason = reason.to_string();
        Self { line, reason }
    }
}

/// A history that is ready to be checked.
pub(super) struct LoadedHistory {
    pub(super) history: History,
    /// The truncation that malformed input caused.
    pub(super) truncation: Option<Truncation>,
    /// The violation at which `--stop-on-violation` stopped reading.
    pub(super) violation: Option<Anomaly<u32>>,
    /// Whether the lines are not in real-time order, so that a part of them proves nothing.
    pub(super) is_sorted: bool,
    /// Sentences that say what was detected.
    pub(super) notes: Vec<String>,
}

/// Reads the history. If `online_model` is given, stops at its first violation.
pub(super) fn load(
    args: &CheckArgs,
    online_model: Option<ModelKind>,
    limits: &CheckLimits,
) -> Result<LoadedHistory, FatalError> {
    let outcome = match online_model {
        Some(model) => online::read_until_violation(args, model, limits)?,
        None => {
            let parsed = checker::history::read(input::open(&args.file)?)
                .map_err(|error| input::read_error(&args.file, error))?;
            online::ReadOutcome {
                parsed,
                violation: None,
            }
        }
    };

    let (history, error) = outcome.parsed;
    let mut loaded = LoadedHistory {
        history,
        truncation: error.map(|error| Truncation::new(error.line, &error)),
        violation: outcome.violation,
        is_sorted: false,
        notes: Vec::new(),
    };

    if loaded.violation.is_none() {
        loaded.split_tuples(args);
        loaded.restore_time_order(args)?;
    }
    if loaded.history.ops().is_empty() {
        let reason = match loaded.truncation {
            Some(truncation) => truncation.reason,
            None => "the history contains no operations".to_owned(),
        };
        return Err(bad_data_error(args, reason));
    }
    Ok(loaded)
}

impl LoadedHistory {
    fn split_tuples(&mut self, args: &CheckArgs) {
        let is_detected = args.independent.is_none() && self.history.has_key_tuples();
        if is_detected {
            let note = "Detected [key value] tuples, so each key is checked separately. Pass \
                        --independent=false if the pairs are plain values.";
            self.notes.push(note.to_owned());
        }
        if args.independent.unwrap_or(is_detected)
            && let Err(error) = self.history.split_key_tuples()
        {
            self.truncation = Some(Truncation::new(error.line, &error));
        }
    }

    /// Sorts the events by time if their lines are not in real-time order, and says which was used.
    fn restore_time_order(&mut self, args: &CheckArgs) -> Result<(), FatalError> {
        let order = self.history.time_order();
        if args.ignore_time {
            if order == TimeOrder::Intervals {
                return Err(FatalError::usage(
                    "--ignore-time does not apply to operations with `start` and `end`",
                ));
            }
            return Ok(());
        }
        let line_order = self.history.validate_line_order();
        line_order.map_err(|error| bad_data_error(args, format!("{error} {IGNORE_TIME_HINT}")))?;
        self.notes.extend(describe_time_order(order));
        if !order.needs_sorting() {
            return Ok(());
        }

        if let Some(truncation) = &self.truncation {
            return Err(bad_data_error(args, &truncation.reason));
        }
        let overlap_count = self.history.sort_by_time().map_err(|error| match order {
            TimeOrder::Intervals => bad_data_error(args, error),
            _ => bad_data_error(args, format!("{error} {IGNORE_TIME_HINT}")),
        })?;
        self.is_sorted = true;
        if overlap_count > 0 {
            self.notes.push(format!(
                "The clock is too coarse to keep {} apart from the same client's previous one, \
                 which can hide a violation.",
                pluralize(overlap_count, "operation")
            ));
        }
        Ok(())
    }
}

/// Says whether the times or the lines were used, if that can make a difference.
fn describe_time_order(order: TimeOrder) -> Option<String> {
    Some(match order {
        TimeOrder::Consistent | TimeOrder::Intervals => return None,
        TimeOrder::Times(line) => format!(
            "`time` disagrees with the order of the lines at line {line}, so the times were used. \
             {IGNORE_TIME_HINT}"
        ),
        TimeOrder::Jepsen(line) => format!(
            "`time` runs backwards at line {line}. The order of the lines was used, as in Jepsen."
        ),
        TimeOrder::MissingTime(line) => {
            format!("Line {line} has no `time`, so the order of the lines was used.")
        }
        TimeOrder::EqualTimes => {
            "All times are equal, so the order of the lines was used.".to_owned()
        }
    })
}
