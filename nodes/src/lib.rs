//! A library for nodes, the reference nodes, and the zoo of deliberately broken ones.
//!
//! A node is a state machine, the trait [`Node`]. Its inputs are messages and timers; its
//! [`Context`] collects what it sends, stores and logs. It has no clock, no threads and no I/O, so
//! that one implementation runs in two ways:
//!
//! - [`run_stdio`] is a process: JSON lines on stdin and stdout, storage in the working directory.
//! - [`Instance`] is a node without a process, for a simulation that controls time, network and
//!   disks: [`build`] makes one, [`Instance::on_line`] and [`Instance::on_timer`] drive it.
//!
//! [`starters`] writes templates for new nodes, in several languages.
//!
//! [`NODES`] lists the reference nodes, [`bugs_of`] the bugs that can be built into them.
//!
//! [`Services`] are the stores and the timestamp oracle that any node can ask.
//!
//! [`quorum`] is a quorum-replicated key-value store over HTTP.

mod calls;
mod context;
mod element;
mod exercises;
mod flaw;
mod instance;
mod message;
mod node;
mod outbox;
pub mod quorum;
mod reference;
mod services;
pub mod starters;
mod state_machine;
mod stdio;
mod storage;
mod zoo;

pub use context::Context;
pub use exercises::exercise_program;
pub use instance::{Instance, Outputs, Setup};
pub use message::Message;
pub use node::{Failure, Handled, Node};
pub use reference::{NODES, NodeDef, UnknownNode, build};
pub use services::{ServiceReply, Services};
pub use stdio::{StdioError, run_stdio};
pub use zoo::bugs_of;
