//! The clients of the `quorum-kv` workload, which read and write registers over HTTP.

mod clients;
mod mapping;
mod response;
mod settings;

pub use clients::{Client, ScheduledOp};
pub(crate) use mapping::request_line;
pub use mapping::{HttpMapping, HttpRequest, KvOp};
pub use response::{HttpRequestError, HttpResponse, OpCompletion};
pub use settings::{ClientSetup, Settings};

/// The workload's name in scenario files.
pub const NAME: &str = "quorum-kv";
