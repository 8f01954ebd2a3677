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
        let candidates = self
            .exchange
            .responses
            .iter()
            .map(|(_, pattern)| pattern)
            .filter(|pattern| pattern.message_type() == Some(reply.kind()));

        // If several patterns share a type, each may require different fields. Try them before
        // filling in defaults.
        let mut best_match = None;
        if candidates.clone().count() != 1 {
            best_match = self.exchange.match_response(&body, bindings);
        }
        if best_match.is_none() {
            for (name, field) in candidates.clone().flat_map(Pattern::fields) {
                let default = self.field_default(name, field, reply, bindings)?;
                if let Some(default) = default
                    && body[name].is_null()
                {
                    body[name] = default;
                }
            }
            best_match = self.exchange.match_response(&body, bindings);
        }

        if let Some((_, captured)) = &mut best_match {
            captured.restore_numbers(&self.variables.numbers_in_strings);
        } else if reply.error_code().is_none() {
            let patterns: Vec<&Pattern> = candidates.collect();
            return Err(self.describe_expected(&patterns, &body, bindings));
        }
        Ok(best_match)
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

        // The getters reject a value of the wrong type.
        if shape == ValueShape::List {
            reply.get_list(name)?;
            return Ok(Some(Value::Array(Vec::new())));
        }
        if shape == ValueShape::Integer {
            reply.get_integer(name, json_integer)?;
            return Ok(Some(0.into()));
        }
        if reply.get(name).is_some() {
            return Ok(None);
        }

        let echoes_empty_string = self.function.is_none() && bindings.get_or_null("value") == "";
        match field {
            Pattern::Literal(Value::Bool(false)) => Ok(Some(false.into())),
            Pattern::Variable(_) if echoes_empty_string => Ok(Some("".into())),
            _ => Ok(None),
        }
    }

    /// Returns the requirement that failed, given the patterns that share the response's type.
    fn describe_expected(
        &self,
        candidates: &[&Pattern],
        body: &Value,
        bindings: &OwnedBindings,
    ) -> Expected {
        let first_mismatch = |pattern: &Pattern| {
            pattern
                .compare(body, bindings)
                .into_iter()
                .find(|field| !field.is_match)
        };

        match candidates {
            [] => Expected::Type(self.exchange.reply_kind().to_owned()),
            [pattern] if let Some(field) = first_mismatch(pattern) => match field.actual {
                None => Expected::Field(field.path),
                Some(_) => Expected::FieldPattern {
                    field: field.path,
                    expected: field.expected,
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
        let has_versions = matches!(
            self.model,
            Some(ModelKind::LwwRegister | ModelKind::MvRegister)
        );
        if has_versions && bindings.get_or_null("value").is_null() {
            return Ok(Value::Null);
        }

        let mut result = self.result.fill(bindings);
        if self.model == Some(ModelKind::MvRegister) {
            match &mut result {
                Value::Array(versions) if self.is_read_only => {
                    for version in versions {
                        normalize_clock(version, node_ids);
                    }
                }
                version => normalize_clock(version, node_ids),
            }
            return Ok(result);
        }

        match self.shape() {
            ValueShape::List if result.is_null() => Ok(Value::Array(Vec::new())),
            ValueShape::List if !result.is_array() => Err(Expected::Result(Shape::List)),
            ValueShape::Integer if result.is_null() => Ok(0.into()),
            ValueShape::Integer if json_integer(&result).is_none() => {
                Err(Expected::Result(Shape::Integer))
            }
            ValueShape::Balances if !is_balances(&result) => Err(Expected::Result(Shape::Balances)),
            _ => Ok(result),
        }
    }
}

fn is_balances(value: &Value) -> bool {
    let is_integer =
        |balance| json_integer(balance).is_some_and(|amount| i64::try_from(amount).is_ok());
    match value {
        Value::Array(balances) => balances.iter().all(is_integer),
        Value::Object(balances) => balances.values().all(is_integer),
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
