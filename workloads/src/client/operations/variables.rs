//! Resolves the source of every variable, and checks that each operation provides the values that
//! its model needs.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::definition::{BUILTIN_VARIABLES, OpDef, Variables};
use super::exchange::ResponseKind;
use super::raw::RawOp;
use super::sources::{ValueSource, canonical_name};
use crate::syntax::pattern::raw::validate_operands;
use crate::syntax::pattern::{Pattern, VarName};
use crate::syntax::toml_file::{TableCursor, TomlFile};

type Sources = BTreeMap<String, ValueSource>;

/// Assigns a value source to each variable of each operation, and reports undefined or unused
/// variables.
pub(super) fn resolve(
    file: &mut TomlFile<'_>,
    raw: &[(&str, &RawOp)],
    raw_sources: &BTreeMap<String, Value>,
    ops: &mut [OpDef],
) {
    let file_sources = parse_sources(&mut file.cursor("draw"), raw_sources);
    let depth = |op: &usize| std::iter::successors(ops[*op].after, |op| ops[*op].after).count();
    let mut order: Vec<usize> = (0..ops.len()).collect();
    order.sort_by_key(depth);
    for index in order {
        let (op, raw) = (&ops[index], raw[index].1);
        let at = &mut file.cursor(&format!("op.{}.draw", op.name));
        let own = parse_sources(at, &raw.draw);
        let before = std::iter::successors(op.after, |op| ops[*op].after);
        let before = before
            .flat_map(|before| ops[before].bound_variables())
            .collect();
        let variables = op.resolve_variables(&own, &file_sources, &before);
        for name in own
            .keys()
            .filter(|name| variables.sources.iter().all(|(used, _)| used != *name))
        {
            at.error(
                name,
                match BUILTIN_VARIABLES.contains(&name.as_str()) {
                    true => {
                        format!("{{{name}}} is reserved by Splitbrain: rename this variable")
                    }
                    false => format!(
                        "the request does not use \"{{{name}}}\": put it where the value belongs"
                    ),
                },
            );
        }
        ops[index].variables = variables;
    }

    let mut numbers = BTreeSet::<VarName>::new();
    let mut available = BTreeSet::<VarName>::new();
    for op in ops.iter() {
        for (name, source) in &op.variables.sources {
            if source.is_number() {
                numbers.insert(canonical_name(name).into());
            }
            if !matches!(source, ValueSource::Seen | ValueSource::Inherited) {
                available.insert(canonical_name(name).into());
            }
        }
        let captured = &op.exchange.response_variables(ResponseKind::Ok) - &op.input_variables();
        available.extend(captured.into_iter().map(VarName::from));
    }

    for op in ops {
        op.variables.numbers_in_strings = op
            .exchange
            .patterns(ResponseKind::Ok)
            .flat_map(Pattern::interpolated_variables)
            .filter(|name| numbers.contains(*name))
            .map(VarName::from)
            .collect();
        op.validate_variables(&mut file.cursor(&format!("op.{}", op.name)), &available);
    }
}

fn parse_sources(at: &mut TableCursor<'_, '_>, raw: &BTreeMap<String, Value>) -> Sources {
    let read = raw.iter().map(|(name, source)| {
        let source = ValueSource::from_json(source).map_err(|error| at.error(name, error));
        (name.clone(), source.unwrap_or(ValueSource::Number))
    });
    read.collect()
}

impl OpDef {
    /// Returns the variables that the client fills in.
    fn input_variables(&self) -> BTreeSet<&str> {
        self.variables
            .sources
            .iter()
            .map(|(name, _)| name.as_str())
            .collect()
    }

    /// Returns the variables that are bound after the operation succeeds.
    fn bound_variables(&self) -> BTreeSet<&str> {
        &self.input_variables() | &self.exchange.response_variables(ResponseKind::Ok)
    }

