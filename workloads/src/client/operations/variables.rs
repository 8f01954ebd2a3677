//! Resolves the source of every variable, and checks that each operation provides the values that
//! its model needs.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::definition::{BUILTIN_VARIABLES, Domains, OpDef, Variables, predecessors};
use super::exchange::ResponseKind;
use super::raw::RawOp;
use super::sources::{ValueSource, canonical_name, parse_range};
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

    // An operation inherits the variables of its predecessors, so those come first.
    let mut order: Vec<usize> = (0..ops.len()).collect();
    order.sort_by_key(|index| predecessors(ops, *index).count());
    for index in order {
        let op = &ops[index];
        let (_, raw_op) = raw[index];
        let cursor = &mut file.cursor(&format!("op.{}.draw", op.name));
        let own_sources = parse_sources(cursor, &raw_op.draw);

        let mut inherited = BTreeSet::new();
        for predecessor in predecessors(ops, index) {
            inherited.extend(ops[predecessor].bound_variables());
        }

        let variables = op.resolve_variables(&own_sources, &file_sources, &inherited);
        reject_unused_sources(cursor, &own_sources, &variables);
        ops[index].variables = variables;
    }

    let mut numbers = BTreeSet::<VarName>::new();
    let mut available = BTreeSet::<VarName>::new();
    for op in ops.iter() {
        for (name, source) in &op.variables.sources {
            if source.is_number() {
                numbers.insert(canonical_name(name).into());
            }
            if !source.reuses_values() {
                available.insert(canonical_name(name).into());
            }
        }
        let fixed = &op.input_variables() - &op.session_variables().collect();
        let captured = &op.exchange.response_variables(ResponseKind::Ok) - &fixed;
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

fn parse_sources(cursor: &mut TableCursor<'_, '_>, raw: &BTreeMap<String, Value>) -> Sources {
    let mut sources = Sources::new();
    for (name, value) in raw {
        let source = match ValueSource::from_json(value) {
            Ok(source) => source,
            Err(error) => {
                cursor.error(name, error);
                ValueSource::Number
            }
        };
        sources.insert(name.clone(), source);
    }
    sources
}

/// Parses the `[domain]` table. Each of its variables must be one that `ops` draw as an integer.
pub(super) fn parse_domains(
    cursor: &mut TableCursor<'_, '_>,
    raw: &BTreeMap<String, String>,
    ops: &[OpDef],
) -> Domains {
    let mut domains = Domains::new();
    for (name, text) in raw {
        let mut sources = ops.iter().flat_map(|op| &op.variables.sources);
        if !sources.any(|(drawn, source)| drawn == name && source.is_number()) {
            let error = format!("no request draws \"{{{name}}}\" as an integer: remove this key");
            cursor.error(name, error);
        } else if let Some((low, high)) = parse_range(text) {
            domains.insert(name.clone(), low..=high);
        } else {
            let error = format!("expected a range such as \"-100..100\", but got {text:?}");
            cursor.error(name, error);
        }
    }
    domains
}

/// Reports the sources in an operation's `draw` table that none of its variables uses.
fn reject_unused_sources(
    cursor: &mut TableCursor<'_, '_>,
    sources: &Sources,
    variables: &Variables,
) {
    for name in sources.keys() {
        if variables.sources.iter().any(|(used, _)| used == name) {
            continue;
        }

        let error = if BUILTIN_VARIABLES.contains(&name.as_str()) {
            format!("{{{name}}} is reserved by Splitbrain: rename this variable")
        } else {
            format!("the request does not use \"{{{name}}}\": put it where the value belongs")
        };
        cursor.error(name, error);
    }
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

    /// Iterates over the variables that a client sends back, and that the response then replaces.
    pub(super) fn session_variables(&self) -> impl Iterator<Item = &str> {
        self.variables
            .sources
            .iter()
            .filter(|(_, source)| *source == ValueSource::Last)
            .map(|(name, _)| name.as_str())
    }

    /// Returns the variables that are bound after the operation succeeds.
    fn bound_variables(&self) -> BTreeSet<&str> {
        &self.input_variables() | &self.exchange.response_variables(ResponseKind::Ok)
    }

    /// Returns the variables of the requests, except those that a poll takes from a response.
    fn request_variables(&self) -> BTreeSet<&str> {
        let mut names = self.exchange.invoke.variables();
        if let Some(poll) = &self.poll {
            let captured = self.exchange.response_variables(ResponseKind::NotYet);
            names.extend(&poll.variables() - &captured);
        }
        names
    }

    fn resolve_variables(
        &self,
        own_sources: &Sources,
        file_sources: &Sources,
        inherited: &BTreeSet<&str>,
    ) -> Variables {
        let mut names = self.request_variables();
        let mut in_responses = BTreeSet::new();
        for (_, response) in &self.exchange.responses {
            in_responses.extend(response.variables());
        }

        // The model may need a variable that is not in the request, such as a constant amount, or
        // the key when a response lists all keys.
        if self.function.is_some() {
            for name in &self.argument.variables() - &in_responses {
                let has_source = own_sources.contains_key(name)
                    || file_sources.contains_key(name)
                    || inherited.contains(canonical_name(name));
                if has_source {
                    names.insert(name);
                }
            }
            let has_key = own_sources.contains_key("key")
                || inherited.contains("key")
                || in_responses.contains("key");
            if has_key {
                names.insert("key");
            }
        }

        let mut variables = Variables::default();
        for name in BUILTIN_VARIABLES {
            let is_sent = names.remove(name);
            if is_sent || in_responses.contains(name) {
                variables.builtins.push(name);
            }
        }

        for name in names {
            let is_inherited =
                inherited.contains(name) || (name == "from" && inherited.contains("value"));
            let source = if let Some(source) = own_sources.get(name) {
                source.clone()
            } else if is_inherited {
                ValueSource::Inherited
            } else if let Some(source) = file_sources.get(name) {
                source.clone()
            } else {
                ValueSource::default_for(self.model, self.is_function("remove"), name)
            };

            if name == "key" {
                variables.sources.insert(0, (name.into(), source));
            } else {
                variables.sources.push((name.into(), source));
            }
        }
        variables
    }

    /// Validates the operation's variables. `available` holds the variables that some operation
    /// generates or captures.
    fn validate_variables(&self, cursor: &mut TableCursor<'_, '_>, available: &BTreeSet<VarName>) {
        for (name, source) in &self.variables.sources {
            if !matches!(source, ValueSource::Seen | ValueSource::Last)
                || available.contains(canonical_name(name))
            {
                continue;
            }

            let advice = if *source == ValueSource::Last {
                "capture it in an `ok` pattern".to_owned()
            } else if self
                .exchange
                .response_variables(ResponseKind::Ok)
                .contains(name.as_str())
            {
                format!(
                    "add draw.{name} = \"int\", or \"last\" for that of the client's last response"
                )
            } else {
                format!("add draw.{name} = \"int\", or capture it from a response")
            };
            cursor.error("invoke", format!("{{{name}}} is undefined: {advice}"));
        }

        for (kind, response) in &self.exchange.responses {
            let mut bound = self
                .input_variables()
                .into_iter()
                .map(VarName::from)
                .collect();
            validate_operands(cursor, kind.as_str(), response, &mut bound);
        }

        // A string literal that equals a variable's name is probably missing its braces.
        let is_variable = |word: &str| available.contains(word) || ["key", "value"].contains(&word);
        for (field, value) in self.exchange.invoke.fields() {
            if field != "type"
                && let Some(word) = value.as_str()
                && is_variable(word)
            {
                let error = format!(
                    "`{field}` is the literal string \"{word}\": use \"{{{word}}}\" to substitute \
                     the variable"
                );
                cursor.error_at_substring("invoke", &format!("\"{word}\""), error);
            }
        }
        self.validate_model_variables(cursor);
    }

    /// Checks that the operation binds the variables that its model records in the history.
    fn validate_model_variables(&self, cursor: &mut TableCursor<'_, '_>) {
        let Some(function) = self.function else {
            return;
        };

        let argument = self.argument.variables();
        let needed_variables = &argument | &self.result.variables();
        for name in &needed_variables - &self.bound_variables() {
            if argument.contains(name) && !["ts", "clock"].contains(&name) {
                let error = format!(
                    "`{}` needs a {{{name}}}: put \"{{{name}}}\" in the request, or set \
                     draw.{name} = 1 if it is constant",
                    function.f
                );
                cursor.error("invoke", error);
            } else if name != "token" {
                let error = format!(
                    "the response does not capture the {name}: put \"{{{name}}}\" where it \
                     appears, as in ok = {{ {name} = \"{{{name}}}\" }}"
                );
                cursor.error("ok", error);
            }
        }
    }
}
