//! Parses the operations of a workload file and applies the defaults of their models.

use std::collections::{BTreeMap, BTreeSet};

use checker::ModelKind;
use serde_json::{Value, json};

use super::definition::{BUILTIN_VARIABLES, FinalMode, OpDef, Operations, Variables};
use super::exchange::{RawExchange, ResponseKind, parse_request};
use super::functions::{ModelFunction, find_function, model_functions};
use super::raw::{RawOp, RawOpSettings};
use super::variables;
use crate::options::unknown_name_message;
use crate::syntax::pattern::Pattern;
use crate::syntax::pattern::raw::{one_or_many, parse_template};
use crate::syntax::toml_file::{TableCursor, TomlFile, single_line};

impl Operations {
    /// Parses the operations of a workload file. If it defines none, uses all functions of its
    /// model.
    pub(crate) fn parse(
        file: &mut TomlFile<'_>,
        common: &RawOpSettings,
        raw: &BTreeMap<String, RawOp>,
        sources: &BTreeMap<String, Value>,
    ) -> Self {
        let custom_model = common.model.as_deref().filter(|name| is_model_path(name));
        let model = (common.model.as_ref().filter(|_| custom_model.is_none()))
            .and_then(|name| parse_model(&mut file.cursor("workload"), name));
        let (mut raw, default_op) = (file.tables_in_order("op", raw), RawOp::default());
        if raw.is_empty() {
            raw.extend(
                model
                    .into_iter()
                    .flat_map(model_functions)
                    .map(|function| (function.f, &default_op)),
            );
        }
        if raw.is_empty() && !file.has_errors() {
            let error = "the workload has no operations: set `model` to a built-in model, or add an [op.NAME] table \
                         with the request that clients send";
            file.error(0..0, error);
        }
        let ops = raw
            .iter()
            .map(|(name, op)| op.parse(&mut file.cursor(&format!("op.{name}")), name, model));
        let mut ops: Vec<OpDef> = ops.collect();
        resolve_predecessors(file, &raw, &mut ops);
        assign_default_shares(file, &raw, &mut ops);
        if !file.has_errors() {
            variables::resolve(file, &raw, sources, &mut ops);
        }
        for (op, (_, raw)) in ops.iter_mut().zip(&raw) {
            if custom_model.is_some() && raw.model.is_none() {
                op.attach_to_custom_model(raw.f.as_deref());
            }
        }
        let at = &mut file.cursor("workload");
        let setup = common.setup.iter().flat_map(one_or_many).map(|raw| {
            let request = parse_request(at, "setup", raw);
            validate_builtin_variables(at, "setup", &request);
            RawExchange::default().parse(at, [raw, &json!({})])
        });
        let peer_clients: BTreeSet<String> =
            ops.iter().flat_map(|op| op.client_names.clone()).collect();
        let operations = Self {
            setup: setup.collect(),
            init: common
                .init
                .as_ref()
                .map(|init| parse_template(at, "init", init)),
            peer_clients: peer_clients.into_iter().collect(),
            custom_model: custom_model.map(single_line),
            ops,
        };
        operations
            .init
            .iter()
            .for_each(|init| validate_builtin_variables(at, "init", init));
        if !file.has_errors() {
            operations
                .models()
                .into_iter()
                .for_each(|model| operations.validate_model(file, model));
        }
        operations
    }

    /// Checks that the operations on `model` can reveal violations and cannot cause false ones.
    fn validate_model(&self, file: &mut TomlFile<'_>, model: ModelKind) {
        let own = || self.ops.iter().filter(|op| op.model == Some(model));
        let count = |f| own().filter(|op| op.is_function(f)).count();
        let mut observers = model_functions(model)
            .iter()
            .filter(|function| function.observes_state());
        let at = &mut file.cursor("workload");
        if let Some(ModelFunction { f, .. }) = observers.find(|function| count(function.f) == 0) {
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
            file.cursor(&format!("op.{}", without.name))
                .error("invoke", error);
        }
    }
}

fn validate_builtin_variables(at: &mut TableCursor<'_, '_>, key: &str, template: &Pattern) {
    if let Some(name) = template
        .variables()
        .iter()
        .find(|name| !BUILTIN_VARIABLES[1..].contains(name))
    {
        at.error(
            key,
            format!(
                "{{{name}}} is not available here: expected {{node}}, {{nodes}} or {{topology}}"
            ),
        );
    }
}

/// Returns whether the value of `model` is the path of a program rather than a built-in name.
pub(crate) fn is_model_path(name: &str) -> bool {
    name.contains(['/', '.'])
}

fn parse_model(at: &mut TableCursor<'_, '_>, name: &str) -> Option<ModelKind> {
    let known = ModelKind::ALL
        .iter()
        .copied()
        .filter(|model| !model_functions(*model).is_empty());
    at.lookup(
        "model",
        name,
        &known
            .map(|model| (model.as_str(), model))
            .collect::<Vec<_>>(),
    )
}

impl RawOp {
    /// Returns the model of the operation, and rejects the keys that do not apply with it.
    fn resolve_model(
        &self,
        at: &mut TableCursor<'_, '_>,
        default_model: Option<ModelKind>,
    ) -> Option<ModelKind> {
        let model = match self.model.as_deref() {
            None => default_model,
            Some("none") => None,
            Some(other) => parse_model(at, other),
        };
        if model.is_some() {
            at.reject_keys(&["read_only"], "an operation whose model determines that");
        } else if self.model.as_deref() == Some("none") {
            at.reject_keys(&["f"], "an operation without a model");
        }
        model
    }

