//! The faults of a scenario, with the conditions that start and end them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::expected::ExpectedText;
use super::layout::Target;
use crate::fault::{Fault, FaultParameters, LinkFault};
use crate::options::MAX_RATE;

/// A fault with the conditions that start and end it.
#[derive(Debug, Clone, PartialEq)]
pub struct ScheduledFault {
    /// The fault to inject.
    pub effect: FaultRequest,
    /// The condition that starts the fault.
    pub start: FaultStart,
    /// The condition that heals the fault.
    pub end: FaultEnd,
    /// The period with which the fault repeats, in seconds.
    pub every_s: Option<f64>,
    /// The parameters that the seed does not choose.
    pub parameters: FaultParameters,
}

/// The fault that a scenario asks for. A plan resolves it to one or more
/// [`FaultAction`](crate::fault::FaultAction)s.
#[derive(Debug, Clone, PartialEq)]
pub enum FaultRequest {
    /// A fault that the nemesis could also draw. The seed decides whatever the target leaves open.
    Nemesis(Fault, Target),
    /// A fault on the links from some endpoints to others.
    Links {
        /// The endpoints that open the connections or send the messages.
        from: Vec<String>,
        /// The hosts that accept them.
        to: Vec<String>,
        /// The effect on each link.
        fault: LinkFault,
    },
}

/// The condition that starts a fault.
#[derive(Debug, Clone, PartialEq)]
pub enum FaultStart {
    /// The fault is active before any process starts.
    Boot,
    /// The fault starts this many seconds after all background processes are ready.
    Seconds(f64),
    /// The fault starts during the first sync after this many seconds.
    Sync(f64),
    /// The fault starts after a number of HTTP responses on a link.
    Responses(ResponseCount),
    /// The fault starts with this foreground process, and ends when that has exited.
    Task(String),
}

/// The condition that heals a fault.
#[derive(Debug, Clone, PartialEq)]
pub enum FaultEnd {
    /// The fault has no end of its own.
    Open,
    /// The fault lasts this many seconds.
    Seconds(f64),
    /// The fault ends after a number of further HTTP responses on a link.
    Responses(ResponseCount),
}

/// A number of HTTP responses on a link.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ResponseCount {
    /// The node or client that sends the requests.
    pub from: String,
    /// The node that responds.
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
        let pattern = self.request.as_deref()?;
        regex::Regex::new(pattern).ok().map(ExpectedText::Matches)
    }
}
