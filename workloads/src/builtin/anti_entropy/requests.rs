//! Builds the requests of `anti-entropy`.

use std::collections::BTreeSet;

use protocol::Request;
use serde_json::{Value, json};

use crate::client::generator::GeneratedOp;

pub(super) fn broadcast_op(number: i64) -> GeneratedOp {
    GeneratedOp {
        f: "broadcast".into(),
        key: None,
        value: number.into(),
        request: Request::new("broadcast").with("message", number),
        reply_kind: "broadcast_ok".into(),
        is_read_only: false,
    }
}

pub(super) fn digest_op() -> GeneratedOp {
    GeneratedOp {
        f: "digest".into(),
        key: None,
        value: Value::Null,
        request: Request::new("digest"),
        reply_kind: "digest_ok".into(),
        is_read_only: true,
    }
}

pub(super) fn sync_op(
    remote_digest: &Value,
    remote_messages: Option<&BTreeSet<i64>>,
) -> GeneratedOp {
    let list = json!(remote_messages);
    let request = Request::new("digest_sync").with("remote_digest", remote_digest.clone());
    GeneratedOp {
        f: "digest_sync".into(),
        key: None,
        value: json!({"remote_digest": remote_digest, "remote_messages": list}),
        request: request.with("remote_messages", list),
        reply_kind: "digest_sync_ok".into(),
        // The node may merge the list into its set, so only a missing or empty list is read-only.
        is_read_only: remote_messages.is_none_or(BTreeSet::is_empty),
    }
}
