//! Checks linearizability against models that users supply.
//!
//! - `native`: a [`Model`](crate::Model) written in Rust.
//! - `recorder`: records the operations of concurrent threads for such a model.
//! - `program`: a model in any language, which answers requests in JSON.
//! - `channel`: the connection to such a program, and its errors.
//! - `observers`: finds out whether any operation observed the state.

mod channel;
mod native;
mod observers;
mod program;
mod recorder;
#[cfg(test)]
mod tests;

pub use channel::{ChannelError, ModelChannel, ModelError};
pub(crate) use native::DEFAULT_STEPS;
pub use native::{check, check_partitioned};
pub use program::ProgramModel;
pub use recorder::{Call, Recorder};
