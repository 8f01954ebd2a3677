//! Loads a history file, and adapts to the conventions of the tool that wrote it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader};

use checker::ModelKind;
use checker::history::{History, TimeOrder};
use checker::report::Anomaly;
use serde::de::IgnoredAny;

use super::args::CheckArgs;
use super::{CheckLimits, bad_data_error, input, online};
use crate::cli::FatalError;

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
    /// Sentences that say what was detected.
    pub(super) notes: Vec<String>,
}

/// Reads the history. If `online_model` is given, stops at its first violation.
pub(super) fn load(
    args: &CheckArgs,
    online_model: Option<ModelKind>,
    limits: &CheckLimits,
) -> Result<LoadedHistory, FatalError> {
    let mut notes = Vec::new();
    let outcome = match online_model {
        Some(model) => online::read_until_violation(args, model, limits)?,
        None => {
            let mut reader = BufReader::new(input::open(&args.file)?);
            let head = reader
                .fill_buf()
                .map_err(|error| input::read_error(&args.file, error))?;
            notes = describe_misnamed_fields(head);
            let parsed = checker::history::read(reader)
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
        notes,
    };

    if loaded.violation.is_none() {
        loaded.split_tuples(args);
        loaded.restore_time_order(args);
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

/// Returns a note for each field that the JSON lines in `head` lack, although they have
/// one with a similar name. Other tools add fields of their own, so this cannot be an error.
fn describe_misnamed_fields(head: &[u8]) -> Vec<String> {
    let mut names = BTreeSet::new();
    for line in head.split(|byte| *byte == b'\n') {
        if let Ok(event) = serde_json::from_slice::<BTreeMap<String, IgnoredAny>>(line) {
            names.extend(event.into_keys());
        }
    }

    let mut notes = Vec::new();
    for (field, synonym) in [
        ("key", "k"),
        ("time", "ts"),
        ("final", "last"),
        ("value", "val"),
    ] {
        let is_present = names
            .iter()
            .any(|name| name.trim_end_matches('?').eq_ignore_ascii_case(field));
        let similar_name = names
            .iter()
            .find(|name| *name == synonym || name.to_lowercase().contains(field));
        if !is_present && let Some(name) = similar_name {
            notes.push(format!(
                "The field {name:?} was ignored. Did you mean \"{field}\"?"
            ));
        }
    }
    notes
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

    fn restore_time_order(&mut self, args: &CheckArgs) {
        if let TimeOrder::Contradictory(line) = self.history.time_order()
            && !args.ignore_time
        {
            self.history.sort_by_time();
            self.notes.push(format!(
                "`time` runs backwards at line {line}, so the events were sorted by time. Op and \
                 line numbers refer to that order. Pass --ignore-time to keep the order of the \
                 file."
            ));
        }
    }
}
