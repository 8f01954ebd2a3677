//! Parses the operations of a workload file and applies the defaults of their models.

use std::collections::{BTreeMap, BTreeSet};

use checker::ModelKind;
use checker::interface::Function;
use serde_json::{Value, json};

use super::definition::{BUILTIN_VARIABLES, FinalMode, OpDef, Operations, Variables, predecessors};
use super::exchange::{Exchange, RawExchange, ResponseKind, parse_request};
use super::functions::{ModelFunction, find_function, model_functions};
use super::raw::{RawOp, RawOpSettings};
use super::variables;
use crate::options::unknown_name_message;
use crate::syntax::pattern::Pattern;
use crate::syntax::pattern::raw::{one_or_many, parse_template};
use crate::syntax::toml_file::{TableCursor, TomlFile, single_line};

/// The tolerance for floating-point rounding errors in a sum of shares.
const SHARE_EPSILON: f64 = 1e-9;

impl Operations {
    /// Parses the operations of a workload file. If it defines none, uses all functions of its
    /// model.
    pub(crate) fn parse(
        file: &mut TomlFile<'_>,
        common: &RawOpSettings,
        raw: &BTreeMap<String, RawOp>,
        sources: &BTreeMap<String, Value>,
        domains: &BTreeMap<String, String>,
    ) -> Self {
        let custom_model = common.model.as_deref().filter(|name| is_model_path(name));
        let model = match &common.model {
            Some(name) if custom_model.is_none() => parse_model(&mut file.cursor("workload"), name),
            _ => None,
        };

        let default_op = RawOp::default();
        let mut raw_ops = file.tables_in_order("op", raw);
        if raw_ops.is_empty()
            && let Some(model) = model
        {
            for function in model_functions(model) {
                raw_ops.push((function.f, &default_op));
            }
        }
        let mut ops = parse_ops(file, &raw_ops, sources, model);

        let mut peer_clients = BTreeSet::new();
        for (op, (_, raw_op)) in ops.iter_mut().zip(&raw_ops) {
            if custom_model.is_some() && raw_op.model.is_none() {
                op.attach_to_custom_model(raw_op.f.as_deref());
            }
            peer_clients.extend(op.client_names.iter().cloned());
        }

        let domains = variables::parse_domains(&mut file.cursor("domain"), domains, &ops);
        let cursor = &mut file.cursor("workload");
        let operations = Self {
            setup: common.parse_setup(cursor),
            init: common.parse_init(cursor),
            peer_clients: peer_clients.into_iter().collect(),
            custom_model: custom_model.map(single_line),
            ops,
            domains,
        };

        if !file.has_errors() {
            for model in operations.models() {
                operations.validate_model(file, model);
            }
        }
        operations
    }

    /// Checks that the operations on `model` can reveal violations and cannot cause false ones.
    fn validate_model(&self, file: &mut TomlFile<'_>, model: ModelKind) {
        let model_ops = || self.ops.iter().filter(|op| op.model == Some(model));
        let count = |f| model_ops().filter(|op| op.is_function(f)).count();
        let missing_observer = model_functions(model)
            .iter()
            .find(|function| function.is_required_observer(model) && count(function.f) == 0);

        let cursor = &mut file.cursor("workload");
        if let Some(ModelFunction { f, .. }) = missing_observer {
            let error = format!(
                "the workload has no read operation, so nothing can be checked: add [op.{f}]"
            );
            cursor.error("model", error);
        } else if count("release") != count("acquire") {
            let error = "each [op.acquire] needs exactly one [op.release] (for a lease, add \
                         expires = '100ms' to the release)";
            cursor.error("model", error);
        }

        if let Some(keyed_op) = model_ops().find(|op| op.has_key())
            && let Some(keyless_op) = model_ops().find(|op| !op.has_key())
        {
            let error = format!(
                "`{}` has a {{key}} but `{}` does not, so they operate on different objects: use \
                 \"{{key}}\" in both or in neither",
                keyed_op.name, keyless_op.name
            );
            file.cursor(&format!("op.{}", keyless_op.name))
                .error("invoke", error);
        }
    }
}

/// Parses the operations, and resolves the references between them.
fn parse_ops(
    file: &mut TomlFile<'_>,
    raw_ops: &[(&str, &RawOp)],
    sources: &BTreeMap<String, Value>,
    default_model: Option<ModelKind>,
) -> Vec<OpDef> {
    if raw_ops.is_empty() && !file.has_errors() {
        let error = "the workload has no operations: set `model` to a built-in model, or add an \
                     [op.NAME] table with the request that clients send";
        file.error(0..0, error);
    }

    let mut ops = Vec::new();
    for (name, raw_op) in raw_ops {
        let cursor = &mut file.cursor(&format!("op.{name}"));
        ops.push(raw_op.parse(cursor, name, default_model));
    }

    resolve_predecessors(file, raw_ops, &mut ops);
    assign_default_shares(file, raw_ops, &mut ops);
    if !file.has_errors() {
        variables::resolve(file, raw_ops, sources, &mut ops);
    }
    ops
}

