//! Operations as they are written in workload files.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::exchange::WrittenExchange;
use crate::options::LONGEST_MS;

/// What the head of a file says about all operations.
#[derive(Default, Deserialize, JsonSchema)]
pub(crate) struct Common {
    /// What the operations work on: a model of `splitbrain check --help`.
    #[schemars(example = &"kv")]
    pub(super) model: Option<String>,
    /// More fields of `init`.
    pub(super) init: Option<Value>,
    /// Messages that every node must answer after `init`.
    pub(super) setup: Option<Value>,
}

/// An operation of clients.
#[derive(Default, Deserialize, JsonSchema)]
pub(crate) struct WrittenOp {
    /// What it is for.
    #[serde(default)]
    pub(super) doc: String,
    /// The function of the model, if the operation has another name.
    pub(super) f: Option<String>,
    /// Another model than that of the file, or "none": then it is only asked.
    pub(super) model: Option<String>,
    #[serde(flatten)]
    pub(super) exchange: WrittenExchange,
    /// What is asked after `not_yet`, if it is another request.
    pub(super) poll: Option<Value>,
    /// Where its variables come from.
    #[serde(default)]
    pub(super) draw: BTreeMap<String, Value>,
    /// The names of the clients that invoke it. They play nodes: one program is tested alone.
    #[serde(default, rename = "as")]
    pub(super) played_by: Vec<String>,
    /// The operation after which a client invokes this one, knowing what that one learnt.
    pub(super) after: Option<String>,
    /// Its share of all operations, or of those that it follows.
    #[schemars(range(min = 0, max = 1))]
    pub(super) share: Option<f64>,
    /// Whether it is invoked in the end at every node and for every key; "drain": until nothing
    /// comes.
    #[serde(rename = "final")]
    pub(super) at_the_end: Option<Value>,
    /// The share of its requests that are sent twice, as after a lost answer.
    #[serde(default)]
    #[schemars(range(min = 0, max = 1))]
    pub(super) resend: f64,
    /// For the release of a lease: it happens without a message, this many milliseconds after the
    /// lease was asked for.
    #[schemars(range(min = 1, max = LONGEST_MS))]
    pub(super) expires_ms: Option<u64>,
    /// Without a model: whether it changes nothing, so that a timeout means that it failed.
    #[serde(default)]
    pub(super) read_only: bool,
    /// False if a run counts although it never succeeds.
    pub(super) required: Option<bool>,
    /// Values of its variables, for documents and starters.
    #[serde(default)]
    pub(super) example: BTreeMap<String, Value>,
}
