//! Keeps the events about the one key or element that an anomaly concerns.

use std::collections::BTreeSet;
use std::fmt;

use checker::history::Invocation;
use checker::report::Anomaly;
use serde_json::Value;
use serde_json::value::to_raw_value;
use workloads::Event;

use super::Focus;
use super::body::shorten;
use super::exchanges::Exchanges;
use crate::document::Evidence;

/// A key or an element.
pub(super) struct Subject {
    value: Value,
    pub(super) is_key: bool,
    /// The value as it occurs in a body or a path, without quotes.
    token: String,
}

impl Subject {
    /// Returns the element of `anomaly`, or the key that all of its operations have, or else the
    /// only argument among them.
    pub(super) fn find(anomaly: &Anomaly, evidence: &Evidence) -> Option<Self> {
        if let Some(element) = &anomaly.element {
            return Self::new(element.clone(), false);
        }

        let ops = anomaly.ops.iter().filter_map(|&index| evidence.op(index));
        let mut values = BTreeSet::from_iter(ops.clone().filter_map(|op| op.key.as_deref()));
        let is_key = !values.is_empty();
        if !is_key {
            values.extend(
                ops.map(|op| op.value.as_str())
                    .filter(|&value| value != "null"),
            );
        }
        let only = values.first().filter(|_| values.len() == 1)?;
        Self::new(only.parse().ok()?, is_key)
    }

    pub(super) fn new(value: Value, is_key: bool) -> Option<Self> {
        let token = value.to_string().trim_matches('"').to_owned();
        let is_scalar = value.is_string() || value.is_number();
        (is_scalar && !token.is_empty()).then_some(Self {
            value,
            is_key,
            token,
        })
    }

    /// Returns whether an operation or a message is about the subject.
    pub(super) fn is_in(&self, event: &Event) -> bool {
        match event {
            Event::Invoke(op) => self.is_subject_of(op),
            Event::Complete(op) => self.is_subject_of(&op.invocation),
            Event::Message(message) => contains_token(message.body.get(), &self.token),
            Event::Fault(_) | Event::Node(_) => false,
        }
    }

    fn is_subject_of(&self, op: &Invocation) -> bool {
        if self.is_key {
            op.key.as_ref() == Some(&self.value)
        } else {
            op.value == self.value
        }
    }

    /// Removes the exchanges that are about something else, and the entries of other keys from the
    /// rest. Returns whether there were any such exchanges.
    pub(super) fn filter(&self, events: &mut Vec<Event>, focus: &Focus) -> bool {
        let is_kept_op =
            |op: &Invocation| self.is_subject_of(op) || focus.anomaly.ops.contains(&op.index);
        let exchanges = Exchanges::new(events, false);
        let mut kept_ids = BTreeSet::new();
        for (&id, message) in &exchanges.messages {
            let request = message.request.and_then(|id| exchanges.messages.get(&id));
            let is_kept = match request.unwrap_or(message).op {
                _ if focus.anomaly.messages.contains(&id) => true,
                Some(op) => is_kept_op(op),
                None => contains_token(message.send.event.body.get(), &self.token),
            };
            if is_kept {
                kept_ids.insert(id);
                kept_ids.extend(message.request);
                kept_ids.extend(message.response);
            }
        }

        let count = events.len();
        events.retain(|event| match event {
            Event::Message(message) => kept_ids.contains(&message.id),
            Event::Invoke(op) => is_kept_op(op),
            _ => true,
        });
        if events.len() == count {
            return false;
        }
        if let Some(key) = self.value.as_str().filter(|_| self.is_key) {
            for event in events {
                reduce_body(event, key);
            }
        }
        true
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let noun = if self.is_key { "key" } else { "the value" };
        write!(f, "{noun} {}", shorten(&self.value.to_string()))
    }
}

/// Returns whether `body` has `token` as a whole word, other than as the ID of a message.
fn contains_token(body: &str, token: &str) -> bool {
    let is_word_char = |character: char| character.is_alphanumeric() || ".-_".contains(character);

    body.match_indices(token).any(|(offset, _)| {
        let before = &body[..offset];
        let after = &body[offset + token.len()..];
        let is_whole = !before.ends_with(is_word_char) && !after.starts_with(is_word_char);

        let field = before.trim_end_matches([' ', ':', '"']);
        is_whole && !field.ends_with("msg_id") && !field.ends_with("in_reply_to")
    })
}

/// Reduces a message between nodes to its entries about `key`.
fn reduce_body(event: &mut Event, key: &str) {
    if let Event::Message(message) = event
        && message.is_internal
        && let Ok(Value::Object(mut body)) = serde_json::from_str(message.body.get())
    {
        for field in body.values_mut() {
            remove_other_entries(field, key);
        }
        message.body = to_raw_value(&body).expect("it is JSON").into();
    }
}

/// Returns whether `key` is a string in `value`, or the name of a field.
fn mentions(value: &Value, key: &str) -> bool {
    match value {
        Value::String(text) => text == key,
        Value::Array(items) => items.iter().any(|item| mentions(item, key)),
        Value::Object(fields) => {
            fields.contains_key(key) || fields.values().any(|field| mentions(field, key))
        }
        _ => false,
    }
}

/// Reduces the maps and the lists of entries in `value` to those about `key`.
fn remove_other_entries(value: &mut Value, key: &str) {
    if !mentions(value, key) {
        return;
    }
    match value {
        Value::Object(fields) if fields.contains_key(key) => fields.retain(|name, _| name == key),
        Value::Object(fields) => {
            for field in fields.values_mut() {
                remove_other_entries(field, key);
            }
        }
        // A list that has the key itself may be one entry, such as a pair with its value.
        Value::Array(items) if !items.iter().any(|item| item == key) => {
            items.retain(|item| mentions(item, key));
        }
        _ => {}
    }
}
