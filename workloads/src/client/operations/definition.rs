//! Validated operation definitions, with the defaults of their models applied.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use checker::ModelKind;
use checker::interface::Function;
use serde_json::Value;
use smol_str::SmolStr;

use super::exchange::{Exchange, ResponseKind};
use super::functions::{ModelFunction, ValueShape};
use super::sources::ValueSource;
use crate::syntax::pattern::{Pattern, VarName};
use crate::syntax::toml_file::single_line;

/// Built-in variables, which Splitbrain provides.
pub(super) const BUILTIN_VARIABLES: [&str; 4] = ["client", "node", "nodes", "topology"];

/// For some variables, all integers that the rules allow.
pub(super) type Domains = BTreeMap<String, RangeInclusive<i64>>;

/// All requests that the clients of a workload send.
#[derive(Debug, Default)]
pub(crate) struct Operations {
    /// Additional fields for the `init` message.
    pub(crate) init: Option<Pattern>,
    /// Requests that every node must respond to after `init`.
    pub(crate) setup: Vec<Exchange>,
    /// The names of the clients that act as peer nodes.
    pub(crate) peer_clients: Vec<String>,
    /// The path of the program that implements the model, if it is not built in.
    pub(crate) custom_model: Option<String>,
    pub(crate) ops: Vec<OpDef>,
    pub(super) domains: Domains,
}

/// The definition of a client operation.
#[derive(Debug)]
pub(crate) struct OpDef {
    /// The operation's name in the workload file.
    pub(crate) name: String,
    /// The function name recorded in histories.
    pub(crate) f: SmolStr,
    pub(super) doc: String,
    /// The model that the operation acts on. This and `function` are `None` if no model checks it.
    pub(crate) model: Option<ModelKind>,
    pub(crate) function: Option<ModelFunction>,
    /// The template for the invocation value in histories.
    pub(super) argument: Pattern,
    /// The template for the completion value in histories.
    pub(super) result: Pattern,
    pub(crate) exchange: Exchange,
    /// The request to send after a `not_yet` response, if it differs from the original request.
    pub(super) poll: Option<Pattern>,
    pub(super) variables: Variables,
    /// Example variable values for documentation.
    pub(super) example: BTreeMap<String, Value>,
    /// The names of the clients that may invoke the operation. Empty means any client.
    pub(super) client_names: Vec<String>,
    /// The index of the operation that this one follows.
    pub(super) after: Option<usize>,
    /// The operation's share of all operations. With `after`, the probability that it follows its
    /// predecessor.
    pub(super) share: f64,
    /// The fraction of requests that are sent twice.
    pub(super) resend: f64,
    /// For a lease release: the time from the invocation of the previous operation until the lease
    /// expires. No message is sent.
    pub(super) expires_ns: Option<u64>,
    pub(super) final_mode: FinalMode,
    pub(super) is_read_only: bool,
    pub(super) is_required: bool,
    /// Whether the workload's custom model checks the operation.
    pub(crate) is_custom: bool,
}

/// The variables of an operation.
#[derive(Debug, Default)]
pub(super) struct Variables {
    /// The variables that the client fills in. `key` comes first, because previously seen values
    /// are looked up by key.
    pub(super) sources: Vec<(VarName, ValueSource)>,
    /// The built-in variables that the operation uses.
    pub(super) builtins: Vec<&'static str>,
    /// Variables that are generated as numbers but are embedded in strings in responses.
    pub(super) numbers_in_strings: BTreeSet<VarName>,
}

/// The behavior of an operation in the final phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum FinalMode {
    Skip,
    /// Invoked once on every node, for every key.
    Once,
    /// Repeated until it returns nothing.
    Drain,
}

/// A function that must succeed at least once for a run to pass.
#[derive(Debug, Clone)]
pub struct RequiredOp {
    /// The function name recorded in histories.
    pub f: String,
    /// The message type of its requests.
    pub kind: String,
    /// A variable that must be captured from a response before the function can be invoked.
    pub waits_for: Option<String>,
    /// Whether it waits until another client has released a lock.
    pub may_block: bool,
}

/// Returns a template for the values of variables: null for none, the value itself for one, and an
/// object for more.
fn variables_template(names: &BTreeSet<&str>) -> Pattern {
    let mut fields = serde_json::Map::new();
    for &name in names {
        fields.insert(name.to_owned(), format!("{{{name}}}").into());
    }

    let template = if fields.len() > 1 {
        Value::Object(fields)
    } else {
        fields.into_values().next().unwrap_or(Value::Null)
    };
    Pattern::from_json_str(&template.to_string())
}

/// Returns the indices of the operations that precede `ops[index]`, nearest first. Never ends if
/// the `after` keys form a cycle.
pub(super) fn predecessors(ops: &[OpDef], index: usize) -> impl Iterator<Item = usize> {
    std::iter::successors(ops[index].after, |predecessor| ops[*predecessor].after)
}

