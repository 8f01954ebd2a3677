//! The node API, and the `Instance` that drives a node without performing I/O.

pub(crate) mod context;
pub(crate) mod error_reply;
pub(crate) mod instance;
pub(crate) mod message;
pub(crate) mod node;
pub(crate) mod outbox;
mod rpc;
pub(crate) mod storage;
