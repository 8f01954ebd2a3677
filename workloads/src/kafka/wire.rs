//! The requests of `kafka`, and its answers as they stand in histories.

use std::collections::BTreeMap;

use checker::integer;
use checker::run::Operation;
use protocol::{Reply, Request, number};
use serde_json::{Map, Value, json};

use crate::generator::Op;

pub(super) const SEND: &str = "send";
pub(super) const POLL: &str = "poll";
pub(super) const COMMIT: &str = "commit_offsets";
pub(super) const LIST: &str = "list_committed_offsets";

/// An offset for each of some keys.
pub(super) type Offsets = BTreeMap<String, u64>;

pub(super) fn send(key: &str, message: u64) -> Op {
    Op {
        f: SEND,
        key: Some(key.into()),
        value: message.into(),
        request: Request::new(SEND).with("key", key).with("msg", message),
        reply_kind: "send_ok",
        is_read_only: false,
    }
}

pub(super) fn poll(from: &Offsets) -> Op {
    unkeyed([POLL, "poll_ok"], "offsets", json!(from))
}

pub(super) fn commit(up_to: &Offsets) -> Op {
    unkeyed([COMMIT, "commit_offsets_ok"], "offsets", json!(up_to))
}

pub(super) fn list<'a>(keys: impl Iterator<Item = &'a String>) -> Op {
    let keys = keys.map(String::as_str).collect();
    unkeyed([LIST, "list_committed_offsets_ok"], "keys", keys)
}

fn unkeyed([f, reply_kind]: [&'static str; 2], field: &str, value: Value) -> Op {
    Op {
        f,
        key: None,
        request: Request::new(f).with(field, value.clone()),
        value,
        reply_kind,
        is_read_only: f != COMMIT,
    }
}

/// The result in a good answer. Keys without messages, and those without a committed offset (null,
/// or a negative one), are left out.
///
/// # Errors
/// What was expected instead, to be read after "expected ".
pub(super) fn result(op: &Op, reply: &Reply) -> Result<Value, String> {
    let mut result = Map::new();
    match op.f {
        SEND => return Ok(json!([reply.whole("offset", number::whole)?, op.value])),
        POLL => {
            for (key, pairs) in reply.map("msgs")?.filter(|(_, pairs)| !pairs.is_null()) {
                let all = pairs.as_array();
                let all = all.filter(|all| all.iter().all(|one| pair(one).is_some()));
                let expected = "in `msgs` a list of [offset, message] for each key, with offsets \
                                that are whole numbers from 0 on";
                if !all.ok_or(expected)?.is_empty() {
                    result.insert(key.clone(), pairs.clone());
                }
            }
        }
        LIST => {
            for (key, offset) in reply.map("offsets")?.filter(|(_, one)| !one.is_null()) {
                let offset = integer(offset).ok_or("in `offsets` a whole number for each key")?;
                if let Ok(offset) = u64::try_from(offset) {
                    result.insert(key.clone(), offset.into());
                }
            }
        }
        _ => return Ok(op.value.clone()),
    }
    Ok(result.into())
}

/// The offset and the message in `[offset, message]`.
pub(super) fn pair(pair: &Value) -> Option<(u64, &Value)> {
    match &pair.as_array()?[..] {
        [offset, message] => Some((number::whole(offset)?, message)),
        _ => None,
    }
}

/// The keys and offsets in `{key: offset}`.
pub(super) fn offsets(map: &Value) -> impl Iterator<Item = (&str, u64)> {
    let all = map.as_object().into_iter().flatten();
    all.filter_map(|(key, offset)| Some((key.as_str(), number::whole(offset)?)))
}

/// The offsets and messages of a key in the result of a poll.
pub(super) fn pairs<'a>(
    result: &'a Value,
    key: &str,
) -> impl Iterator<Item = (u64, &'a Value)> + use<'a> {
    let all = result[key].as_array().into_iter().flatten();
    all.filter_map(pair)
}

/// The keys in `[key, ...]` or in `{key: ...}`.
pub(super) fn keys(value: &Value) -> impl Iterator<Item = &str> {
    let listed = value.as_array().into_iter().flatten();
    let mapped = value.as_object().into_iter().flat_map(Map::keys);
    let listed = listed.filter_map(Value::as_str);
    listed.chain(mapped.map(String::as_str))
}

/// The key of a send.
pub(super) fn key(key: Option<&Value>) -> &str {
    key.and_then(Value::as_str).unwrap_or_default()
}

/// The key, the offset and the message of a send that was acknowledged.
pub(super) fn sent(op: &Operation) -> Option<(&str, u64, &Value)> {
    let (offset, message) = pair(&op.completion.value).filter(|_| op.is_ok())?;
    Some((key(op.invocation.key.as_ref()), offset, message))
}