impl RawOpSettings {
    /// Parses the requests that follow `init`.
    fn parse_setup(&self, cursor: &mut TableCursor<'_, '_>) -> Vec<Exchange> {
        let Some(setup) = &self.setup else {
            return Vec::new();
        };

        let mut exchanges = Vec::new();
        for raw in one_or_many(setup) {
            let request = parse_request(cursor, "setup", raw);
            validate_builtin_variables(cursor, "setup", &request);
            exchanges.push(RawExchange::default().parse(cursor, raw, &json!({})));
        }
        exchanges
    }

    /// Parses the additional fields of `init`.
    fn parse_init(&self, cursor: &mut TableCursor<'_, '_>) -> Option<Pattern> {
        let raw = self.init.as_ref()?;
        let init = parse_template(cursor, "init", raw);
        validate_builtin_variables(cursor, "init", &init);
        Some(init)
    }
}

fn validate_builtin_variables(cursor: &mut TableCursor<'_, '_>, key: &str, template: &Pattern) {
    let is_available = |name: &str| name != "client" && BUILTIN_VARIABLES.contains(&name);
    if let Some(name) = template.variables().iter().find(|name| !is_available(name)) {
        let error = format!(
            "{{{name}}} is not available here: expected {{node}}, {{nodes}} or {{topology}}"
        );
        cursor.error(key, error);
    }
}

/// Returns whether the value of `model` is the path of a program rather than a built-in name.
pub(crate) fn is_model_path(name: &str) -> bool {
    name.contains(['/', '.'])
}

fn parse_model(cursor: &mut TableCursor<'_, '_>, name: &str) -> Option<ModelKind> {
    let models: Vec<_> = ModelKind::ALL
        .iter()
        .copied()
        .filter(|model| !model_functions(*model).is_empty())
        .map(|model| (model.as_str(), model))
        .collect();
    cursor.lookup("model", name, &models)
}

/// Looks up the function `f` of `model`, and reports an error if there is none.
fn parse_function(
    cursor: &mut TableCursor<'_, '_>,
    model: ModelKind,
    f: &str,
) -> Option<ModelFunction> {
    let error = match find_function(model, f) {
        Ok(function) => return Some(function),
        Err(error) => error,
    };

    let period = if error.has_suggestion() { "" } else { "." };
    let hint = "Set the function, as in f = \"read\", or set model = \"none\" to send the request \
                without checking it";
    cursor.error("f", format!("{error}{period} {hint}"));
    None
}

impl RawOp {
    /// Returns the model of the operation, and rejects the keys that do not apply with it.
    fn resolve_model(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        default_model: Option<ModelKind>,
    ) -> Option<ModelKind> {
        let model = match self.model.as_deref() {
            None => default_model,
            Some("none") => None,
            Some(other) => parse_model(cursor, other),
        };
        if model.is_some() {
            cursor.reject_keys(&["read_only"], "an operation whose model determines that");
        } else if self.model.as_deref() == Some("none") {
            cursor.reject_keys(&["f"], "an operation without a model");
        }
        model
    }

    fn parse(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        name: &str,
        default_model: Option<ModelKind>,
    ) -> OpDef {
        let model = self.resolve_model(cursor, default_model);
        let f = self.f.as_deref().unwrap_or(name);
        let function = match model {
            Some(model) => parse_function(cursor, model, f),
            None => None,
        };
        let exchange = self.parse_exchange(cursor, name, function);

        // An operation is recorded under its function name only if it acts on the workload's
        // default model. Otherwise, it is recorded under its own name.
        let uses_default_model = model == default_model && function.is_some();
        let recorded_name = if uses_default_model { f } else { name };

        // Without a model, the history records the request's `{value}` and the first variable
        // captured from the response.
        let captured =
            &exchange.response_variables(ResponseKind::Ok) - &exchange.invoke.variables();
        let first_captured = format!("\"{{{}}}\"", captured.first().unwrap_or(&"value"));
        let argument = function.map_or("\"{value}\"", |function| function.argument);
        let result = function.map_or(first_captured.as_str(), |function| function.result);

        let (meaning, is_read_only) = match (model, function) {
            (Some(model), Some(function)) => (
                Some(function.declaration(model).function),
                function.is_read(model),
            ),
            _ => (None, self.read_only),
        };

        let op = OpDef {
            name: single_line(name),
            f: single_line(recorded_name).into(),
            doc: single_line(&self.doc),
            model: if function.is_some() { model } else { None },
            function,
            argument: Pattern::from_json_str(argument),
            result: Pattern::from_json_str(result),
            poll: self
                .poll
                .as_ref()
                .map(|poll| parse_request(cursor, "poll", poll)),
            exchange,
            variables: Variables::default(),
            example: self.example.clone(),
            client_names: self.played_by.clone(),
            after: None,
            share: self.share.unwrap_or(1.0),
            resend: self.resend,
            expires_ns: self.expires_ms.map(|ms| ms * 1_000_000),
            final_mode: self.final_mode(cursor, meaning),
            is_read_only,
            is_custom: false,
            is_required: self.required.unwrap_or(self.share != Some(0.0)),
        };

        validate_keys(cursor, &op);
        op
    }

