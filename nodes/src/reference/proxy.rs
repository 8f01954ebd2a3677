//! Nodes without a state of their own: a service answers all that they are asked.

use std::collections::BTreeMap;

use protocol::{RawValue, Service};
use serde_json::{Map, Value, json};

use crate::zoo::{Flaw, Flaws};
use crate::{Context, Handled, Message, Node};

/// Passes each request on once, and its reply back, so the nodes are as consistent as the service.
pub(super) struct Proxy {
    flaws: Flaws,
    service: Service,
    /// By call: the client, the id of its request, and the key.
    waiting: BTreeMap<u64, (String, Box<RawValue>, String)>,
    /// By key: the first answer that found it.
    found: BTreeMap<String, Map<String, Value>>,
    requests: u64,
}

impl Proxy {
    pub(super) fn new(flaws: Flaws, service: Service) -> Self {
        Self {
            flaws,
            service: match flaws.has(Flaw::AsksLwwKv) {
                true => Service::LwwKv,
                false => service,
            },
            waiting: BTreeMap::new(),
            found: BTreeMap::new(),
            requests: 0,
        }
    }

    /// What a broken node answers without asking.
    fn shortcut(&self, ctx: &Context, kind: &str, key: &str) -> Option<Value> {
        let found = self.found.get(key).cloned().map(Value::from);
        match (self.flaws.0?, kind) {
            (Flaw::CachesReads, "read") => found,
            (Flaw::CachesReads, "ts") if self.requests.is_multiple_of(2) => found,
            (Flaw::NoGossip, "ts") => Some(json!({ "ts": self.requests })),
            (Flaw::TrustsClock, "ts") => Some(json!({ "ts": ctx.wall_ns() })),
            (Flaw::DropsWrites, "write") => Some(json!({})),
            _ => None,
        }
    }
}

/// The fields of a message beside its head.
fn fields(message: &Message<'_>) -> Map<String, Value> {
    let mut fields: Map<String, Value> = message.body().unwrap_or_default();
    fields.retain(|name, _| !["type", "msg_id", "in_reply_to"].contains(&name.as_str()));
    fields
}

impl Node for Proxy {
    fn recover(&mut self, record: &str) {
        self.found.extend(serde_json::from_str::<(_, _)>(record));
    }

    fn handle(&mut self, ctx: &mut Context, message: &Message) -> Handled {
        self.requests += 1;
        let mut request = fields(message);
        let key = request.get("key").map(Value::to_string).unwrap_or_default();
        if self.flaws.has(Flaw::NoGossip) {
            request.insert("key".to_owned(), json!([ctx.node_id(), key]));
        }
        if self.flaws.has(Flaw::RefusesCas) && message.kind == "cas" {
            request.insert("from".to_owned(), Value::Null);
        }
        if let Some(body) = self.shortcut(ctx, &message.kind, &key) {
            ctx.reply(message, &format!("{}_ok", message.kind), body);
        } else if let Some(msg_id) = message.msg_id {
            let call = ctx.ask(self.service, &message.kind, request);
            let client = message.src.clone().into_owned();
            self.waiting.insert(call, (client, msg_id.to_owned(), key));
        }
        Ok(())
    }

    fn answered(&mut self, ctx: &mut Context, call: u64, reply: &Message) {
        let Some((client, msg_id, key)) = self.waiting.remove(&call) else {
            return;
        };
        let fields = fields(reply);
        let is_missing = fields.get("code").is_some_and(|code| code == 20);
        match self.found.get(&key) {
            // One replica of lww-kv may lack a key that the other has shown.
            Some(found)
                if is_missing && self.service == Service::LwwKv && self.flaws.0.is_none() =>
            {
                return ctx.reply_to(&client, &msg_id, "read_ok", found);
            }
            None if matches!(&*reply.kind, "read_ok" | "ts_ok") => {
                ctx.store(&(&key, &fields));
                self.found.insert(key, fields.clone());
            }
            _ => {}
        }
        ctx.reply_to(&client, &msg_id, &reply.kind, fields);
    }
}
