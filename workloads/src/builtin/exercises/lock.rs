//! The `lock` exercise: checks the entry condition of Lamport's mutual exclusion algorithm (*Time,
//! Clocks, and the Ordering of Events in a Distributed System*, 1978).

use std::cmp::Ordering::Greater;
use std::collections::BTreeMap;

use serde_json::Value;

use super::{CheckContext, CompletedOp, ExerciseCheck, parse_body};
use crate::event::{MessageEvent, MessageEventKind};
use crate::syntax::pattern::compare_values;

/// Checks that a node acquires the lock only after every other node has sent a `reply` with a later
/// timestamp, and all earlier requests have been released.
#[derive(Default)]
pub(super) struct PermissionCheck {
    nodes: BTreeMap<String, NodeState>,
}

#[derive(Default)]
struct NodeState {
    /// The Lamport timestamp of the node's latest `request`.
    request_ts: Option<Value>,
    /// The timestamp of the request with which the node last acquired the lock.
    acquired_ts: Option<Value>,
    peers: BTreeMap<String, PeerState>,
}

/// The lock messages that a node has received from one peer.
#[derive(Default)]
struct PeerState {
    /// The greatest timestamp in a `reply`.
    reply: Option<Value>,
    /// The timestamps of the `request` messages, in increasing order.
    requests: Vec<Value>,
    /// Number of `release` messages. Each one ends the oldest request that is still open.
    releases: usize,
}

fn is_later(time: &Value, other: Option<&Value>) -> bool {
    other.is_none_or(|other| compare_values(time, other) == Some(Greater))
}

impl NodeState {
    /// Returns the reason why the node may not acquire the lock, if there is one.
    fn entry_violation<'a>(&self, others: impl Iterator<Item = &'a String>) -> Option<String> {
        let time = match &self.request_ts {
            Some(time) if is_later(time, self.acquired_ts.as_ref()) => time,
            _ => return Some("without sending a new request".to_owned()),
        };

        let empty_state = PeerState::default();
        for name in others {
            let peer = self.peers.get(name).unwrap_or(&empty_state);
            let has_replied = peer
                .reply
                .as_ref()
                .is_some_and(|reply| is_later(reply, Some(time)));
            if !has_replied {
                return Some(format!(
                    "without a reply from {name} with a timestamp later than {time}"
                ));
            }

            if let Some(pending) = peer.requests.get(peer.releases)
                && is_later(time, Some(pending))
            {
                return Some(format!(
                    "with ts {time}, before {name} released its earlier request (ts {pending})"
                ));
            }
        }
        None
    }
}

impl ExerciseCheck for PermissionCheck {
    const NAME: &str = "permission";
    const PASS_SUMMARY: &str =
        "Nodes acquired the lock in request order and only after all peers had replied.";
    const UNTESTED_REASON: &str = "no node acquired the lock in a cluster of two or more nodes";

    fn on_complete(&mut self, call: &CompletedOp<'_>, run: &mut CheckContext) {
        if !call.op.is_ok() || call.op.invocation.f != "acquire" || run.nodes.len() == 1 {
            return;
        }
        run.tested += 1;

        let name = call.node();
        let node = self.nodes.entry(name.to_owned()).or_default();
        let others = run.nodes.iter().filter(|other| *other != name);
        if let Some(violation) = node.entry_violation(others) {
            let summary = format!("Lock acquired too early: {name} acquired the lock {violation}.");
            run.anomalies.push_with(|| call.anomaly(summary));
        }
        node.acquired_ts.clone_from(&node.request_ts);
    }

    fn on_peer_message(&mut self, message: &MessageEvent, _: &mut CheckContext) {
        let body = parse_body(&message.body);
        let kind = body["type"].as_str();
        let time = &body["ts"];
        if message.kind == MessageEventKind::Send {
            let node = self.nodes.entry(message.src.to_string()).or_default();
            if kind == Some("request") && is_later(time, node.request_ts.as_ref()) {
                node.request_ts = Some(time.clone());
            }
            return;
        }

        let node = self.nodes.entry(message.dest.to_string()).or_default();
        let peer = node.peers.entry(message.src.to_string()).or_default();
        match kind {
            Some("reply") if is_later(time, peer.reply.as_ref()) => peer.reply = Some(time.clone()),
            Some("request") if is_later(time, peer.requests.last()) => {
                peer.requests.push(time.clone());
            }
            Some("release") => peer.releases += 1,
            _ => {}
        }
    }

    fn on_kill(&mut self, node: &str) {
        self.nodes.remove(node);
    }
}
