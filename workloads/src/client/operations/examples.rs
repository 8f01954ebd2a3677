//! Example messages of a workload, for its documentation page, starter code and `explain`.

use serde_json::{Value, json};

use super::definition::{OpDef, Operations};
use super::exchange::{Exchange, ResponseKind};
use super::functions::ValueShape;
use super::sources::canonical_name;
use crate::syntax::pattern::{OwnedBindings, Pattern};

/// An example request and its possible responses, as JSON message bodies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RpcExample {
    /// A description of the request.
    pub doc: String,
    /// The request body.
    pub request: String,
    /// Each response body, paired with its outcome: `ok`, `fail`, `info` or `not_yet`.
    pub replies: Vec<(&'static str, String)>,
}

impl Operations {
    /// Returns an example of every request that nodes receive in this workload.
    pub(crate) fn examples(&self) -> Vec<RpcExample> {
        let builtins = OwnedBindings::from_iter([
            ("client", json!("c1")),
            ("node", json!("n0")),
            ("nodes", json!(["n0", "n1", "n2"])),
            (
                "topology",
                json!({"n0": ["n1"], "n1": ["n0", "n2"], "n2": ["n1"]}),
            ),
        ]);
        let mut all = Vec::new();
        if let Some(init) = &self.init {
            let standard_fields = r#"{"type":"init","node_id":"{node}","node_ids":"{nodes}"}"#;
            let responses = vec![(
                ResponseKind::Ok,
                Pattern::from_json_str(r#"{"type":"init_ok"}"#),
            )];
            let exchange = Exchange {
                invoke: with_fields(init, standard_fields),
                responses,
            };
            all.push(rpc_example(
                "In this workload, `init` has additional fields.",
                &exchange,
                &builtins,
            ));
        }
        let setup = "Sent to every node after `init`, and again after a restart.";
        all.extend(
            self.setup
                .iter()
                .map(|exchange| rpc_example(setup, exchange, &builtins)),
        );
        for op in self.ops.iter().filter(|op| op.expires_ns.is_none()) {
            let bindings = self.example_bindings(op, builtins.clone());
            let Some(poll) = &op.poll else {
                all.push(rpc_example(&op.doc, &op.exchange, &bindings));
                continue;
            };
            let [first, repeated] = split_exchange(&op.exchange, poll);
            let doc = "The client polls with this request until the operation completes.";
            all.push(rpc_example(&op.doc, &first, &bindings));
            all.push(rpc_example(doc, &repeated, &bindings));
        }
        all
    }

    /// Returns example values for the variables of `op`. A variable without an example stays
    /// unbound and is shown as a placeholder.
    fn example_bindings(&self, op: &OpDef, mut bindings: OwnedBindings) -> OwnedBindings {
        let source_example = |name: &str| {
            let sources = [op]
                .into_iter()
                .chain(&self.ops)
                .flat_map(|op| &op.variables.sources);
            let mut sources =
                sources.filter(|(other, _)| canonical_name(other) == canonical_name(name));
            sources.find_map(|(_, source)| source.example())
        };
        let explicit_example = |name: &str| {
            [op].into_iter()
                .chain(&self.ops)
                .find_map(|op| op.example.get(name))
        };
        let responses = op.exchange.responses.iter().map(|(_, response)| response);
        for pattern in responses.chain([&op.exchange.invoke]).chain(&op.poll) {
            pattern.visit(&mut |part| {
                if let Pattern::Variable(variable) = part
                    && let Some(sample) = variable
                        .example_value()
                        .filter(|_| !part.variables().is_empty())
                {
                    bindings.set(&variable.name, sample);
                }
            });
            for name in pattern.variables() {
                let value = match (
                    name,
                    explicit_example(name)
                        .cloned()
                        .or_else(|| source_example(name)),
                ) {
                    ("to", Some(value)) if value == 17 => json!(4),
                    (_, Some(value)) => value,
                    ("offset" | "token", _) => json!(3),
                    _ => continue,
                };
                let is_list = pattern.list_variables().contains(name)
                    || name == "value" && op.shape() == ValueShape::List;
                bindings.set(
                    name,
                    if is_list && !value.is_array() {
                        json!([value])
                    } else {
                        value
                    },
                );
            }
        }
        if let Some(name) = op.client_names.first() {
            bindings.set("client", Value::from(name.as_str()));
        }
        bindings
    }
}

/// Returns the exchanges of an operation's first request and of its `poll` request. A request that
/// has responses of its own type (`TYPE_ok`) omits those of the other request's type.
fn split_exchange(exchange: &Exchange, poll: &Pattern) -> [Exchange; 2] {
    let responds_to = |response: &Pattern, request: &Pattern| {
        let kind = response
            .message_type()
            .and_then(|kind| kind.strip_suffix("_ok"));
        kind.is_some() && kind == request.message_type()
    };
    [(&exchange.invoke, poll), (poll, &exchange.invoke)].map(|(request, other)| {
        let mut responses = exchange.responses.clone();
        if responses
            .iter()
            .any(|(_, response)| responds_to(response, request))
        {
            responses.retain(|(_, response)| {
                responds_to(response, request) || !responds_to(response, other)
            });
        }
        Exchange {
            invoke: request.clone(),
            responses,
        }
    })
}

/// Returns `message` with the fields of the JSON object `more` prepended.
fn with_fields(message: &Pattern, more: &str) -> Pattern {
    match (message, Pattern::from_json_str(more)) {
        (Pattern::Map(own), Pattern::Map(more)) => Pattern::Map([&more[..], own].concat()),
        (_, more) => more,
    }
}

fn rpc_example(doc: &str, exchange: &Exchange, bindings: &OwnedBindings) -> RpcExample {
    let render = |message: &Pattern, id_field: &str| match exchange.is_http() {
        true => message.to_display_string(bindings),
        false => with_fields(message, id_field).to_display_string(bindings),
    };
    let responses = exchange.responses.iter();
    let replies =
        responses.map(|(kind, response)| (kind.as_str(), render(response, r#"{"in_reply_to":1}"#)));
    RpcExample {
        doc: doc.to_owned(),
        request: render(&exchange.invoke, r#"{"msg_id":1}"#),
        replies: replies.collect(),
    }
}
