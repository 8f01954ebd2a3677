//! Sequentially consistent registers (Lamport, 1979), by keeping old versions.

use std::collections::{BTreeMap, VecDeque};

use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::CommandOutcome;
use crate::state_machine::kv::{command_key, eval_register_command};

/// Maximum total size in bytes of the overwritten versions that are kept for stale reads. Values
/// count with the length of their JSON encoding.
pub(super) const MAX_OVERWRITTEN_BYTES: usize = 4 << 20;
/// The estimated memory overhead of a version, in addition to its key and JSON value.
const VERSION_OVERHEAD_BYTES: usize = 100;

/// A sequentially consistent store with the same random behaviour as Maelstrom's.
///
/// State i is the store after i writes. Each command is first tried on a random state between the
/// last one that its session saw and the newest. If it would change that state, it is executed on
/// the newest state instead. Otherwise the possibly stale result is returned.
///
/// When old versions are evicted, sessions that lag behind them skip forward. No session ever moves
/// backwards.
#[derive(Debug)]
pub(super) struct SequentialKv {
    pub(super) rng: ChaCha8Rng,
    /// The versions of each key, oldest first, as `(first state that contains it, value)`. State i
    /// is the store after i writes.
    versions: BTreeMap<String, VecDeque<(u64, Value)>>,
    /// The number of the last state that each session has seen.
    seen: BTreeMap<String, u64>,
    /// The number of the newest state, which equals the number of writes.
    newest: u64,
    /// The number of the oldest state from which no version has been evicted.
    oldest: u64,
    /// The overwritten versions in eviction order, as `(state that overwrote it, key, size in
    /// bytes)`.
    overwritten: VecDeque<(u64, String, usize)>,
    overwritten_bytes: usize,
}

impl SequentialKv {
    pub(super) fn new(rng: ChaCha8Rng) -> Self {
        Self {
            rng,
            versions: BTreeMap::new(),
            seen: BTreeMap::new(),
            newest: 0,
            oldest: 0,
            overwritten: VecDeque::new(),
            overwritten_bytes: 0,
        }
    }

    pub(super) fn apply(&mut self, session: &str, command: &Value) -> CommandOutcome {
        let key = command_key(command);
        let last_seen = self.seen.get(session).map_or(0, |seen| *seen);
        let state = self
            .rng
            .random_range(last_seen.max(self.oldest)..=self.newest);
        let (past, current) = (self.value_at(&key, state), self.value_at(&key, self.newest));
        let (result, written) = eval_register_command(past, command);
        if written.is_none() || written == past {
            let newest = current.filter(|_| current != past).cloned();
            self.seen.insert(session.to_owned(), state);
            return (result, newest);
        }
        let (result, written) = eval_register_command(current, command);
        if let Some(value) = written {
            self.write(key, value.clone());
        }
        self.seen.insert(session.to_owned(), self.newest);
        (result, None)
    }

    fn value_at(&self, key: &str, state: u64) -> Option<&Value> {
        let versions = self.versions.get(key)?;
        let count = versions.partition_point(|(first, _)| *first <= state);
        Some(&versions[count.checked_sub(1)?].1)
    }

    fn write(&mut self, key: String, value: Value) {
        self.newest += 1;
        let versions = self.versions.entry(key.clone()).or_default();
        if let Some((_, old)) = versions.back() {
            let bytes = VERSION_OVERHEAD_BYTES + key.len() + old.to_string().len();
            self.overwritten_bytes += bytes;
            self.overwritten.push_back((self.newest, key, bytes));
        }
        versions.push_back((self.newest, value));
        while self.overwritten_bytes > MAX_OVERWRITTEN_BYTES
            && let Some((state, key, bytes)) = self.overwritten.pop_front()
        {
            self.versions.get_mut(&key).and_then(VecDeque::pop_front);
            self.overwritten_bytes -= bytes;
            self.oldest = state;
        }
    }
}
