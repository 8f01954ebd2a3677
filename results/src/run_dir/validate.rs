//! Checks the numbers in stored files, so that checks and reports can compute with them.

use serde::de::Error as _;
use serde_json::{Error, Result};

use crate::document::VerdictDocument;

/// About 30 years. No run is that long, and the sum of several such times does not overflow.
const MAX_TIME_NS: u64 = 1_000_000_000_000_000_000;

/// Checks the time of an event.
pub(super) fn validate_time(time_ns: u64) -> Result<()> {
    if time_ns > MAX_TIME_NS {
        return Err(Error::custom(format!("the time {time_ns} is out of range")));
    }
    Ok(())
}

/// Checks the `index` and `time` of the history line at `position`, which counts from 0.
pub(crate) fn validate_history_line(position: u64, index: u64, time_ns: u64) -> Result<()> {
    if index != position {
        let message = format!("expected the index {position}, found {index}");
        return Err(Error::custom(message));
    }
    validate_time(time_ns)
}

/// Checks that the operations of a verdict could be in a history.
pub(super) fn validate_verdict(run: &VerdictDocument) -> Result<()> {
    let anomalies = run.checks.iter().flat_map(|check| &check.anomalies);
    let blamed = anomalies.flat_map(|anomaly| &anomaly.ops);
    let quoted = run.evidence.ops.iter().map(|op| &op.index);

    for &index in blamed.chain(quoted) {
        if index >= u64::from(u32::MAX) {
            return Err(Error::custom(format!("the index {index} is out of range")));
        }
    }
    Ok(())
}
