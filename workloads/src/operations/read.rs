//! Reads operations: what a file says, and what follows from their models.

use std::collections::{BTreeMap, BTreeSet};

use checker::ModelKind;
use serde_json::{Value, json};

use super::definition::{AtTheEnd, GIVEN, OpDef, Operations, Variables};
use super::exchange::{Meaning, WrittenExchange, request};
use super::functions::{Function, function_named, functions};
use super::variables;
use super::written::{Common, WrittenOp};
use crate::options::unknown;
use crate::pattern::Pattern;
use crate::pattern::written::{several, template};
use crate::toml_file::{At, TomlFile, prose};

impl Operations {
    /// The operations of a file; without any, those of its model.
    pub(crate) fn read(
        file: &mut TomlFile<'_>,
        common: &Common,
        written: &BTreeMap<String, WrittenOp>,
        draws: &BTreeMap<String, Value>,
    ) -> Self {
        let model = common
            .model
            .as_ref()
            .and_then(|word| model(&mut file.at("workload"), word));
        let (mut written, usual) = (file.in_order("op", written), WrittenOp::default());
        if written.is_empty() {
            written.extend(
                model
                    .into_iter()
                    .flat_map(functions)
                    .map(|function| (function.f, &usual)),
            );
        }
        if written.is_empty() && !file.has_errors() {
            let error = "the workload has no operations: set `model`, or add an [op.NAME] table \
                         with the request that clients send";
            file.error(0..0, error);
        }
        let ops = written
            .iter()
            .map(|(name, op)| op.read(&mut file.at(&format!("op.{name}")), name, model));
        let mut ops: Vec<OpDef> = ops.collect();
        link(file, &written, &mut ops);
        share_the_rest(file, &written, &mut ops);
        if !file.has_errors() {
            variables::resolve(file, &written, draws, &mut ops);
        }
        let at = &mut file.at("workload");
        let setup = common.setup.iter().flat_map(several).map(|written| {
            let request = request(at, "setup", written);
            check_given(at, "setup", &request);
            WrittenExchange::default().read(at, [written, &json!({})])
        });
        let players: BTreeSet<String> = ops.iter().flat_map(|op| op.played_by.clone()).collect();
        let operations = Self {
            setup: setup.collect(),
            init: common.init.as_ref().map(|init| template(at, "init", init)),
            players: players.into_iter().collect(),
            ops,
        };
        operations
            .init
            .iter()
            .for_each(|init| check_given(at, "init", init));
        if !file.has_errors() {
            operations
                .models()
                .into_iter()
                .for_each(|model| operations.check_model(file, model));
        }
        operations
    }

    /// The operations of a model must be able to show a violation, and none that is not there.
    fn check_model(&self, file: &mut TomlFile<'_>, model: ModelKind) {
        let own = || self.ops.iter().filter(|op| op.model == Some(model));
        let count = |f| own().filter(|op| op.is(f)).count();
        let mut telling = functions(model)
            .iter()
            .filter(|function| function.is_telling());
        let at = &mut file.at("workload");
        if let Some(Function { f, .. }) = telling.find(|function| count(function.f) == 0) {
            at.error(
                "model",
                format!(
                    "the workload has no read operation, so nothing can be checked: add [op.{f}]"
                ),
            );
        } else if count("release") != count("acquire") {
            let error = "each [op.acquire] needs exactly one [op.release] (for a lease, add \
                         expires_ms = 100 to the release)";
            at.error("model", error);
        }
        if let (Some(with), Some(without)) = (
            own().find(|op| op.has_key()),
            own().find(|op| !op.has_key()),
        ) {
            let error = format!(
                "`{}` has a {{key}} but `{}` does not, so they operate on different objects: use \
                 \"{{key}}\" in both or in neither",
                with.name, without.name
            );
            file.at(&format!("op.{}", without.name))
                .error("invoke", error);
        }
    }
}

fn check_given(at: &mut At<'_, '_>, key: &str, template: &Pattern) {
    if let Some(name) = template
        .variables()
        .iter()
        .find(|name| !GIVEN[1..].contains(name))
    {
        at.error(
            key,
            format!(
                "{{{name}}} is not available here: expected {{node}}, {{nodes}} or {{topology}}"
            ),
        );
    }
}

fn model(at: &mut At<'_, '_>, word: &str) -> Option<ModelKind> {
    let known = ModelKind::ALL
        .into_iter()
        .filter(|model| !functions(*model).is_empty());
    at.choose(
        "model",
        word,
        &known.map(|model| (model.word(), model)).collect::<Vec<_>>(),
    )
}