    fn parse(
        &self,
        at: &mut TableCursor<'_, '_>,
        name: &str,
        default_model: Option<ModelKind>,
    ) -> OpDef {
        let model = self.resolve_model(at, default_model);
        let f = self.f.as_deref().unwrap_or(name);
        let function = model.and_then(|model| {
            let hint = "Set the function, as in f = \"read\", or set model = \"none\" to send \
                        the request without checking it";
            find_function(model, f)
                .map_err(|error| {
                    let period = if error.has_suggestion() { "" } else { "." };
                    at.error("f", format!("{error}{period} {hint}"));
                })
                .ok()
        });
        let [invoke, ok] = function.map_or([json!({"type": name}), json!({})], |function| {
            [function.invoke, function.ok].map(|text| serde_json::from_str(text).expect("JSON"))
        });
        let exchange = self.exchange.parse(at, [&invoke, &ok]);
        // Without a model, the history records the request's `{value}` and the first variable
        // captured from the response.
        let captured =
            &exchange.response_variables(ResponseKind::Ok) - &exchange.invoke.variables();
        let result = format!("\"{{{}}}\"", captured.first().unwrap_or(&"value"));
        let op = OpDef {
            name: single_line(name),
            // An operation is recorded under its function name only if it acts on the workload's
            // default model. Otherwise, it is recorded under its own name.
            f: single_line(if model == default_model && function.is_some() {
                f
            } else {
                name
            })
            .into(),
            doc: single_line(&self.doc),
            model: model.filter(|_| function.is_some()),
            function,
            argument: Pattern::from_json_str(
                function.map_or("\"{value}\"", |function| function.argument),
            ),
            result: Pattern::from_json_str(function.map_or(&result, |function| function.result)),
            poll: self
                .poll
                .as_ref()
                .map(|poll| parse_request(at, "poll", poll)),
            exchange,
            variables: Variables::default(),
            example: self.example.clone(),
            client_names: self.played_by.clone(),
            after: None,
            share: self.share.unwrap_or(1.0),
            resend: self.resend,
            expires_ns: self.expires_ms.map(|ms| ms * 1_000_000),
            final_mode: self.final_mode(at, function),
            is_read_only: function.map_or(self.read_only, |function| function.is_read()),
            is_custom: false,
            is_required: self.required.unwrap_or(self.share != Some(0.0)),
        };
        if op.expires_ns.is_some() && !op.is_function("release") {
            at.error(
                "expires_ms",
                "`expires_ms` applies only to the `release` of a lock",
            );
        }
        if op.is_function("release") && op.share < 1.0 {
            at.error(
                "share",
                "clients release every lock that they acquire: remove `share`",
            );
        }
        if op.poll.is_some() && !at.contains_key("not_yet") {
            at.error(
                "poll",
                "`poll` is sent after a `not_yet` response: add `not_yet`",
            );
        }
        op
    }

    fn final_mode(
        &self,
        at: &mut TableCursor<'_, '_>,
        function: Option<ModelFunction>,
    ) -> FinalMode {
        match (&self.at_the_end, function) {
            (Some(Value::Bool(true)), _) => FinalMode::Once,
            (Some(Value::Bool(false)), _) => FinalMode::Skip,
            (Some(value), _) => {
                if value != "drain" {
                    at.error("final", "expected true, false or \"drain\"");
                }
                FinalMode::Drain
            }
            (None, Some(function)) if matches!(function.f, "read" | "get") => FinalMode::Once,
            (None, Some(function)) if function.is_destructive_read() => FinalMode::Drain,
            (None, _) => FinalMode::Skip,
        }
    }
}

/// Resolves the `after` key of each operation and rejects cycles.
fn resolve_predecessors(file: &mut TomlFile<'_>, raw: &[(&str, &RawOp)], ops: &mut [OpDef]) {
    for (index, (name, op)) in raw.iter().enumerate() {
        let at = &mut file.cursor(&format!("op.{name}"));
        ops[index].after = match &op.after {
            Some(before) => ops
                .iter()
                .position(|other| other.name == *before)
                .or_else(|| {
                    at.error(
                        "after",
                        unknown_name_message(
                            "operation",
                            before,
                            ops.iter().map(|op| op.name.as_str()),
                        ),
                    );
                    None
                }),
            None => ops.iter().position(|other| {
                other.is_function("acquire") && ops[index].is_function("release")
            }),
        };
        let chain = std::iter::successors(ops[index].after, |before| ops[*before].after);
        if chain.take(ops.len()).any(|before| before == index) {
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

/// Divides the remaining share equally among the operations that do not set one.
fn assign_default_shares(file: &mut TomlFile<'_>, raw: &[(&str, &RawOp)], ops: &mut [OpDef]) {
    for after in ops.iter().map(|op| op.after).collect::<BTreeSet<_>>() {
        let siblings = (0..ops.len()).filter(|op| ops[*op].after == after);
        let (explicit, implicit): (Vec<usize>, Vec<usize>) =
            siblings.partition(|op| raw[*op].1.share.is_some());
        let sum: f64 = explicit.iter().map(|op| ops[*op].share).sum();
        let error = match implicit.first() {
            _ if sum > 1.0 + 1e-9 => Some("is more than 1".to_owned()),
            Some(op) if sum > 1.0 - 1e-9 => Some(format!("leaves nothing for `{}`", ops[*op].name)),
            _ => None,
        };
        if let (Some(error), Some(last)) = (error, explicit.last()) {
            let error = format!(
                "the shares of these operations add up to {}, which {error}",
                sum as f32
            );
            file.cursor(&format!("op.{}", ops[*last].name))
                .error("share", error);
        }
        for op in &implicit {
            ops[*op].share = (1.0 - sum) / implicit.len() as f64;
        }
    }
}
