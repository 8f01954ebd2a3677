//! Sends the operations of clients as HTTP requests, each on a new connection.
//!
//! The operations of a workload that is written for messages are translated in both directions.

use checker::history::ErrorCause;
use protocol::{Body, Reply};
use vtime::ConnectionId;
use workloads::http::{decode_response, message_to_request, response_to_message};

use super::Clients;
use super::responses::Response;
use crate::engine::connections::{HttpFailure, HttpResult, PartialResponse};
use crate::engine::context::Context;
use crate::engine::ids::ClientId;
use crate::engine::node_state::Node;

impl Clients<'_> {
    /// Returns the request to send on the connection that a client has asked for.
    pub(in crate::engine) fn on_connection_opened(
        &mut self,
        cx: &mut Context<'_>,
        client: ClientId,
        connection: ConnectionId,
    ) -> Body {
        self.record_invocation(cx, client);
        let pending = self.all[client.0].pending.as_mut();
        let pending = pending.expect("a client connects for a pending operation");
        pending.connection = Some(connection);
        match self.workload.is_http() {
            true => pending.op.request.body.clone(),
            false => message_to_request(&pending.op.request.body),
        }
    }

    /// Completes a client's pending operation with its response, or with the failure of its
    /// connection.
    pub(in crate::engine) fn on_http_result(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
        result: HttpResult,
    ) {
        let state = &mut self.all[client.0];
        // If a resend is refused, the original request has still taken effect.
        let is_first = (state.pending.as_ref()).is_some_and(|it| it.retry_response.is_none());
        let http = match result {
            Ok(http) => http,
            Err(failure) => {
                let cause = match failure {
                    (HttpFailure::Refused, _) if is_first => ErrorCause::ConnectionRefused,
                    (_, PartialResponse::NotHttp(_)) => ErrorCause::NotHttp,
                    _ => ErrorCause::ConnectionClosed,
                };
                return self.abandon_op(cx, nodes, client, cause.into());
            }
        };
        if let Some(pending) = state.pending.take() {
            let body = decode_response(http.status, &http.headers, &http.body);
            let reply = Reply::new(match self.workload.is_http() {
                true => body,
                false => response_to_message(body, &pending.op.reply_kind),
            });
            let (from, message) = (state.node, &http.message);
            self.on_response(
                cx,
                nodes,
                client,
                Response {
                    from,
                    message,
                    pending,
                },
                Ok(reply),
            );
        }
    }
}
