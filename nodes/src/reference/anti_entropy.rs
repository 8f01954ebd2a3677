//! `anti-entropy`: a replicated set whose replicas compare digests before they exchange elements.

use std::collections::BTreeSet;

use rand::RngExt;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::bugs::{Bug, InjectedBug};
use crate::reference::element::Element;
use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};

/// Interval at which a node offers its digest to a random peer.
const OFFER_INTERVAL_NS: u64 = 200_000_000;
const OFFER: &str = "offer";

/// A set replicated by anti-entropy. Each node periodically offers its digest to a random peer. If
/// the digests differ, the peer sends its whole set and gets back the elements that it lacks. Peer
/// messages are not acknowledged, because a later offer makes up for a lost one.
pub(super) struct AntiEntropy {
    bugs: InjectedBug,
    set: BTreeSet<Element>,
    /// The elements in order of arrival. Filled only with `Bug::DigestOfOrder`.
    arrival_order: Vec<Element>,
    /// The number of elements received, including duplicates. Read only with `Bug::CountsOffered`.
    received_count: usize,
}

#[derive(Deserialize)]
struct BroadcastRequest {
    message: Element,
}

#[derive(Deserialize)]
struct SyncRequest {
    remote_digest: Value,
    #[serde(default)]
    remote_messages: Option<BTreeSet<Element>>,
}

#[derive(Deserialize)]
struct Offer {
    digest: String,
}

/// A peer message that carries elements. If `wanted` is set, the receiver sends back those of its
/// own elements that are not in `messages`.
#[derive(Serialize, Deserialize)]
struct StateMessage {
    messages: BTreeSet<Element>,
    wanted: bool,
}

impl AntiEntropy {
    pub(super) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            set: BTreeSet::new(),
            arrival_order: Vec::new(),
            received_count: 0,
        }
    }

    /// Hashes the elements in ascending order, so the digest does not depend on arrival order.
    fn digest(&self) -> String {
        let hash = match self.bugs.0 {
            Some(Bug::DigestOfOrder) => hash(&self.arrival_order),
            Some(Bug::DigestIsList) => return json!(self.set).to_string(),
            Some(Bug::DigestOfCount) => self.set.len() as u64,
            Some(Bug::DigestOfSum) => {
                // The size goes into the top 16 bits, and the sum into the rest.
                let mut sum = (self.set.len() as u64) << 48;
                for element in &self.set {
                    let number = element.to_value().as_u64().unwrap_or(0);
                    sum = sum.wrapping_add(number);
                }
                sum
            }
            _ => hash(&self.set),
        };
        format!("{hash:016x}")
    }

    fn accept(&mut self, ctx: &mut Context, element: Element) {
        self.received_count += 1;
        if !self.set.contains(&element) {
            ctx.store(&element);
            self.insert(element);
        }
    }

    fn insert(&mut self, element: Element) {
        if self.bugs.has(Bug::DigestOfOrder) {
            self.arrival_order.push(element.clone());
        }
        self.set.insert(element);
    }

    /// Handles a client's `digest_sync` request and returns the body of the reply. A null
    /// `remote_messages` is treated as an empty set.
    fn sync(&mut self, ctx: &mut Context, request: SyncRequest) -> Value {
        let remote = request.remote_messages.unwrap_or_default();
        let digests_match = request.remote_digest.as_str() == Some(&self.digest());
        if digests_match && self.bugs.has(Bug::SendsOnMatch) {
            return json!({"match": true, "transferred": 0, "local_messages": self.set});
        }
        if digests_match || self.bugs.has(Bug::AlwaysMatches) {
            return json!({"match": true, "transferred": 0});
        }

        let transferred = if self.bugs.has(Bug::CountsWholeSet) {
            remote.union(&self.set).count()
        } else {
            self.set.difference(&remote).count()
        };
        if !self.bugs.has(Bug::OneWaySync) {
            for element in remote {
                self.accept(ctx, element);
            }
        }

        json!({"match": false, "transferred": transferred, "local_messages": self.set})
    }

    fn send_offer(&self, ctx: &mut Context) {
        let peers: Vec<_> = ctx.peers().map(str::to_owned).collect();
        if peers.is_empty() || self.bugs.has(Bug::NoGossip) {
            return;
        }

        let index = ctx.rng().random_range(0..peers.len());
        ctx.send(&peers[index], OFFER, json!({"digest": self.digest()}));
    }

    /// Merges a peer's set and returns the elements that the peer lacks.
    fn merge(&mut self, ctx: &mut Context, theirs: BTreeSet<Element>) -> BTreeSet<Element> {
        let missing = self.set.difference(&theirs).cloned().collect();
        for element in theirs {
            self.accept(ctx, element);
        }
        missing
    }
}

/// Computes the 64-bit FNV-1a hash of the elements' JSON encodings, each followed by a newline.
fn hash<'a>(elements: impl IntoIterator<Item = &'a Element>) -> u64 {
    const FNV_OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
    const FNV_PRIME: u64 = 0x0100_0000_01b3;

    let mut hash = FNV_OFFSET_BASIS;
    for element in elements {
        let json = element.to_value().to_string();
        for byte in json.bytes().chain(*b"\n") {
            hash = (hash ^ u64::from(byte)).wrapping_mul(FNV_PRIME);
        }
    }
    hash
}

impl Node for AntiEntropy {
    fn recover(&mut self, record: &str) {
        if let Ok(element) = serde_json::from_str(record) {
            self.insert(element);
        }
    }

    fn on_start(&mut self, ctx: &mut Context) {
        if ctx.peers().next().is_some() {
            ctx.set_timer(OFFER, OFFER_INTERVAL_NS);
        }
    }

    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        match &*message.kind {
            "broadcast" => {
                let BroadcastRequest { message: element } = message.parse_body()?;
                self.accept(ctx, element);
                ctx.reply(message, "broadcast_ok", ());
            }
            "read" => ctx.reply(message, "read_ok", json!({ "messages": self.set })),
            "digest" => {
                let count = if self.bugs.has(Bug::CountsOffered) {
                    self.received_count
                } else {
                    self.set.len()
                };
                let body = json!({"digest": self.digest(), "count": count});
                ctx.reply(message, "digest_ok", body);
            }
            "digest_sync" => {
                let body = self.sync(ctx, message.parse_body()?);
                ctx.reply(message, "digest_sync_ok", body);
            }
            other => return Err(ErrorReply::not_supported(other)),
        }
        Ok(())
    }

    fn on_peer_message(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        match &*message.kind {
            OFFER => {
                let Offer { digest } = message.parse_body()?;
                if digest != self.digest() || self.bugs.has(Bug::AlwaysSends) {
                    let state = StateMessage {
                        messages: self.set.clone(),
                        wanted: true,
                    };
                    ctx.send(&message.src, "state", state);
                }
            }
            "state" if !self.bugs.has(Bug::IgnoresPeers) => {
                let StateMessage { messages, wanted } = message.parse_body()?;
                let missing = self.merge(ctx, messages);
                if wanted && !missing.is_empty() {
                    let state = StateMessage {
                        messages: missing,
                        wanted: false,
                    };
                    ctx.send(&message.src, "state", state);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn on_timer(&mut self, ctx: &mut Context, _name: &'static str) {
        self.send_offer(ctx);
        ctx.set_timer(OFFER, OFFER_INTERVAL_NS);
    }
}
