//! A cheap view of a line of `history.jsonl`.

use checker::EventKind;
use serde::Deserialize;

/// The fields of a history line that are needed to decide whether to parse all of it.
#[derive(Deserialize)]
pub(super) struct LineHeader {
    pub(super) time: u64,
    #[serde(default)]
    pub(super) node: String,
    pub(super) index: u64,
    pub(super) process: u64,
    #[serde(rename = "type")]
    pub(super) kind: EventKind,
}
