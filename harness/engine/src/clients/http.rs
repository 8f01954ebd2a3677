//! Sends the operations of clients as HTTP requests, each on a new connection.
//!
//! The operations of a workload that is written for messages are translated in both directions.

use checker::history::ErrorCause;
use hardware::socket::ConnectionId;
use protocol::{Body, Reply};
use workloads::Workload;
use workloads::http::{decode_response, message_to_request, response_to_message};

use super::referrals::Referral;
use super::responses::Response;
use super::{Clients, PendingOp};
use crate::connections::{HttpError, HttpFailure, HttpResult, PartialResponse};
use crate::context::Context;
use crate::ids::ClientId;
use crate::node_state::Node;

impl PendingOp {
    /// Returns the request in the form that `encode_request` takes.
    pub(super) fn http_request(&self, workload: &Workload) -> Body {
        let body = &self.op.request.body;
        let mut request = if workload.is_http() {
            body.clone()
        } else {
            message_to_request(body)
        };
        if let Some(Referral {
            path: Some(path), ..
        }) = &self.referral
        {
            request.insert("path".to_owned(), path.as_str().into());
        }
        request
    }
}

impl Clients<'_> {
    /// Returns the request to send on the connection that a client has asked for.
    pub(crate) fn on_connection_opened(
        &mut self,
        cx: &mut Context<'_>,
        client: ClientId,
        connection: ConnectionId,
    ) -> Body {
        self.record_invocation(cx, client);
        let pending = self.all[client.0]
            .pending
            .as_mut()
            .expect("a client connects for a pending operation");
        pending.connection = Some(connection);
        pending.http_request(self.workload)
    }

    /// Completes a client's pending operation with its response, or with the failure of its
    /// connection.
    pub(crate) fn on_http_result(
        &mut self,
        cx: &mut Context<'_>,
        nodes: &[Node],
        client: ClientId,
        result: HttpResult,
    ) {
        let state = &self.all[client.0];
        let from = state.handler();
        let is_first = state
            .pending
            .as_ref()
            .is_some_and(PendingOp::is_first_attempt);
        let http = match result {
            Ok(http) => http,
            Err(error) if error.failure == HttpFailure::Refused && state.referral().is_some() => {
                self.refer(cx, nodes, client, None);
                return;
            }
            Err(HttpError { failure, partial }) => {
                let cause = if failure == HttpFailure::Refused && is_first {
                    ErrorCause::ConnectionRefused
                } else if matches!(partial, PartialResponse::NotHttp(_)) {
                    ErrorCause::NotHttp
                } else {
                    ErrorCause::ConnectionClosed
                };
                self.abandon_op(cx, nodes, client, cause.into());
                return;
            }
        };

        let mut body = decode_response(http.status, &http.headers, &http.body);
        let is_referred = self.follow_referral(cx, nodes, client, &body);
        if is_referred {
            return;
        }
        let Some(pending) = self.all[client.0].pending.take() else {
            return;
        };

        if (200..300).contains(&http.status) {
            self.on_served(cx, from, &pending);
        }
        if !self.workload.is_http() {
            body = response_to_message(body, &pending.op.reply_kind);
        }
        let response = Response {
            from,
            message: &http.message,
            pending,
        };
        self.on_response(cx, nodes, client, response, Ok(Reply::new(body)));
    }
}
