//! `lock`: the entry condition of Lamport's mutual exclusion algorithm (*Time, clocks, and the
//! ordering of events in a distributed system*, 1978).

use std::cmp::Ordering::Greater;
use std::collections::BTreeMap;

use serde_json::Value;

use super::{Call, Check, Run, parse};
use crate::event::{MessageEvent, MessageStep};
use crate::pattern::order;

/// A node enters only with a later `reply` from every other node, and no earlier request open.
#[derive(Default)]
pub(super) struct Permission(BTreeMap<String, Node>);

#[derive(Default)]
struct Node {
    /// The time of its latest `request`.
    request: Option<Value>,
    /// The time of the request with which it last entered.
    used: Option<Value>,
    peers: BTreeMap<String, Peer>,
}

/// The messages that a node has received from another one.
#[derive(Default)]
struct Peer {
    reply: Option<Value>,
    requests: Vec<Value>,
    releases: usize,
}

fn is_later(time: &Value, other: Option<&Value>) -> bool {
    other.is_none_or(|other| order(time, other) == Some(Greater))
}

impl Node {
    /// Returns the reason why the node may not enter, if there is one.
    fn obstacle<'a>(&self, mut others: impl Iterator<Item = &'a String>) -> Option<String> {
        let request = self.request.as_ref();
        let Some(time) = request.filter(|time| is_later(time, self.used.as_ref())) else {
            return Some("without sending a new request".to_owned());
        };
        let silent = Peer::default();
        others.find_map(|name| {
            let peer = self.peers.get(name).unwrap_or(&silent);
            if !(peer.reply.as_ref()).is_some_and(|reply| is_later(reply, request)) {
                return Some(format!(
                    "without a reply from {name} with a timestamp later than \
                    {time}"
                ));
            }
            let open = peer.requests.get(peer.releases)?;
            is_later(time, Some(open)).then(|| {
                format!("with ts {time}, before {name} released its earlier request (ts {open})")
            })
        })
    }
}

impl Check for Permission {
    const NAME: &str = "permission";
    const PASSED: &str =
        "Nodes acquired the lock in request order and only after all peers had replied.";
    const UNTESTED: &str = "no node acquired the lock in a cluster of two or more nodes";

    fn on_call(&mut self, call: &Call<'_>, run: &mut Run) {
        if !call.op.is_ok() || call.op.invocation.f != "acquire" || run.nodes.len() == 1 {
            return;
        }
        run.tested += 1;
        let (name, node) = (call.node(), self.0.entry(call.node().into()).or_default());
        if let Some(obstacle) = node.obstacle(run.nodes.iter().filter(|other| *other != name)) {
            let summary = format!("Lock acquired too early: {name} acquired the lock {obstacle}.");
            run.findings.add(|| call.anomaly(summary));
        }
        node.used.clone_from(&node.request);
    }

    fn on_peer_message(&mut self, message: &MessageEvent, _: &mut Run) {
        let body = parse(&message.body);
        let (kind, time) = (body["type"].as_str(), &body["ts"]);
        if message.step == MessageStep::Send {
            let node = self.0.entry(message.src.to_string()).or_default();
            if kind == Some("request") && is_later(time, node.request.as_ref()) {
                node.request = Some(time.clone());
            }
            return;
        }
        let node = self.0.entry(message.dest.to_string()).or_default();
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
        self.0.remove(node);
    }
}