impl WrittenOp {
    fn read(&self, at: &mut At<'_, '_>, name: &str, of_file: Option<ModelKind>) -> OpDef {
        let model = match self.model.as_deref() {
            None => of_file,
            Some("none") => None,
            Some(other) => model(at, other),
        };
        let f = self.f.as_deref().unwrap_or(name);
        let function = model.and_then(|model| {
            let more = ". Set the function, as in f = \"read\", or set model = \"none\" to send \
                        the request without checking it";
            function_named(model, f)
                .map_err(|error| at.error("f", (error + more).replace("?.", "?")))
                .ok()
        });
        let [invoke, ok] = function.map_or([json!({"type": name}), json!({})], |function| {
            [function.invoke, function.ok].map(|text| serde_json::from_str(text).expect("JSON"))
        });
        let exchange = self.exchange.read(at, [&invoke, &ok]);
        // Without a model, histories have the {value} of the request and what the answer tells.
        let news = &exchange.told(Meaning::Ok) - &exchange.invoke.variables();
        let result = format!("\"{{{}}}\"", news.first().unwrap_or(&"value"));
        let op = OpDef {
            name: prose(name),
            // Operations of other models have names of their own in the history.
            f: prose(if model == of_file && function.is_some() {
                f
            } else {
                name
            }),
            doc: prose(&self.doc),
            model: model.filter(|_| function.is_some()),
            function,
            argument: Pattern::of_json(
                function.map_or("\"{value}\"", |function| function.argument),
            ),
            result: Pattern::of_json(function.map_or(&result, |function| function.result)),
            poll: self.poll.as_ref().map(|poll| request(at, "poll", poll)),
            exchange,
            variables: Variables::default(),
            example: self.example.clone(),
            played_by: self.played_by.clone(),
            after: None,
            share: self.share.unwrap_or(1.0),
            resend: self.resend,
            expires_ns: self.expires_ms.map(|ms| ms * 1_000_000),
            at_the_end: self.at_the_end(at, function),
            is_read_only: function.map_or(self.read_only, |function| function.is_read()),
            is_required: self.required.unwrap_or(self.share != Some(0.0)),
        };
        if op.expires_ns.is_some() && !op.is("release") {
            at.error(
                "expires_ms",
                "`expires_ms` applies only to the `release` of a lock",
            );
        }
        if op.is("release") && op.share < 1.0 {
            at.error(
                "share",
                "clients release every lock that they acquire: remove `share`",
            );
        }
        if op.poll.is_some() && !at.has("not_yet") {
            at.error(
                "poll",
                "`poll` is sent after a `not_yet` response: add `not_yet`",
            );
        }
        op
    }

    fn at_the_end(&self, at: &mut At<'_, '_>, function: Option<Function>) -> AtTheEnd {
        match (&self.at_the_end, function) {
            (Some(Value::Bool(true)), _) => AtTheEnd::Once,
            (Some(Value::Bool(false)), _) => AtTheEnd::No,
            (Some(word), _) => {
                if word != "drain" {
                    at.error("final", "expected true, false or \"drain\"");
                }
                AtTheEnd::Drain
            }
            (None, Some(function)) if matches!(function.f, "read" | "get") => AtTheEnd::Once,
            (None, Some(function)) if function.takes_out() => AtTheEnd::Drain,
            (None, _) => AtTheEnd::No,
        }
    }
}

/// Finds the operation that each one follows.
fn link(file: &mut TomlFile<'_>, written: &[(&str, &WrittenOp)], ops: &mut [OpDef]) {
    for (number, (name, op)) in written.iter().enumerate() {
        let at = &mut file.at(&format!("op.{name}"));
        ops[number].after = match &op.after {
            Some(before) => ops
                .iter()
                .position(|other| other.name == before)
                .or_else(|| {
                    at.error(
                        "after",
                        unknown("operation", before, ops.iter().map(|op| op.name)),
                    );
                    None
                }),
            None => ops
                .iter()
                .position(|other| other.is("acquire") && ops[number].is("release")),
        };
        let chain = std::iter::successors(ops[number].after, |before| ops[*before].after);
        if chain.take(ops.len()).any(|before| before == number) {
            at.error(
                "after",
                format!(
                    "`{name}` can never start because the `after` keys form a cycle: remove one \
                     of them"
                ),
            );
        }
    }
}

/// Operations without a share have equal parts of what the others leave.
fn share_the_rest(file: &mut TomlFile<'_>, written: &[(&str, &WrittenOp)], ops: &mut [OpDef]) {
    for after in ops.iter().map(|op| op.after).collect::<BTreeSet<_>>() {
        let rivals = (0..ops.len()).filter(|op| ops[*op].after == after);
        let (said, open): (Vec<usize>, Vec<usize>) =
            rivals.partition(|op| written[*op].1.share.is_some());
        let sum: f64 = said.iter().map(|op| ops[*op].share).sum();
        let error = match open.first() {
            _ if sum > 1.0 + 1e-9 => Some("is more than 1".to_owned()),
            Some(op) if sum > 1.0 - 1e-9 => Some(format!("leaves nothing for `{}`", ops[*op].name)),
            _ => None,
        };
        if let (Some(error), Some(last)) = (error, said.last()) {
            let error = format!(
                "the shares of these operations add up to {}, which {error}",
                sum as f32
            );
            file.at(&format!("op.{}", ops[*last].name))
                .error("share", error);
        }
        for op in &open {
            ops[*op].share = (1.0 - sum) / open.len() as f64;
        }
    }
}
