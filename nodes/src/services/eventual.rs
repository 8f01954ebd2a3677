//! Eventually consistent registers: two replicas, and the last writer wins.

use std::collections::{BTreeMap, BTreeSet};

use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::CommandOutcome;
use crate::state_machine::kv::{command_key, eval_register_command};

/// An eventually consistent store with the same random behavior as Maelstrom's `lww-kv`. Before
/// each command, one random replica is merged into another, possibly itself. The command then runs
/// on an independently chosen replica. Reads can therefore go back in time, and an acknowledged
/// write can lose to an earlier one.
#[derive(Debug)]
pub(super) struct EventualKv {
    pub(super) rng: ChaCha8Rng,
    replicas: [Replica; 2],
}

/// A Lamport timestamp, and the index of the writing replica, which breaks ties.
type Timestamp = (u64, usize);

#[derive(Debug, Default)]
struct Replica {
    clock: u64,
    entries: BTreeMap<String, (Timestamp, Value)>,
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
        let [from, to, at] = [(); 3].map(|()| usize::from(self.rng.random::<bool>()));
        if let Ok([from, to]) = self.replicas.get_disjoint_mut([from, to]) {
            to.merge(from);
        }
        let key = command_key(command);
        let [local, other] = [at, 1 - at].map(|at| self.replicas[at].entries.get(&key));
        let (result, written) = eval_register_command(local.map(|(_, value)| value), command);
        let Some(value) = written else {
            let newer = other.filter(|(stamp, _)| local.is_none_or(|(own, _)| own < stamp));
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
