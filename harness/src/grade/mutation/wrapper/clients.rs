//! Variants that respond to client requests without passing them to the program.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::message::Message;
use super::node::{Behavior, Node};

/// Number of requests of each type that a node serves correctly before the variant takes effect.
/// This lets the variant pass short transcripts, so that only the suite's longer runs can catch it.
const WARM_UP_REQUESTS: u64 = 2;

/// Counts the requests of the types that a variant changes.
pub(super) struct RequestCounter {
    counts: BTreeMap<String, u64>,
}

impl RequestCounter {
    /// Creates a counter for the given request types.
    pub(super) fn new(types: &[String]) -> Self {
        let mut counts = BTreeMap::new();
        for kind in types {
            counts.insert(kind.clone(), 0);
        }
        Self { counts }
    }

    /// Counts a request and returns its sequence number: 0 during the warm-up, then 1, 2, and so
    /// on. Returns `None` if the message is not a client request of a selected type.
    fn record(&mut self, node: &Node, request: &Message) -> Option<u64> {
        let is_request = !node.is_peer(request.src()) && request.body().get("msg_id").is_some();
        if !is_request {
            return None;
        }

        let count = self.counts.get_mut(request.kind())?;
        *count += 1;
        Some(count.saturating_sub(WARM_UP_REQUESTS))
    }
}

/// A cache of the program's successful responses, indexed by a key derived from the request.
#[derive(Default)]
struct ResponseCache {
    /// The `msg_id` and the key of each client's pending request.
    pending: BTreeMap<String, (Value, String)>,
    /// The body of the latest successful response for each key.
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
    request
        .body()
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(name, _)| !matches!(name.as_str(), "type" | "msg_id"))
}

/// A variant that rejects three out of four requests with error 11 (temporarily unavailable).
pub(super) struct RefuseRequests(pub(super) RequestCounter);

impl Behavior for RefuseRequests {
    fn on_input(&mut self, node: &mut Node, message: Message) {
        match self.0.record(node, &message) {
            Some(number) if !number.is_multiple_of(4) => {
                let error = json!({"type": "error", "code": 11, "text": "refused by the variant"});
                node.send(&message.to_response(error));
            }
            _ => node.deliver(&message),
        }
    }
}

/// A variant that withholds updates from the program, and acknowledges them with a copy of the last
/// response to that request type.
pub(super) struct DropUpdates {
    counter: RequestCounter,
    cache: ResponseCache,
    /// Whether every update is withheld until the next one, instead of every third for good.
    drops_only_last: bool,
    withheld: Option<Message>,
    /// The client and the `msg_id` of the updates whose responses have already been sent.
    acknowledged: Vec<(String, Value)>,
}

impl DropUpdates {
    /// Creates the variant for the selected request types.
    pub(super) fn new(counter: RequestCounter, drops_only_last: bool) -> Self {
        Self {
            counter,
            cache: ResponseCache::default(),
            drops_only_last,
            withheld: None,
            acknowledged: Vec::new(),
        }
    }
}

impl Behavior for DropUpdates {
    fn on_input(&mut self, node: &mut Node, message: Message) {
        let Some(number) = self.counter.record(node, &message) else {
            node.deliver(&message);
            return;
        };

        let is_withheld = if self.drops_only_last {
            number > 0
        } else {
            number % 3 == 1
        };
        let mut body = match self.cache.bodies.get(message.kind()) {
            Some(last_response) if is_withheld => last_response.clone(),
            _ => {
                self.cache.on_request(&message, message.kind().to_owned());
                node.deliver(&message);
                return;
            }
        };

        // Fields that the response echoes must have the values of this request.
        for (name, value) in arguments(&message) {
            if let Some(field) = body.get_mut(name) {
                field.clone_from(value);
            }
        }
        node.send(&message.to_response(body));

        if self.drops_only_last {
            let previous = self.withheld.replace(message);
            if let Some(previous) = previous {
                let client = previous.src().to_owned();
                let msg_id = previous.body()["msg_id"].clone();
                self.acknowledged.push((client, msg_id));
                node.deliver(&previous);
            }
        }
    }

    fn on_output(&mut self, node: &mut Node, message: Message) {
        let acknowledged_index = self.acknowledged.iter().position(|(client, msg_id)| {
            client == message.dest() && *msg_id == message.body()["in_reply_to"]
        });
        if let Some(index) = acknowledged_index {
            self.acknowledged.remove(index);
            return;
        }

        self.cache.on_response(&message);
        node.send(&message);
    }
}

/// A variant that responds to a read with the cached response to an earlier read with the same
/// arguments.
pub(super) struct StaleReads {
    counter: RequestCounter,
    cache: ResponseCache,
}

impl StaleReads {
    /// Creates the variant for the selected request types.
    pub(super) fn new(counter: RequestCounter) -> Self {
        let cache = ResponseCache::default();
        Self { counter, cache }
    }
}

impl Behavior for StaleReads {
    fn on_input(&mut self, node: &mut Node, message: Message) {
        let Some(number) = self.counter.record(node, &message) else {
            node.deliver(&message);
            return;
        };

        let fields: Vec<_> = arguments(&message).collect();
        let key = json!([message.kind(), fields]).to_string();
        if number > 0
            && let Some(body) = self.cache.bodies.get(&key)
        {
            node.send(&message.to_response(body.clone()));
            return;
        }

        self.cache.on_request(&message, key);
        node.deliver(&message);
    }

    fn on_output(&mut self, node: &mut Node, message: Message) {
        self.cache.on_response(&message);
        node.send(&message);
    }
}