    /// Parses the request and its responses, which default to the messages of `function`.
    fn parse_exchange(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        name: &str,
        function: Option<ModelFunction>,
    ) -> Exchange {
        let Some(function) = function else {
            return self
                .exchange
                .parse(cursor, &json!({"type": name}), &json!({}));
        };

        let invoke = serde_json::from_str(function.invoke).expect("JSON");
        let ok = serde_json::from_str(function.ok).expect("JSON");
        self.exchange.parse(cursor, &invoke, &ok)
    }

    fn final_mode(
        &self,
        cursor: &mut TableCursor<'_, '_>,
        function: Option<Function>,
    ) -> FinalMode {
        match &self.at_the_end {
            Some(Value::Bool(true)) => FinalMode::Once,
            Some(Value::Bool(false)) => FinalMode::Skip,
            Some(value) => {
                if value != "drain" {
                    cursor.error("final", "expected true, false or \"drain\"");
                }
                FinalMode::Drain
            }
            None => match function {
                Some(Function::Read) => FinalMode::Once,
                Some(Function::Take) => FinalMode::Drain,
                _ => FinalMode::Skip,
            },
        }
    }
}

/// Reports the keys that contradict the function or the other keys of an operation.
fn validate_keys(cursor: &mut TableCursor<'_, '_>, op: &OpDef) {
    let is_release = op.is_function("release");
    if op.expires_ns.is_some() && !is_release {
        let error = "`expires` applies only to the `release` of a lock";
        cursor.error("expires", error);
    }
    if is_release && op.share < 1.0 {
        let error = "clients release every lock that they acquire: remove `share`";
        cursor.error("share", error);
    }
    if op.poll.is_some() && !cursor.contains_key("not_yet") {
        let error = "`poll` is sent after a `not_yet` response: add `not_yet`";
        cursor.error("poll", error);
    }
}

/// Resolves the `after` key of each operation and rejects cycles.
fn resolve_predecessors(file: &mut TomlFile<'_>, raw: &[(&str, &RawOp)], ops: &mut [OpDef]) {
    for (index, (name, raw_op)) in raw.iter().enumerate() {
        let cursor = &mut file.cursor(&format!("op.{name}"));
        if let Some(predecessor) = &raw_op.after {
            ops[index].after = ops.iter().position(|op| op.name == *predecessor);
            if ops[index].after.is_none() {
                let names = ops.iter().map(|op| op.name.as_str());
                let error = unknown_name_message("operation", predecessor, names);
                cursor.error("after", error);
            }
        } else if ops[index].is_function("release") {
            ops[index].after = ops.iter().position(|op| op.is_function("acquire"));
        }

        let is_in_cycle = predecessors(ops, index)
            .take(ops.len())
            .any(|predecessor| predecessor == index);
        if is_in_cycle {
            let error = format!(
                "`{name}` can never start because the `after` keys form a cycle: remove one of them"
            );
            cursor.error("after", error);
        }
    }
}

/// Divides the remaining share equally among the operations that do not set one.
fn assign_default_shares(file: &mut TomlFile<'_>, raw: &[(&str, &RawOp)], ops: &mut [OpDef]) {
    // Operations with the same predecessor compete with each other.
    let groups: BTreeSet<Option<usize>> = ops.iter().map(|op| op.after).collect();
    for after in groups {
        let mut with_share = Vec::new();
        let mut without_share = Vec::new();
        for (op, (_, raw_op)) in ops.iter_mut().zip(raw) {
            if op.after != after {
                continue;
            }
            if raw_op.share.is_some() {
                with_share.push(op);
            } else {
                without_share.push(op);
            }
        }

        let sum: f64 = with_share.iter().map(|op| op.share).sum();
        let problem = if sum > 1.0 + SHARE_EPSILON {
            Some("is more than 1".to_owned())
        } else if sum > 1.0 - SHARE_EPSILON
            && let Some(op) = without_share.first()
        {
            Some(format!("leaves nothing for `{}`", op.name))
        } else {
            None
        };
        if let Some(problem) = problem
            && let Some(last_op) = with_share.last()
        {
            let error = format!(
                "the shares of these operations add up to {}, which {problem}",
                sum as f32
            );
            file.cursor(&format!("op.{}", last_op.name))
                .error("share", error);
        }

        let count = without_share.len();
        for op in without_share {
            op.share = (1.0 - sum) / count as f64;
        }
    }
}
