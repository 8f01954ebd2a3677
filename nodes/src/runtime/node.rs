//! The trait that every node implements.

use crate::runtime::context::Context;
use crate::runtime::error_reply::ErrorReply;
use crate::runtime::message::Message;

/// A node as a state machine.
///
/// All effects go through the [`Context`]. Records that a handler appends to storage are durable
/// before any message from that handler is visible to others.
pub trait Node {
    /// Restores one record that the node appended to storage before a restart. Called once per
    /// record, in order, before any other method.
    fn recover(&mut self, _record: &str) {}

    /// Called once, after `init`, when the node ids are known.
    fn on_start(&mut self, _ctx: &mut Context) {}

    /// Handles a client request.
    ///
    /// # Errors
    ///
    /// An [`ErrorReply`] is sent to the client as an `error` message.
    fn on_request(&mut self, ctx: &mut Context, message: &Message) -> HandlerResult;

    /// Handles a message from another node that is not a reply to a call. Implementations should
    /// ignore invalid messages.
    ///
    /// # Errors
    ///
    /// An [`ErrorReply`] is logged and not sent to the peer.
    fn on_peer_message(&mut self, _ctx: &mut Context, _message: &Message) -> HandlerResult {
        Ok(())
    }

    /// Handles the reply from a peer or a service to the call with this ID. See [`Context::call`].
    fn on_reply(&mut self, _ctx: &mut Context, _call: u64, _reply: &Message) {}

    /// Handles the expiration of the timer with this name. See [`Context::set_timer`].
    fn on_timer(&mut self, _ctx: &mut Context, _name: &'static str) {}
}

/// The result of a message handler.
pub type HandlerResult = Result<(), ErrorReply>;
