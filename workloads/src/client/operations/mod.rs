//! Declarative client operations. Requests are built from templates, and responses are matched
//! against patterns.
//!
//! - `raw`, `parse` and `variables` deserialize and validate the operations of a workload file.
//! - `functions` has the default messages of each model, and `sources` generates variable values.
//! - `definition` and `exchange` hold the validated operations, and `examples` renders them for
//!   documentation.
//! - `clients` invokes the operations, and `replies` interprets the responses.

pub(crate) mod captures;
mod clients;
mod definition;
mod examples;
mod exchange;
mod functions;
mod parse;
mod raw;
mod replies;
mod sources;
#[cfg(test)]
mod tests;
mod variables;

pub(crate) use clients::TemplateGenerator;
pub use definition::RequiredOp;
pub(crate) use definition::{OpDef, Operations};
pub use examples::RpcExample;
pub(crate) use exchange::{Exchange, ResponseKind};
pub(crate) use parse::is_model_path;
pub(crate) use raw::{RawOp, RawOpSettings};
