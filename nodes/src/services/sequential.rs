//! Sequentially consistent registers (Lamport, 1979), by keeping old versions.

use std::collections::{BTreeMap, VecDeque};

use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::CommandOutcome;
use crate::state_machine::kv::{command_key, eval_register_command};

/// Maximum total size in bytes of the overwritten versions that are kept for stale reads. Values
/// count with the length of their JSON encoding.
const MAX_OVERWRITTEN_BYTES: usize = 4 << 20;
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
    rng: ChaCha8Rng,
    /// The versions of each key, oldest first.
    versions: BTreeMap<String, VecDeque<Version>>,
    /// The number of the last state that each session has seen.
    seen: BTreeMap<String, u64>,
    /// The number of the newest state, which equals the number of writes.
    newest: u64,
    /// The number of the oldest state from which no version has been evicted.
    oldest: u64,
    /// The overwritten versions in eviction order.
    overwritten: VecDeque<OverwrittenVersion>,
    overwritten_bytes: usize,
    pub(super) max_overwritten_bytes: usize,
}

/// One value of a key.
#[derive(Debug)]
struct Version {
    /// The number of the first state that contains this value.
    first_state: u64,
    value: Value,
}

/// A version that is kept only for stale reads.
#[derive(Debug)]
struct OverwrittenVersion {
    key: String,
    /// The number of the state that overwrote this version.
    overwritten_in: u64,
    size_bytes: usize,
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
            max_overwritten_bytes: MAX_OVERWRITTEN_BYTES,
        }
    }

    pub(super) fn apply(&mut self, session: &str, command: &Value) -> CommandOutcome {
        let last_seen = self.seen.get(session).copied().unwrap_or(0);
        let earliest_state = last_seen.max(self.oldest);
        let state = self.rng.random_range(earliest_state..=self.newest);

        let key = command_key(command);
        let past_value = self.value_at(&key, state);
        let newest_value = self.value_at(&key, self.newest);

        let trial = eval_register_command(past_value, command);
        let changes_nothing = trial.new_value.is_none() || trial.new_value == past_value;
        if changes_nothing {
            let is_stale = past_value != newest_value;
            let newest = if is_stale {
                newest_value.cloned()
            } else {
                None
            };
            self.seen.insert(session.to_owned(), state);
            return CommandOutcome {
                result: trial.result,
                newest,
            };
        }

        let outcome = eval_register_command(newest_value, command);
        if let Some(value) = outcome.new_value {
            self.write(key, value.clone());
        }
        self.seen.insert(session.to_owned(), self.newest);
        CommandOutcome::up_to_date(outcome.result)
    }

    fn value_at(&self, key: &str, state: u64) -> Option<&Value> {
        let versions = self.versions.get(key)?;
        let visible_count = versions.partition_point(|version| version.first_state <= state);
        let last_visible = visible_count.checked_sub(1)?;
        Some(&versions[last_visible].value)
    }

    fn write(&mut self, key: String, value: Value) {
        self.newest += 1;

        let versions = self.versions.entry(key.clone()).or_default();
        if let Some(previous) = versions.back() {
            let size_bytes = VERSION_OVERHEAD_BYTES + key.len() + previous.value.to_string().len();
            self.overwritten_bytes += size_bytes;
            self.overwritten.push_back(OverwrittenVersion {
                key,
                overwritten_in: self.newest,
                size_bytes,
            });
        }
        versions.push_back(Version {
            first_state: self.newest,
            value,
        });

        self.evict_old_versions();
    }

    /// Discards overwritten versions until the rest fit in `max_overwritten_bytes`.
    fn evict_old_versions(&mut self) {
        while self.overwritten_bytes > self.max_overwritten_bytes
            && let Some(version) = self.overwritten.pop_front()
        {
            if let Some(versions) = self.versions.get_mut(&version.key) {
                versions.pop_front();
            }
            self.overwritten_bytes -= version.size_bytes;
            self.oldest = version.overwritten_in;
        }
    }
}
