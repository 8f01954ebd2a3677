//! The operations of a workload, with everything that follows from their models.

use std::collections::{BTreeMap, BTreeSet};

use checker::ModelKind;
use serde_json::Value;

use super::draws::Source;
use super::exchange::Exchange;
use super::functions::{Function, Shape};
use crate::pattern::{Name, Pattern};

/// Variables that every message can have.
pub(super) const GIVEN: [Name; 4] = ["client", "node", "nodes", "topology"];

/// All that clients send.
#[derive(Debug)]
pub(crate) struct Operations {
    /// Further fields of `init`.
    pub(crate) init: Option<Pattern>,
    /// Requests that every node answers after `init`.
    pub(super) setup: Vec<Exchange>,
    /// The names of clients that play nodes.
    pub(crate) players: Vec<String>,
    pub(crate) ops: Vec<OpDef>,
}

/// An operation.
#[derive(Debug)]
pub(crate) struct OpDef {
    /// Its name in the file.
    pub(crate) name: &'static str,
    /// Its name in histories.
    pub(crate) f: &'static str,
    pub(super) doc: &'static str,
    /// The model that it works on, with the function of that; none if it is only asked.
    pub(crate) model: Option<ModelKind>,
    pub(crate) function: Option<Function>,
    /// The values of its invocation and of its completion in histories.
    pub(super) argument: Pattern,
    pub(super) result: Pattern,
    pub(crate) exchange: Exchange,
    /// What is asked after an answer that says to wait.
    pub(super) poll: Option<Pattern>,
    pub(super) variables: Variables,
    /// Values of variables for documents.
    pub(super) example: BTreeMap<String, Value>,
    /// The names of the clients that invoke it; any, if there are none.
    pub(super) played_by: Vec<String>,
    /// The operation that it follows.
    pub(super) after: Option<usize>,
    /// Its share of all operations, or of those that it follows.
    pub(super) share: f64,
    /// The share of its requests that are sent twice.
    pub(super) resend: f64,
    /// It happens without a message, this long after the operation before was invoked.
    pub(super) expires_ns: Option<u64>,
    pub(super) at_the_end: AtTheEnd,
    pub(super) is_read_only: bool,
    pub(super) is_required: bool,
}

/// The variables of an operation.
#[derive(Debug, Default)]
pub(super) struct Variables {
    /// Those that a client fills in, the key first: what was seen depends on it.
    pub(super) sources: Vec<(Name, Source)>,
    /// Those of [`GIVEN`] that it uses.
    pub(super) given: Vec<Name>,
    /// Those that are drawn as numbers and come back inside texts.
    pub(super) numbers_in_texts: BTreeSet<Name>,
}

/// Whether an operation is invoked in the final phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AtTheEnd {
    No,
    /// Once at every node, for every key.
    Once,
    /// Until nothing comes.
    Drain,
}

/// A function without which a run shows nothing.
#[derive(Debug, Clone, Copy)]
pub struct Required {
    /// Its name in histories.
    pub f: &'static str,
    /// The type of its requests.
    pub kind: &'static str,
    /// A variable that an answer must tell before it can be invoked.
    pub waits_for: Option<&'static str>,
}

impl OpDef {
    pub(crate) fn has_key(&self) -> bool {
        self.variables
            .sources
            .first()
            .is_some_and(|(name, _)| *name == "key")
    }

    /// Whether its requests have something of earlier answers that is no value of its model.
    pub(crate) fn passes_on_answers(&self) -> bool {
        let is_plain =
            |name| self.model.is_some() && ["key", "value", "from", "offset"].contains(name);
        self.variables.sources.iter().any(|(name, source)| {
            let all = match source {
                Source::Mostly(both) => &both[..],
                one => std::slice::from_ref(one),
            };
            all.iter()
                .any(|one| matches!(one, Source::Seen | Source::Before))
                && !is_plain(name)
        })
    }

    pub(super) fn shape(&self) -> Shape {
        self.function.map_or(Shape::Any, |function| function.shape)
    }

    pub(super) fn is(&self, f: &str) -> bool {
        self.function.is_some_and(|function| function.f == f)
    }
}

impl Operations {
    /// The models of its operations.
    pub(crate) fn models(&self) -> BTreeSet<ModelKind> {
        self.ops.iter().filter_map(|op| op.model).collect()
    }

    pub(crate) fn request_types(&self, is_read_only: bool) -> Vec<&str> {
        let sent = self.ops.iter().filter(|op| op.expires_ns.is_none());
        let ops = sent.filter(|op| op.is_read_only == is_read_only);
        ops.filter_map(|op| op.exchange.invoke.kind()).collect()
    }

    pub(crate) fn required(&'static self) -> Vec<Required> {
        let mut all: Vec<Required> = Vec::new();
        for op in self.ops.iter().filter(|op| op.is_required) {
            let mut sources = op.variables.sources.iter();
            let told = sources.rfind(|(_, source)| matches!(source, Source::Seen | Source::Before));
            if all.iter().all(|other| other.f != op.f) {
                let kind = op.exchange.invoke.kind().unwrap_or(op.f);
                all.push(Required {
                    f: op.f,
                    kind,
                    waits_for: told.map(|(name, _)| *name),
                });
            }
        }
        all
    }
}
