//! Eventually consistent registers: two replicas, and the last writer wins.

use std::collections::{BTreeMap, BTreeSet};

use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::CommandOutcome;
use crate::state_machine::kv::{command_key, eval_register_command};

/// An eventually consistent store. Before each command, one random replica is merged into another,
/// possibly itself. The command then runs on an independently chosen replica. Reads can therefore
/// go back in time, and an acknowledged write can lose to an earlier one.
#[derive(Debug)]
pub(super) struct EventualKv {
    rng: ChaCha8Rng,
    replicas: [Replica; 2],
}

/// A Lamport timestamp.
#[derive(Debug, Clone, Copy, PartialEq, PartialOrd)]
struct Timestamp {
    clock: u64,
    /// The index of the writing replica, which breaks ties.
    replica: usize,
}

/// A value and the timestamp of its write.
#[derive(Debug, Clone)]
struct Entry {
    timestamp: Timestamp,
    value: Value,
}

impl Entry {
    /// Returns whether this entry wins against the one that a replica has, if any.
    fn supersedes(&self, current: Option<&Self>) -> bool {
        current.is_none_or(|current| current.timestamp < self.timestamp)
    }
}

#[derive(Debug, Default)]
struct Replica {
    clock: u64,
    entries: BTreeMap<String, Entry>,
    /// The keys that were written here since the last merge into the other replica.
    unmerged: BTreeSet<String>,
}

impl EventualKv {
    pub(super) fn new(rng: ChaCha8Rng) -> Self {
        Self {
            rng,
            replicas: Default::default(),
        }
    }

    pub(super) fn apply(&mut self, command: &Value) -> CommandOutcome {
        self.merge_at_random();

        let index = self.random_replica();
        let key = command_key(command);
        let local = self.replicas[index].entries.get(&key);
        let remote = self.replicas[1 - index].entries.get(&key);

        let outcome = eval_register_command(local.map(|entry| &entry.value), command);
        if let Some(value) = outcome.new_value {
            self.write(index, key, value.clone());
            return CommandOutcome::up_to_date(outcome.result);
        }

        let newest = match remote {
            Some(remote) if remote.supersedes(local) => Some(remote.value.clone()),
            _ => None,
        };
        CommandOutcome {
            result: outcome.result,
            newest,
        }
    }

    /// Returns the index of a random replica.
    fn random_replica(&mut self) -> usize {
        let is_second: bool = self.rng.random();
        if is_second { 1 } else { 0 }
    }

    /// Merges one random replica into another. Does nothing if both are the same.
    fn merge_at_random(&mut self) {
        let source_index = self.random_replica();
        let target_index = self.random_replica();
        if let Ok([source, target]) = self.replicas.get_disjoint_mut([source_index, target_index]) {
            target.merge(source);
        }
    }

    /// Writes a value to the replica at `index`.
    fn write(&mut self, index: usize, key: String, value: Value) {
        let replica = &mut self.replicas[index];
        replica.clock += 1;

        let timestamp = Timestamp {
            clock: replica.clock,
            replica: index,
        };
        replica
            .entries
            .insert(key.clone(), Entry { timestamp, value });
        replica.unmerged.insert(key);
    }
}

impl Replica {
    fn merge(&mut self, other: &mut Self) {
        self.clock = self.clock.max(other.clock);
        for key in std::mem::take(&mut other.unmerged) {
            let theirs = &other.entries[&key];
            if theirs.supersedes(self.entries.get(&key)) {
                self.entries.insert(key, theirs.clone());
            }
        }
    }
}
