//! The shape of a message: the part of its body that shows which step of a protocol it is.
//!
//! A `type` alone is too coarse. One type may carry heartbeats and entries, or wrap all messages of
//! a library. The shape therefore covers field names, Booleans, the distinct shapes in each list,
//! and the values of fields that name a type, at any depth. It ignores all other values.

use std::collections::BTreeSet;

use protocol::RawValue;
use serde_json::Value;

/// The depth below which a body is ignored. Deeper levels are usually the commands of clients.
const MAX_DEPTH: usize = 3;

/// Returns a hash of the shape of `body`, which is the same on every platform and version.
pub(super) fn shape_of(body: &RawValue) -> u64 {
    hash(&serde_json::from_str(body.get()).unwrap_or_default(), 0)
}

/// Combines a hash with bytes, using FNV-1a and a final shift that mixes the high bits in.
pub(super) fn mix(hash: u64, bytes: &[u8]) -> u64 {
    let step = |hash: u64, byte: &u8| (hash ^ u64::from(*byte)).wrapping_mul(0x100_0000_01b3);
    let hash = bytes.iter().fold(hash ^ 0xcbf2_9ce4_8422_2325, step);
    hash ^ (hash >> 32)
}

fn hash(value: &Value, depth: usize) -> u64 {
    let combine = |all: u64, one: u64| mix(all, &one.to_le_bytes());
    match value {
        Value::Null => 0,
        Value::Bool(flag) => 1 + u64::from(*flag),
        Value::Array(items) if depth <= MAX_DEPTH => {
            let shapes: BTreeSet<u64> = items.iter().map(|item| hash(item, depth + 1)).collect();
            shapes.into_iter().fold(4, combine)
        }
        Value::Object(fields) if depth <= MAX_DEPTH => {
            // Keys such as node IDs and numbers are data.
            let named = fields
                .iter()
                .filter(|(key, _)| !key.ends_with(|c: char| c.is_ascii_digit()));
            let field = |(key, value): (&String, &Value)| {
                let is_tag = ["type", "kind", "method"]
                    .iter()
                    .any(|it| key.eq_ignore_ascii_case(it));
                match is_tag && depth < MAX_DEPTH {
                    true => mix(mix(0, key.as_bytes()), value.to_string().as_bytes()),
                    false => mix(hash(value, depth + 1), key.as_bytes()),
                }
            };
            named.map(field).fold(5, u64::wrapping_add)
        }
        _ => 3,
    }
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
        assert_eq!(BTreeSet::from(bodies.map(shape)).len(), bodies.len());
    }

    #[test]
    fn data_does_not_matter() {
        assert_eq!(
            shape(r#"{"type":"a","term":1,"id":"n0","log":[{"x":1}],"seen":{"n0":1}}"#),
            shape(r#"{"log":[{"x":2},{"x":3}],"id":"n1","term":9,"type":"a","seen":{"n1":2}}"#)
        );
    }
}
