//! The `progress` check: the store must acknowledge writes and return values. A store that does
//! neither cannot pass.

use std::collections::BTreeMap;

use checker::formatting::pluralize;
use checker::history::OpError;
use checker::report::{Anomaly, AnomalyKind, CheckResult};

use super::CompletedOp;
use crate::checks::availability::RequestTally;
use crate::workload::scenario::register::Settings;
use crate::workload::scenario::register::request_line;

const NAME: &str = "progress";

/// Operation counts by outcome.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct OpCounts {
    pub(super) writes: u64,
    pub(super) ok_writes: u64,
    pub(super) reads: u64,
    /// Successful reads, whether or not they returned a value.
    pub(super) ok_reads: u64,
    /// Reads that returned a value.
    pub(super) reads_with_value: u64,
}

impl OpCounts {
    /// Counts the outcomes of `ops`.
    pub(super) fn from_ops(ops: &[CompletedOp]) -> Self {
        let mut counts = Self::default();
        for completed in ops {
            let is_ok = u64::from(completed.op.is_ok());
            if is_write(completed) {
                counts.writes += 1;
                counts.ok_writes += is_ok;
            } else {
                counts.reads += 1;
                counts.ok_reads += is_ok;
                counts.reads_with_value +=
                    is_ok * u64::from(!completed.op.completion.value.is_null());
            }
        }
        counts
    }
}

/// Checks that some writes and reads succeeded, and that the availability threshold was met.
pub(super) fn check(settings: &Settings, ops: &[CompletedOp]) -> CheckResult {
    let counts = OpCounts::from_ops(ops);
    let anomalies = [
        (counts.writes > 0 && counts.ok_writes == 0).then(|| no_write_anomaly(settings, ops)),
        (counts.reads > 0 && counts.reads_with_value == 0)
            .then(|| no_read_anomaly(settings, ops, counts)),
    ];
    let mut anomalies: Vec<Anomaly> = anomalies.into_iter().flatten().collect();
    if anomalies.is_empty() {
        anomalies.extend(check_availability(settings, ops));
    }
    let result = if anomalies.is_empty() && (counts.writes == 0 || counts.reads == 0) {
        let reason = match counts.writes + counts.reads {
            0 => "Not tested: the clients never started.",
            _ => "Not tested: the clients did not send both writes and reads.",
        };
        CheckResult::unknown(NAME, reason)
    } else {
        let pass_summary = format!(
            "{} of {} writes and {} of {} reads succeeded.",
            counts.ok_writes, counts.writes, counts.ok_reads, counts.reads
        );
        CheckResult::from_anomalies(NAME, anomalies, &pass_summary)
    };
    result
        .with_stat("writes", counts.writes)
        .with_stat("writes_acknowledged", counts.ok_writes)
        .with_stat("reads", counts.reads)
        .with_stat("reads_answered", counts.ok_reads)
}

fn is_write(completed: &CompletedOp) -> bool {
    completed.op.invocation.f == "write"
}

fn no_write_anomaly(settings: &Settings, ops: &[CompletedOp]) -> Anomaly {
    let writes = ops.iter().filter(|done| is_write(done));
    let (first, error, share) = most_common_error(writes);
    let request = request_line(&settings.mapping.write);
    let summary = format!(
        "No write was acknowledged. {request} failed {share}: {}.",
        error.message()
    );
    never_acknowledged_anomaly(
        first,
        format!("{summary} {}", error_hint(&error, "workload.write")),
    )
}

fn no_read_anomaly(settings: &Settings, ops: &[CompletedOp], counts: OpCounts) -> Anomaly {
    let reads = || ops.iter().filter(|done| !is_write(done));
    let request = request_line(&settings.mapping.read);
    if counts.ok_reads > 0 {
        let summary = format!(
            "No read returned a value: {request} reported a missing key in {}",
            pluralize(counts.ok_reads, "response")
        );
        let hint = match counts.ok_writes {
            0 => ". That may be correct because no write was acknowledged.",
            _ => {
                ", although writes were acknowledged. If your program reads from a different \
                 path, set it in [workload.read]."
            }
        };
        return never_acknowledged_anomaly(reads().find(|done| done.op.is_ok()), summary + hint);
    }
    let (first, error, share) = most_common_error(reads());
    let summary = format!(
        "No read succeeded. {request} failed {share}: {}.",
        error.message()
    );
    never_acknowledged_anomaly(
        first,
        format!("{summary} {}", error_hint(&error, "workload.read")),
    )
}

