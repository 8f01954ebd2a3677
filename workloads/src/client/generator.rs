//! The `Generator` trait, which produces client operations and interprets the responses.

use checker::EventKind;
use checker::history::{ErrorName, OpError};
use protocol::{Body, Expected, Reply, Request, error_by_code};
use serde_json::{Map, Value};
use smol_str::SmolStr;

use super::conflict::Conflict;
use super::http::HttpMeaning;
use crate::options::RunOptions;
use crate::random::RandomStream;

/// The constructor of a generator that is written in Rust.
#[derive(Debug, Clone, Copy)]
pub(crate) struct GeneratorFactory {
    pub(crate) create: fn(&RunSetup<'_>) -> Box<dyn Generator>,
    /// The keys of the options that shape its requests, such as `key_count`.
    pub(crate) options: &'static [&'static str],
}

/// The configuration of a run, from which generators and monitors are created.
#[derive(Debug, Clone, Copy)]
pub struct RunSetup<'a> {
    /// The options of the run.
    pub options: &'a RunOptions,
    /// The IDs of the nodes that the workload addresses.
    pub node_ids: &'a [String],
}

impl RunSetup<'_> {
    /// Returns the number of clients that read in the final phase: one for each node that has a
    /// client.
    #[must_use]
    pub fn reader_count(&self) -> usize {
        self.options.client_count().min(self.node_ids.len())
    }

    /// Returns a map from each node ID to the IDs of its neighbours.
    #[must_use]
    pub fn topology(&self) -> Map<String, Value> {
        let ids = self.node_ids;
        let neighbour_lists = self.options.topology.neighbours(ids.len());

        let mut topology = Map::new();
        for (id, neighbours) in ids.iter().zip(&neighbour_lists) {
            let names: Value = neighbours.iter().map(|node| ids[*node].as_str()).collect();
            topology.insert(id.clone(), names);
        }
        topology
    }

    /// Returns the IDs of the nodes that are read in the final phase.
    #[must_use]
    pub fn final_read_nodes(&self) -> &[String] {
        &self.node_ids[..self.reader_count()]
    }
}

/// The information about a client that is available to a generator.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClientContext {
    /// The zero-based index of the client. Unlike the process number in the history, it does not
    /// change after an indeterminate operation.
    pub slot: usize,
    /// The position in [`RunSetup::node_ids`] of the node that receives the request. Unless the
    /// scenario says otherwise, it is `slot` modulo the number of nodes.
    pub node: usize,
    /// Whether any node has sent a message to another node so far in this run.
    pub nodes_communicate: bool,
}

/// An operation that a client is about to invoke.
#[derive(Debug, Clone, PartialEq)]
pub struct GeneratedOp {
    /// The function name, such as `read` or `add` (Jepsen's `:f`).
    pub f: SmolStr,
    /// The key, if the workload has several independent objects.
    pub key: Option<Value>,
    /// The argument, as it is recorded in the history.
    pub value: Value,
    /// The request to send to the node.
    pub request: Request,
    /// The message type of a successful response, such as `add_ok`.
    pub reply_kind: SmolStr,
    /// Whether the operation has no side effects. If so, a timeout or an indefinite error is
    /// recorded as `fail` rather than `info`.
    pub is_read_only: bool,
}

/// The outcome of an operation, as determined from its response.
#[derive(Debug, Clone, PartialEq)]
pub enum OpOutcome {
    /// The operation took effect and returned this result.
    Ok(Value),
    /// Like `Ok`, for a transaction whose response has a commit timestamp.
    Committed(Value, i64),
    /// The operation definitely did not take effect.
    Fail(OpError),
    /// The operation may or may not have taken effect.
    Info(OpError),
    /// The response violates the protocol. Holds the requirement that it does not meet.
    Malformed(Expected),
}

impl OpOutcome {
    /// Returns the error that is recorded for a malformed response. The journal has the details.
    #[must_use]
    pub fn malformed_error() -> OpError {
        OpError::new(None, ErrorName::MalformedReply, "")
    }

    /// Returns the type of the completion in the history. A malformed response is indeterminate.
    #[must_use]
    pub fn kind(&self) -> EventKind {
        match self {
            Self::Ok(_) | Self::Committed(..) => EventKind::Ok,
            Self::Fail(_) => EventKind::Fail,
            Self::Info(_) | Self::Malformed(_) => EventKind::Info,
        }
    }
}

/// The reason why a workload cannot send a scripted request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ScriptError {
    /// The generator keeps state that a script would bypass.
    #[error("this workload does not support [[request]] tables")]
    Unsupported,
    /// The type or the fields do not fit any operation.
    #[error("the workload has no request with these fields (see `splitbrain explain WORKLOAD`)")]
    UnknownRequest,
    /// The checks identify a write by its vector clock.
    #[error("the clocks of a key must be different, and must have the same length")]
    AmbiguousClock,
}

/// Generates client operations and interprets their responses.
///
/// Implementations must be deterministic state machines whose only source of randomness is the
/// stream passed in. The j-th call of [`Generator::next`] for a slot must not depend on the
/// activity of other slots, except through the responses received.
pub trait Generator: Send {
    /// Returns extra fields for the `init` request of the node with this index.
    fn init_fields(&self, node: usize) -> Body {
        let _ = node;
        Body::new()
    }

