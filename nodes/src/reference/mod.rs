//! The reference nodes: one file each, correct under every fault.

mod anti_entropy;
mod broadcast;
mod echo;
mod g_counter;
mod lww_kv;
mod needs_peers;
mod primary;
mod proxy;
mod raft;
mod siblings;
mod timestamp;
mod txn_rw_register;
mod unique_ids;
mod vector_kv;

use protocol::Service;

use crate::state_machine::{Kv, Lists, Logs};
use crate::zoo::{BUGS, Flaw, Flaws};
use crate::{Instance, Node, Setup};

/// A reference node.
#[derive(Debug, Clone, Copy)]
pub struct NodeDef {
    /// Its name, which is also the name of its workload.
    pub name: &'static str,
    /// A short description.
    pub title: &'static str,
    new: fn(Flaws) -> Box<dyn Node>,
}

/// All reference nodes.
pub const NODES: &[NodeDef] = &[
    NodeDef {
        name: "echo",
        title: "Echoes each request",
        new: |flaws| Box::new(echo::Echo::new(flaws)),
    },
    NodeDef {
        name: "unique-ids",
        title: "Generates globally unique IDs",
        new: |flaws| Box::new(unique_ids::UniqueIds::new(flaws)),
    },
    NodeDef {
        name: "broadcast",
        title: "Broadcasts messages to all nodes along a topology",
        new: |flaws| Box::new(broadcast::Broadcast::new(flaws)),
    },
    NodeDef {
        name: "g-set",
        title: "Grow-only set",
        new: |flaws| Box::new(broadcast::Broadcast::g_set(flaws)),
    },
    NodeDef {
        name: "g-counter",
        title: "Grow-only counter",
        new: |flaws| Box::new(g_counter::Counter::growing(flaws)),
    },
    NodeDef {
        name: "pn-counter",
        title: "Counter with increments and decrements",
        new: |flaws| Box::new(g_counter::Counter::new(flaws)),
    },
    NodeDef {
        name: "lin-kv",
        title: "Linearizable key-value store, replicated with Raft",
        new: |flaws| Box::new(raft::Raft::new(flaws, Kv::new(flaws))),
    },
    NodeDef {
        name: "raft",
        title: "Same as lin-kv, with Raft-specific bugs for --bug",
        new: |flaws| match flaws.has(Flaw::UsesService) {
            true => Box::new(proxy::Proxy::new(flaws, Service::LinKv)),
            false => Box::new(raft::Raft::new(flaws, Kv::new(flaws))),
        },
    },
    NodeDef {
        name: "kafka",
        title: "Kafka-style logs with a single primary",
        new: |flaws| Box::new(primary::Primary::new(flaws, Logs::new(flaws))),
    },
    NodeDef {
        name: "txn-list-append",
        title: "Strict serializable transactions with a single primary",
        new: |flaws| Box::new(primary::Primary::new(flaws, Lists::new(flaws))),
    },
    NodeDef {
        name: "txn-rw-register",
        title: "Totally available, read committed transactions",
        new: |flaws| Box::new(txn_rw_register::Registers::new(flaws)),
    },
    NodeDef {
        name: "lww-kv",
        title: "Last-writer-wins key-value store",
        new: |flaws| Box::new(lww_kv::LwwKv::new(flaws)),
    },
    NodeDef {
        name: "vector-kv",
        title: "Key-value store with vector clocks and siblings",
        new: |flaws| Box::new(vector_kv::VectorKv::new(flaws)),
    },
    NodeDef {
        name: "anti-entropy",
        title: "Set with digest-based anti-entropy",
        new: |flaws| Box::new(anti_entropy::AntiEntropy::new(flaws)),
    },
    NodeDef {
        name: "seq-kv",
        title: "Forwards requests to the seq-kv service",
        new: |flaws| Box::new(proxy::Proxy::new(flaws, Service::SeqKv)),
    },
    NodeDef {
        name: "lww-kv-service",
        title: "Forwards requests to the lww-kv service",
        new: |flaws| Box::new(proxy::Proxy::new(flaws, Service::LwwKv)),
    },
    NodeDef {
        name: "lin-tso",
        title: "Forwards requests to the lin-tso service",
        new: |flaws| Box::new(proxy::Proxy::new(flaws, Service::LinTso)),
    },
];

/// Why a node could not be built.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum UnknownNode {
    /// No reference node has this name.
    #[error("there is no node named {0:?}")]
    Name(String),
    /// The node has no such bug.
    #[error("node {node} has no bug named {bug:?}")]
    Bug {
        /// The node.
        node: &'static str,
        /// The bug asked for.
        bug: String,
    },
}

/// Builds a reference node, with a bug if one is named.
///
/// # Errors
/// When there is no node of this name, or no such bug in it.
pub fn build(name: &str, bug: Option<&str>, setup: Setup) -> Result<Instance, UnknownNode> {
    let unknown = || UnknownNode::Name(name.to_owned());
    let def = NODES.iter().find(|n| n.name == name).ok_or_else(unknown)?;
    let flaws = match bug {
        None => Flaws::default(),
        Some(bug) => flaws_of(def, bug)?,
    };
    let setup = Setup {
        storage: match flaws.has(Flaw::ForgetsOnKill) {
            true => &[],
            false => setup.storage,
        },
        ..setup
    };
    let mut node = (def.new)(flaws);
    if flaws.has(Flaw::NeedsPeers) {
        node = Box::new(needs_peers::NeedsPeers::new(node));
    }
    Ok(Instance::new(node, setup))
}

fn flaws_of(def: &NodeDef, bug: &str) -> Result<Flaws, UnknownNode> {
    let found = BUGS.iter().find(|b| (b.0, b.1) == (def.name, bug));
    let unknown = || UnknownNode::Bug {
        node: def.name,
        bug: bug.to_owned(),
    };
    found.map(|b| Flaws(Some(b.2))).ok_or_else(unknown)
}
