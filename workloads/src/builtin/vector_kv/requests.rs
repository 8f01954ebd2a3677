//! Builds `vector-kv` requests, and parses their responses.

use checker::models::VectorClock;
use protocol::{Expected, Reply, Request, Shape, number};
use serde_json::{Value, json};

use super::wire::Sibling;
use crate::client::generator::GeneratedOp;

/// Parts of the statuses that reject a put. The specification does not name one.
const REJECTIONS: [&str; 7] = [
    "stale",
    "reject",
    "ignore",
    "discard",
    "outdated",
    "obsolete",
    "dominated",
];

/// Parses the response to a put. Returns its value for the history, and whether the put was stored.
pub(super) fn parse_put_response(reply: &Reply) -> Result<(Value, bool), Expected> {
    let status = reply
        .get("status")
        .and_then(Value::as_str)
        .unwrap_or_default();
    match status {
        "written" => Ok((json!({"status": "written"}), true)),
        "conflict" => {
            let siblings = reply.get_integer("siblings", number::to_u64)?;
            Ok((json!({"status": "conflict", "siblings": siblings}), true))
        }
        _ if REJECTIONS.iter().any(|word| status.contains(word)) => {
            Ok((json!({"status": status}), false))
        }
        _ => Err(expected_status(&[
            "written", "conflict", "rejected", "stale",
        ])),
    }
}

pub(super) fn expected_status(values: &[&str]) -> Expected {
    Shape::OneOf(values.iter().map(|&value| value.to_owned()).collect()).in_field("status")
}

pub(super) fn parse_get_response(reply: &Reply) -> Result<Vec<Sibling>, Expected> {
    let mut siblings = Vec::new();
    for item in reply.get_list("values")? {
        let sibling =
            Sibling::from_value(item).ok_or_else(|| Shape::Siblings.in_field("values"))?;
        siblings.push(sibling);
    }
    Ok(siblings)
}

pub(super) fn write_op(
    f: &'static str,
    reply_kind: &'static str,
    key: &str,
    value: &str,
    clock: &VectorClock,
) -> GeneratedOp {
    let sibling = Sibling {
        value: value.into(),
        clock: clock.clone(),
    };

    let request = Request::new(f).with("key", key).with("value", value);
    GeneratedOp {
        f: f.into(),
        key: Some(key.into()),
        value: sibling.to_value(),
        request: request.with("clock", clock.0.clone()),
        reply_kind: reply_kind.into(),
        is_read_only: false,
    }
}

pub(super) fn get_op(key: &str) -> GeneratedOp {
    GeneratedOp {
        f: "kv_get".into(),
        key: Some(key.into()),
        value: Value::Null,
        request: Request::new("kv_get").with("key", key),
        reply_kind: "kv_get_ok".into(),
        is_read_only: true,
    }
}