    /// Returns the requests that a node must respond to after every `init`, before it receives
    /// operations. Each is paired with its expected response type.
    fn setup_requests(&self, node: usize) -> Vec<(Request, String)> {
        let _ = node;
        Vec::new()
    }

    /// Makes `share` of the operations of the client in `slot` read-only. Only called if
    /// `Workload::has_adjustable_reads` is true.
    fn set_read_share(&mut self, slot: usize, share: f64) {
        let _ = (slot, share);
    }

    /// Called at the start of each round, which may follow a final phase. The round should write at
    /// most `key_count` keys of each kind.
    fn on_round_start(&mut self, key_count: usize) {
        let _ = key_count;
    }

    /// Returns a client's next operation in the main phase, or `None` if it has nothing to send
    /// right now.
    fn next(&mut self, process: ClientContext, random: &mut RandomStream) -> Option<GeneratedOp>;

    /// Returns a client's operation in `conflict`, in place of [`Generator::next`].
    fn conflict_op(
        &mut self,
        conflict: &Conflict,
        process: ClientContext,
        random: &mut RandomStream,
    ) -> Option<GeneratedOp>;

    /// Returns whether the client in `slot` may have to continue its last operation, as when it
    /// holds a lock. [`Generator::next`] then does that.
    fn has_follow_up(&self, slot: usize) -> bool {
        let _ = slot;
        false
    }

    /// Returns the operation that sends a request of a script, in place of [`Generator::next`]. The
    /// final phase then examines only the data of the script.
    ///
    /// # Errors
    ///
    /// Fails if the workload cannot send the request. That must not depend on any response.
    fn scripted_op(
        &mut self,
        process: ClientContext,
        request: &Request,
    ) -> Result<GeneratedOp, ScriptError> {
        let _ = (process, request);
        Err(ScriptError::Unsupported)
    }

    /// Returns a client's operation for one step of the final phase, which starts after all faults
    /// are healed.
    ///
    /// The final phase consists of passes, and each pass of steps. All clients finish a step
    /// before the next one starts. A pass ends with the first step in which no client has an
    /// operation.
    fn next_final_op(
        &mut self,
        pass: u32,
        step: u32,
        process: ClientContext,
    ) -> Option<GeneratedOp> {
        let _ = (pass, step, process);
        None
    }

    /// Returns a client's update for one step of the closing round, which has no faults and follows
    /// all others. The first step without updates ends it.
    fn next_closing_op(&mut self, step: u32, process: ClientContext) -> Option<GeneratedOp> {
        let _ = (step, process);
        None
    }

    /// Returns what the workload says about a decoded HTTP response to the pending operation.
    fn http_meaning(&self, process: ClientContext, response: &Body) -> HttpMeaning {
        let _ = (process, response);
        HttpMeaning::Unspecified
    }

    /// Returns a follow-up request if `reply` indicates that the operation is still in progress.
    fn follow_up_request(&mut self, process: ClientContext, reply: &Reply) -> Option<Request> {
        let _ = (process, reply);
        None
    }

    /// Returns the expiry of a lease that the client was just granted: an operation that takes
    /// effect without a message, and its delay in nanoseconds after the lease was requested.
    fn lease_expiry(&mut self, process: ClientContext) -> Option<(GeneratedOp, u64)> {
        let _ = process;
        None
    }

    /// Extracts the result to record in the history from a successful response, whose type is
    /// `op.reply_kind`.
    ///
    /// # Errors
    ///
    /// If the response is malformed, returns the requirement that it does not meet.
    fn extract_result(
        &mut self,
        process: ClientContext,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> Result<Value, Expected>;

    /// Notifies the generator that a client's operation ended without a successful response.
    fn on_op_error(&mut self, process: ClientContext, op: &GeneratedOp, error: &OpError) {
        let _ = (process, op, error);
    }

    /// Determines the outcome of an operation from its response. By default, successful responses
    /// go through [`Generator::extract_result`], and errors are classified as definite or
    /// indefinite by their code.
    fn interpret_response(
        &mut self,
        process: ClientContext,
        op: &GeneratedOp,
        reply: &Reply,
    ) -> OpOutcome {
        default_interpret_response(self, process, op, reply)
    }
}

/// The default implementation of [`Generator::interpret_response`], for use by generators that
/// override it.
pub(crate) fn default_interpret_response<G: Generator + ?Sized>(
    generator: &mut G,
    process: ClientContext,
    op: &GeneratedOp,
    reply: &Reply,
) -> OpOutcome {
    if let Some(code) = reply.error_code() {
        let text = reply
            .get("text")
            .and_then(Value::as_str)
            .unwrap_or_default();
        let definition = error_by_code(code);
        let name = definition.map_or("unknown-error", |definition| definition.name);
        let error = OpError::new(Some(code), name, text);
        generator.on_op_error(process, op, &error);

        let is_definite = definition.is_some_and(|definition| definition.definite);
        return if is_definite || op.is_read_only {
            OpOutcome::Fail(error)
        } else {
            OpOutcome::Info(error)
        };
    }

    if reply.kind() != op.reply_kind {
        return OpOutcome::Malformed(Expected::Type(op.reply_kind.to_string()));
    }
    match generator.extract_result(process, op, reply) {
        Ok(value) => OpOutcome::Ok(value),
        Err(expected) => OpOutcome::Malformed(expected),
    }
}
