//! Eventually consistent registers: two replicas, and the last writer wins.

use std::collections::{BTreeMap, BTreeSet};

use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::Outcome;
use crate::state_machine::kv::{key, register};

/// Before each command a replica drawn at random is merged into one drawn at random, which may be
/// itself; a third draw says where the command is executed. So reads go back and forth, and an
/// acknowledged write can lose against an earlier one. This is Maelstrom's distribution.
#[derive(Debug)]
pub(super) struct Eventual {
    random: ChaCha8Rng,
    replicas: [Replica; 2],
}

/// A Lamport timestamp, and the replica that breaks ties.
type Stamp = (u64, usize);

#[derive(Debug, Default)]
struct Replica {
    clock: u64,
    entries: BTreeMap<String, (Stamp, Value)>,
    /// The keys that were written here since the last merge into the other replica.
    unmerged: BTreeSet<String>,
}

impl Eventual {
    pub(super) fn new(random: ChaCha8Rng) -> Self {
        Self {
            random,
            replicas: Default::default(),
        }
    }

    pub(super) fn apply(&mut self, command: &Value) -> Outcome {
        let [from, to, at] = [(); 3].map(|()| usize::from(self.random.random::<bool>()));
        if let Ok([from, to]) = self.replicas.get_disjoint_mut([from, to]) {
            to.merge(from);
        }
        let key = key(command);
        let [held, other] = [at, 1 - at].map(|at| self.replicas[at].entries.get(&key));
        let (result, written) = register(held.map(|(_, value)| value), command);
        let Some(value) = written else {
            let newer = other.filter(|(stamp, _)| held.is_none_or(|(own, _)| own < stamp));
            return (result, newer.map(|(_, value)| value.clone()));
        };
        let replica = &mut self.replicas[at];
        replica.clock += 1;
        let entry = ((replica.clock, at), value.clone());
        replica.entries.insert(key.clone(), entry);
        replica.unmerged.insert(key);
        (result, None)
    }
}

impl Replica {
    fn merge(&mut self, other: &mut Self) {
        self.clock = self.clock.max(other.clock);
        for key in std::mem::take(&mut other.unmerged) {
            let theirs = &other.entries[&key];
            if self.entries.get(&key).is_none_or(|own| own.0 < theirs.0) {
                self.entries.insert(key, theirs.clone());
            }
        }
    }
}
