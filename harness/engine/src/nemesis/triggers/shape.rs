//! The shape of a message: the part of its body that shows which step of a protocol it is.
//!
//! A `type` alone is too coarse. One type may carry heartbeats and entries, or wrap all messages of
//! a library. The shape therefore covers field names, Booleans, the distinct shapes in each list,
//! and the values of fields that name a type, at any depth. It ignores all other values.

use std::collections::BTreeSet;

use protocol::RawValue;
use serde_json::{Map, Value};

/// The depth below which a body is ignored. Deeper levels are usually the commands of clients.
const MAX_DEPTH: usize = 3;

/// The names of the fields whose values are part of the shape.
const TAG_FIELDS: [&str; 3] = ["type", "kind", "method"];

const FNV_OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
const FNV_PRIME: u64 = 0x100_0000_01b3;

// The hashes of the values that have no parts.
const NULL: u64 = 0;
const FALSE: u64 = 1;
const TRUE: u64 = 2;
const IGNORED: u64 = 3;
const EMPTY_ARRAY: u64 = 4;
const EMPTY_OBJECT: u64 = 5;

/// Returns a hash of the shape of `body`, which is the same on every platform and version.
pub(super) fn shape_of(body: &RawValue) -> u64 {
    let value = serde_json::from_str(body.get()).unwrap_or_default();
    hash_value(&value, 0)
}

/// Combines a hash with bytes, using FNV-1a and a final shift that mixes the high bits in.
pub(super) fn mix(hash: u64, bytes: &[u8]) -> u64 {
    let mut hash = hash ^ FNV_OFFSET_BASIS;
    for &byte in bytes {
        hash = (hash ^ u64::from(byte)).wrapping_mul(FNV_PRIME);
    }
    hash ^ (hash >> 32)
}

fn hash_value(value: &Value, depth: usize) -> u64 {
    match value {
        Value::Null => NULL,
        Value::Bool(false) => FALSE,
        Value::Bool(true) => TRUE,
        Value::Array(items) if depth <= MAX_DEPTH => hash_array(items, depth),
        Value::Object(fields) if depth <= MAX_DEPTH => hash_object(fields, depth),
        _ => IGNORED,
    }
}

/// Hashes the distinct shapes of the items, regardless of their order.
fn hash_array(items: &[Value], depth: usize) -> u64 {
    let mut shapes = BTreeSet::new();
    for item in items {
        shapes.insert(hash_value(item, depth + 1));
    }

    let mut hash = EMPTY_ARRAY;
    for shape in shapes {
        hash = mix(hash, &shape.to_le_bytes());
    }
    hash
}

/// Hashes the names and the shapes of the fields, regardless of their order.
fn hash_object(fields: &Map<String, Value>, depth: usize) -> u64 {
    let mut hash = EMPTY_OBJECT;
    for (key, value) in fields {
        // Keys such as node IDs and numbers are data.
        if key.ends_with(|last: char| last.is_ascii_digit()) {
            continue;
        }

        let is_tag = TAG_FIELDS.iter().any(|tag| key.eq_ignore_ascii_case(tag));
        let field_hash = if is_tag && depth < MAX_DEPTH {
            mix(mix(0, key.as_bytes()), value.to_string().as_bytes())
        } else {
            mix(hash_value(value, depth + 1), key.as_bytes())
        };
        hash = hash.wrapping_add(field_hash);
    }
    hash
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shape(text: &str) -> u64 {
        shape_of(&RawValue::from_string(text.to_owned()).expect("JSON"))
    }

    #[test]
    fn steps_of_a_protocol_differ() {
        let bodies = [
            r#"{"type":"append","entries":[]}"#,
            r#"{"type":"append","entries":[{"term":1}]}"#,
            r#"{"type":"append","entries":[{"term":1,"voters":["n0"]}]}"#,
            r#"{"type":"vote","ok":true}"#,
            r#"{"type":"vote","ok":false}"#,
            r#"{"type":"raft","message":{"Type":3}}"#,
            r#"{"type":"raft","message":{"Type":5}}"#,
        ];
        let mut shapes = BTreeSet::new();
        for body in bodies {
            shapes.insert(shape(body));
        }
        assert_eq!(shapes.len(), bodies.len());
    }

    #[test]
    fn data_does_not_matter() {
        assert_eq!(
            shape(r#"{"type":"a","term":1,"id":"n0","log":[{"x":1}],"seen":{"n0":1}}"#),
            shape(r#"{"log":[{"x":2},{"x":3}],"id":"n1","term":9,"type":"a","seen":{"n1":2}}"#)
        );
    }
}
