//! Example messages of a workload, for its documentation page, starter code and `explain`.

use serde_json::{Value, json};

use super::definition::{OpDef, Operations};
use super::exchange::{Exchange, ResponseKind};
use super::functions::ValueShape;
use super::sources::{EXAMPLE_NUMBER, canonical_name};
use crate::syntax::pattern::{OwnedBindings, Pattern};

/// An example request and its possible responses, as JSON message bodies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RpcExample {
    /// A description of the request.
    pub doc: String,
    /// The request body.
    pub request: String,
    /// Each response body, paired with its outcome: `ok` or `fail`, for example.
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

        let mut examples = Vec::new();
        if let Some(init) = &self.init {
            let doc = "In this workload, `init` has additional fields.";
            examples.push(rpc_example(doc, &init_exchange(init), &builtins));
        }
        for exchange in &self.setup {
            let doc = "Sent to every node after `init`, and again after a restart.";
            examples.push(rpc_example(doc, exchange, &builtins));
        }

        for op in self.ops.iter().filter(|op| op.is_sent()) {
            let bindings = self.example_bindings(op, builtins.clone());
            let Some(poll) = &op.poll else {
                examples.push(rpc_example(&op.doc, &op.exchange, &bindings));
                continue;
            };

            let first_exchange = exchange_for(&op.exchange, &op.exchange.invoke, poll);
            examples.push(rpc_example(&op.doc, &first_exchange, &bindings));

            let poll_exchange = exchange_for(&op.exchange, poll, &op.exchange.invoke);
            let doc = "The client polls with this request until the operation completes.";
            examples.push(rpc_example(doc, &poll_exchange, &bindings));
        }
        examples
    }

    /// Returns example values for the variables of `op`. A variable without an example stays
    /// unbound and is shown as a placeholder.
    fn example_bindings(&self, op: &OpDef, mut bindings: OwnedBindings) -> OwnedBindings {
        for (_, response) in &op.exchange.responses {
            self.bind_examples(op, response, &mut bindings);
        }
        self.bind_examples(op, &op.exchange.invoke, &mut bindings);
        if let Some(poll) = &op.poll {
            self.bind_examples(op, poll, &mut bindings);
        }

        if let Some(name) = op.client_names.first() {
            bindings.set("client", Value::from(name.as_str()));
        }
        bindings
    }

    /// Binds the variables in one of the patterns of `op` to example values.
    fn bind_examples(&self, op: &OpDef, pattern: &Pattern, bindings: &mut OwnedBindings) {
        pattern.visit(&mut |part| {
            if let Pattern::Variable(variable) = part
                && let Some(sample) = variable.example_value()
                && !part.variables().is_empty()
            {
                bindings.set(&variable.name, sample);
            }
        });

        for name in pattern.variables() {
            let mut value = match self.find_example(op, name) {
                // Otherwise, `from` and `to` would have the same example.
                Some(value) if name == "to" && value == EXAMPLE_NUMBER => json!(4),
                Some(value) => value,
                None if matches!(name, "offset" | "token") => json!(3),
                None => continue,
            };

            let is_list = pattern.list_variables().contains(name)
                || (name == "value" && op.shape() == ValueShape::List);
            if is_list && !value.is_array() {
                value = json!([value]);
            }
            bindings.set(name, value);
        }
    }

    /// Returns the explicit example for a variable, or else one from its source. Looks in `own_op`
    /// before the other operations.
    fn find_example(&self, own_op: &OpDef, name: &str) -> Option<Value> {
        let ops = || std::iter::once(own_op).chain(&self.ops);
        if let Some(example) = ops().find_map(|op| op.example.get(name)) {
            return Some(example.clone());
        }

        ops()
            .flat_map(|op| &op.variables.sources)
            .filter(|(variable, _)| canonical_name(variable) == canonical_name(name))
            .find_map(|(_, source)| source.example())
    }
}

/// Returns the `init` exchange of a workload that adds these fields to the request.
fn init_exchange(extra_fields: &Pattern) -> Exchange {
    let standard_fields = r#"{"type":"init","node_id":"{node}","node_ids":"{nodes}"}"#;
    let response = Pattern::from_json_str(r#"{"type":"init_ok"}"#);
    Exchange {
        invoke: with_fields(extra_fields, standard_fields),
        responses: vec![(ResponseKind::Ok, response)],
    }
}

/// Returns the exchange of one of the two requests of an operation that polls. A request that has
/// responses of its own type (`TYPE_ok`) omits those of the other request's type.
fn exchange_for(exchange: &Exchange, request: &Pattern, other_request: &Pattern) -> Exchange {
    let mut responses = exchange.responses.clone();
    let has_own_response = responses
        .iter()
        .any(|(_, response)| responds_to(response, request));
    if has_own_response {
        responses.retain(|(_, response)| {
            responds_to(response, request) || !responds_to(response, other_request)
        });
    }

    Exchange {
        invoke: request.clone(),
        responses,
    }
}

/// Returns whether the type of `response` is that of `request`, followed by `_ok`.
fn responds_to(response: &Pattern, request: &Pattern) -> bool {
    let kind = response
        .message_type()
        .and_then(|kind| kind.strip_suffix("_ok"));
    kind.is_some() && kind == request.message_type()
}

/// Returns `message` with the fields of the JSON object `more` prepended.
fn with_fields(message: &Pattern, more: &str) -> Pattern {
    match (message, Pattern::from_json_str(more)) {
        (Pattern::Map(own), Pattern::Map(more)) => Pattern::Map([&more[..], own].concat()),
        (_, more) => more,
    }
}

fn rpc_example(doc: &str, exchange: &Exchange, bindings: &OwnedBindings) -> RpcExample {
    let render = |message: &Pattern, id_field: &str| {
        if exchange.is_http() {
            message.to_display_string(bindings)
        } else {
            with_fields(message, id_field).to_display_string(bindings)
        }
    };

    let mut replies = Vec::new();
    for (kind, response) in &exchange.responses {
        replies.push((kind.as_str(), render(response, r#"{"in_reply_to":1}"#)));
    }

    RpcExample {
        doc: doc.to_owned(),
        request: render(&exchange.invoke, r#"{"msg_id":1}"#),
        replies,
    }
}
