//! `progress`: the store acknowledged writes and found values. What did neither passes nothing.

use std::collections::BTreeMap;

use checker::run::{Anomaly, CheckResult, OpError};

use super::Done;
use super::mapping::request_line;
use super::settings::Settings;
use crate::run_checks::availability::Tally;
use crate::words::counted;

const NAME: &str = "progress";

/// How operations ended.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Counts {
    pub(super) writes: u64,
    pub(super) acknowledged: u64,
    pub(super) reads: u64,
    /// Reads that were answered, with a value or without.
    pub(super) read: u64,
    /// Reads that found a value.
    pub(super) found: u64,
}

impl Counts {
    pub(super) fn of(ops: &[Done]) -> Self {
        let mut counts = Self::default();
        for done in ops {
            let is_ok = u64::from(done.op.is_ok());
            if is_write(done) {
                counts.writes += 1;
                counts.acknowledged += is_ok;
            } else {
                counts.reads += 1;
                counts.read += is_ok;
                counts.found += is_ok * u64::from(!done.op.completion.value.is_null());
            }
        }
        counts
    }
}

pub(super) fn check(settings: &Settings, ops: &[Done]) -> CheckResult {
    let counts = Counts::of(ops);
    let anomalies = [
        (counts.writes > 0 && counts.acknowledged == 0).then(|| no_write(settings, ops)),
        (counts.reads > 0 && counts.found == 0).then(|| no_read(settings, ops, counts)),
    ];
    let mut anomalies: Vec<Anomaly> = anomalies.into_iter().flatten().collect();
    if anomalies.is_empty() {
        anomalies.extend(unavailable(settings, ops));
    }
    let result = if anomalies.is_empty() && (counts.writes == 0 || counts.reads == 0) {
        let what = match counts.writes + counts.reads {
            0 => "Not tested: the clients never started.",
            _ => "Not tested: the clients did not send both writes and reads.",
        };
        CheckResult::unknown(NAME, what)
    } else {
        let fine = format!(
            "{} of {} writes and {} of {} reads succeeded.",
            counts.acknowledged, counts.writes, counts.read, counts.reads
        );
        CheckResult::from_anomalies(NAME, anomalies, &fine)
    };
    result
        .with_figure("writes", counts.writes)
        .with_figure("writes_acknowledged", counts.acknowledged)
        .with_figure("reads", counts.reads)
        .with_figure("reads_answered", counts.read)
}

fn is_write(done: &Done) -> bool {
    done.op.invocation.f == "write"
}

fn no_write(settings: &Settings, ops: &[Done]) -> Anomaly {
    let writes = ops.iter().filter(|done| is_write(done));
    let (first, error, share) = most_frequent(writes);
    let asked = request_line(&settings.mapping.write);
    let what = format!(
        "No write was acknowledged. {asked} failed {share}: {}.",
        describe(&error)
    );
    never_acknowledged(first, format!("{what} {}", guess(&error, "workload.write")))
}

fn no_read(settings: &Settings, ops: &[Done], counts: Counts) -> Anomaly {
    let reads = || ops.iter().filter(|done| !is_write(done));
    let asked = request_line(&settings.mapping.read);
    if counts.read > 0 {
        let what = format!(
            "No read returned a value: {asked} reported a missing key in {}",
            counted(counts.read, "response")
        );
        let guess = match counts.acknowledged {
            0 => ". That may be correct because no write was acknowledged.",
            _ => {
                ", although writes were acknowledged. If your program reads from a different \
                 path, set it in [workload.read]."
            }
        };
        return never_acknowledged(reads().find(|done| done.op.is_ok()), what + guess);
    }
    let (first, error, share) = most_frequent(reads());
    let what = format!(
        "No read succeeded. {asked} failed {share}: {}.",
        describe(&error)
    );
    never_acknowledged(first, format!("{what} {}", guess(&error, "workload.read")))
}

/// Returns the first violation of the threshold: by kind of request, by replica, or by both.
///
/// Replicas count separately because a timeout blocks a client, so a replica that hangs gets only
/// a small share of the requests.
fn unavailable(settings: &Settings, ops: &[Done]) -> Option<Anomaly> {
    let mut groups: BTreeMap<(u8, String), Tally> = BTreeMap::new();
    for done in ops {
        let (kind, node) = (&done.op.invocation.f, &done.op.invocation.node);
        let error = done.op.completion.error.as_ref();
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
                .record(&done.op, done.op.is_ok());
        }
    }
    let mut groups = groups.iter();
    groups.find_map(|((_, requests), tally)| tally.violation(settings.availability, requests, ""))
}

fn never_acknowledged(first: Option<&Done>, what: String) -> Anomaly {
    let anomaly = Anomaly::new("never-acknowledged", what);
    match first {
        Some(done) => anomaly.with_op(&done.op),
        None => anomaly,
    }
}

/// How most of these operations ended: the first such one, why, and how many of them all.
fn most_frequent<'a>(all: impl Iterator<Item = &'a Done>) -> (Option<&'a Done>, OpError, String) {
    let mut ends: BTreeMap<(&str, Option<i64>), Vec<&Done>> = BTreeMap::new();
    let mut count = 0;
    for done in all {
        count += 1;
        if let Some(error) = &done.op.completion.error {
            ends.entry((&error.name, error.code))
                .or_default()
                .push(done);
        }
    }
    let most = ends.into_values().max_by_key(Vec::len).unwrap_or_default();
    let first = most.first().copied();
    let error = first.and_then(|done| done.op.completion.error.clone());
    let error = error.unwrap_or_else(|| OpError {
        code: None,
        name: String::new(),
        text: "no error was recorded".to_owned(),
    });
    (first, error, format!("{} of {count} times", most.len()))
}

/// Returns the display text of an error. The text in the history must not change.
fn describe(error: &OpError) -> String {
    match (error.name.as_str(), error.code) {
        ("refused", _) => "connection refused".to_owned(),
        ("reset", _) => "connection closed before the response".to_owned(),
        ("malformed-answer", None) => "the response was not HTTP".to_owned(),
        ("timeout", _) => error.text.replacen("answer", "response", 1),
        _ => error.text.replacen("answered", "status", 1),
    }
}

/// What may be the cause, and what to do.
fn guess(error: &OpError, table: &str) -> String {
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
