//! The trait that every node implements, and the errors of its handlers.

use serde_json::Value;

use crate::{Context, Message};

/// A node as a state machine.
///
/// All effects go through the [`Context`]. What a step appends to storage is durable before
/// anything that it sends is visible to others.
pub trait Node {
    /// Restores one record that an earlier incarnation appended to storage. Called for each of
    /// them, in order, before anything else.
    fn recover(&mut self, _record: &str) {}

    /// Called once, after `init`, when the node ids are known.
    fn start(&mut self, _ctx: &mut Context) {}

    /// Handles a request of a client. A [`Failure`] becomes the error reply.
    ///
    /// # Errors
    /// The error for the client.
    fn handle(&mut self, ctx: &mut Context, message: &Message) -> Handled;

    /// Handles a message of another node, unless it is the reply to a call. Invalid messages should
    /// be ignored; a [`Failure`] is logged.
    ///
    /// # Errors
    /// The error to log.
    fn peer(&mut self, _ctx: &mut Context, _message: &Message) -> Handled {
        Ok(())
    }

    /// A peer replied to the call with this id (see [`Context::call`]).
    fn answered(&mut self, _ctx: &mut Context, _call: u64, _reply: &Message) {}

    /// The timer of this name expired (see [`Context::set_timer`]).
    fn timer(&mut self, _ctx: &mut Context, _name: &'static str) {}
}

/// The result of a handler.
pub type Handled = Result<(), Failure>;

/// An error reply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    /// One of the codes in [`protocol::ERRORS`].
    pub code: i64,
    /// A human-readable description.
    pub text: String,
}

impl Failure {
    /// Code 10: the node does not implement this request.
    #[must_use]
    pub fn not_supported(kind: &str) -> Self {
        Self::new(10, format!("Requests of type {kind:?} are not supported"))
    }

    /// Code 11: the operation cannot be done at present, and had no effect.
    #[must_use]
    pub fn unavailable(why: &str) -> Self {
        Self::new(11, why.to_owned())
    }

    /// Code 12: the request is malformed.
    #[must_use]
    pub fn malformed(why: &str) -> Self {
        Self::new(12, format!("Malformed request: {why}"))
    }

    /// Code 13: the operation failed, and may have had an effect.
    #[must_use]
    pub fn crash(why: &str) -> Self {
        Self::new(13, why.to_owned())
    }

    /// Code 14: the operation was aborted and certainly had no effect.
    #[must_use]
    pub fn abort(why: &str) -> Self {
        Self::new(14, why.to_owned())
    }

    /// Code 20: the key does not exist.
    #[must_use]
    pub fn no_such_key() -> Self {
        Self::new(20, "Key not found".to_owned())
    }

    /// Code 22: a compare-and-set found another value.
    #[must_use]
    pub fn precondition_failed(held: &Value, from: &Value) -> Self {
        Self::new(22, format!("current value {held} is not {from}"))
    }

    fn new(code: i64, text: String) -> Self {
        Self { code, text }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_are_those_of_the_registry() {
        let name = |f: Failure| protocol::error_by_code(f.code).map(|e| e.name);
        assert_eq!(name(Failure::not_supported("x")), Some("not-supported"));
        assert_eq!(name(Failure::malformed("x")), Some("malformed-request"));
        assert_eq!(name(Failure::abort("x")), Some("abort"));
        assert_eq!(name(Failure::no_such_key()), Some("key-does-not-exist"));
    }
}
