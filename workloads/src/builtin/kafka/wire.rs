//! Builds `kafka` requests, and converts responses to and from their form in the history.

use std::collections::BTreeMap;

use checker::history::Operation;
use checker::json_integer;
use protocol::{Expected, Reply, Request, Shape, number};
use serde_json::{Map, Value, json};

use crate::builtin::op_fields::array_items;
use crate::client::generator::GeneratedOp;

pub(super) const SEND: &str = "send";
pub(super) const POLL: &str = "poll";
pub(super) const COMMIT: &str = "commit_offsets";
pub(super) const LIST: &str = "list_committed_offsets";

/// A map from keys to offsets.
pub(super) type Offsets = BTreeMap<String, u64>;

pub(super) fn send_op(key: &str, message: u64) -> GeneratedOp {
    GeneratedOp {
        f: SEND.into(),
        key: Some(key.into()),
        value: message.into(),
        request: Request::new(SEND).with("key", key).with("msg", message),
        reply_kind: "send_ok".into(),
        is_read_only: false,
    }
}

pub(super) fn poll_op(from: &Offsets) -> GeneratedOp {
    multi_key_op(POLL, "poll_ok", "offsets", json!(from))
}

pub(super) fn commit_op(up_to: &Offsets) -> GeneratedOp {
    multi_key_op(COMMIT, "commit_offsets_ok", "offsets", json!(up_to))
}

pub(super) fn list_op<'a>(keys: impl Iterator<Item = &'a String>) -> GeneratedOp {
    let keys = keys.map(String::as_str).collect();
    multi_key_op(LIST, "list_committed_offsets_ok", "keys", keys)
}

fn multi_key_op(f: &str, reply_kind: &str, field: &str, value: Value) -> GeneratedOp {
    GeneratedOp {
        f: f.into(),
        key: None,
        request: Request::new(f).with(field, value.clone()),
        value,
        reply_kind: reply_kind.into(),
        is_read_only: f != COMMIT,
    }
}

/// Extracts the history value from a successful response. Keys without messages are omitted, as are
/// keys whose committed offset is null or negative.
///
/// # Errors
///
/// If the response is malformed, returns the requirement that it does not meet.
pub(super) fn parse_result(op: &GeneratedOp, reply: &Reply) -> Result<Value, Expected> {
    match op.f.as_str() {
        SEND => {
            let offset = reply.get_integer("offset", number::to_u64)?;
            Ok(json!([offset, op.value]))
        }
        POLL => parse_poll_result(reply),
        LIST => parse_list_result(reply),
        _ => Ok(op.value.clone()),
    }
}

fn parse_poll_result(reply: &Reply) -> Result<Value, Expected> {
    let mut result = Map::new();
    for (key, messages) in reply.get_map("msgs")? {
        match messages {
            Value::Null => {}
            Value::Array(pairs) if pairs.is_empty() => {}
            Value::Array(pairs) if pairs.iter().all(|pair| parse_pair(pair).is_some()) => {
                result.insert(key.clone(), messages.clone());
            }
            _ => return Err(Shape::MessagesPerKey.in_field("msgs")),
        }
    }
    Ok(result.into())
}

fn parse_list_result(reply: &Reply) -> Result<Value, Expected> {
    let mut result = Map::new();
    for (key, value) in reply.get_map("offsets")? {
        if value.is_null() {
            continue;
        }
        let Some(integer) = json_integer(value) else {
            return Err(Shape::IntegerPerKey.in_field("offsets"));
        };
        if let Ok(offset) = u64::try_from(integer) {
            result.insert(key.clone(), offset.into());
        }
    }
    Ok(result.into())
}

/// Parses an `[offset, message]` pair.
pub(super) fn parse_pair(pair: &Value) -> Option<(u64, &Value)> {
    match &pair.as_array()?[..] {
        [offset, message] => Some((number::to_u64(offset)?, message)),
        _ => None,
    }
}

/// Iterates over the entries of a `{key: offset}` object.
pub(super) fn parse_offsets(map: &Value) -> impl Iterator<Item = (&str, u64)> {
    let entries = map.as_object().into_iter().flatten();
    entries.filter_map(|(key, value)| {
        let offset = number::to_u64(value)?;
        Some((key.as_str(), offset))
    })
}

/// Iterates over the `(offset, message)` pairs for `key` in the result of a poll.
pub(super) fn polled_messages<'a>(
    result: &'a Value,
    key: &str,
) -> impl Iterator<Item = (u64, &'a Value)> + use<'a> {
    array_items(&result[key]).iter().filter_map(parse_pair)
}

/// Returns the greatest offset for `key` in the result of a poll.
pub(super) fn max_polled_offset(result: &Value, key: &str) -> Option<u64> {
    polled_messages(result, key).map(|(offset, _)| offset).max()
}

/// Iterates over the keys of either a `[key, ...]` array or a `{key: ...}` object.
pub(super) fn keys(value: &Value) -> impl Iterator<Item = &str> {
    let array_keys = array_items(value).iter().filter_map(Value::as_str);
    let object_keys = value.as_object().into_iter().flat_map(Map::keys);
    array_keys.chain(object_keys.map(String::as_str))
}

/// Returns the offset of a send, if it was acknowledged.
pub(super) fn acked_offset(op: &Operation) -> Option<u64> {
    if !op.is_ok() {
        return None;
    }
    let (offset, _) = parse_pair(&op.completion.value)?;
    Some(offset)
}
