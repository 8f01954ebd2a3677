//! Uses stale responses from `seq-kv` and `lww-kv` to explain the anomalies that other checks find.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::formatting::{format_truncated_list, truncate};
use checker::history::Operation;
use checker::json_integer;
use checker::report::CheckResult;
use protocol::{BodyHeader, Service};
use rustc_hash::FxHashMap;
use serde_json::Value;

use crate::event::{Event, Excerpt, MessageEvent, MessageEventKind, MessageNote};

/// A request to a service and the stale response to it.
struct StaleExchange {
    request: MessageEvent,
    response: MessageEvent,
}

/// The address of a service and one of its keys.
type ServiceKey = (Arc<str>, String);

/// Maximum number of stale responses kept per operation.
const MAX_STALE_PER_OP: usize = 32;
/// Maximum number of stale responses listed in an explanation.
const MAX_LISTED: usize = 4;

/// Maximum length of a key or value in a message.
const MAX_QUOTED_CHARS: usize = 60;

/// Records, for each operation, the stale responses that its node had received and that no fresh
/// response had superseded.
#[derive(Default)]
pub(super) struct StaleResponses {
    /// The request that a service is currently handling.
    request: Option<MessageEvent>,
    /// The in-flight responses of weakly consistent services, keyed by message ID. The exchange is
    /// `None` if the response is not stale.
    in_flight: FxHashMap<u64, (ServiceKey, Option<Arc<StaleExchange>>)>,
    nodes: FxHashMap<Arc<str>, StaleKeys>,
    /// The operations that stale responses may have affected, by history index.
    by_op: FxHashMap<u64, AffectedOp>,
}

/// An operation whose node had received stale responses.
struct AffectedOp {
    is_final: bool,
    /// The stale responses that the node received while the operation was pending. If there are
    /// none, holds the last one before the invocation. Never empty.
    exchanges: Vec<Arc<StaleExchange>>,
}

/// The keys for which the last response that a node received was stale.
#[derive(Default)]
struct StaleKeys {
    ids: FxHashMap<ServiceKey, u64>,
    by_id: BTreeMap<u64, Arc<StaleExchange>>,
}

fn is_weak_service(address: &str) -> bool {
    Service::from_address(address).is_some_and(Service::allows_stale_reads)
}

impl StaleResponses {
    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Message(message) => self.on_message(message),
            Event::Complete(op) => self.on_complete(op),
            _ => {}
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let invocation = &op.invocation;
        let Some(node) = self.nodes.get(invocation.node.as_str()) else {
            return;
        };

        let mut exchanges = Vec::new();
        for exchange in node.by_id.values().rev().take(MAX_STALE_PER_OP) {
            if exchange.response.time_ns < invocation.time_ns {
                if exchanges.is_empty() {
                    exchanges.push(Arc::clone(exchange));
                }
                break;
            }
            exchanges.push(Arc::clone(exchange));
        }
        exchanges.reverse();

        if !exchanges.is_empty() {
            let affected_op = AffectedOp {
                is_final: invocation.is_final,
                exchanges,
            };
            self.by_op.insert(invocation.index, affected_op);
        }
    }

    fn on_message(&mut self, message: &MessageEvent) {
        if is_weak_service(&message.dest) && message.kind == MessageEventKind::Deliver {
            self.request = Some(message.clone());
        } else if is_weak_service(&message.src) {
            match message.kind {
                MessageEventKind::Send => self.on_response_sent(message),
                MessageEventKind::Deliver => self.on_response_delivered(message),
                MessageEventKind::Drop => {
                    self.in_flight.remove(&message.id);
                }
            }
        }
    }

    /// Pairs a response with the request that its service is handling.
    fn on_response_sent(&mut self, response: &MessageEvent) {
        let Some(request) = self.request.take() else {
            return;
        };

        let key = (Arc::clone(&response.src), request.key());
        let is_stale = latest_value(response).is_some();
        let exchange = if is_stale {
            let response = response.clone();
            Some(Arc::new(StaleExchange { request, response }))
        } else {
            None
        };
        self.in_flight.insert(response.id, (key, exchange));
    }

    /// Supersedes the last response that the receiver got for the same key.
    fn on_response_delivered(&mut self, response: &MessageEvent) {
        let Some((key, exchange)) = self.in_flight.remove(&response.id) else {
            return;
        };

        let node = self.nodes.entry(Arc::clone(&response.dest)).or_default();
        if let Some(previous_id) = node.ids.remove(&key) {
            node.by_id.remove(&previous_id);
        }
        if let Some(exchange) = exchange {
            node.by_id.insert(response.id, exchange);
            node.ids.insert(key, response.id);
        }
    }

    /// Adds to each anomaly the stale responses that preceded the result of its last operation.
    pub(super) fn explain(&self, check: &mut CheckResult) {
        for index in 0..check.anomalies.len() {
            let last_op = check.anomalies[index].ops.iter().max();
            let Some(op) = last_op.and_then(|op| self.by_op.get(op)) else {
                continue;
            };

            let node = &op.exchanges[0].response.dest;
            let gap = if op.is_final {
                counter_gap(check, node)
            } else {
                None
            };
            check.extend_summary(index, &format_explanation(&op.exchanges, gap));

            let messages = &mut check.anomalies[index].messages;
            for exchange in &op.exchanges {
                messages.push(exchange.request.id);
                messages.push(exchange.response.id);
            }
        }
    }
}