/// Returns the first violation of the availability threshold. Requests are grouped by kind, by
/// replica, and by both.
///
/// Replicas count separately because a timeout blocks a client, so a replica that hangs gets only a
/// small share of the requests.
fn check_availability(settings: &Settings, ops: &[CompletedOp]) -> Option<Anomaly> {
    let mut groups: BTreeMap<(u8, String), RequestTally> = BTreeMap::new();
    for completed in ops {
        let (kind, node) = (&completed.op.invocation.f, &completed.op.invocation.node);
        let error = completed.op.completion.error.as_ref();
        if settings.may_refuse.contains(node) || error.is_some_and(|e| e.name == "interrupted") {
            continue;
        }
        let names = [
            format!("{kind} requests"),
            format!("requests to {node}"),
            format!("{kind} requests to {node}"),
        ];
        for key in (0..).zip(names) {
            groups
                .entry(key)
                .or_default()
                .record(&completed.op, completed.op.is_ok());
        }
    }
    let mut groups = groups.iter();
    groups.find_map(|((_, requests), tally)| tally.violation(settings.availability, requests, ""))
}

fn never_acknowledged_anomaly(first: Option<&CompletedOp>, summary: String) -> Anomaly {
    let anomaly = Anomaly::new(AnomalyKind::NeverAcknowledged, summary);
    match first {
        Some(done) => anomaly.with_op(&done.op),
        None => anomaly,
    }
}

/// Finds the most common error. Returns the first operation with that error, the error itself, and
/// its frequency as "N of M times".
fn most_common_error<'a>(
    all: impl Iterator<Item = &'a CompletedOp>,
) -> (Option<&'a CompletedOp>, OpError, String) {
    let mut by_error: BTreeMap<(&str, Option<i64>), Vec<&CompletedOp>> = BTreeMap::new();
    let mut count = 0;
    for completed in all {
        count += 1;
        if let Some(error) = &completed.op.completion.error {
            by_error
                .entry((&error.name, error.code))
                .or_default()
                .push(completed);
        }
    }
    let most = by_error
        .into_values()
        .max_by_key(Vec::len)
        .unwrap_or_default();
    let first = most.first().copied();
    let error = first.and_then(|done| done.op.completion.error.clone());
    let error = error.unwrap_or_else(|| OpError {
        code: None,
        name: String::new(),
        text: "no error was recorded".to_owned(),
        cause: None,
    });
    (first, error, format!("{} of {count} times", most.len()))
}

/// Returns a likely cause of `error` and a suggested fix. `table` is the TOML table that configures
/// the request, such as `workload.read`.
fn error_hint(error: &OpError, table: &str) -> String {
    match (error.name.as_str(), error.code) {
        ("status", Some(404 | 405 | 501)) => {
            format!("If your program uses a different path or method, set it in [{table}].")
        }
        ("status", Some(400 | 411 | 415 | 422)) => {
            format!("If your program expects a different body, set it in [{table}].")
        }
        ("malformed-answer", Some(_)) => {
            format!("Describe the response format with `ok` in [{table}].")
        }
        ("status", Some(500..)) => {
            "The program hit an error, or too few of its peers responded. See \
             nodes/NAME.stderr.log in the run directory."
                .to_owned()
        }
        ("timeout", _) => {
            "The program accepts connections but does not respond. Check whether it blocks \
             indefinitely while waiting for a peer."
                .to_owned()
        }
        _ => "See nodes/NAME.stderr.log in the run directory.".to_owned(),
    }
}
