//! The memory budget of services.
//!
//! Nodes choose the keys and values, so they could make the harness allocate without bound. The
//! estimate depends only on the requests, which keeps the end of such a run deterministic. It
//! covers stored values, and the state that checks keep for each key, even if it is only read.

use std::collections::{BTreeMap, BTreeSet};

use protocol::{RawValue, Service};
use serde::Deserialize;

/// The memory limit for all services together.
const MAX_BYTES: usize = 512 << 20;

/// Size of one node's entry in the vector clock of a key.
const CLOCK_ENTRY_BYTES: usize = 8;
/// Estimated size of one parsed JSON value.
const VALUE_BYTES: usize = 80;
/// Estimated additional size of a JSON object, for its first B-tree node.
const OBJECT_BYTES: usize = 640;

#[derive(Deserialize)]
struct KeyedRequest<'a> {
    #[serde(borrow)]
    key: &'a RawValue,
}

/// An estimate of the memory that requests to services have allocated.
pub(super) struct ServiceMemory {
    nodes: usize,
    /// The estimated size of the largest request for each service and key.
    max_bytes_by_key: BTreeMap<(&'static str, String), usize>,
    /// The senders of requests. `seq-kv` keeps a session for each.
    sessions: BTreeSet<String>,
    bytes: usize,
}

impl ServiceMemory {
    pub(super) fn new(nodes: usize) -> Self {
        Self {
            nodes,
            max_bytes_by_key: BTreeMap::new(),
            sessions: BTreeSet::new(),
            bytes: 0,
        }
    }

    /// Adds a request's estimated memory to the total. Returns false if the total exceeds the
    /// limit. Call it before the request is parsed.
    pub(super) fn try_reserve(&mut self, service: Service, src: &str, body: &RawValue) -> bool {
        if !self.sessions.contains(src) {
            self.sessions.insert(src.to_owned());
            self.bytes += 2 * (VALUE_BYTES + src.len());
        }
        let text = body.get();
        let key =
            serde_json::from_str::<KeyedRequest<'_>>(text).map_or("", |keyed| keyed.key.get());
        // A service that allows stale reads has two replicas, and the checks keep one stale
        // response per node.
        let (replicas, stale) = if service.allows_stale_reads() {
            (2, self.nodes)
        } else {
            (1, 0)
        };
        let bytes = replicas * estimate_parsed_bytes(text)
            + stale * text.len()
            + 3 * key.len()
            + self.nodes * CLOCK_ENTRY_BYTES;
        let largest = self
            .max_bytes_by_key
            .entry((service.name(), key.to_owned()))
            .or_default();
        self.bytes += bytes.saturating_sub(*largest);
        *largest = bytes.max(*largest);
        self.bytes <= MAX_BYTES
    }

    /// Returns an error message if the memory limit was exceeded.
    pub(super) fn limit_error(&self) -> Option<String> {
        (self.bytes > MAX_BYTES).then(|| {
            format!(
                "the services reached their memory limit of {} MiB, with {} keys. Use fewer keys \
                 or smaller values",
                MAX_BYTES >> 20,
                self.max_bytes_by_key.len()
            )
        })
    }
}

/// Estimates the memory that `json` uses after parsing, in one pass.
fn estimate_parsed_bytes(json: &str) -> usize {
    let (mut in_string, mut is_escaped, mut bytes) = (false, false, json.len());
    for byte in json.bytes() {
        match byte {
            _ if is_escaped => is_escaped = false,
            b'\\' => is_escaped = true,
            b'"' => in_string = !in_string,
            _ if in_string => {}
            b'{' => bytes += OBJECT_BYTES,
            b'[' | b',' | b':' => bytes += VALUE_BYTES,
            _ => {}
        }
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns how many of 1,000 requests fit into the budget.
    fn count_accepted(request: impl Fn(usize) -> String) -> usize {
        let mut memory = ServiceMemory::new(25);
        let fits = |n: &usize| {
            let body = RawValue::from_string(request(*n)).expect("JSON");
            memory.try_reserve(Service::LwwKv, "n0", &body)
        };
        (0..1000).take_while(fits).count()
    }

    #[test]
    fn only_new_keys_use_budget() {
        let value = "{},".repeat(500);
        let write = |key| format!(r#"{{"type":"write","key":{key},"value":[{value}0]}}"#);
        assert!(count_accepted(write) < 1000);
        assert_eq!(count_accepted(|n| write(n % 10)), 1000);
    }

    #[test]
    fn read_only_keys_use_budget() {
        let long = "x".repeat(20_000);
        assert!(count_accepted(|n| format!(r#"{{"type":"read","key":"{long}{n}"}}"#)) < 1000);
    }

    #[test]
    fn estimate_ignores_punctuation_in_strings() {
        assert_eq!(estimate_parsed_bytes(r#"["\",{"]"#), 8 + VALUE_BYTES);
    }
}
