//! An error that ended a thread, but not its process.

use std::fmt;

use checker::formatting::format_truncated_list;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

const MAX_NAMED_NODES: usize = 5;

/// An uncaught exception or a panic that a process survived. It is read from stderr, so it can
/// explain a verdict, but never changes one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UncaughtError {
    /// The name and the message of the error.
    pub error: String,
    /// The file and the line, such as `node.py:31`, if the trace names them.
    pub location: Option<String>,
    /// The nodes in which it occurred. Empty for a transcript.
    pub nodes: Vec<String>,
    /// The stack trace, as the runtime printed it.
    pub trace: Vec<String>,
}

impl UncaughtError {
    /// Returns the location, or else the error. Unlike a message, it is the same in every run.
    #[must_use]
    pub fn identity(&self) -> &str {
        self.location.as_ref().unwrap_or(&self.error)
    }
}

impl fmt::Display for UncaughtError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Uncaught error")?;
        if let Some(location) = &self.location {
            write!(f, " at {location}")?;
        }
        if !self.nodes.is_empty() {
            let nodes = format_truncated_list(self.nodes.iter().cloned(), MAX_NAMED_NODES);
            write!(f, " on {nodes}")?;
        }
        write!(f, ": {}.", self.error)
    }
}
