//! Finds the elements of a set in the bodies of messages.
//!
//! A number in a body may also be a sequence number or a timestamp. It counts as an element only in
//! a field that holds nothing but elements during the whole run.

use std::hash::BuildHasher;

use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};
use serde_json::Value;

use super::timeline::Timeline;

/// Minimum length of an element that is unlikely to be a constant, such as `"hops": 0`.
const MIN_DISTINCTIVE_LEN: usize = 3;

/// Maps the index of an update to the sorted indices of the messages that contain its element.
pub(super) type MessagesByUpdate = FxHashMap<usize, Vec<usize>>;

/// The values at one path in the messages of one type.
#[derive(Default)]
struct FieldStats {
    has_other_values: bool,
    has_distinctive_element: bool,
    /// Pairs of `(update index, message index)`, for each wanted update that appears in this field.
    mentions: Vec<(usize, usize)>,
}

struct ElementSearch<'a> {
    /// Maps each element, without its JSON quotes, to the index of the update that added it.
    elements: FxHashMap<&'a str, usize>,
    wanted: FxHashSet<usize>,
    /// The fields seen so far, by the hash of their path.
    fields: FxHashMap<u64, FieldStats>,
}

/// Returns the messages that contain the wanted updates, in time linear in the size of all bodies.
pub(super) fn find(timeline: &Timeline<'_>, wanted: FxHashSet<usize>) -> MessagesByUpdate {
    if timeline.log.is_counter || wanted.is_empty() {
        return MessagesByUpdate::default();
    }

    let mut elements = FxHashMap::default();
    for (index, update) in timeline.updates.iter().enumerate() {
        elements.insert(update.element.trim_matches('"'), index);
    }

    let mut search = ElementSearch {
        elements,
        wanted,
        fields: FxHashMap::default(),
    };
    for (index, message) in timeline.messages.iter().enumerate() {
        let body = serde_json::from_str(message.send.body.get()).unwrap_or_default();
        search.visit(&body, child_path_hash(0, &message.message_type), index);
    }

    let mut mentions = Vec::new();
    for field in search.fields.into_values() {
        if field.has_distinctive_element && !field.has_other_values {
            mentions.extend(field.mentions);
        }
    }
    mentions.sort_unstable();
    mentions.dedup();

    let mut contents = MessagesByUpdate::default();
    for (update, message) in mentions {
        contents.entry(update).or_default().push(message);
    }
    contents
}

fn child_path_hash(path: u64, name: &str) -> u64 {
    FxBuildHasher.hash_one((path, name))
}

impl ElementSearch<'_> {
    fn visit(&mut self, value: &Value, path: u64, message: usize) {
        match value {
            Value::Number(number) => self.record_value(number.as_str(), path, message),
            Value::String(text) => self.record_value(text, path, message),
            Value::Array(items) => {
                for item in items {
                    self.visit(item, child_path_hash(path, "[]"), message);
                }
            }
            Value::Object(fields) => {
                for (name, field) in fields {
                    // Some programs send a set as the keys of an object.
                    self.record_value(name, child_path_hash(path, "{}"), message);
                    if name != "msg_id" && name != "in_reply_to" {
                        self.visit(field, child_path_hash(path, name), message);
                    }
                }
            }
            Value::Null | Value::Bool(_) => {}
        }
    }

    fn record_value(&mut self, text: &str, path: u64, message: usize) {
        let field = self.fields.entry(path).or_default();
        let Some(&update) = self.elements.get(text) else {
            field.has_other_values = true;
            return;
        };
        field.has_distinctive_element |= text.len() >= MIN_DISTINCTIVE_LEN;
        if self.wanted.contains(&update) {
            field.mentions.push((update, message));
        }
    }
}
