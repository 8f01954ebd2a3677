//! The messages of a workload by example, for its page, for starters and for `explain`.

use serde_json::{Value, json};

use super::definition::{OpDef, Operations};
use super::draws::shown_as;
use super::exchange::{Exchange, Meaning};
use super::functions::Shape;
use crate::pattern::{Known, Name, Pattern};

/// A request and its answers, as bodies in JSON.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rpc {
    /// What it is for.
    pub doc: String,
    /// The request.
    pub request: String,
    /// Each answer, with what it means: `ok`, `fail`, `info` or `not_yet`.
    pub replies: Vec<(&'static str, String)>,
}

impl Operations {
    pub(crate) fn examples(&self) -> Vec<Rpc> {
        let given = Known::from_iter([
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
            let usual = r#"{"type":"init","node_id":"{node}","node_ids":"{nodes}"}"#;
            let answers = vec![(Meaning::Ok, Pattern::of_json(r#"{"type":"init_ok"}"#))];
            let exchange = Exchange {
                invoke: joined(init, usual),
                answers,
            };
            all.push(rpc(
                "In this workload, `init` has additional fields.",
                &exchange,
                &given,
            ));
        }
        let setup = "Sent to every node after `init`, and again after a restart.";
        all.extend(
            self.setup
                .iter()
                .map(|exchange| rpc(setup, exchange, &given)),
        );
        for op in self.ops.iter().filter(|op| op.expires_ns.is_none()) {
            let known = self.example_of(op, given.clone());
            all.push(rpc(op.doc, &op.exchange, &known));
            if let Some(invoke) = op.poll.clone() {
                let doc = "The client repeats this request after a `not_yet` response.";
                all.push(rpc(
                    doc,
                    &Exchange {
                        invoke,
                        ..op.exchange.clone()
                    },
                    &known,
                ));
            }
        }
        all
    }

    /// Values for the variables of an operation. An unknown one stays as it is written.
    fn example_of(&self, op: &OpDef, mut known: Known) -> Known {
        let drawn = |name: Name| {
            let sources = [op]
                .into_iter()
                .chain(&self.ops)
                .flat_map(|op| &op.variables.sources);
            let mut sources = sources.filter(|one| shown_as(one.0) == shown_as(name));
            sources.find_map(|(_, source)| source.example())
        };
        let said = |name: Name| {
            [op].into_iter()
                .chain(&self.ops)
                .find_map(|op| op.example.get(name))
        };
        let answers = op.exchange.answers.iter().map(|(_, answer)| answer);
        for pattern in answers.chain([&op.exchange.invoke]).chain(&op.poll) {
            pattern.visit(&mut |part| {
                if let Pattern::Variable(variable) = part
                    && let Some(sample) = variable.sample().filter(|_| !part.variables().is_empty())
                {
                    known.set(variable.name, sample);
                }
            });
            for name in pattern.variables() {
                let value = match (name, said(name).cloned().or_else(|| drawn(name))) {
                    ("to", Some(value)) if value == 17 => json!(4),
                    (_, Some(value)) => value,
                    ("offset" | "token", _) => json!(3),
                    _ => continue,
                };
                let is_list =
                    pattern.lists().contains(name) || name == "value" && op.shape() == Shape::List;
                known.set(
                    name,
                    if is_list && !value.is_array() {
                        json!([value])
                    } else {
                        value
                    },
                );
            }
        }
        if let Some(player) = op.played_by.first() {
            known.set("client", Value::from(player.as_str()));
        }
        known
    }
}

/// A message with further fields.
fn joined(message: &Pattern, more: &str) -> Pattern {
    match (message, Pattern::of_json(more)) {
        (Pattern::Map(own), Pattern::Map(more)) => Pattern::Map([&more[..], own].concat()),
        (_, more) => more,
    }
}

fn rpc(doc: &str, exchange: &Exchange, known: &Known) -> Rpc {
    let shown = |message: &Pattern, number: &str| match exchange.is_http() {
        true => message.shown(known),
        false => joined(message, number).shown(known),
    };
    let answers = exchange.answers.iter();
    let replies =
        answers.map(|(meaning, answer)| (meaning.key(), shown(answer, r#"{"in_reply_to":1}"#)));
    Rpc {
        doc: doc.to_owned(),
        request: shown(&exchange.invoke, r#"{"msg_id":1}"#),
        replies: replies.collect(),
    }
}
