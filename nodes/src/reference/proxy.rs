//! Nodes that forward every request to a built-in service.

use std::collections::BTreeMap;

use protocol::error_code::KEY_DOES_NOT_EXIST;
use protocol::{RawValue, Service};
use serde_json::{Map, Value, json};

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::context::Context;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};

/// A node that forwards each request to a service once and relays the reply, so it is as consistent
/// as the service.
pub(super) struct Proxy {
    bugs: InjectedBug,
    service: Service,
    /// The forwarded requests, by call ID.
    pending: BTreeMap<u64, PendingRequest>,
    /// The fields of the first `read_ok` or `ts_ok` response for each key, by the key's JSON
    /// encoding.
    first_responses: BTreeMap<String, Map<String, Value>>,
    requests: u64,
}

/// A client request that waits for the reply of the service.
struct PendingRequest {
    client: String,
    msg_id: Box<RawValue>,
    /// The JSON encoding of the request's key, or an empty string if it has none.
    key: String,
}

impl Proxy {
    pub(super) fn new(bugs: InjectedBug, service: Service) -> Self {
        Self {
            bugs,
            service: if bugs.has(Bug::AsksLwwKv) {
                Service::LwwKv
            } else {
                service
            },
            pending: BTreeMap::new(),
            first_responses: BTreeMap::new(),
            requests: 0,
        }
    }

    /// Returns the response that an injected bug gives without contacting the service, if any.
    fn local_response(&self, ctx: &Context, kind: &str, key: &str) -> Option<Value> {
        let cached = self.first_responses.get(key).cloned().map(Value::from);
        match (self.bugs.0?, kind) {
            (Bug::CachedReads, "read") => cached,
            (Bug::CachedReads, "ts") if self.requests.is_multiple_of(2) => cached,
            (Bug::NoGossip, "ts") => Some(json!({ "ts": self.requests })),
            (Bug::TrustsClock, "ts") => Some(json!({ "ts": ctx.wall_ns() })),
            (Bug::DropsWrites, "write") => Some(json!({})),
            _ => None,
        }
    }
}

/// Returns the body fields of a message, except `type`, `msg_id` and `in_reply_to`.
fn payload_fields(message: &Message<'_>) -> Map<String, Value> {
    let mut fields: Map<String, Value> = message.parse_body().unwrap_or_default();
    fields.retain(|name, _| !["type", "msg_id", "in_reply_to"].contains(&name.as_str()));
    fields
}

impl Node for Proxy {
    fn recover(&mut self, record: &str) {
        if let Ok((key, fields)) = serde_json::from_str(record) {
            self.first_responses.insert(key, fields);
        }
    }

    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        self.requests += 1;
        let mut request = payload_fields(message);
        let key = request.get("key").map(Value::to_string).unwrap_or_default();

        if self.bugs.has(Bug::NoGossip) {
            request.insert("key".to_owned(), json!([ctx.node_id(), key]));
        }
        if self.bugs.has(Bug::RefusesCas) && message.kind == "cas" {
            request.insert("from".to_owned(), Value::Null);
        }

        if let Some(body) = self.local_response(ctx, &message.kind, &key) {
            ctx.reply(message, &format!("{}_ok", message.kind), body);
        } else if let Some(msg_id) = message.msg_id {
            let call = ctx.call_service(self.service, &message.kind, request);
            let pending = PendingRequest {
                client: message.src.to_string(),
                msg_id: msg_id.to_owned(),
                key,
            };
            self.pending.insert(call, pending);
        }
        Ok(())
    }

    fn on_reply(&mut self, ctx: &mut Context, call: u64, reply: &Message) {
        let Some(request) = self.pending.remove(&call) else {
            return;
        };
        let fields = payload_fields(reply);
        let first_response = self.first_responses.get(&request.key);

        // The lww-kv service has two replicas, and one may lack a key that the other has already
        // returned. Reply with the earlier value instead of "key does not exist".
        let is_key_missing = fields
            .get("code")
            .is_some_and(|code| code == KEY_DOES_NOT_EXIST);
        if let Some(first_response) = first_response
            && is_key_missing
            && self.service == Service::LwwKv
            && self.bugs.0.is_none()
        {
            ctx.reply_to(&request.client, &request.msg_id, "read_ok", first_response);
            return;
        }

        if first_response.is_none() && matches!(&*reply.kind, "read_ok" | "ts_ok") {
            ctx.store(&(&request.key, &fields));
            self.first_responses.insert(request.key, fields.clone());
        }
        ctx.reply_to(&request.client, &request.msg_id, &reply.kind, fields);
    }
}