impl OpDef {
    /// Lets the custom model check the operation. Its argument consists of the variables of the
    /// request, and its result of those that the response captures.
    pub(super) fn attach_to_custom_model(&mut self, f: Option<&str>) {
        let mut inputs = self.exchange.invoke.variables();
        let outputs = &self.exchange.response_variables(ResponseKind::Ok) - &inputs;
        inputs.remove("key");

        self.argument = variables_template(&inputs);
        self.result = variables_template(&outputs);
        self.is_custom = true;
        if let Some(f) = f {
            self.f = single_line(f).into();
        }
    }

    /// Returns whether the operation sends a request. The expiry of a lease does not.
    pub(crate) fn is_sent(&self) -> bool {
        self.expires_ns.is_none()
    }

    pub(crate) fn has_key(&self) -> bool {
        self.variables
            .sources
            .first()
            .is_some_and(|(name, _)| *name == "key")
    }

    /// Returns whether requests carry data from earlier responses, other than the model's own
    /// arguments.
    pub(crate) fn forwards_response_data(&self) -> bool {
        let is_model_argument =
            |name: &str| self.model.is_some() && ["key", "value", "from", "offset"].contains(&name);
        self.variables.sources.iter().any(|(name, source)| {
            let may_reuse = match source {
                ValueSource::Mostly { mostly, seldom } => {
                    mostly.reuses_values() || seldom.reuses_values()
                }
                _ => source.reuses_values(),
            };
            may_reuse && !is_model_argument(name)
        })
    }

    pub(super) fn shape(&self) -> ValueShape {
        self.function
            .map_or(ValueShape::Any, |function| function.shape)
    }

    /// Returns the meaning of the operation in its model, if it has a built-in model.
    pub(crate) fn meaning(&self) -> Option<Function> {
        Some(self.function?.declaration(self.model?).function)
    }

    pub(crate) fn is_function(&self, f: &str) -> bool {
        self.function.is_some_and(|function| function.f == f)
    }
}

impl Operations {
    /// Returns whether there are reads and updates, and every client can invoke each at any time.
    pub(crate) fn has_independent_reads_and_updates(&self) -> bool {
        let ops = || self.ops.iter().filter(|op| op.share > 0.0);
        ops().all(|op| op.after.is_none() && op.client_names.is_empty())
            && ops().any(|op| op.is_read_only)
            && ops().any(|op| !op.is_read_only)
    }

    /// Returns whether any operation is sent in the final phase.
    pub(crate) fn has_final_ops(&self) -> bool {
        self.ops.iter().any(|op| op.final_mode != FinalMode::Skip)
    }

    /// Returns whether a request draws from the `key_count` keys.
    pub(crate) fn draws_keys(&self) -> bool {
        self.ops
            .iter()
            .flat_map(|op| &op.variables.sources)
            .any(|(_, source)| source.draws_keys())
    }

    /// Returns whether a request contains `{topology}`.
    pub(crate) fn sends_topology(&self) -> bool {
        let has_topology = |request: &Pattern| request.variables().contains("topology");
        self.ops.iter().any(|op| has_topology(&op.exchange.invoke))
            || self.setup.iter().any(|setup| has_topology(&setup.invoke))
            || self.init.as_ref().is_some_and(has_topology)
    }

    /// Returns the models that the operations act on.
    pub(crate) fn models(&self) -> BTreeSet<ModelKind> {
        self.ops.iter().filter_map(|op| op.model).collect()
    }

    /// Returns the message types of the read-only operations if `is_read_only` is set, and of all
    /// other operations otherwise.
    pub(crate) fn request_types(&self, is_read_only: bool) -> Vec<&str> {
        self.ops
            .iter()
            .filter(|op| op.is_sent() && op.is_read_only == is_read_only)
            .filter_map(|op| op.exchange.invoke.message_type())
            .collect()
    }

    /// Returns the functions that must succeed at least once, without duplicates.
    pub(crate) fn required_ops(&self) -> Vec<RequiredOp> {
        let mut required_ops: Vec<RequiredOp> = Vec::new();
        for op in &self.ops {
            if !op.is_required || required_ops.iter().any(|earlier| earlier.f == op.f) {
                continue;
            }

            let kind = op.exchange.invoke.message_type().unwrap_or(&op.f);
            let sources = &op.variables.sources;
            let dependency = sources.iter().rfind(|(_, source)| source.reuses_values());
            let may_poll = op.exchange.patterns(ResponseKind::NotYet).next().is_some();
            required_ops.push(RequiredOp {
                f: op.f.to_string(),
                kind: kind.to_owned(),
                waits_for: dependency.map(|(name, _)| name.to_string()),
                may_block: op.is_function("acquire") && may_poll,
            });
        }
        required_ops
    }
}
