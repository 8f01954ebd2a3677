//! Interprets node responses, tolerating the omitted and null fields that common JSON libraries
//! produce.

use checker::{ModelKind, json_integer};
use protocol::{Expected, Reply, Shape};
use serde_json::Value;

use super::definition::OpDef;
use super::exchange::ResponseKind;
use super::functions::ValueShape;
use crate::syntax::pattern::{OwnedBindings, Pattern};

impl OpDef {
    /// Classifies a response and captures its variables. Returns `None` for an error response that
    /// no pattern matches.
    ///
    /// # Errors
    ///
    /// If the response is malformed, returns a description of a valid one, phrased to follow
    /// "expected".
    pub(super) fn match_response(
        &self,
        reply: &Reply,
        bindings: &OwnedBindings,
    ) -> Result<Option<(ResponseKind, OwnedBindings)>, Expected> {
        let mut body = Value::Object(reply.body.clone());
        let patterns = self.exchange.responses.iter().map(|(_, pattern)| pattern);
        let candidates = patterns.filter(|pattern| pattern.message_type() == Some(reply.kind()));
        // If several patterns share a type, each may require different fields. Try them before
        // filling in defaults.
        let is_unambiguous = candidates.clone().count() == 1;
        let mut found = (!is_unambiguous)
            .then(|| self.exchange.match_response(&body, bindings))
            .flatten();
        if found.is_none() {
            for (name, field) in candidates.clone().flat_map(Pattern::fields) {
                let empty = self.field_default(name, field, reply, bindings)?;
                if let Some(empty) = empty.filter(|_| body[name].is_null()) {
                    body[name] = empty;
                }
            }
            found = self.exchange.match_response(&body, bindings);
        }
        if let Some((_, captured)) = &mut found {
            captured.restore_numbers(&self.variables.numbers_in_strings);
        } else if reply.error_code().is_none() {
            return Err(self.describe_expected(&candidates.collect::<Vec<_>>(), &body, bindings));
        }
        Ok(found)
    }

    /// Returns the value to assume for a missing or null field. Some languages omit empty values
    /// from JSON.
    fn field_default(
        &self,
        name: &str,
        field: &Pattern,
        reply: &Reply,
        bindings: &OwnedBindings,
    ) -> Result<Option<Value>, Expected> {
        let shape = match field {
            Pattern::Variable(variable) if variable.name == "value" => self.shape(),
            Pattern::Element(_) => ValueShape::List,
            _ => ValueShape::Any,
        };
        let is_echo = self.function.is_none() && bindings.get_or_null("value") == "";
        Ok(match (shape, field) {
            (ValueShape::List, _) => Some(reply.get_list(name).map(|_| Value::Array(Vec::new()))?),
            (ValueShape::Integer, _) => {
                Some(reply.get_integer(name, json_integer).map(|_| 0.into())?)
            }
            _ if reply.get(name).is_some() => None,
            (_, Pattern::Literal(Value::Bool(false))) => Some(false.into()),
            (_, Pattern::Variable(_)) if is_echo => Some("".into()),
            _ => None,
        })
    }

    /// Returns the requirement that failed, given the patterns that share the response's type.
    fn describe_expected(
        &self,
        candidates: &[&Pattern],
        body: &Value,
        bindings: &OwnedBindings,
    ) -> Expected {
        let first_mismatch = |only: &Pattern| {
            only.compare(body, bindings)
                .into_iter()
                .find(|field| !field.is_match)
        };
        match candidates {
            [] => Expected::Type(self.exchange.reply_kind().to_owned()),
            [only] if let Some(field) = first_mismatch(only) => match field.actual {
                None => Expected::Field(field.path),
                Some(_) => Expected::FieldPattern {
                    field: field.path,
                    pattern: field.pattern,
                    bound: field.bound,
                },
            },
            _ => Expected::AnyPattern(
                candidates
                    .iter()
                    .map(|pattern| pattern.to_display_string(bindings))
                    .collect(),
            ),
        }
    }

    /// Returns the value to record for the operation's completion.
    ///
    /// # Errors
    ///
    /// Returns the expected shape if the value has a different one.
    pub(super) fn completion_value(
        &self,
        bindings: &OwnedBindings,
        node_ids: &[String],
    ) -> Result<Value, Expected> {
        let mut result = self.result.fill(bindings);
        match (self.model, self.shape(), &mut result) {
            (Some(ModelKind::LwwRegister | ModelKind::MvRegister), ..)
                if bindings.get_or_null("value").is_null() =>
            {
                result = Value::Null;
            }
            (Some(ModelKind::MvRegister), _, Value::Array(all)) if self.is_read_only => {
                all.iter_mut()
                    .for_each(|version| normalize_clock(version, node_ids));
            }
            (Some(ModelKind::MvRegister), _, version) => normalize_clock(version, node_ids),
            (_, ValueShape::List, Value::Null) => result = Value::Array(Vec::new()),
            (_, ValueShape::Integer, Value::Null) => result = 0.into(),
            (_, ValueShape::List, value) if !value.is_array() => {
                return Err(Expected::Result(Shape::List));
            }
            (_, ValueShape::Integer, value) if json_integer(value).is_none() => {
                return Err(Expected::Result(Shape::Integer));
            }
            (_, ValueShape::Balances, value) if !is_balances(value) => {
                return Err(Expected::Result(Shape::Balances));
            }
            _ => {}
        }
        Ok(result)
    }
}

fn is_balances(value: &Value) -> bool {
    let is_integer = |balance| json_integer(balance).is_some_and(|it| i64::try_from(it).is_ok());
    match value {
        Value::Array(all) => all.iter().all(is_integer),
        Value::Object(all) => all.values().all(is_integer),
        _ => false,
    }
}

/// Converts the clock of a `[value, clock]` pair from an object keyed by node ID into the list form
/// that histories use.
fn normalize_clock(version: &mut Value, node_ids: &[String]) {
    if let Some(Value::Object(clock)) = version.get(1)
        && clock.keys().all(|name| node_ids.contains(name))
    {
        version[1] = node_ids
            .iter()
            .map(|id| clock.get(id).cloned().unwrap_or(0.into()))
            .collect();
    }
}
