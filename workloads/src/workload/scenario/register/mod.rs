//! The clients of the `quorum-kv` workload, which read and write registers over HTTP.

mod clients;
mod mapping;
mod settings;

pub(crate) use clients::RegisterGenerator;
#[cfg(test)]
pub(crate) use mapping::RawHttpMapping;
pub(crate) use mapping::request_line;
pub use mapping::{HttpMapping, KvOp, OpCompletion};
pub use settings::{ClientSetup, Settings};

/// The workload's name in scenario files.
pub const NAME: &str = "quorum-kv";