/// Returns the acknowledged sum minus the node's final read, or `None` if this is not a counter
/// check.
fn counter_gap(check: &CheckResult, node: &str) -> Option<i128> {
    let final_values = check.stats.get("final_values")?;
    let actual = json_integer(final_values.get(node)?)?;
    let expected = json_integer(check.stats.get("acknowledged_sum")?)?;
    expected.checked_sub(actual)
}

/// Returns the value that the key held at the time of a response, if the response is stale.
fn latest_value(reply: &MessageEvent) -> Option<&Excerpt> {
    match &reply.note {
        Some(MessageNote::Stale(current)) => Some(current),
        _ => None,
    }
}

/// Returns the amount by which a stale integer was too small. A missing key counts as 0.
fn lag(reply: &MessageEvent) -> Option<i128> {
    let body: Value = serde_json::from_str(reply.body.get()).ok()?;
    let returned = match body.get("value") {
        Some(value) => json_integer(value)?,
        None => 0,
    };
    let newest: i128 = latest_value(reply)?.complete_text()?.parse().ok()?;
    newest.checked_sub(returned)
}

/// Returns the sum of all lags, or `None` if one is unknown.
fn total_lag(exchanges: &[Arc<StaleExchange>]) -> Option<i128> {
    let mut total: i128 = 0;
    for exchange in exchanges {
        total = total.checked_add(lag(&exchange.response)?)?;
    }
    Some(total)
}

fn format_explanation(exchanges: &[Arc<StaleExchange>], gap: Option<i128>) -> String {
    let node = &exchanges[0].response.dest;
    let service = &exchanges[0].response.src;
    let descriptions = exchanges.iter().map(|exchange| describe(exchange));
    let items = format_truncated_list(descriptions, MAX_LISTED);

    let conclusion = match gap {
        Some(gap) if total_lag(exchanges) == Some(gap) => {
            format!(" This accounts for the entire difference of {gap}.")
        }
        _ => String::new(),
    };

    let advice = match Service::from_address(service) {
        Some(Service::SeqKv) => {
            "a node is guaranteed to see the latest state only after it writes a new value"
        }
        _ => "use it only for keys that are written once",
    };

    format!(
        "{node} received stale data from {service}: {items}.{conclusion} The service allows stale \
         reads: {advice}."
    )
}

fn describe(exchange: &StaleExchange) -> String {
    let StaleExchange { request, response } = exchange;
    let kind = BodyHeader::parse(&request.body).kind.unwrap_or_default();
    let body: Value = serde_json::from_str(response.body.get()).unwrap_or_default();
    let result = if let Some(value) = body.get("value") {
        format!("`{}`", truncate(&value.to_string(), MAX_QUOTED_CHARS))
    } else if let Some(code) = body.get("code") {
        format!("error {code}")
    } else {
        format!("{kind}_ok")
    };

    let key = truncate(&request.key(), MAX_QUOTED_CHARS);
    let time_s = response.time_ns as f64 / 1e9;
    let latest = latest_value(response)
        .map(Excerpt::to_string)
        .unwrap_or_default();
    format!("its {kind} of {key} at {time_s:.3} s returned {result} when the key held {latest}")
}
