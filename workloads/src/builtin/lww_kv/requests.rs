//! Builds the requests of `lww-kv`.

use protocol::Request;
use serde_json::{Map, Value};

use crate::client::generator::GeneratedOp;

pub(super) fn write_op(key: &str, value: &str) -> GeneratedOp {
    GeneratedOp {
        f: "write".into(),
        key: Some(key.into()),
        value: value.into(),
        request: Request::new("write").with("key", key).with("value", value),
        reply_kind: "write_ok".into(),
        is_read_only: false,
    }
}

pub(super) fn read_op(key: &str) -> GeneratedOp {
    GeneratedOp {
        f: "kv_read".into(),
        key: Some(key.into()),
        value: Value::Null,
        request: Request::new("kv_read").with("key", key),
        reply_kind: "kv_read_ok".into(),
        is_read_only: true,
    }
}

pub(super) fn merge_op(entries: Map<String, Value>) -> GeneratedOp {
    GeneratedOp {
        f: "kv_merge".into(),
        key: None,
        value: entries.clone().into(),
        request: Request::new("kv_merge").with("entries", entries),
        reply_kind: "kv_merge_ok".into(),
        is_read_only: false,
    }
}
