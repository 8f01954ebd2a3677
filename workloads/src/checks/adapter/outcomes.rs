//! Finds the mistakes of an adapter that would pass for the behavior of its server.

use std::collections::{BTreeMap, BTreeSet};

use checker::formatting::format_list;
use checker::history::{OpError, Operation};
use serde_json::Value;

use super::has_server_response;
use crate::client::operations::RequiredOp;
use crate::workload::NOT_SUPPORTED;
use crate::workload::scenario::Scenario;

/// The number of operations from which a pattern in their outcomes counts.
const MIN_EVIDENCE: u64 = 3;
/// Maximum number of distinct error texts that are kept for one request type.
const MAX_ERROR_TEXTS: usize = 100;

/// The outcomes of all operations of a run.
pub(super) struct Outcomes {
    required: Vec<RequiredOp>,
    by_function: BTreeMap<String, Tally>,
    /// The errors that occurred at healthy nodes before the final phase.
    healthy_errors: BTreeSet<String>,
    /// For each node, the error of its last final operation, unless the server responded to it.
    final_errors: BTreeMap<String, Option<String>>,
    /// Whether any request had a number, and whether any had a string of digits.
    has_sent: (bool, bool),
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
    /// Operations at a healthy node, and those among them whose outcome is unknown.
    healthy: (u64, u64),
    /// The number of times that each unexpected error occurred.
    errors: BTreeMap<String, u64>,
}

/// Returns whether an error leaves it open whether the server handled the request.
fn is_uncertain(error: &OpError) -> bool {
    match error.code {
        Some(code) => protocol::error_by_code(code).is_none_or(|it| !it.definite),
        None => error.name == "timeout",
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
            healthy_errors: BTreeSet::new(),
            final_errors: BTreeMap::new(),
            has_sent: (false, false),
            numeric_string: None,
        }
    }

    /// Records an operation. `is_healthy` is whether no fault affected its node, and `has_heard`
    /// whether its adapter received data from a server while it was pending.
    pub(super) fn record(&mut self, op: &Operation, is_healthy: bool, has_heard: bool) {
        let (invocation, error) = (&op.invocation, op.completion.error.as_ref());
        self.has_sent.0 |= find_leaf(&invocation.value, Value::is_number).is_some();
        // Later requests may repeat a string that the adapter has returned.
        if self.numeric_string.is_none() {
            self.has_sent.1 |= find_leaf(&invocation.value, is_numeric_string).is_some();
            let found = find_leaf(&op.completion.value, is_numeric_string);
            self.numeric_string = found.map(Value::to_string);
        }
        let tally = self.by_function.entry(invocation.f.clone()).or_default();
        tally.total += 1;
        tally.ok += u64::from(op.is_ok());
        tally.ok_without_server += u64::from(op.is_ok() && !has_heard);
        tally.answered += u64::from(has_server_response(op));
        tally.declined += u64::from(error.is_some_and(|it| it.code == Some(NOT_SUPPORTED)));
        tally.healthy.0 += u64::from(is_healthy);
        tally.healthy.1 += u64::from(is_healthy && error.is_some_and(is_uncertain));
        let text = error
            .filter(|_| !has_server_response(op))
            .map(|it| match it.message() {
                message if message.is_empty() => it.name.clone(),
                message => message,
            });
        if let Some(text) = &text
            && (tally.errors.len() < MAX_ERROR_TEXTS || tally.errors.contains_key(text))
        {
            *tally.errors.entry(text.clone()).or_default() += 1;
            if is_healthy && !invocation.is_final {
                self.healthy_errors.insert(text.clone());
            }
        }
        if invocation.is_final {
            self.final_errors.insert(invocation.node.clone(), text);
        }
    }

    /// Describes a mistake of the adapter. `has_failed` is whether another check has failed.
    pub(super) fn find_mistake(&self, has_failed: bool) -> Option<String> {
        let in_function = self.by_function.iter().find_map(|(f, tally)| {
            tally.find_mistake(f, self.required.iter().any(|required| required.f == *f))
        });
        let in_types = || {
            let is_wrong = has_failed && self.has_sent == (true, false);
            let text = self.numeric_string.as_ref().filter(|_| is_wrong)?;
            Some(format!(
                "the adapter returned the string {text}, but the workload writes only numbers. \
                 Convert the values that the driver returns."
            ))
        };
        let in_final_phase = || {
            let mut errors = self.final_errors.values().flatten();
            let error = errors.find(|it| has_failed && self.healthy_errors.contains(*it))?;
            Some(format!(
                "the final requests kept failing with an error that also occurred without a \
                 fault. Check the adapter. The error is: {error}"
            ))
        };
        in_function.or_else(in_types).or_else(in_final_phase)
    }

    /// Returns sentences about declined requests and frequent errors, each with a leading space.
    pub(super) fn describe_errors(&self) -> String {
        let all = || self.by_function.iter();
        let sum = |count: fn(&Tally) -> u64| all().map(|(_, tally)| count(tally)).sum::<u64>();
        let (total, mut text) = (sum(|it| it.total - it.declined), String::new());
        let (declined, used): (Vec<_>, Vec<_>) =
            all().partition(|(_, it)| it.declined > 0 && it.answered == 0);
        if !declined.is_empty() {
            let names = Vec::from_iter(declined.into_iter().map(|(f, _)| f.clone()));
            text += &format!(" The adapter does not support {}.", format_list(&names));
        }
        if 2 * sum(|it| it.answered) < total {
            text += &most_frequent_error(used.into_iter().map(|(_, tally)| tally));
        }
        text
    }
}

impl Tally {
    fn find_mistake(&self, f: &str, is_required: bool) -> Option<String> {
        let (healthy, uncertain) = self.healthy;
        let never_works = self.answered + self.declined == 0 && self.total >= MIN_EVIDENCE;
        let finding = if uncertain >= MIN_EVIDENCE && 2 * uncertain > healthy {
            format!(
                "{uncertain} of {healthy} {f} requests had an unknown outcome with no fault \
                 active. Check the adapter."
            )
        } else if never_works || is_required && self.ok == 0 {
            let suspect = if healthy > 0 {
                "the adapter"
            } else {
                "the faults and the adapter"
            };
            format!("no {f} request succeeded. Check {suspect}.")
        } else if is_required && 10 * self.ok_without_server > 9 * self.ok {
            return Some(format!(
                "{} of {} successful {f} requests got no response from a server. The adapter \
                 must call the server, and wait for its acknowledgement.",
                self.ok_without_server, self.ok
            ));
        } else {
            return None;
        };
        Some(finding + &most_frequent_error([self].into_iter()))
    }
}

/// Returns a sentence with a leading space, or nothing if there was no unexpected error.
fn most_frequent_error<'a>(tallies: impl Iterator<Item = &'a Tally>) -> String {
    let mut counts: BTreeMap<&String, u64> = BTreeMap::new();
    for (text, count) in tallies.flat_map(|tally| &tally.errors) {
        *counts.entry(text).or_default() += count;
    }
    let all: u64 = counts.values().sum();
    let most = counts.into_iter().max_by_key(|(_, count)| *count);
    most.map_or_else(String::new, |(text, count)| {
        format!(" Most frequent error ({count} of {all}): {text}")
    })
}
