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
type StaleExchange = Arc<[MessageEvent; 2]>;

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
    in_flight: FxHashMap<u64, (ServiceKey, Option<StaleExchange>)>,
    nodes: FxHashMap<Arc<str>, StaleKeys>,
    /// Maps the history index of each operation to whether it is final and the stale responses that
    /// its node received while it was pending. If there are none, holds the last one before the
    /// invocation.
    by_op: FxHashMap<u64, (bool, Vec<StaleExchange>)>,
}

/// The keys for which the last response that a node received was stale.
#[derive(Default)]
struct StaleKeys {
    ids: FxHashMap<ServiceKey, u64>,
    by_id: BTreeMap<u64, StaleExchange>,
}

fn is_weak_service(address: &str) -> bool {
    Service::from_address(address).is_some_and(Service::allows_stale_reads)
}

impl StaleResponses {
    pub(super) fn on_event(&mut self, event: &Event) {
        match event {
            Event::Message(message) => _ = self.on_message(message),
            Event::Complete(op) => self.on_complete(op),
            _ => {}
        }
    }

    fn on_complete(&mut self, op: &Operation) {
        let invocation = &op.invocation;
        let Some(node) = self.nodes.get(invocation.node.as_str()) else {
            return;
        };
        let newest_first = || node.by_id.values().rev();
        let during = newest_first().take(MAX_STALE_PER_OP);
        let during = during.take_while(|stale| stale[1].time_ns >= invocation.time_ns);
        let mut stale: Vec<_> = newest_first()
            .take(during.count().max(1))
            .cloned()
            .collect();
        stale.reverse();
        if !stale.is_empty() {
            self.by_op
                .insert(invocation.index, (invocation.is_final, stale));
        }
    }

    fn on_message(&mut self, message: &MessageEvent) -> Option<()> {
        if is_weak_service(&message.dest) && message.kind == MessageEventKind::Deliver {
            self.request = Some(message.clone());
        } else if is_weak_service(&message.src) && message.kind == MessageEventKind::Send {
            let request = self.request.take()?;
            let key = (Arc::clone(&message.src), request.key());
            let is_stale = latest_value(message).is_some();
            let stale = is_stale.then(|| Arc::new([request, message.clone()]));
            self.in_flight.insert(message.id, (key, stale));
        } else if is_weak_service(&message.src) {
            let (key, stale) = self.in_flight.remove(&message.id)?;
            let node = self.nodes.entry(Arc::clone(&message.dest)).or_default();
            if message.kind == MessageEventKind::Deliver {
                node.ids.remove(&key).and_then(|id| node.by_id.remove(&id));
                node.by_id.insert(message.id, stale?);
                node.ids.insert(key, message.id);
            }
        }
        None
    }

    /// Adds to each anomaly the stale responses that preceded the result of its last operation.
    pub(super) fn explain(&self, check: &mut CheckResult) {
        for index in 0..check.anomalies.len() {
            let last = check.anomalies[index].ops.iter().max();
            let Some((is_final, stale)) = last.and_then(|op| self.by_op.get(op)) else {
                continue;
            };
            let gap = counter_gap(check, &stale[0][1].dest).filter(|_| *is_final);
            check.extend_summary(index, &format_explanation(stale, gap));
            let ids = stale.iter().flat_map(|stale| [stale[0].id, stale[1].id]);
            check.anomalies[index].messages.extend(ids);
        }
    }
}

/// Returns the acknowledged sum minus the node's final read, or `None` if this is not a counter
/// check.
fn counter_gap(check: &CheckResult, node: &str) -> Option<i128> {
    let actual = json_integer(check.stats.get("final_values")?.get(node)?)?;
    json_integer(check.stats.get("acknowledged_sum")?)?.checked_sub(actual)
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
    let returned = body.get("value").map_or(Some(0), json_integer)?;
    let newest: i128 = latest_value(reply)?.complete_text()?.parse().ok()?;
    newest.checked_sub(returned)
}

fn format_explanation(stale: &[StaleExchange], gap: Option<i128>) -> String {
    let (node, service) = (&stale[0][1].dest, &stale[0][1].src);
    let items = format_truncated_list(stale.iter().map(describe), MAX_LISTED);
    let total_lag = stale
        .iter()
        .try_fold(0, |sum: i128, stale| sum.checked_add(lag(&stale[1])?));
    let conclusion = match gap {
        Some(gap) if total_lag == Some(gap) => {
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

fn describe(stale: &StaleExchange) -> String {
    let [request, reply] = &**stale;
    let kind = BodyHeader::parse(&request.body).kind.unwrap_or_default();
    let body: Value = serde_json::from_str(reply.body.get()).unwrap_or_default();
    let got = match (body.get("value"), body.get("code")) {
        (Some(value), _) => format!("`{}`", truncate(&value.to_string(), MAX_QUOTED_CHARS)),
        (_, Some(code)) => format!("error {code}"),
        _ => format!("{kind}_ok"),
    };
    format!(
        "its {kind} of {} at {:.3} s returned {got} when the key held {}",
        truncate(&request.key(), MAX_QUOTED_CHARS),
        reply.time_ns as f64 / 1e9,
        latest_value(reply).map_or_else(String::new, Excerpt::to_string),
    )
}
