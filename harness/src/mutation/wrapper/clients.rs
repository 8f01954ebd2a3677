//! Variants that answer client requests themselves.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::message::Message;
use super::node::{Behavior, Node};

/// Number of requests of each type that a node serves correctly. Like a lazy submission, a variant
/// passes short sample cases, so these cannot mask a gap in the runs.
const WARM_UP: u64 = 2;

/// Counts the requests of the types that a variant changes.
pub(super) struct Selection(BTreeMap<String, u64>);

impl Selection {
    pub(super) fn new(types: &[String]) -> Self {
        Self(types.iter().map(|kind| (kind.clone(), 0)).collect())
    }

    /// Counts a selected request, and returns its number: 0 during the warm-up, then 1, 2, ...
    fn count(&mut self, node: &Node, request: &Message) -> Option<u64> {
        let is_request = !node.is_peer(request.src()) && request.body().get("msg_id").is_some();
        let count = self.0.get_mut(request.kind()).filter(|_| is_request)?;
        *count += 1;
        Some(count.saturating_sub(WARM_UP))
    }
}

/// Remembers the program's successful responses, by a key of the request.
#[derive(Default)]
struct ResponseCache {
    /// The `msg_id` and the key of each client's pending request.
    pending: BTreeMap<String, (Value, String)>,
    bodies: BTreeMap<String, Value>,
}

impl ResponseCache {
    fn on_request(&mut self, request: &Message, key: String) {
        let msg_id = request.body()["msg_id"].clone();
        self.pending.insert(request.src().to_owned(), (msg_id, key));
    }

    fn on_response(&mut self, response: &Message) {
        if let Some((msg_id, key)) = self.pending.get(response.dest())
            && response.body()["in_reply_to"] == *msg_id
            && response.kind() != "error"
        {
            self.bodies.insert(key.clone(), response.body().clone());
        }
    }
}

/// Returns the fields of a request other than `type` and `msg_id`.
fn arguments(request: &Message) -> impl Iterator<Item = (&String, &Value)> {
    let fields = request.body().as_object().into_iter().flatten();
    fields.filter(|(name, _)| !matches!(name.as_str(), "type" | "msg_id"))
}

/// Answers three of four requests with error 11.
pub(super) struct RefuseRequests(pub(super) Selection);

impl Behavior for RefuseRequests {
    fn on_input(&mut self, node: &mut Node, message: Message) {
        match self.0.count(node, &message) {
            Some(number) if !number.is_multiple_of(4) => {
                let error = json!({"type": "error", "code": 11, "text": "refused by the variant"});
                node.send(&message.response(error));
            }
            _ => node.deliver(&message),
        }
    }
}

/// Acknowledges every third update with a copy of the last response to that type of request.
pub(super) struct DropUpdates {
    selection: Selection,
    cache: ResponseCache,
}

impl DropUpdates {
    pub(super) fn new(selection: Selection) -> Self {
        let cache = ResponseCache::default();
        Self { selection, cache }
    }
}

impl Behavior for DropUpdates {
    fn on_input(&mut self, node: &mut Node, message: Message) {
        let Some(number) = self.selection.count(node, &message) else {
            return node.deliver(&message);
        };
        let last = self.cache.bodies.get(message.kind());
        let Some(mut body) = last.filter(|_| number % 3 == 1).cloned() else {
            self.cache.on_request(&message, message.kind().to_owned());
            return node.deliver(&message);
        };
        // Fields that the response repeats must be those of this request.
        for (name, value) in arguments(&message) {
            if let Some(field) = body.get_mut(name) {
                field.clone_from(value);
            }
        }
        node.send(&message.response(body));
    }

    fn on_output(&mut self, node: &mut Node, message: Message) {
        self.cache.on_response(&message);
        node.send(&message);
    }
}

/// Answers a read with the response to an earlier read that had the same arguments.
pub(super) struct StaleReads {
    selection: Selection,
    cache: ResponseCache,
}

impl StaleReads {
    pub(super) fn new(selection: Selection) -> Self {
        let cache = ResponseCache::default();
        Self { selection, cache }
    }
}

impl Behavior for StaleReads {
    fn on_input(&mut self, node: &mut Node, message: Message) {
        let Some(number) = self.selection.count(node, &message) else {
            return node.deliver(&message);
        };
        let key = json!([message.kind(), arguments(&message).collect::<Vec<_>>()]).to_string();
        if let Some(body) = self.cache.bodies.get(&key).filter(|_| number > 0) {
            return node.send(&message.response(body.clone()));
        }
        self.cache.on_request(&message, key);
        node.deliver(&message);
    }

    fn on_output(&mut self, node: &mut Node, message: Message) {
        self.cache.on_response(&message);
        node.send(&message);
    }
}
