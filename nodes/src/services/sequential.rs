//! Sequentially consistent registers (Lamport, 1979), by keeping old versions.

use std::collections::{BTreeMap, VecDeque};

use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::Outcome;
use crate::state_machine::kv::{key, register};

/// Maximum size of all overwritten versions together, as JSON.
pub(super) const MAX_OLD_BYTES: usize = 4 << 20;
/// What a version takes beside its text.
const VERSION_BYTES: usize = 100;

/// State i is the store after i writes. A command is tried on a state drawn between the last one
/// that its session has seen and the newest. If it would change that state it is executed on the
/// newest instead; otherwise the answer from the past stands. This is Maelstrom's distribution.
///
/// When old versions are dropped, sessions that are further behind catch up: none ever goes back.
#[derive(Debug)]
pub(super) struct Sequential {
    random: ChaCha8Rng,
    /// By key: its versions, each with the first state that has it.
    versions: BTreeMap<String, VecDeque<(u64, Value)>>,
    /// By session: the last state that it has seen.
    seen: BTreeMap<String, u64>,
    newest: u64,
    /// The oldest state that is still complete.
    oldest: u64,
    /// For each overwritten version: the state that replaced it, its key, and its size.
    overwritten: VecDeque<(u64, String, usize)>,
    old_bytes: usize,
}

impl Sequential {
    pub(super) fn new(random: ChaCha8Rng) -> Self {
        Self {
            random,
            versions: BTreeMap::new(),
            seen: BTreeMap::new(),
            newest: 0,
            oldest: 0,
            overwritten: VecDeque::new(),
            old_bytes: 0,
        }
    }

    pub(super) fn apply(&mut self, session: &str, command: &Value) -> Outcome {
        let key = key(command);
        let least = self.seen.get(session).map_or(0, |seen| *seen);
        let state = self
            .random
            .random_range(least.max(self.oldest)..=self.newest);
        let (then, now) = (self.value(&key, state), self.value(&key, self.newest));
        let (result, written) = register(then, command);
        if written.is_none() || written == then {
            let newest = now.filter(|_| now != then).cloned();
            self.seen.insert(session.to_owned(), state);
            return (result, newest);
        }
        let (result, written) = register(now, command);
        if let Some(value) = written {
            self.write(key, value.clone());
        }
        self.seen.insert(session.to_owned(), self.newest);
        (result, None)
    }

    fn value(&self, key: &str, state: u64) -> Option<&Value> {
        let versions = self.versions.get(key)?;
        let count = versions.partition_point(|(first, _)| *first <= state);
        Some(&versions[count.checked_sub(1)?].1)
    }

    fn write(&mut self, key: String, value: Value) {
        self.newest += 1;
        let versions = self.versions.entry(key.clone()).or_default();
        if let Some((_, old)) = versions.back() {
            let bytes = VERSION_BYTES + key.len() + old.to_string().len();
            self.old_bytes += bytes;
            self.overwritten.push_back((self.newest, key, bytes));
        }
        versions.push_back((self.newest, value));
        while self.old_bytes > MAX_OLD_BYTES
            && let Some((state, key, bytes)) = self.overwritten.pop_front()
        {
            self.versions.get_mut(&key).and_then(VecDeque::pop_front);
            self.old_bytes -= bytes;
            self.oldest = state;
        }
    }
}
