//! The answers of nodes, read as plain programs write them.

use checker::{ModelKind, integer};
use protocol::Reply;
use serde_json::Value;

use super::definition::OpDef;
use super::exchange::Meaning;
use super::functions::Shape;
use crate::pattern::{Known, Pattern};

impl OpDef {
    /// What an answer means and tells; none if it is an error that the file does not name.
    ///
    /// # Errors
    /// What was expected instead, to be read after "expected ".
    pub(super) fn understand(
        &'static self,
        reply: &Reply,
        known: &Known,
    ) -> Result<Option<(Meaning, Known)>, String> {
        let mut body = Value::Object(reply.body.clone());
        let answers = self.exchange.answers.iter().map(|(_, answer)| answer);
        let meant = answers.filter(|answer| answer.kind() == Some(reply.kind()));
        // Of several answers of one type each may have fields of its own.
        let is_only = meant.clone().count() == 1;
        let mut found = (!is_only)
            .then(|| self.exchange.understand(&body, known))
            .flatten();
        if found.is_none() {
            for (name, field) in meant.clone().flat_map(Pattern::fields) {
                let empty = self.empty(name, field, reply, known)?;
                if let Some(empty) = empty.filter(|_| body[name].is_null()) {
                    body[name] = empty;
                }
            }
            found = self.exchange.understand(&body, known);
        }
        if let Some((_, told)) = &mut found {
            told.restore_numbers(&self.variables.numbers_in_texts);
        } else if reply.error_code().is_none() {
            return Err(self.expected(&meant.collect::<Vec<_>>(), &body, known));
        }
        Ok(found)
    }

    /// The value for which a field may be left out or null: some languages write no empty values.
    fn empty(
        &self,
        name: &'static str,
        field: &Pattern,
        reply: &Reply,
        known: &Known,
    ) -> Result<Option<Value>, String> {
        let shape = match field {
            Pattern::Variable(variable) if variable.name == "value" => self.shape(),
            Pattern::Element(_) => Shape::List,
            _ => Shape::Any,
        };
        let is_echo = self.function.is_none() && known.value("value") == "";
        Ok(match (shape, field) {
            (Shape::List, _) => Some(reply.list(name).map(|_| Value::Array(Vec::new()))?),
            (Shape::Integer, _) => Some(reply.whole(name, integer).map(|_| 0.into())?),
            _ if reply.get(name).is_some() => None,
            (_, Pattern::Is(Value::Bool(false))) => Some(false.into()),
            (_, Pattern::Variable(_)) if is_echo => Some("".into()),
            _ => None,
        })
    }

    /// What an answer should have been, given the patterns of its type.
    fn expected(&self, meant: &[&Pattern], body: &Value, known: &Known) -> String {
        let wrong = |only: &Pattern| {
            only.compare(body, known)
                .into_iter()
                .find(|field| !field.fits)
        };
        match meant {
            [] => format!("an answer of type `{}`", self.exchange.reply_kind()),
            [only] if let Some(field) = wrong(only) => match field.got {
                None => format!("a field `{}`", field.path),
                Some(_) => format!("{} in `{}`", field.expected, field.path),
            },
            _ => meant
                .iter()
                .map(|answer| answer.shown(known))
                .collect::<Vec<_>>()
                .join(" or "),
        }
    }

    /// The value of its completion.
    ///
    /// # Errors
    /// What was expected instead.
    pub(super) fn completion(&self, told: &Known, node_ids: &[String]) -> Result<Value, String> {
        let mut result = self.result.fill(told);
        match (self.model, self.shape(), &mut result) {
            (Some(ModelKind::LwwRegister | ModelKind::MvRegister), ..)
                if told.value("value").is_null() =>
            {
                result = Value::Null;
            }
            (Some(ModelKind::MvRegister), _, Value::Array(all)) if self.is_read_only => {
                all.iter_mut()
                    .for_each(|version| list_clock(version, node_ids));
            }
            (Some(ModelKind::MvRegister), _, version) => list_clock(version, node_ids),
            (_, Shape::List, Value::Null) => result = Value::Array(Vec::new()),
            (_, Shape::Integer, Value::Null) => result = 0.into(),
            (_, Shape::List, value) if !value.is_array() => {
                return Err("a list of values".to_owned());
            }
            (_, Shape::Integer, value) if integer(value).is_none() => {
                return Err("a whole number".to_owned());
            }
            _ => {}
        }
        Ok(result)
    }
}

/// Histories have vector clocks as lists; nodes may write them as maps by their names.
fn list_clock(version: &mut Value, node_ids: &[String]) {
    if let Some(Value::Object(clock)) = version.get(1)
        && clock.keys().all(|name| node_ids.contains(name))
    {
        version[1] = node_ids
            .iter()
            .map(|id| clock.get(id).cloned().unwrap_or(0.into()))
            .collect();
    }
}
