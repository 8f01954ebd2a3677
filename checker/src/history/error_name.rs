//! The kinds of error of client operations.

use std::fmt;

use serde::{Deserialize, Serialize};
use strum::{AsRefStr, EnumString};

/// The kind of an [`OpError`](super::OpError). A history has it as a string, such as `node-down`.
#[derive(
    Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, AsRefStr, EnumString,
)]
#[serde(from = "String", into = "String")]
#[strum(serialize_all = "kebab-case")]
pub enum ErrorName {
    /// No response arrived in time, or the node responded with error 0.
    Timeout,
    /// The node responded with error 11.
    TemporarilyUnavailable,
    /// The request was not sent, because its node was not ready.
    NodeDown,
    /// The node stopped while the request was pending.
    NodeLost,
    /// The run ended while the request was pending.
    Interrupted,
    /// The connection was not established.
    ConnectionRefused,
    /// The connection ended before the response was complete.
    ConnectionReset,
    /// An HTTP response had the status of an error.
    Status,
    /// A message did not have the expected form.
    MalformedReply,
    /// An HTTP response did not have the expected form.
    MalformedAnswer,
    /// The response matched a `fail` pattern of the workload file.
    Refused,
    /// A `vector-kv` put was stale.
    Rejected,
    /// A lease was granted too late.
    Expired,
    /// The name of any other error code, such as `key-does-not-exist`.
    #[strum(default, transparent)]
    Other(String),
}

impl From<String> for ErrorName {
    fn from(text: String) -> Self {
        text.as_str().into()
    }
}

impl From<ErrorName> for String {
    fn from(value: ErrorName) -> Self {
        value.as_ref().to_owned()
    }
}

impl fmt::Display for ErrorName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_ref())
    }
}
