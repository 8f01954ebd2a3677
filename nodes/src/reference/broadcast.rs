//! `broadcast` and `g-set`: delivers every element to all nodes by gossip along the topology.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::json;

use crate::bugs::{Bug, InjectedBug};
use crate::reference::element::Element;
use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;
use crate::runtime::node::{HandlerResult, Node};
use crate::runtime::outbox::Outbox;

/// Time to wait for a topology before the node chooses its own.
const TOPOLOGY_TIMEOUT_NS: u64 = 1_000_000_000;
const TOPOLOGY_TIMER: &str = "no-topology";
/// The cluster size from which a star replaces the suggested topology, which would have too many
/// hops or too many links.
const MIN_STAR_NODES: usize = 20;
/// Time after an add during which `Bug::ShowsOnlyLast` hides all other elements.
const RECENT_ADD_NS: u64 = 50_000_000;

/// The neighbours of each node.
type Topology = BTreeMap<String, BTreeSet<String>>;

/// A node that floods each new message to its neighbours. It skips the sender and the sender's
/// neighbours, which receive the message on another path. Every message is persisted before it is
/// acknowledged to a client or a neighbour.
pub(super) struct Broadcast {
    bugs: InjectedBug,
    is_g_set: bool,
    topology: Topology,
    seen: BTreeSet<Element>,
    /// Repeated elements that reads also return. Filled only by injected bugs.
    duplicates: Vec<Element>,
    /// Used only by `Bug::ShowsOnlyLast`.
    last_add: Option<LastAdd>,
    outbox: Outbox<Element>,
}

/// The last element that a client has added.
struct LastAdd {
    element: Element,
    received_ns: u64,
}

impl Broadcast {
    /// Creates a node for the `g-set` workload, which does not send a topology.
    pub(super) fn g_set(bugs: InjectedBug) -> Self {
        Self {
            is_g_set: true,
            ..Self::new(bugs)
        }
    }

    pub(super) fn new(bugs: InjectedBug) -> Self {
        Self {
            bugs,
            is_g_set: false,
            topology: Topology::new(),
            seen: BTreeSet::new(),
            duplicates: Vec::new(),
            last_add: None,
            outbox: Outbox::new(bugs),
        }
    }

    /// Persists a new element and queues it for the neighbours. `from` is the peer that sent it, or
    /// empty if it came from a client.
    fn accept(&mut self, ctx: &mut Context, element: Element, from: &str) {
        self.outbox.mark_delivered(from, &element);
        if self.seen.contains(&element) {
            let is_from_client = from.is_empty();
            let keeps_duplicate = self.bugs.has(Bug::ListNotSet)
                || (is_from_client && self.bugs.has(Bug::AppendsRepeatedAdds));
            if keeps_duplicate {
                self.duplicates.push(element);
            }
            return;
        }

        ctx.store(&element);
        let sender_neighbours = self.topology.get(from);
        self.outbox.push_if(&element, |peer| {
            let has_other_path =
                sender_neighbours.is_some_and(|neighbours| neighbours.contains(peer));
            peer != from && !has_other_path
        });
        self.seen.insert(element);
    }

    /// Sets the topology. If it has changed, all messages are queued for all neighbours.
    fn set_topology(&mut self, ctx: &mut Context, topology: Topology) {
        ctx.cancel_timer(TOPOLOGY_TIMER);
        if self.topology != topology {
            let neighbours = match topology.get(ctx.node_id()) {
                Some(neighbours) => neighbours.iter().cloned().collect(),
                None => Vec::new(),
            };
            let backlog: Vec<_> = self.seen.iter().cloned().collect();
            self.outbox.set_peers(ctx, &neighbours, &backlog);
            self.topology = topology;
        }
        self.flush(ctx);
    }

    /// Returns the elements for the reply to a `read`.
    fn read(&mut self, now_ns: u64) -> Vec<&Element> {
        if self.bugs.has(Bug::InventsElement) {
            self.seen.insert(json!(-1).into());
        }
        if let Some(last_add) = &self.last_add
            && now_ns < last_add.received_ns + RECENT_ADD_NS
        {
            return vec![&last_add.element];
        }

        self.seen.iter().chain(&self.duplicates).collect()
    }

