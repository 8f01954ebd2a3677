//! Stale answers of `seq-kv` and `lww-kv`, as the explanation of what other checks find.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::run::CheckResult;
use protocol::{BodyHead, Service};
use rustc_hash::FxHashMap;
use serde_json::Value;

use crate::event::{Event, MessageEvent, MessageStep, STALE};

/// A request to a service, and the stale reply to it.
type Exchange = Arc<[MessageEvent; 2]>;

/// A key of a service.
type Key = (Arc<str>, String);

/// Remembers for each operation the last stale answer that its node had not seen corrected.
#[derive(Default)]
pub(super) struct StaleAnswers {
    /// The request that a service is answering.
    request: Option<MessageEvent>,
    /// By id: the replies of weak services that are in flight.
    in_flight: FxHashMap<u64, (Key, Option<Exchange>)>,
    nodes: FxHashMap<Arc<str>, Uncorrected>,
    /// By operation.
    trusted: FxHashMap<u64, Exchange>,
}

/// The keys of which a node has last heard something stale.
#[derive(Default)]
struct Uncorrected {
    ids: FxHashMap<Key, u64>,
    by_id: BTreeMap<u64, Exchange>,
}

fn is_weak(address: &str) -> bool {
    Service::at(address).is_some_and(Service::is_weak)
}

impl StaleAnswers {
    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Message(message) => _ = self.on_message(message),
            Event::Complete(op) => {
                let node = self.nodes.get(op.invocation.node.as_str());
                let last = node.and_then(|node| node.by_id.values().next_back());
                let index = op.invocation.index;
                self.trusted
                    .extend(last.map(|last| (index, Arc::clone(last))));
            }
            _ => {}
        }
    }

    fn on_message(&mut self, message: &MessageEvent) -> Option<()> {
        if is_weak(&message.dest) && message.step == MessageStep::Deliver {
            self.request = Some(message.clone());
        } else if is_weak(&message.src) && message.step == MessageStep::Send {
            let request = self.request.take()?;
            let key = (Arc::clone(&message.src), request.key());
            let is_stale = message
                .why
                .as_ref()
                .is_some_and(|why| why.starts_with(STALE));
            let stale = is_stale.then(|| Arc::new([request, message.clone()]));
            self.in_flight.insert(message.id, (key, stale));
        } else if is_weak(&message.src) {
            let (key, stale) = self.in_flight.remove(&message.id)?;
            let node = self.nodes.entry(Arc::clone(&message.dest)).or_default();
            if message.step == MessageStep::Deliver {
                node.ids.remove(&key).and_then(|id| node.by_id.remove(&id));
                node.by_id.insert(message.id, stale?);
                node.ids.insert(key, message.id);
            }
        }
        None
    }

    /// Adds to each anomaly the stale answer behind its last operation, if there is one.
    pub(super) fn explain(&self, check: &mut CheckResult) {
        for (number, anomaly) in check.anomalies.iter_mut().enumerate() {
            let last = anomaly.ops.iter().max();
            let Some([request, reply]) = last.and_then(|op| self.trusted.get(op)).map(|e| &**e)
            else {
                continue;
            };
            let longer = anomaly.summary.clone() + &sentence(request, reply);
            if number == 0 {
                check.summary = check.summary.replacen(&anomaly.summary, &longer, 1);
            }
            anomaly.summary = longer;
            anomaly.messages.extend([request.id, reply.id]);
        }
    }
}

fn sentence(request: &MessageEvent, reply: &MessageEvent) -> String {
    let (node, service, key) = (&reply.dest, &reply.src, short(&request.key()));
    let kind = BodyHead::of(&request.body).kind.unwrap_or_default();
    let body: Value = serde_json::from_str(reply.body.get()).unwrap_or_default();
    let got = match (body.get("value"), body.get("code")) {
        (Some(value), _) => format!("`{}`", short(&value.to_string())),
        (_, Some(code)) => format!("error {code}"),
        _ => format!("{kind}_ok"),
    };
    let newest = reply.why.as_deref().unwrap_or_default();
    let advice = match Service::at(service) {
        Some(Service::SeqKv) => {
            "a node sees the newest state only after it has written a new value"
        }
        _ => "it is safe only for keys that are written once",
    };
    format!(
        " {node} trusted a stale answer of {service}: its {kind} of {key} at {:.3} s (message {}) \
         got {got} when the key held {}. That is allowed: {advice}.",
        reply.time_ns as f64 / 1e9,
        request.id,
        newest.trim_start_matches(STALE),
    )
}

fn short(text: &str) -> String {
    const BYTES: usize = 60;
    let dots = if text.len() > BYTES { "..." } else { "" };
    format!("{}{dots}", &text[..text.floor_char_boundary(BYTES)])
}
