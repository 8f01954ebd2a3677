//! Checks multi-value registers, which keep every value whose vector clock is not dominated by
//! another. These concurrent values are called siblings.
//!
//! [`MvRegister`] checks that the responses of a single register are linearizable. It tracks every
//! order of the concurrent operations that is consistent with the responses so far, and reports an
//! error when none remains. The responses of a replicated register depend on which writes have
//! reached the node, so `is_valid_put_response` checks them one at a time.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};

/// Maximum number of configurations to explore per response. Beyond it, the check is inconclusive.
const MAX_CONFIGURATIONS: usize = 1000;
/// Maximum number of concurrent writes for which all subsets are enumerated.
const MAX_ENUMERATED_WRITES: usize = 12;

/// A vector clock. Missing entries count as 0.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct VectorClock(pub Vec<u64>);

impl VectorClock {
    /// Compares two clocks in the happens-before partial order. Returns `None` if they are
    /// concurrent.
    #[must_use]
    pub fn compare(&self, other: &Self) -> Option<Ordering> {
        let entry = |clock: &Self, index: usize| clock.0.get(index).copied().unwrap_or(0);
        let mut order = Ordering::Equal;
        for index in 0..self.0.len().max(other.0.len()) {
            let entry_order = entry(self, index).cmp(&entry(other, index));
            if order == Ordering::Equal {
                order = entry_order;
            } else if entry_order == order.reverse() {
                return None;
            }
        }
        Some(order)
    }

    /// Returns whether this clock is greater than or equal to `other`.
    pub(crate) fn covers(&self, other: &Self) -> bool {
        self.compare(other).is_some_and(Ordering::is_ge)
    }

    /// Returns whether this clock is strictly greater than `other`.
    #[must_use]
    pub fn dominates(&self, other: &Self) -> bool {
        self.compare(other) == Some(Ordering::Greater)
    }

    /// Sets this clock to the element-wise maximum of itself and `other`.
    pub fn join(&mut self, other: &Self) {
        if self.0.len() < other.0.len() {
            self.0.resize(other.0.len(), 0);
        }
        for (mine, theirs) in self.0.iter_mut().zip(&other.0) {
            *mine = (*mine).max(*theirs);
        }
    }
}

/// Inserts `new` into a set of mutually concurrent siblings, and removes those that it dominates.
/// Returns `false` and changes nothing if a stored clock is greater than or equal to the new one.
pub fn insert_sibling<T>(stored: &mut Vec<T>, new: T, clock: impl Fn(&T) -> &VectorClock) -> bool {
    if stored.iter().any(|old| clock(old).covers(clock(&new))) {
        return false;
    }
    stored.retain(|old| !clock(&new).dominates(clock(old)));
    stored.push(new);
    true
}

/// A request to a multi-value register.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MvRequest {
    /// Stores a value with the given clock.
    Put(VectorClock),
    /// Stores a value that replaces the siblings dominated by the given clock.
    Resolve(VectorClock),
    /// Reads all siblings.
    Get,
}

/// A response from a multi-value register.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum MvResponse {
    /// The value was stored and is now the only one.
    Written,
    /// The value was stored next to concurrent values. Holds the resulting number of siblings.
    Conflict(u64),
    /// The value was not stored, because a stored clock is greater than or equal to its clock.
    Rejected,
    /// A resolve request completed.
    Resolved,
    /// The result of a get: the indices of the operations that wrote the current siblings.
    Siblings(BTreeSet<u64>),
}

/// A possible state of the register: the stored writes, and the responses of the pending operations
/// that are already linearized.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
struct Configuration {
    stored: BTreeSet<u64>,
    linearized: BTreeMap<u64, MvResponse>,
}

/// An online linearizability checker for one multi-value register.
#[derive(Debug, Clone)]
pub struct MvRegister {
    /// The clock of each put or resolve, by operation index.
    clocks: BTreeMap<u64, VectorClock>,
    /// Pending and indeterminate operations.
    pending: BTreeMap<u64, PendingOp>,
    configurations: BTreeSet<Configuration>,
    is_undecided: bool,
}

#[derive(Debug, Clone)]
struct PendingOp {
    request: MvRequest,
    is_indeterminate: bool,
}

