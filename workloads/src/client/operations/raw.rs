//! The deserialized form of the operations in a workload file.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::exchange::RawExchange;
use crate::options::MAX_DURATION_MS;
use crate::options::duration::Millis;

/// Settings that apply to all operations.
#[derive(Default, Deserialize, JsonSchema)]
pub(crate) struct RawOpSettings {
    /// The data model that the operations act on: a name from `splitbrain list models`, or the path
    /// of a program that implements a custom model.
    #[schemars(example = &"kv")]
    pub(super) model: Option<String>,
    /// Additional fields for the `init` message.
    pub(super) init: Option<Value>,
    /// Requests that every node must respond to after `init`.
    pub(super) setup: Option<Value>,
}

/// A client operation.
#[derive(Default, Deserialize, JsonSchema)]
pub(crate) struct RawOp {
    /// A description of the operation.
    #[serde(default)]
    pub(super) doc: String,
    /// The model function, if it differs from the operation's name.
    pub(super) f: Option<String>,
    /// Overrides the workload's model. With "none", the request is sent but no model checks it.
    pub(super) model: Option<String>,
    #[serde(flatten)]
    pub(super) exchange: RawExchange,
    /// The request to send after a `not_yet` response, if it differs from the original request.
    pub(super) poll: Option<Value>,
    /// The value source for each variable.
    #[serde(default)]
    pub(super) draw: BTreeMap<String, Value>,
    /// The names of the clients that invoke the operation. They act as peer nodes, so that a single
    /// node can be tested in isolation.
    #[serde(default, rename = "as")]
    pub(super) played_by: Vec<String>,
    /// The operation that a client completes before this one. Its variables remain available.
    pub(super) after: Option<String>,
    /// The operation's share of all operations or, with `after`, of the operations that it follows.
    #[schemars(range(min = 0, max = 1))]
    pub(super) share: Option<f64>,
    /// Whether to invoke the operation on every node and for every key at the end of the run.
    /// "drain" repeats it until it returns nothing.
    #[serde(rename = "final")]
    pub(super) at_the_end: Option<Value>,
    /// The fraction of requests that are sent twice, to simulate a retry after a lost response.
    #[serde(default)]
    #[schemars(range(min = 0, max = 1))]
    pub(super) resend: f64,
    /// For the release of a lease: the time in milliseconds from the request until the lease
    /// expires. No message is sent.
    #[serde(default, rename = "expires", with = "Millis::<Option<u64>>")]
    #[schemars(range(min = 1, max = MAX_DURATION_MS))]
    pub(super) expires_ms: Option<u64>,
    /// For an operation without a model: whether it is read-only, so a timeout counts as a failure.
    #[serde(default)]
    pub(super) read_only: bool,
    /// Set to false to let a run pass even if this operation never succeeds.
    pub(super) required: Option<bool>,
    /// Example values for the variables, used in documentation and starter code.
    #[serde(default)]
    pub(super) example: BTreeMap<String, Value>,
}
