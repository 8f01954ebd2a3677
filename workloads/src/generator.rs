//! Generators: what clients invoke, and how they understand answers.

use checker::EventKind;
use checker::run::OpError;
use protocol::{Body, Reply, Request, error_by_code};
use serde_json::{Map, Value};

use crate::options::RunOptions;
use crate::random::Stream;

/// Makes the generator of a run.
pub(crate) type NewGenerator = fn(&Setup<'_>) -> Box<dyn Generator>;

/// The run of a workload.
#[derive(Debug, Clone, Copy)]
pub struct Setup<'a> {
    /// All options.
    pub options: &'a RunOptions,
    /// The nodes, in order.
    pub node_ids: &'a [String],
}

impl Setup<'_> {
    /// How many clients read in the final phase: the first one of each node that has any.
    #[must_use]
    pub fn readers(&self) -> usize {
        self.options.client_count().min(self.node_ids.len())
    }

    /// The neighbours of every node, by name.
    #[must_use]
    pub fn topology(&self) -> Map<String, Value> {
        let ids = self.node_ids;
        let neighbours = self.options.topology.neighbours(ids.len());
        let named = neighbours.iter().zip(ids).map(|(neighbours, id)| {
            let names: Vec<Value> = neighbours.iter().map(|n| ids[*n].as_str().into()).collect();
            (id.clone(), Value::from(names))
        });
        named.collect()
    }

    /// The nodes that are read in the final phase.
    #[must_use]
    pub fn nodes_read(&self) -> &[String] {
        &self.node_ids[..self.readers()]
    }
}

/// One client, as generators see it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClientView {
    /// 0, 1, ... up to the number of clients; stays the same when the history's process number
    /// changes after an indeterminate operation.
    pub slot: usize,
    /// The index of the node that it always talks to: `slot` modulo the number of nodes.
    pub node: usize,
    /// Whether any node has sent a message to another node so far in this run.
    pub nodes_talk: bool,
}

/// An operation to be issued.
#[derive(Debug, Clone, PartialEq)]
pub struct Op {
    /// What kind: `read`, `add`, ...
    pub f: &'static str,
    /// The object concerned, where there are several.
    pub key: Option<Value>,
    /// The argument as it stands in the history.
    pub value: Value,
    /// What is sent to the node.
    pub request: Request,
    /// The type of a good answer: `add_ok`.
    pub reply_kind: &'static str,
    /// Whether it changes nothing, so that a timeout means that it did not happen.
    pub is_read_only: bool,
}

/// How an answer is understood.
#[derive(Debug, Clone, PartialEq)]
pub enum Answer {
    /// It certainly happened, with this result.
    Ok(Value),
    /// It certainly did not happen.
    Fail(OpError),
    /// It may have happened.
    Info(OpError),
    /// The answer is not what the protocol says; the text completes "expected ...".
    Malformed(String),
}

impl Answer {
    /// The error of an operation whose answer is not what the protocol says.
    #[must_use]
    pub fn malformed(expected: &str) -> OpError {
        OpError {
            code: None,
            name: "malformed-reply".to_owned(),
            text: format!("expected {expected}"),
        }
    }

    /// How it ends an operation.
    #[must_use]
    pub fn kind(&self) -> EventKind {
        match self {
            Self::Ok(_) => EventKind::Ok,
            Self::Fail(_) => EventKind::Fail,
            Self::Info(_) | Self::Malformed(_) => EventKind::Info,
        }
    }
}

/// What clients do: draws operations and understands answers. A pure state machine: the only
/// randomness is the stream handed in, and the j-th call of [`Generator::next`] for a slot must
/// not depend on what other slots did in between, except through answers received.
pub trait Generator: Send {
    /// The name by which a client sends: c1, c2, ...
    fn client_name(&self, slot: usize) -> String {
        format!("c{}", slot + 1)
    }

    /// Further fields of the `init` of a node.
    fn init(&self, node: usize) -> Body {
        let _ = node;
        Body::new()
    }

    /// Requests that a node gets after `init`, also after a restart, and must answer before
    /// operations reach it; each with the type of its answer.
    fn setup(&self, node: usize) -> Vec<(Request, &'static str)> {
        let _ = node;
        Vec::new()
    }

    /// The next operation of a client in the main phase; `None` to let this turn pass.
    fn next(&mut self, process: ClientView, random: &mut Stream) -> Option<Op>;

    /// The operation of a client in one round of a pass of the final phase, after all faults are
    /// healed. All clients finish a round before the next one begins; a pass ends with the first
    /// round in which no client has an operation.
    fn final_read(&mut self, pass: u32, round: u32, process: ClientView) -> Option<Op> {
        let _ = (pass, round, process);
        None
    }

    /// The request that is sent next if an answer says that the operation is not done yet.
    fn ask_again(&mut self, process: ClientView, reply: &Reply) -> Option<Request> {
        let _ = (process, reply);
        None
    }

    /// The end of a lease that a client was just granted: an operation that happens without a
    /// message, and how many nanoseconds after the lease was asked for.
    fn expiry(&mut self, process: ClientView) -> Option<(Op, u64)> {
        let _ = process;
        None
    }

    /// Takes the result out of a good answer (one of the operation's `reply_kind`), as it shall
    /// stand in the history.
    ///
    /// # Errors
    /// What was expected instead, to be read after "expected ".
    fn value(&mut self, process: ClientView, op: &Op, reply: &Reply) -> Result<Value, String>;

    /// Hears how an operation of a client ended without a good answer.
    fn failed(&mut self, process: ClientView, op: &Op, error: &OpError) {
        let _ = (process, op, error);
    }

    /// Understands an answer. The default takes good answers through [`Generator::value`] and
    /// types errors by the registry.
    fn answer(&mut self, process: ClientView, op: &Op, reply: &Reply) -> Answer {
        understand(self, process, op, reply)
    }
}

/// What [`Generator::answer`] does unless a workload has its own way.
pub(crate) fn understand<G: Generator + ?Sized>(
    generator: &mut G,
    process: ClientView,
    op: &Op,
    reply: &Reply,
) -> Answer {
    if let Some(code) = reply.error_code() {
        let text = reply
            .get("text")
            .and_then(Value::as_str)
            .unwrap_or_default();
        let def = error_by_code(code);
        let name = def.map_or("unknown-error", |d| d.name);
        let error = OpError {
            code: Some(code),
            name: name.to_owned(),
            text: text.to_owned(),
        };
        generator.failed(process, op, &error);
        return match def {
            Some(def) if def.definite => Answer::Fail(error),
            _ if op.is_read_only => Answer::Fail(error),
            _ => Answer::Info(error),
        };
    }
    if reply.kind() != op.reply_kind {
        return Answer::Malformed(format!("an answer of type `{}`", op.reply_kind));
    }
    match generator.value(process, op, reply) {
        Ok(value) => Answer::Ok(value),
        Err(expected) => Answer::Malformed(expected),
    }
}
