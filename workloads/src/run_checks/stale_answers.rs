//! Stale answers of `seq-kv` and `lww-kv`, as the explanation of what other checks find.

use std::collections::BTreeMap;
use std::sync::Arc;

use checker::run::{CheckResult, Operation};
use checker::{integer, listed};
use protocol::{BodyHead, Service};
use rustc_hash::FxHashMap;
use serde_json::Value;

use crate::event::{Event, MessageEvent, MessageStep, STALE};

/// A request to a service, and the stale reply to it.
type Exchange = Arc<[MessageEvent; 2]>;

/// A key of a service.
type Key = (Arc<str>, String);

/// Maximum number of stale responses kept per operation.
const MAX_STALE: usize = 32;
/// Maximum number of stale responses listed in an explanation.
const MAX_LISTED: usize = 4;

/// Remembers for each operation the stale responses that its node had not seen corrected.
#[derive(Default)]
pub(super) struct StaleAnswers {
    /// The request that a service is answering.
    request: Option<MessageEvent>,
    /// By id: the replies of weak services that are in flight.
    in_flight: FxHashMap<u64, (Key, Option<Exchange>)>,
    nodes: FxHashMap<Arc<str>, Uncorrected>,
    /// By operation: whether it is final, and the stale responses since its invocation, or else the
    /// last one before it.
    by_op: FxHashMap<u64, (bool, Vec<Exchange>)>,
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
        let during = newest_first().take(MAX_STALE);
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

    /// Adds to each anomaly the stale responses that preceded the result of its last operation.
    pub(super) fn explain(&self, check: &mut CheckResult) {
        for number in 0..check.anomalies.len() {
            let last = check.anomalies[number].ops.iter().max();
            let Some((is_final, stale)) = last.and_then(|op| self.by_op.get(op)) else {
                continue;
            };
            let gap = counter_gap(check, &stale[0][1].dest).filter(|_| *is_final);
            check.extend_summary(number, &sentences(stale, gap));
            let ids = stale.iter().flat_map(|stale| [stale[0].id, stale[1].id]);
            check.anomalies[number].messages.extend(ids);
        }
    }
}

/// Returns the amount that a node's final read lacks, if the check is that of a counter.
fn counter_gap(check: &CheckResult, node: &str) -> Option<i128> {
    let actual = integer(check.figures.get("final_values")?.get(node)?)?;
    integer(check.figures.get("acknowledged_sum")?)?.checked_sub(actual)
}

/// Returns the newest value of the key of a stale response, quoted with backticks.
fn newest(reply: &MessageEvent) -> &str {
    reply
        .why
        .as_deref()
        .unwrap_or_default()
        .trim_start_matches(STALE)
}

/// Returns the amount by which a stale integer was too small. A missing key counts as 0.
fn lag(reply: &MessageEvent) -> Option<i128> {
    let body: Value = serde_json::from_str(reply.body.get()).ok()?;
    let returned = body.get("value").map_or(Some(0), integer)?;
    let newest: i128 = newest(reply).trim_matches('`').parse().ok()?;
    newest.checked_sub(returned)
}

fn sentences(stale: &[Exchange], gap: Option<i128>) -> String {
    let (node, service) = (&stale[0][1].dest, &stale[0][1].src);
    let mut items: Vec<String> = stale.iter().take(MAX_LISTED).map(describe).collect();
    if stale.len() > MAX_LISTED {
        items.push(format!("{} more", stale.len() - MAX_LISTED));
    }
    let total_lag = stale
        .iter()
        .try_fold(0, |sum: i128, stale| sum.checked_add(lag(&stale[1])?));
    let conclusion = match gap {
        Some(gap) if total_lag == Some(gap) => {
            format!(" This accounts for the entire difference of {gap}.")
        }
        _ => String::new(),
    };
    let advice = match Service::at(service) {
        Some(Service::SeqKv) => {
            "a node is guaranteed to see the latest state only after it writes a new value"
        }
        _ => "use it only for keys that are written once",
    };
    format!(
        "{node} received stale data from {service}: {}.{conclusion} The service allows stale \
         reads: {advice}.",
        listed(&items)
    )
}

fn describe(stale: &Exchange) -> String {
    let [request, reply] = &**stale;
    let kind = BodyHead::of(&request.body).kind.unwrap_or_default();
    let body: Value = serde_json::from_str(reply.body.get()).unwrap_or_default();
    let got = match (body.get("value"), body.get("code")) {
        (Some(value), _) => format!("`{}`", short(&value.to_string())),
        (_, Some(code)) => format!("error {code}"),
        _ => format!("{kind}_ok"),
    };
    format!(
        "its {kind} of {} at {:.3} s returned {got} when the key held {}",
        short(&request.key()),
        reply.time_ns as f64 / 1e9,
        newest(reply),
    )
}

fn short(text: &str) -> String {
    const BYTES: usize = 60;
    let dots = if text.len() > BYTES { "..." } else { "" };
    format!("{}{dots}", &text[..text.floor_char_boundary(BYTES)])
}
