//! The wire format between Splitbrain and the programs it tests.
//!
//! Every line on a node's stdin or stdout is one JSON object, the [`Envelope`]:
//!
//! ```json
//! {"src":"c1","dest":"n0","body":{"type":"echo","msg_id":1,"echo":"hello"}}
//! ```
//!
//! The envelope is parsed once. The body is kept as raw JSON, so that messages between nodes are
//! delivered byte for byte. Only the bodies that reach a client are fully parsed, into a [`Reply`].
//!
//! - [`Envelope`]: a message that borrows from its line and leaves the body unparsed.
//! - [`BodyHeader`]: the `type`, `msg_id` and `in_reply_to` fields of a body.
//! - [`Request`] and [`Reply`]: the bodies that clients send and receive.
//! - [`ERROR_CODES`]: the error codes, and whether each is definite.
//! - [`Service`]: the built-in services that nodes can call.
//! - [`number`]: exact comparison of arbitrary-precision JSON numbers.

mod body;
mod envelope;
mod error;
pub mod error_code;
mod expected;
pub mod number;
mod reply;
mod service;

pub use body::{Body, BodyHeader, Request, init_request};
pub use envelope::{Envelope, EnvelopeError, JsonType};
pub use error::{ERROR_CODES, ErrorDef, error_by_code};
pub use expected::{Expected, Shape};
pub use reply::{FieldEncoding, Reply};
pub use serde_json::value::RawValue;
pub use service::Service;
