//! The facts about a run that decide its verdict together with its checks.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The facts about a run that its events do not show. They are stored with the run, so that every
/// command draws the same conclusion.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Circumstances {
    /// The signal, limit or failure of the machine that spoiled the run, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stop_reason: Option<StopReason>,
    /// Whether the signal that interrupted the run may have reached its programs too. Only the
    /// tracer can rule that out.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub may_share_signal: bool,
    /// Whether the run ended before its plan did, for example at its first violation.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub cut_short: bool,
    /// The features that the simulation or the sandbox denied to the programs.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub refusals: Vec<String>,
    /// The limits of the simulation that may have hidden a failure.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub blind_spots: Vec<String>,
    /// An error in the harness itself, if one occurred.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

/// The reason why a run stopped early, or does not count.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", content = "message", rename_all = "kebab-case")]
pub enum StopReason {
    /// An external request, such as Ctrl-C.
    Interrupt(String),
    /// The program reached a limit on its own use of a resource.
    Limit(String),
    /// The wall-clock limit was reached, which may be due to other load on the machine.
    WallLimit(String),
    /// The harness or the host failed, so the run does not show whether the program is correct.
    HostFailure(String),
    /// A process failed in a way that either the host or the program itself can cause.
    HostOrProgram(String),
}

impl StopReason {
    /// Returns true for an external request, which also cancels all subsequent runs.
    #[must_use]
    pub fn is_interrupt(&self) -> bool {
        matches!(self, Self::Interrupt(_))
    }

    /// Returns true if the machine may be the cause, but the program could bring it about too.
    #[must_use]
    pub fn suspects_machine(&self) -> bool {
        matches!(self, Self::WallLimit(_) | Self::HostOrProgram(_))
    }
}

impl fmt::Display for StopReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Interrupt(text)
            | Self::Limit(text)
            | Self::WallLimit(text)
            | Self::HostFailure(text)
            | Self::HostOrProgram(text) => text,
        })
    }
}
