//! Selects the part of a large run that concerns its failure: the history of the anomaly's key, or
//! else the events since the first one that the anomaly refers to.

use std::collections::BTreeSet;

use checker::report::Anomaly;
use serde_json::Value;
use serde_json::value::to_raw_value;
use workloads::Event;

use super::body::shorten;
use super::exchanges::Exchanges;
use super::{fold, steps};
use crate::document::SequenceRow;

/// Returns the selected rows after one that says what is omitted, or none if they are too many.
pub(super) fn to_rows(
    mut events: Vec<Event>,
    anomaly: &Anomaly,
    shows_ids: bool,
) -> Vec<SequenceRow> {
    let key = find_key(&events, anomaly);
    if let Some(key) = &key {
        keep_key(&mut events, key, anomaly);
    }
    let mut steps = steps::collect(&events, &Exchanges::new(&events, shows_ids), anomaly);
    let Some(first_witness) = steps.iter().position(|step| step.row.is_witness) else {
        return Vec::new();
    };

    let text = if let Some(key) = key {
        let key = shorten(&Value::from(key).to_string());
        format!("(messages and entries about other keys than {key} are omitted)")
    } else {
        steps.drain(..first_witness);
        "(earlier events are omitted)".to_owned()
    };
    let mut rows = fold::fold(&steps);
    if !rows.is_empty() {
        let note = SequenceRow {
            text,
            ..SequenceRow::default()
        };
        rows.insert(0, note);
    }
    rows
}

/// Returns the one key of the anomaly's operations. A number could not be recognized in messages.
fn find_key(events: &[Event], anomaly: &Anomaly) -> Option<String> {
    let mut keys = BTreeSet::new();
    for event in events {
        if let Event::Invoke(op) = event
            && anomaly.ops.contains(&op.index)
            && let Some(key) = &op.key
        {
            keys.insert(key.as_str()?);
        }
    }
    keys.first()
        .filter(|_| keys.len() == 1)
        .map(|key| (*key).to_owned())
}

/// Removes the exchanges that do not mention `key`, and the entries of other keys from the rest.
fn keep_key(events: &mut Vec<Event>, key: &str, anomaly: &Anomaly) {
    let mut kept_ids = BTreeSet::from_iter(anomaly.messages.iter().copied());
    for (&id, message) in &Exchanges::new(events, false).messages {
        let body = serde_json::from_str(message.send.event.body.get());
        if body.is_ok_and(|body| mentions(&body, key)) {
            kept_ids.insert(id);
            kept_ids.extend(message.request);
            kept_ids.extend(message.response);
        }
    }

    events.retain(|event| match event {
        Event::Message(message) => kept_ids.contains(&message.id),
        Event::Invoke(op) => op.message.is_some_and(|id| kept_ids.contains(&id)),
        _ => true,
    });
    for event in events {
        if let Event::Message(message) = event
            && let Ok(Value::Object(mut body)) = serde_json::from_str(message.body.get())
        {
            for field in body.values_mut() {
                remove_other_entries(field, key);
            }
            message.body = to_raw_value(&body).expect("it is JSON").into();
        }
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
