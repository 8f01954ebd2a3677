//! The reference nodes. Unless a bug is injected, each is correct under every fault.

mod anti_entropy;
mod broadcast;
mod echo;
mod element;
pub(crate) mod exercises;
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

use std::str::FromStr;

use protocol::Service;

use crate::bugs::{Bug, InjectedBug};
use crate::runtime::instance::{Instance, InstanceConfig};
use crate::runtime::node::Node;
use crate::runtime::storage::SyncPolicy;
use crate::state_machine::{Bank, Lists, Logs};
use raft::{Raft, Variant};

/// The name, description and constructor of a reference node.
#[derive(Debug, Clone, Copy)]
pub struct NodeDef {
    /// The name of the node, which in [`NODES`] is also the name of its workload.
    pub name: &'static str,
    /// A short description.
    pub title: &'static str,
    new: fn(InjectedBug) -> Box<dyn Node>,
}

/// All reference nodes.
pub const NODES: &[NodeDef] = &[
    NodeDef {
        name: "echo",
        title: "Echoes each request",
        new: |bugs| Box::new(echo::Echo::new(bugs)),
    },
    NodeDef {
        name: "unique-ids",
        title: "Generates globally unique IDs",
        new: |bugs| Box::new(unique_ids::UniqueIds::new(bugs)),
    },
    NodeDef {
        name: "broadcast",
        title: "Broadcasts messages to all nodes along a topology",
        new: |bugs| Box::new(broadcast::Broadcast::new(bugs)),
    },
    NodeDef {
        name: "g-set",
        title: "Grow-only set",
        new: |bugs| Box::new(broadcast::Broadcast::g_set(bugs)),
    },
    NodeDef {
        name: "g-counter",
        title: "Grow-only counter",
        new: |bugs| Box::new(g_counter::Counter::grow_only(bugs)),
    },
    NodeDef {
        name: "pn-counter",
        title: "Counter with increments and decrements",
        new: |bugs| Box::new(g_counter::Counter::new(bugs)),
    },
    NodeDef {
        name: "lin-kv",
        title: "Linearizable key-value store, replicated with Raft",
        new: |bugs| raft_node(bugs, Variant::default()),
    },
    NodeDef {
        name: "raft",
        title: "Same as lin-kv, with Raft-specific bugs for --bug",
        new: |bugs| raft_node(bugs, Variant::default()),
    },
    NodeDef {
        name: "kafka",
        title: "Kafka-style logs with a single primary",
        new: |bugs| Box::new(primary::Primary::new(bugs, Logs::new(bugs))),
    },
    NodeDef {
        name: "txn-list-append",
        title: "Strict serializable transactions with a single primary",
        new: |bugs| Box::new(primary::Primary::new(bugs, Lists::new(bugs))),
    },
    NodeDef {
        name: "txn-rw-register",
        title: "Totally available, read committed transactions",
        new: |bugs| Box::new(txn_rw_register::Registers::new(bugs)),
    },
    NodeDef {
        name: "bank",
        title: "Accounts and transfers with a single primary",
        new: |bugs| Box::new(primary::Primary::new(bugs, Bank::new(bugs))),
    },
    NodeDef {
        name: "lww-kv",
        title: "Last-writer-wins key-value store",
        new: |bugs| Box::new(lww_kv::LwwKv::new(bugs)),
    },
    NodeDef {
        name: "vector-kv",
        title: "Key-value store with vector clocks and siblings",
        new: |bugs| Box::new(vector_kv::VectorKv::new(bugs)),
    },
    NodeDef {
        name: "anti-entropy",
        title: "Set with digest-based anti-entropy",
        new: |bugs| Box::new(anti_entropy::AntiEntropy::new(bugs)),
    },
    NodeDef {
        name: "seq-kv",
        title: "Forwards requests to the seq-kv service",
        new: |bugs| Box::new(proxy::Proxy::new(bugs, Service::SeqKv)),
    },
    NodeDef {
        name: "lww-kv-service",
        title: "Forwards requests to the lww-kv service",
        new: |bugs| Box::new(proxy::Proxy::new(bugs, Service::LwwKv)),
    },
    NodeDef {
        name: "lin-tso",
        title: "Forwards requests to the lin-tso service",
        new: |bugs| Box::new(proxy::Proxy::new(bugs, Service::LinTso)),
    },
];

/// The variants of the `raft` node. They run its workload and accept its bugs.
pub const RAFT_VARIANTS: &[NodeDef] = &[
    NodeDef {
        name: "raft-slow",
        title: "Same as raft, with all timers ten times as long",
        new: |bugs| {
            raft_node(
                bugs,
                Variant {
                    is_slow: true,
                    is_full: false,
                },
            )
        },
    },
    NodeDef {
        name: "raft-full",
        title: "Raft with snapshots, membership changes and leadership transfer",
        new: |bugs| {
            raft_node(
                bugs,
                Variant {
                    is_slow: false,
                    is_full: true,
                },
            )
        },
    },
    NodeDef {
        name: "raft-full-slow",
        title: "Same as raft-full, with all timers ten times as long",
        new: |bugs| {
            raft_node(
                bugs,
                Variant {
                    is_slow: true,
                    is_full: true,
                },
            )
        },
    },
];

fn raft_node(bugs: InjectedBug, variant: Variant) -> Box<dyn Node> {
    if bugs.has(Bug::UsesService) {
        Box::new(proxy::Proxy::new(bugs, Service::LinKv))
    } else {
        Box::new(Raft::new(bugs, variant))
    }
}

/// The error returned when a node or bug name is unknown.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BuildNodeError {
    /// No reference node has this name.
    #[error("there is no node named {0:?}")]
    UnknownNode(String),
    /// No bug has this name.
    #[error("there is no bug named {0:?}")]
    UnknownBug(String),
}

/// Builds the reference node `name`, optionally with the injected bug named `bug`. Only the bugs
/// that the node's workload file lists have a defined effect.
///
/// # Errors
///
/// Fails if there is no node or no bug with the given name.
pub fn build(
    name: &str,
    bug: Option<&str>,
    mut config: InstanceConfig,
) -> Result<Instance, BuildNodeError> {
    let definition = NODES
        .iter()
        .chain(RAFT_VARIANTS)
        .find(|node| node.name == name)
        .ok_or_else(|| BuildNodeError::UnknownNode(name.to_owned()))?;
    let bugs = InjectedBug(bug.map(find_bug).transpose()?);

    let mut node = (definition.new)(bugs);
    if bugs.has(Bug::NeedsPeers) {
        node = Box::new(needs_peers::NeedsPeers::new(node));
    }
    if bugs.has(Bug::ForgetsOnKill) {
        config.storage = &[];
    }

    let mut instance = Instance::new(node, config);
    instance.sync_policy = match bugs.0 {
        Some(Bug::SkipsFsync) => SyncPolicy::Never,
        Some(Bug::AcksBeforeFsync) => SyncPolicy::AfterSending,
        _ => SyncPolicy::BeforeSending,
    };
    Ok(instance)
}

/// Looks up a bug by its `--bug` name.
fn find_bug(name: &str) -> Result<Bug, BuildNodeError> {
    Bug::from_str(name).map_err(|_| BuildNodeError::UnknownBug(name.to_owned()))
}
