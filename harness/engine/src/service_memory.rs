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
        let key = match serde_json::from_str::<KeyedRequest<'_>>(text) {
            Ok(request) => request.key.get(),
            Err(_) => "",
        };
        let replica_bytes = estimate_parsed_bytes(text);
        let mut bytes = replica_bytes + 3 * key.len() + self.nodes * CLOCK_ENTRY_BYTES;
        if service.allows_stale_reads() {
            // The service has a second replica, and the checks keep one stale response per node.
            bytes += replica_bytes + self.nodes * text.len();
        }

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
        if self.bytes <= MAX_BYTES {
            return None;
        }
        Some(format!(
            "the services reached their memory limit of {} MiB, with {} keys. Use fewer keys or \
             smaller values",
            MAX_BYTES >> 20,
            self.max_bytes_by_key.len()
        ))
    }
}

/// Estimates the memory that `json` uses after parsing, in one pass.
fn estimate_parsed_bytes(json: &str) -> usize {
    let mut in_string = false;
    let mut is_escaped = false;
    let mut bytes = json.len();
    for byte in json.bytes() {
        if is_escaped {
            is_escaped = false;
            continue;
        }
        match byte {
            b'\\' => is_escaped = true,
            b'"' => in_string = !in_string,
            b'{' if !in_string => bytes += OBJECT_BYTES,
            b'[' | b',' | b':' if !in_string => bytes += VALUE_BYTES,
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
        for index in 0..1000 {
            let body = RawValue::from_string(request(index)).expect("JSON");
            let fits = memory.try_reserve(Service::LwwKv, "n0", &body);
            if !fits {
                return index;
            }
        }
        1000
    }

    #[test]
    fn only_new_keys_use_budget() {
        let value = "{},".repeat(500);
        let write = |key| format!(r#"{{"type":"write","key":{key},"value":[{value}0]}}"#);
        assert!(count_accepted(write) < 1000);
        assert_eq!(count_accepted(|index| write(index % 10)), 1000);
    }

    #[test]
    fn read_only_keys_use_budget() {
        let prefix = "x".repeat(20_000);
        let read = |index| format!(r#"{{"type":"read","key":"{prefix}{index}"}}"#);
        assert!(count_accepted(read) < 1000);
    }

    #[test]
    fn estimate_ignores_punctuation_in_strings() {
        assert_eq!(estimate_parsed_bytes(r#"["\",{"]"#), 8 + VALUE_BYTES);
    }
}
