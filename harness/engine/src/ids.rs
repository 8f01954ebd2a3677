//! The identifiers of clients and faults.
//!
//! A plain `usize` in the engine is the index of an endpoint in the
//! [`Layout`](workloads::scenario::Layout): a process, a host or an HTTP client. They share one
//! numbering, in which a host has the index of its first process.

/// A client, by its slot in the layout.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ClientId(pub(super) usize);

/// A fault, by its index in the plan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct FaultId(pub(super) usize);
