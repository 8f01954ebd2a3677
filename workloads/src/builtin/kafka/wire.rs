//! Builds `kafka` requests, and converts responses to and from their form in the history.

use std::collections::BTreeMap;

use checker::history::Operation;
use checker::json_integer;
use protocol::{Expected, Reply, Request, Shape, number};
use serde_json::{Map, Value, json};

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
    multi_key_op([POLL, "poll_ok"], "offsets", json!(from))
}

pub(super) fn commit_op(up_to: &Offsets) -> GeneratedOp {
    multi_key_op([COMMIT, "commit_offsets_ok"], "offsets", json!(up_to))
}

pub(super) fn list_op<'a>(keys: impl Iterator<Item = &'a String>) -> GeneratedOp {
    let keys = keys.map(String::as_str).collect();
    multi_key_op([LIST, "list_committed_offsets_ok"], "keys", keys)
}

fn multi_key_op([f, reply_kind]: [&'static str; 2], field: &str, value: Value) -> GeneratedOp {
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
    let mut result = Map::new();
    match op.f.as_str() {
        SEND => {
            return Ok(json!([
                reply.get_integer("offset", number::to_u64)?,
                op.value
            ]));
        }
        POLL => {
            for (key, pairs) in reply.get_map("msgs")?.filter(|(_, pairs)| !pairs.is_null()) {
                let all = pairs.as_array();
                let all = all.filter(|all| all.iter().all(|item| parse_pair(item).is_some()));
                let expected = || Shape::MessagesPerKey.in_field("msgs");
                if !all.ok_or_else(expected)?.is_empty() {
                    result.insert(key.clone(), pairs.clone());
                }
            }
        }
        LIST => {
            for (key, offset) in reply
                .get_map("offsets")?
                .filter(|(_, value)| !value.is_null())
            {
                let offset =
                    json_integer(offset).ok_or_else(|| Shape::IntegerPerKey.in_field("offsets"))?;
                if let Ok(offset) = u64::try_from(offset) {
                    result.insert(key.clone(), offset.into());
                }
            }
        }
        _ => return Ok(op.value.clone()),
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
    let all = map.as_object().into_iter().flatten();
    all.filter_map(|(key, offset)| Some((key.as_str(), number::to_u64(offset)?)))
}

/// Iterates over the `(offset, message)` pairs for `key` in the result of a poll.
pub(super) fn polled_messages<'a>(
    result: &'a Value,
    key: &str,
) -> impl Iterator<Item = (u64, &'a Value)> + use<'a> {
    let all = result[key].as_array().into_iter().flatten();
    all.filter_map(parse_pair)
}

/// Iterates over the keys of either a `[key, ...]` array or a `{key: ...}` object.
pub(super) fn keys(value: &Value) -> impl Iterator<Item = &str> {
    let listed = value.as_array().into_iter().flatten();
    let mapped = value.as_object().into_iter().flat_map(Map::keys);
    let listed = listed.filter_map(Value::as_str);
    listed.chain(mapped.map(String::as_str))
}

/// Returns the key of a send as a string, or an empty string if it is missing.
pub(super) fn key_str(key: Option<&Value>) -> &str {
    key.and_then(Value::as_str).unwrap_or_default()
}

/// Returns the key, offset and message of an acknowledged send.
pub(super) fn parse_acked_send(op: &Operation) -> Option<(&str, u64, &Value)> {
    let (offset, message) = parse_pair(&op.completion.value).filter(|_| op.is_ok())?;
    Some((key_str(op.invocation.key.as_ref()), offset, message))
}
