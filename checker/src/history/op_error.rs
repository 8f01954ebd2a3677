//! The errors of client operations.

use serde::{Deserialize, Serialize};

use super::ErrorName;

/// The reason why an operation did not complete with `ok`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OpError {
    /// The protocol error code or the HTTP status, if the node responded with one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<i64>,
    /// A short name, such as `timeout`, `key-does-not-exist`, `malformed-reply` or `node-down`.
    pub name: ErrorName,
    /// The output of the node, such as its error message. Never a text of the harness.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub text: String,
    /// The observation of the harness, unless the node reported the error itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<ErrorCause>,
}

/// The observation from which the harness concluded that an operation did not succeed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "the variants describe their fields")]
pub enum ErrorCause {
    /// No response arrived in time.
    Timeout { timeout_ms: u64 },
    /// No response arrived in time, and `node` wrote the error's text without a newline.
    MissingNewline { node: String, timeout_ms: u64 },
    /// The nemesis has killed the node, so no request was sent.
    NodeDown,
    /// The node is restarting, so no request was sent.
    NodeStarting,
    /// The node has exited, so no request was sent.
    NodeExited,
    /// The node has not responded to `init`, so no request was sent.
    NodeNotInitialized,
    /// The adapter keeps responding to `init` with the error in `text`.
    InitRefused,
    /// The nemesis killed the node while the request was pending.
    KilledWhilePending,
    /// The node exited while the request was pending.
    ExitedWhilePending,
    /// The run ended while the request was pending.
    RunEnded(EndReason),
    /// The response granted a lease that had already expired.
    LeaseExpired,
    /// The connection was not established.
    ConnectionRefused,
    /// The connection ended before the response was complete.
    ConnectionClosed,
    /// Every node that was tried in time referred the client to another, or was down.
    NoLeader,
    /// The response was not HTTP.
    NotHttp,
    /// An HTTP response did not show success. The error's text is the start of its body.
    /// `unmatched` has the path and the expected value of each field that a 2xx response lacked.
    HttpResponse { unmatched: Vec<(String, String)> },
}

/// The reason why a run ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[serde(rename_all = "kebab-case")]
pub enum EndReason {
    /// All phases are complete.
    #[strum(serialize = "the run ended")]
    Complete,
    /// A signal, a limit or a failure of the host stopped the run. The verdict has the details.
    #[strum(serialize = "the run was stopped")]
    Stopped,
    /// No further event can occur.
    #[strum(serialize = "all nodes are idle and no events are pending")]
    Idle,
    /// A check failed, and the run stops at its first violation.
    #[strum(serialize = "the run was stopped at its first violation")]
    Violation,
    /// The nodes caused a message storm.
    #[strum(serialize = "a message storm stopped the run")]
    MessageStorm,
    /// A node is in an endless loop.
    #[strum(serialize = "an endless loop ended the run")]
    EndlessLoop,
    /// The cluster did not form, or an adapter failed.
    #[strum(serialize = "the scenario or its adapter failed")]
    SetupFailed,
    /// The services reached their memory limit.
    #[strum(serialize = "the services reached their memory limit")]
    ServiceOutOfMemory,
}

impl OpError {
    /// Creates an error without a cause, such as one that the node reported.
    #[must_use]
    pub fn new(code: Option<i64>, name: impl Into<ErrorName>, text: &str) -> Self {
        Self {
            code,
            name: name.into(),
            text: text.to_owned(),
            cause: None,
        }
    }

    /// Returns whether `code` is the status of an HTTP response. The message then includes it.
    #[must_use]
    pub fn is_http_status(&self) -> bool {
        self.name == ErrorName::Status
    }

    /// Returns whether the error code is 0 (`timeout`) or 11 (`temporarily-unavailable`), or an
    /// HTTP status of 500 or more.
    #[must_use]
    pub fn is_temporary(&self) -> bool {
        let is_server_error = self.is_http_status() && matches!(self.code, Some(500..));
        matches!(self.code, Some(0 | 11)) || is_server_error
    }

    /// Returns whether the request never reached a node that would serve it.
    #[must_use]
    pub fn was_not_sent(&self) -> bool {
        let is_unreachable = matches!(
            self.name,
            ErrorName::NodeDown | ErrorName::ConnectionRefused
        );
        is_unreachable || self.cause == Some(ErrorCause::NoLeader)
    }

    /// Describes the cause, or returns the node's own message, which may be empty.
    #[must_use]
    pub fn message(&self) -> String {
        let Some(cause) = &self.cause else {
            return self.text.clone();
        };
        match cause {
            ErrorCause::Timeout { timeout_ms } => format!("no response within {timeout_ms} ms"),
            ErrorCause::MissingNewline { node, timeout_ms } => format!(
                "{node} wrote a message without a newline: `{}`, so the request timed out after \
                 {timeout_ms} ms",
                self.text
            ),
            ErrorCause::NodeDown => "the node is down".into(),
            ErrorCause::NodeStarting => "the node is starting".into(),
            ErrorCause::NodeExited => "the node has exited".into(),
            ErrorCause::NodeNotInitialized => "the node has not responded to init".into(),
            ErrorCause::InitRefused => format!("init failed: {}", self.text),
            ErrorCause::KilledWhilePending => "the node was killed before it responded".into(),
            ErrorCause::ExitedWhilePending => "the node exited before it responded".into(),
            ErrorCause::RunEnded(reason) => reason.to_string(),
            ErrorCause::LeaseExpired => "the lease expired before the response arrived".into(),
            ErrorCause::ConnectionRefused => "connection refused".into(),
            ErrorCause::ConnectionClosed => "connection closed before the response".into(),
            ErrorCause::NoLeader => "no node served the request as the leader".into(),
            ErrorCause::NotHttp => "the response was not HTTP".into(),
            ErrorCause::HttpResponse { unmatched } => self.describe_http_response(unmatched),
        }
    }

    fn describe_http_response(&self, unmatched: &[(String, String)]) -> String {
        let mut parts = Vec::new();
        if let Some(status) = self.code {
            parts.push(format!("status {status}"));
        }

        let body_words: Vec<&str> = self.text.split_whitespace().collect();
        if !body_words.is_empty() {
            parts.push(format!("`{}`", body_words.join(" ")));
        }

        for (path, expected) in unmatched {
            parts.push(format!("without {expected} in `{path}`"));
        }
        parts.join(" ")
    }
}

impl From<ErrorCause> for OpError {
    fn from(cause: ErrorCause) -> Self {
        let name = match cause {
            ErrorCause::Timeout { .. } | ErrorCause::MissingNewline { .. } => ErrorName::Timeout,
            ErrorCause::NodeDown
            | ErrorCause::NodeStarting
            | ErrorCause::NodeExited
            | ErrorCause::InitRefused
            | ErrorCause::NodeNotInitialized => ErrorName::NodeDown,
            ErrorCause::KilledWhilePending | ErrorCause::ExitedWhilePending => ErrorName::NodeLost,
            ErrorCause::RunEnded(_) => ErrorName::Interrupted,
            ErrorCause::LeaseExpired => ErrorName::Expired,
            ErrorCause::ConnectionRefused => ErrorName::ConnectionRefused,
            ErrorCause::ConnectionClosed => ErrorName::ConnectionReset,
            ErrorCause::NoLeader => ErrorName::TemporarilyUnavailable,
            ErrorCause::NotHttp => ErrorName::MalformedAnswer,
            ErrorCause::HttpResponse { .. } => ErrorName::Status,
        };
        Self {
            cause: Some(cause),
            ..Self::new(None, name, "")
        }
    }
}
