//! Finds the mistakes of an adapter that would pass for the behavior of its server.

use std::collections::{BTreeMap, BTreeSet};

use checker::formatting::format_list;
use checker::history::{ErrorName, OpError, Operation};
use protocol::error_code::NOT_SUPPORTED;
use serde_json::Value;

use crate::client::operations::RequiredOp;
use crate::timeline::has_server_response;
use crate::workload::scenario::Scenario;

/// The number of operations from which a pattern in their outcomes counts.
const MIN_EVIDENCE: u64 = 3;
/// Maximum number of distinct error texts that are kept for one request type.
const MAX_ERROR_TEXTS: usize = 100;

/// The outcomes of all operations of a run.
pub(super) struct Outcomes {
    required: Vec<RequiredOp>,
    by_function: BTreeMap<String, Tally>,
    /// The errors that occurred before the first fault and the final phase.
    early_errors: BTreeSet<String>,
    /// For each node, the error of its last final operation, unless the server responded to it.
    final_errors: BTreeMap<String, Option<String>>,
    /// Whether any request had a number.
    has_sent_number: bool,
    /// Whether any request had a string of digits.
    has_sent_numeric_string: bool,
    /// The first string of digits that an operation returned.
    numeric_string: Option<String>,
}

/// The outcomes of the operations of one function.
#[derive(Default)]
struct Tally {
    total: u64,
    ok: u64,
    /// Successful operations during which the adapter received nothing from a server.
    ok_without_server: u64,
    /// Operations that succeeded, or were refused because of the data.
    answered: u64,
    declined: u64,
    /// Operations that ended before the first fault.
    early: u64,
    /// Those of them whose outcome is unknown.
    early_uncertain: u64,
    /// The number of times that each unexpected error occurred.
    errors: BTreeMap<String, u64>,
}

/// Returns whether an error leaves it open whether the server handled the request.
fn is_uncertain(error: &OpError) -> bool {
    match error.code {
        Some(code) => protocol::error_by_code(code).is_none_or(|definition| !definition.definite),
        None => error.name == ErrorName::Timeout,
    }
}

/// Returns the text of an operation's error, unless the error is a response of the server.
fn unexpected_error(op: &Operation) -> Option<String> {
    if has_server_response(op) {
        return None;
    }

    let error = op.completion.error.as_ref()?;
    let message = error.message();
    if message.is_empty() {
        Some(error.name.to_string())
    } else {
        Some(message)
    }
}

/// Returns the first value in `value` or its arrays for which `predicate` holds.
fn find_leaf(value: &Value, predicate: fn(&Value) -> bool) -> Option<&Value> {
    match value {
        Value::Array(items) => items.iter().find_map(|item| find_leaf(item, predicate)),
        _ => predicate(value).then_some(value),
    }
}

fn is_numeric_string(value: &Value) -> bool {
    value
        .as_str()
        .is_some_and(|text| text.parse::<i64>().is_ok())
}

impl Outcomes {
    pub(super) fn new(scenario: &Scenario) -> Self {
        Self {
            required: scenario.required_functions(),
            by_function: BTreeMap::new(),
            early_errors: BTreeSet::new(),
            final_errors: BTreeMap::new(),
            has_sent_number: false,
            has_sent_numeric_string: false,
            numeric_string: None,
        }
    }

    /// Records an operation. `is_early` is whether it ended before the first fault, and
    /// `has_server_data` whether its adapter received data from a server while it was pending.
    pub(super) fn record(&mut self, op: &Operation, is_early: bool, has_server_data: bool) {
        let invocation = &op.invocation;
        self.has_sent_number |= find_leaf(&invocation.value, Value::is_number).is_some();
        // Later requests may repeat a string that the adapter has returned.
        if self.numeric_string.is_none() {
            self.has_sent_numeric_string |=
                find_leaf(&invocation.value, is_numeric_string).is_some();
            self.numeric_string =
                find_leaf(&op.completion.value, is_numeric_string).map(Value::to_string);
        }

        let tally = self.by_function.entry(invocation.f.clone()).or_default();
        tally.count(op, is_early, has_server_data);

        let error = unexpected_error(op);
        if let Some(text) = &error
            && (tally.errors.len() < MAX_ERROR_TEXTS || tally.errors.contains_key(text))
        {
            *tally.errors.entry(text.clone()).or_default() += 1;
            if is_early && !invocation.is_final {
                self.early_errors.insert(text.clone());
            }
        }

        if invocation.is_final {
            self.final_errors.insert(invocation.node.clone(), error);
        }
    }

