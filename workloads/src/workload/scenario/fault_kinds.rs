//! The faults of a scenario, with the conditions that start and end them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::ExpectedText;
pub use crate::event::FailureMode;
use crate::options::{MAX_RATE, MIN_POSITIVE};

/// A fault with its trigger and duration.
#[derive(Debug, Clone, PartialEq)]
pub struct ScheduledFault {
    /// The fault to inject.
    pub fault: ScenarioFault,
    /// The condition that starts the fault.
    pub trigger: FaultTrigger,
    /// The time until the fault heals, in seconds, or `None` if it never heals. Healing restarts a
    /// killed process.
    pub duration_s: Option<f64>,
    /// The responses, counted from its start, after which the fault heals.
    pub until: Option<ResponseCount>,
}

/// A fault on a link or a process.
#[derive(Debug, Clone, PartialEq, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum ScenarioFault {
    /// A fault on the link from one process to another.
    Link {
        /// The process that opens the connections.
        #[schemars(example = &"peer0")]
        from: String,
        /// The process that accepts the connections. It must be listed in the `needs` of `from`.
        #[schemars(example = &"peer1")]
        to: String,
        /// The kind of link fault.
        #[serde(flatten)]
        flaw: LinkFault,
    },
    /// A signal sent to a process.
    Signal {
        /// The target process.
        #[schemars(example = &"peer1")]
        process: String,
        /// The signal to send.
        #[serde(flatten)]
        signal: Signal,
    },
}

/// A process fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum Signal {
    /// Kills the process with SIGKILL.
    Kill,
    /// Suspends the process.
    Pause,
}

/// A link fault.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase")]
pub enum LinkFault {
    /// Blocks all traffic.
    Cut {
        /// How the failure appears to the client: reset, close or no response.
        #[serde(default)]
        how: FailureMode,
    },
    /// Adds latency.
    Delay {
        /// Added latency in each direction, in milliseconds.
        #[schemars(range(min = MIN_POSITIVE, max = MAX_RATE), example = 100)]
        latency_ms: f64,
    },
    /// Drops a fraction of the connections.
    Loss {
        /// Probability that a connection is dropped, from 0 to 1.
        #[schemars(range(min = MIN_POSITIVE, max = 1), example = 0.2)]
        probability: f64,
        /// How the failure appears to the client: reset, close or no response.
        #[serde(default)]
        how: FailureMode,
        /// Number of bytes to deliver in one direction before the connection is dropped. With 0, no
        /// data is delivered.
        #[serde(default)]
        after_bytes: u64,
        /// Maximum number of connections to drop. Unlimited by default.
        count: Option<u64>,
    },
    /// Limits bandwidth.
    Slow {
        /// Maximum bytes per second in each direction.
        #[schemars(range(min = MIN_POSITIVE, max = MAX_RATE), example = 1000)]
        bytes_per_s: f64,
    },
}

/// The condition that starts a fault.
#[derive(Debug, Clone, PartialEq)]
pub enum FaultTrigger {
    /// The fault is active before any process starts.
    AtStart,
    /// The fault starts this many seconds after all background processes are ready.
    AfterSeconds(f64),
    /// The fault starts after a number of HTTP responses on a link.
    AfterResponses(ResponseCount),
}

/// A number of HTTP responses on a link.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ResponseCount {
    /// The process that sends the requests.
    pub from: String,
    /// The process that responds.
    pub to: String,
    /// Number of responses.
    #[schemars(range(min = 1, max = MAX_RATE))]
    pub count: u64,
    /// If set, only 2xx responses to requests that match this regular expression count. It is
    /// matched against "METHOD PATH", a newline and the body.
    pub request: Option<String>,
}

impl ResponseCount {
    /// Compiles `request`. Returns `None` if it is absent or invalid.
    #[must_use]
    pub fn request_pattern(&self) -> Option<ExpectedText> {
        let pattern = regex::Regex::new(self.request.as_deref()?);
        pattern.ok().map(ExpectedText::Matches)
    }
}