    fn flush(&mut self, ctx: &mut Context) {
        self.outbox
            .flush(ctx, "gossip", |batch| json!({ "messages": batch }));
    }
}

fn is_large_cluster(ctx: &Context) -> bool {
    ctx.peers().count() + 1 >= MIN_STAR_NODES
}

/// Returns the topology to use if none is suggested: a full mesh, or a star in a large cluster.
fn default_topology(ctx: &Context) -> Topology {
    if is_large_cluster(ctx) {
        return star_topology(ctx);
    }

    let mut mesh = Topology::new();
    for node in ctx.peers().chain([ctx.node_id()]) {
        mesh.insert(node.to_owned(), all_nodes_except(ctx, node));
    }
    mesh
}

/// Returns this node's entry of a star topology whose hub is the first node.
fn star_topology(ctx: &Context) -> Topology {
    let hub = ctx.primary();
    let neighbours = if ctx.node_id() == hub {
        all_nodes_except(ctx, hub)
    } else {
        BTreeSet::from([hub.to_owned()])
    };

    let mut star = Topology::new();
    star.insert(ctx.node_id().to_owned(), neighbours);
    star
}

/// Returns the IDs of all nodes other than `excluded`.
fn all_nodes_except(ctx: &Context, excluded: &str) -> BTreeSet<String> {
    ctx.peers()
        .chain([ctx.node_id()])
        .filter(|node| *node != excluded)
        .map(str::to_owned)
        .collect()
}

#[derive(Deserialize)]
struct TopologyRequest {
    topology: Topology,
}

#[derive(Deserialize)]
struct BroadcastRequest {
    #[serde(alias = "element")]
    message: Element,
}

#[derive(Deserialize)]
struct Gossip {
    messages: Vec<Element>,
}

impl Node for Broadcast {
    fn recover(&mut self, record: &str) {
        if let Ok(element) = serde_json::from_str(record) {
            self.seen.insert(element);
        }
    }

    fn on_start(&mut self, ctx: &mut Context) {
        if self.is_g_set {
            self.set_topology(ctx, default_topology(ctx));
        } else {
            ctx.set_timer(TOPOLOGY_TIMER, TOPOLOGY_TIMEOUT_NS);
        }
    }

    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        match &*message.kind {
            "topology" => {
                let topology = if is_large_cluster(ctx) {
                    star_topology(ctx)
                } else {
                    message.parse_body::<TopologyRequest>()?.topology
                };
                self.set_topology(ctx, topology);
                ctx.reply(message, "topology_ok", ());
            }
            "broadcast" | "add" => {
                let request: BroadcastRequest = message.parse_body()?;
                let element = match message.msg_id {
                    Some(id) if self.bugs.has(Bug::KeepsMsgId) => json!(id).into(),
                    _ => request.message,
                };
                if self.bugs.has(Bug::ShowsOnlyLast) {
                    self.last_add = Some(LastAdd {
                        element: element.clone(),
                        received_ns: ctx.now_ns(),
                    });
                }

                self.accept(ctx, element, "");
                ctx.reply(message, &format!("{}_ok", message.kind), ());
                self.flush(ctx);
            }
            "read" => {
                let field = if self.is_g_set { "value" } else { "messages" };
                let mut body = BTreeMap::new();
                body.insert(field, self.read(ctx.now_ns()));
                ctx.reply(message, "read_ok", body);
            }
            other => return Err(ErrorReply::not_supported(other)),
        }
        Ok(())
    }

    fn on_peer_message(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult {
        if message.kind == "gossip" {
            let Gossip { messages } = message.parse_body()?;
            let ignores_gossip = self.bugs.has(Bug::FirstIsDeaf) && ctx.primary() == ctx.node_id();
            if !ignores_gossip {
                for element in messages {
                    self.accept(ctx, element, &message.src);
                }
            }

            ctx.reply(message, "gossip_ok", ());
            self.flush(ctx);
        }
        Ok(())
    }

    fn on_reply(&mut self, ctx: &mut Context, call: u64, _reply: &Message) {
        self.outbox.on_reply(call);
        self.flush(ctx);
    }

    fn on_timer(&mut self, ctx: &mut Context, name: &'static str) {
        if name == TOPOLOGY_TIMER {
            self.set_topology(ctx, default_topology(ctx));
        }
        self.flush(ctx);
    }
}