impl Default for MvRegister {
    fn default() -> Self {
        Self {
            clocks: BTreeMap::new(),
            pending: BTreeMap::new(),
            configurations: BTreeSet::from([Configuration::default()]),
            is_undecided: false,
        }
    }
}

impl MvRegister {
    /// Returns whether checking has stopped, because there were too many configurations or none
    /// remained.
    #[must_use]
    pub fn is_undecided(&self) -> bool {
        self.is_undecided
    }

    /// Records the invocation of an operation.
    pub fn on_invoke(&mut self, op: u64, request: MvRequest) {
        if let MvRequest::Put(clock) | MvRequest::Resolve(clock) = &request {
            self.clocks.insert(op, clock.clone());
        }
        let pending = PendingOp {
            request,
            is_indeterminate: false,
        };
        self.pending.insert(op, pending);
    }

    /// Removes an operation that definitely had no effect.
    pub fn on_fail(&mut self, op: u64) {
        self.pending.remove(&op);
        self.configurations
            .retain(|configuration| !configuration.linearized.contains_key(&op));

        // If no configuration remains, a response depended on the failed operation. This method
        // cannot report an error, so checking stops instead.
        if self.configurations.is_empty() {
            self.is_undecided = true;
        }
    }

    /// Marks an operation as indeterminate. It may take effect at any later time, or never.
    pub fn on_info(&mut self, op: u64) {
        match self.pending.get_mut(&op) {
            Some(pending) if pending.request != MvRequest::Get => pending.is_indeterminate = true,
            _ => {
                self.pending.remove(&op);
            }
        }

        for mut configuration in std::mem::take(&mut self.configurations) {
            configuration.linearized.remove(&op);
            self.configurations.insert(configuration);
        }
    }

    /// Records the successful completion of an operation and checks its response.
    ///
    /// # Errors
    ///
    /// Fails if no linearization produces the response, and returns the responses that were
    /// possible. Checking then stops.
    pub fn on_ok(&mut self, op: u64, response: &MvResponse) -> Result<(), BTreeSet<MvResponse>> {
        if self.is_undecided {
            return Ok(());
        }
        let Some(reached) = self.explore_until(op) else {
            self.is_undecided = true;
            return Ok(());
        };
        self.pending.remove(&op);

        let mut possible = BTreeSet::new();
        for mut configuration in reached {
            let Some(expected) = configuration.linearized.remove(&op) else {
                continue;
            };
            if expected == *response {
                self.configurations.insert(configuration);
            }
            possible.insert(expected);
        }
        if self.configurations.is_empty() {
            self.is_undecided = true;
            return Err(possible);
        }

        self.prune_dominated_writes();
        Ok(())
    }

    /// Drops indeterminate writes that can no longer have an effect, because a stored clock
    /// dominates them in every configuration.
    fn prune_dominated_writes(&mut self) {
        let mut dominated_ops = Vec::new();
        for (&op, pending) in &self.pending {
            if let MvRequest::Put(clock) | MvRequest::Resolve(clock) = &pending.request
                && pending.is_indeterminate
                && self.is_always_dominated(clock)
            {
                dominated_ops.push(op);
            }
        }
        for op in dominated_ops {
            self.pending.remove(&op);
        }
    }

    /// Returns whether every configuration stores a write that dominates `clock`.
    fn is_always_dominated(&self, clock: &VectorClock) -> bool {
        let dominates = |write: &u64| {
            self.clocks
                .get(write)
                .is_some_and(|stored_clock| stored_clock.dominates(clock))
        };
        self.configurations
            .iter()
            .all(|configuration| configuration.stored.iter().any(dominates))
    }

    /// Linearizes pending operations in every order until `op` is linearized, and returns the
    /// resulting configurations. Returns `None` if there are too many.
    fn explore_until(&mut self, op: u64) -> Option<BTreeSet<Configuration>> {
        let mut worklist: Vec<Configuration> = std::mem::take(&mut self.configurations)
            .into_iter()
            .collect();
        let mut seen: BTreeSet<Configuration> = worklist.iter().cloned().collect();
        let mut reached = BTreeSet::new();

        while let Some(configuration) = worklist.pop() {
            if configuration.linearized.contains_key(&op) {
                // The other pending operations can be linearized later, when they complete.
                reached.insert(configuration);
                continue;
            }
            for (other, pending) in &self.pending {
                if configuration.linearized.contains_key(other) {
                    continue;
                }
                if seen.len() > MAX_CONFIGURATIONS {
                    return None;
                }
                let next = self.apply(&configuration, *other, pending);
                let is_new = seen.insert(next.clone());
                if is_new {
                    worklist.push(next);
                }
            }
        }
        Some(reached)
    }

