//! Finds the output lines that may match an expected line, without comparing all pairs.

use std::collections::BTreeMap;

use serde_json::Value;

use super::expected::{ActualLine, ExpectedLine, LineMatcher, message_body};

/// A property that two lines share if they match.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Key<'a> {
    /// The bits of `in_reply_to` as a floating-point number, because 1 equals 1.0.
    Request(u64),
    Text(&'a str),
}

fn request_key(body: &Value) -> Option<Key<'_>> {
    let id = body.get("in_reply_to")?.as_f64()?;
    Some(Key::Request(id.abs().to_bits()))
}

/// The lines of an output.
pub(super) struct LineIndex<'a> {
    pub(super) lines: &'a [ActualLine],
    by_key: BTreeMap<Key<'a>, Vec<usize>>,
}

impl<'a> LineIndex<'a> {
    pub(super) fn new(lines: &'a [ActualLine]) -> Self {
        let mut by_key: BTreeMap<Key<'a>, Vec<usize>> = BTreeMap::new();
        for (index, line) in lines.iter().enumerate() {
            let bodies = line.json.iter().flat_map(|json| [json, message_body(json)]);
            let keys = bodies.filter_map(request_key);
            for key in keys.chain([Key::Text(line.text.trim_start())]) {
                let indices = by_key.entry(key).or_default();
                if indices.last() != Some(&index) {
                    indices.push(index);
                }
            }
        }
        Self { lines, by_key }
    }

    /// Returns the indices of some lines in ascending order, among which are all that match.
    pub(super) fn candidates(&self, expected: &ExpectedLine) -> Vec<usize> {
        let key = match expected.matcher {
            LineMatcher::Text => Some(Key::Text(&expected.text)),
            _ => expected.json().map(message_body).and_then(request_key),
        };
        match key {
            Some(key) => self.by_key.get(&key).cloned().unwrap_or_default(),
            None => (0..self.lines.len()).collect(),
        }
    }
}
