//! Machine-readable JSON output.

use serde::Serialize;

/// Serializes a document as pretty-printed JSON with a trailing newline.
pub fn to_json(document: &impl Serialize) -> serde_json::Result<String> {
    let mut text = serde_json::to_string_pretty(document)?;
    text.push('\n');
    Ok(text)
}