    /// Returns the configuration that results from linearizing `op` next.
    fn apply(&self, before: &Configuration, op: u64, pending: &PendingOp) -> Configuration {
        let mut after = before.clone();
        let response = match &pending.request {
            MvRequest::Get => MvResponse::Siblings(before.stored.clone()),
            MvRequest::Put(clock) => match self.siblings_after_write(&before.stored, op, clock) {
                Some(siblings) => {
                    after.stored = siblings;
                    match after.stored.len() {
                        1 => MvResponse::Written,
                        count => MvResponse::Conflict(count as u64),
                    }
                }
                None => MvResponse::Rejected,
            },
            MvRequest::Resolve(clock) => {
                if let Some(siblings) = self.siblings_after_write(&before.stored, op, clock) {
                    after.stored = siblings;
                }
                MvResponse::Resolved
            }
        };

        if !pending.is_indeterminate {
            after.linearized.insert(op, response);
        }
        after
    }

    /// Returns the siblings after a write, or `None` if the write is rejected.
    fn siblings_after_write(
        &self,
        stored: &BTreeSet<u64>,
        op: u64,
        clock: &VectorClock,
    ) -> Option<BTreeSet<u64>> {
        let compare = |write: &u64| clock.compare(self.clocks.get(write)?);
        let is_superseded = stored
            .iter()
            .any(|write| compare(write).is_some_and(Ordering::is_le));
        if is_superseded {
            return None;
        }

        let concurrent_writes = stored.iter().filter(|write| compare(write).is_none());
        Some(concurrent_writes.copied().chain([op]).collect())
    }
}

/// Returns whether a replica may give this response to a put with `clock`. The writes in `definite`
/// are known to have reached the replica, and any subset of `others` may have.
#[must_use]
pub fn is_valid_put_response(
    clock: &VectorClock,
    response: &MvResponse,
    definite: &[VectorClock],
    others: &[VectorClock],
) -> bool {
    let supersedes_put = |old: &VectorClock| old.covers(clock);
    let must_reject = definite.iter().any(supersedes_put);
    match response {
        MvResponse::Rejected => must_reject || others.iter().any(supersedes_put),
        MvResponse::Written => definite.iter().all(|old| clock.dominates(old)),
        MvResponse::Conflict(siblings) => {
            !must_reject
                && *siblings >= 2
                && is_valid_sibling_count(clock, *siblings, definite, others)
        }
        MvResponse::Resolved | MvResponse::Siblings(_) => true,
    }
}

/// Returns whether `definite`, the put and some subset of `others` can yield this number of
/// siblings. Only checks an upper bound if there are too many subsets.
fn is_valid_sibling_count(
    clock: &VectorClock,
    siblings: u64,
    definite: &[VectorClock],
    others: &[VectorClock],
) -> bool {
    let mut base: Vec<&VectorClock> = Vec::new();
    for old in definite.iter().chain([clock]) {
        insert_sibling(&mut base, old, |sibling| sibling);
    }

    let mut candidates: Vec<&VectorClock> = Vec::new();
    for other in others {
        // Skip writes that are already dominated, or that would have caused the put to be rejected.
        let is_relevant = base.iter().all(|old| match other.compare(old) {
            None => true,
            Some(order) => order.is_gt() && *old != clock,
        });
        if is_relevant && !candidates.contains(&other) {
            candidates.push(other);
        }
    }

    if candidates.len() > MAX_ENUMERATED_WRITES {
        return siblings <= (base.len() + candidates.len()) as u64;
    }
    for subset in 0..(1_u32 << candidates.len()) {
        let mut stored = base.clone();
        for (index, other) in candidates.iter().enumerate() {
            if subset & (1 << index) != 0 {
                insert_sibling(&mut stored, *other, |sibling| sibling);
            }
        }
        if stored.len() as u64 == siblings {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests;