    /// Describes a mistake of the adapter. `has_failed` is whether another check has failed.
    pub(super) fn find_mistake(&self, has_failed: bool) -> Option<String> {
        for (f, tally) in &self.by_function {
            let is_required = self.required.iter().any(|required| required.f == *f);
            if let Some(mistake) = tally.find_mistake(f, is_required) {
                return Some(mistake);
            }
        }
        if !has_failed {
            return None;
        }

        let writes_only_numbers = self.has_sent_number && !self.has_sent_numeric_string;
        if writes_only_numbers && let Some(text) = &self.numeric_string {
            return Some(format!(
                "the adapter returned the string {text}, but the workload writes only numbers. \
                 Convert the values that the driver returns."
            ));
        }

        let error = self
            .final_errors
            .values()
            .flatten()
            .find(|error| self.early_errors.contains(*error))?;
        Some(format!(
            "the final requests kept failing with an error that also occurred before any fault. \
             Check the adapter. The error is: {error}"
        ))
    }

    /// Returns sentences about declined requests and frequent errors, each with a leading space.
    pub(super) fn describe_errors(&self) -> String {
        let mut attempted = 0;
        let mut answered = 0;
        let mut unsupported_functions = Vec::new();
        let mut supported_tallies = Vec::new();
        for (f, tally) in &self.by_function {
            attempted += tally.total - tally.declined;
            answered += tally.answered;
            if tally.declined > 0 && tally.answered == 0 {
                unsupported_functions.push(f.clone());
            } else {
                supported_tallies.push(tally);
            }
        }

        let mut text = String::new();
        if !unsupported_functions.is_empty() {
            let names = format_list(&unsupported_functions);
            text += &format!(" The adapter does not support {names}.");
        }
        if 2 * answered < attempted {
            text += &most_frequent_error(&supported_tallies);
        }
        text
    }
}

impl Tally {
    /// Counts the outcome of an operation. See [`Outcomes::record`] for the flags.
    fn count(&mut self, op: &Operation, is_early: bool, has_server_data: bool) {
        self.total += 1;
        if op.is_ok() {
            self.ok += 1;
            if !has_server_data {
                self.ok_without_server += 1;
            }
        }

        if has_server_response(op) {
            self.answered += 1;
        }

        let error = op.completion.error.as_ref();
        if error.is_some_and(|error| error.code == Some(NOT_SUPPORTED)) {
            self.declined += 1;
        }
        if is_early {
            self.early += 1;
            if error.is_some_and(is_uncertain) {
                self.early_uncertain += 1;
            }
        }
    }

    fn find_mistake(&self, f: &str, is_required: bool) -> Option<String> {
        let early = self.early;
        let uncertain = self.early_uncertain;
        if uncertain >= MIN_EVIDENCE && 2 * uncertain > early {
            let error = most_frequent_error(&[self]);
            return Some(format!(
                "{uncertain} of {early} {f} requests had an unknown outcome with no fault \
                 active. Check the adapter.{error}"
            ));
        }

        let never_works = self.answered + self.declined == 0 && self.total >= MIN_EVIDENCE;
        if early > 0 && (never_works || (is_required && self.ok == 0)) {
            let error = most_frequent_error(&[self]);
            return Some(format!(
                "no {f} request succeeded. Check the adapter.{error}"
            ));
        }

        let mostly_skips_server = 10 * self.ok_without_server > 9 * self.ok;
        if is_required && mostly_skips_server {
            return Some(format!(
                "{} of {} successful {f} requests got no response from a server. The adapter \
                 must call the server, and wait for its acknowledgement.",
                self.ok_without_server, self.ok
            ));
        }
        None
    }
}

/// Returns a sentence with a leading space, or nothing if there was no unexpected error.
fn most_frequent_error(tallies: &[&Tally]) -> String {
    let mut counts: BTreeMap<&String, u64> = BTreeMap::new();
    for tally in tallies {
        for (text, count) in &tally.errors {
            *counts.entry(text).or_default() += count;
        }
    }

    let total: u64 = counts.values().sum();
    match counts.into_iter().max_by_key(|(_, count)| *count) {
        Some((text, count)) => format!(" Most frequent error ({count} of {total}): {text}"),
        None => String::new(),
    }
}
