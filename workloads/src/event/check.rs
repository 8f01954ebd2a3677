//! The outcomes of a scenario's checks. They hold what was found, and the scenario holds what was
//! expected.

use checker::report::AnomalyKind;
use serde::{Deserialize, Serialize};

use super::{ExitSummary, StartError};

/// The final outcome of a `[[check]]`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckEvent {
    /// The index of the check in the scenario.
    pub index: usize,
    /// The name of the check.
    pub name: String,
    /// The outcome.
    pub outcome: CheckOutcome,
}

/// The outcome of a check, after any negation.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CheckOutcome {
    /// The check passed, after its condition had been observed this many times.
    Passed(u64),
    /// The check failed.
    Failed(CheckFailure),
    /// The condition could not be observed.
    Unobserved(Obstacle),
}

/// The reason why the condition of a check could not be observed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Obstacle {
    /// A negated check has no file, response or exit code to examine.
    NoOutput(CheckFailure),
    /// A process that may write the file of a negated check has not finished its work.
    FailedWriter {
        process: String,
        outcome: TaskOutcome,
    },
    /// The senders of a negated traffic check have sent no data to anyone.
    SilentSenders,
    /// The file cannot be read. Holds the operating system's error message.
    UnreadableFile(String),
    /// A request or response is compressed, too long or malformed.
    UnreadableBody,
    /// The response arrived after the deadline, this long after the checks began.
    Late { elapsed_ns: u64 },
}

/// The way in which a check failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum CheckFailure {
    /// The condition of a negated check holds.
    Forbidden,
    /// The file has the wrong contents.
    WrongFile(Mismatch),
    /// The file does not exist.
    NoFile,
    /// The file is missing, and the process in whose directory it belongs has crashed.
    OwnerCrashed {
        process: String,
        exit: Box<ExitSummary>,
    },
    /// The process did not exit with the expected code.
    WrongExit(TaskOutcome),
    /// The traffic condition with this index was not met.
    NoTraffic(usize),
    /// The response has this status.
    WrongStatus(u16),
    /// The response has the wrong body.
    WrongBody(Mismatch),
    /// The connection was refused.
    Refused,
    /// The response was not complete after `timeout_s`, or else when the connection closed.
    NoResponse {
        timeout_s: Option<u64>,
        partial: PartialResponse,
    },
}

impl CheckFailure {
    /// Returns the kind of anomaly that this failure is reported as.
    #[must_use]
    pub fn kind(&self) -> AnomalyKind {
        match self {
            Self::Forbidden => AnomalyKind::ForbiddenOutcome,
            Self::WrongFile(_) => AnomalyKind::WrongFile,
            Self::NoFile | Self::OwnerCrashed { .. } => AnomalyKind::NoFile,
            Self::WrongExit(TaskOutcome::TimedOut) => AnomalyKind::TimedOut,
            Self::WrongExit(_) => AnomalyKind::WrongExit,
            Self::NoTraffic(_) => AnomalyKind::NoTraffic,
            Self::WrongStatus(_) | Self::WrongBody(_) | Self::Refused | Self::NoResponse { .. } => {
                AnomalyKind::WrongAnswer
            }
        }
    }
}

/// The difference between the actual and the expected text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum Mismatch {
    /// The text, of which this is the start, does not match.
    Text {
        actual: String,
        line: Option<LineDifference>,
    },
    /// The text has `length` bytes, of which the first `common_length` are correct.
    Bytes { length: usize, common_length: usize },
}

/// The first line that differs. Long lines are truncated.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum LineDifference {
    /// The line with this number, from 1, is different.
    Changed {
        number: usize,
        actual: String,
        expected: String,
    },
    /// An expected line is missing. It has no number if the order of lines does not matter.
    Missing {
        number: Option<usize>,
        expected: String,
    },
    /// The text continues after its last expected line.
    Unexpected { number: usize, actual: String },
}

/// The way in which a process ended, or the reason why it has not.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TaskOutcome {
    /// The process was never started.
    NotRun,
    /// The process could not be started.
    StartFailed(StartError),
    /// The process is still running.
    Running,
    /// The process exited.
    Exited(ExitSummary),
    /// The harness killed the process after its timeout.
    TimedOut,
    /// The nemesis killed the process.
    Killed,
}

/// The part of an HTTP response that was received before its request failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PartialResponse {
    /// No bytes.
    Nothing,
    /// Part of a response, with its `Content-Length` if that is known.
    Incomplete(Option<String>),
    /// These bytes, which are not HTTP.
    NotHttp(String),
}
