//! Operations as data: requests from templates, and answers by patterns.
//!
//! - `written`, `read`, `variables`: what a file says, and what is wrong with it.
//! - `functions`: what follows from the model; `draws`: where variables come from.
//! - `definition`, `exchange`: the result; `examples`: it for people.
//! - `clients`, `replies`: the generator that invokes them.

mod clients;
mod definition;
mod draws;
mod examples;
mod exchange;
mod functions;
mod read;
mod replies;
#[cfg(test)]
mod tests;
mod variables;
mod written;

pub(crate) use clients::Clients;
pub use definition::Required;
pub(crate) use definition::{OpDef, Operations};
pub use examples::Rpc;
pub(crate) use exchange::{Exchange, Meaning, WrittenExchange};
pub(crate) use written::{Common, WrittenOp};
