//! Readers for the history formats: JSON Lines, Jepsen's EDN, and ASCII diagrams.

pub(super) mod diagram;
mod edn_event;
pub(super) mod edn_reader;
mod error;
mod fast_json;
mod json_event;
pub(super) mod json_lines;
#[cfg(test)]
mod properties;
pub(super) mod reader;
mod surrogates;
pub(super) mod tuples;
