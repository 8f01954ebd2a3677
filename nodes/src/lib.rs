//! A library for writing nodes, the reference nodes, and a catalog of bugs to inject into them.
//!
//! A node is a state machine that implements [`Node`]. Its inputs are messages and timers. Its
//! [`Context`] collects the messages, storage records and log lines that it produces. A node does
//! not use the system clock, threads or I/O, so one implementation can run in two ways:
//!
//! - [`run_stdio`] runs it as a process, with JSON lines on stdin and stdout and with storage in
//!   the working directory.
//! - [`Instance`] runs it in process, for a simulation that controls time, the network and storage.
//!   [`build`] creates an instance, and [`Instance::on_line`] and [`Instance::on_timer`] drive it.
//!
//! [`starters`] writes templates for new nodes in several languages.
//!
//! [`NODES`] lists the reference nodes, and [`bug_names`] lists the bugs that can be injected into
//! them. [`RAFT_VARIANTS`] lists the Raft nodes with other timers and features.
//!
//! [`Services`] implements the key-value stores and the timestamp oracle that any node can call.
//!
//! [`quorum`] is a quorum-replicated key-value store over HTTP.
//!
//! The modules are layered in this order, and each imports only from earlier ones: `bugs`,
//! `runtime`, `state_machine`, `services`, `reference`, `stdio`, `quorum`, `starters`.

mod bugs;
pub mod quorum;
mod reference;
mod runtime;
mod services;
pub mod starters;
mod state_machine;
mod stdio;

pub use bugs::bug_names;
pub use reference::exercises::exercise_program;
pub use reference::{BuildNodeError, NODES, NodeDef, RAFT_VARIANTS, build};
pub use runtime::context::{Context, Outputs};
pub use runtime::error_reply::ErrorReply;
pub use runtime::instance::{Instance, InstanceConfig};
pub use runtime::message::Message;
pub use runtime::node::{HandlerResult, Node};
pub use runtime::storage::SyncPolicy;
pub use services::{ServiceReply, Services};
pub use stdio::{STORAGE_FILE, StdioError, run_stdio};