    fn resolve_variables(
        &self,
        own: &Sources,
        file_sources: &Sources,
        inherited: &BTreeSet<&str>,
    ) -> Variables {
        let polled = self
            .poll
            .iter()
            .flat_map(Pattern::variables)
            .collect::<BTreeSet<_>>();
        let mut names = &self.exchange.invoke.variables()
            | &(&polled - &self.exchange.response_variables(ResponseKind::NotYet));
        let in_responses = self
            .exchange
            .responses
            .iter()
            .flat_map(|(_, response)| response.variables());
        let in_responses: BTreeSet<&str> = in_responses.collect();
        // The model may need a variable that is not in the request, such as a constant amount, or
        // the key when a response lists all keys.
        if self.function.is_some() {
            let has_source = |name: &&str| {
                own.contains_key(*name)
                    || file_sources.contains_key(*name)
                    || inherited.contains(canonical_name(name))
            };
            names.extend(
                (&self.argument.variables() - &in_responses)
                    .into_iter()
                    .filter(has_source),
            );
            let has_key = own.contains_key("key")
                || inherited.contains("key")
                || in_responses.contains("key");
            names.extend(has_key.then_some("key"));
        }
        let source = |name: &str| match (own.get(name), file_sources.get(name)) {
            (None, _)
                if inherited.contains(name) || name == "from" && inherited.contains("value") =>
            {
                ValueSource::Inherited
            }
            (Some(source), _) | (None, Some(source)) => source.clone(),
            (None, None) => ValueSource::default_for(self.model, self.is_function("remove"), name),
        };
        let sampled = names
            .iter()
            .filter(|name| !BUILTIN_VARIABLES.contains(name));
        let mut sources: Vec<(VarName, ValueSource)> =
            sampled.map(|&name| (name.into(), source(name))).collect();
        sources.sort_by_key(|(name, _)| *name != "key");
        let given = BUILTIN_VARIABLES
            .into_iter()
            .filter(|name| names.contains(name) || in_responses.contains(name));
        Variables {
            sources,
            builtins: given.collect(),
            ..Variables::default()
        }
    }

    /// Validates the operation's variables. `available` holds the variables that some operation
    /// generates or captures.
    fn validate_variables(&self, at: &mut TableCursor<'_, '_>, available: &BTreeSet<VarName>) {
        for (name, source) in &self.variables.sources {
            if *source == ValueSource::Seen && !available.contains(canonical_name(name)) {
                let error = format!(
                    "{{{name}}} is undefined: add draw.{name} = \"int\", or capture it from a \
                     response"
                );
                at.error("invoke", error);
            }
        }
        for (kind, response) in &self.exchange.responses {
            let mut bound = self
                .input_variables()
                .into_iter()
                .map(VarName::from)
                .collect();
            validate_operands(at, kind.as_str(), response, &mut bound);
        }
        // A string literal that equals a variable's name is probably missing its braces.
        for (field, value) in self
            .exchange
            .invoke
            .fields()
            .filter(|(field, _)| *field != "type")
        {
            let is_variable =
                |word: &&str| available.contains(*word) || ["key", "value"].contains(word);
            if let Some(word) = value.as_str().filter(is_variable) {
                let error = format!(
                    "`{field}` is the literal string \"{word}\": use \"{{{word}}}\" to substitute \
                     the variable"
                );
                at.error_at_substring("invoke", &format!("\"{word}\""), error);
            }
        }
        let Some(function) = self.function else {
            return;
        };
        let argument = self.argument.variables();
        for name in &(&argument | &self.result.variables()) - &self.bound_variables() {
            if argument.contains(name) && !["ts", "clock"].contains(&name) {
                let error = format!(
                    "`{}` needs a {{{name}}}: put \"{{{name}}}\" in the request, or set \
                     draw.{name} = 1 if it is constant",
                    function.f
                );
                at.error("invoke", error);
            } else if name != "token" {
                let error = format!(
                    "the response does not capture the {name}: put \"{{{name}}}\" where it \
                     appears, as in ok = {{ {name} = \"{{{name}}}\" }}"
                );
                at.error("ok", error);
            }
        }
    }
}
