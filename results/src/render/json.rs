//! Machine-readable JSON output.

use serde::Serialize;

use crate::document::{MultiRunDocument, VerdictDocument};

/// Serializes a document as pretty-printed JSON with a trailing newline.
pub fn to_json(document: &impl Serialize) -> serde_json::Result<String> {
    let mut text = serde_json::to_string_pretty(document)?;
    text.push('\n');
    Ok(text)
}

/// Applies [`to_json`] to a run, so that other crates need not compile its serializer again.
pub fn run_to_json(run: &VerdictDocument) -> serde_json::Result<String> {
    to_json(run)
}

/// Like [`run_to_json`], but for several runs.
pub fn multi_run_to_json(runs: &MultiRunDocument) -> serde_json::Result<String> {
    to_json(runs)
}
