//! Serializes documents as JSON.
//!
//! A generic serializer is compiled once for each type, form of output and crate. These functions
//! erase the type, so that all forms share one copy. The lines of a journal are too many for that.

use erased_serde::Serialize;
use serde_json::{Result, Value};

/// Serializes a document on one line.
pub fn to_line(document: &dyn Serialize) -> Result<String> {
    serde_json::to_string(document)
}

/// Serializes a document with indentation and a trailing newline.
pub fn to_text(document: &dyn Serialize) -> Result<String> {
    Ok(serde_json::to_string_pretty(document)? + "\n")
}

/// Converts a document to a tree.
pub fn to_value(document: &dyn Serialize) -> Result<Value> {
    serde_json::to_value(document)
}
