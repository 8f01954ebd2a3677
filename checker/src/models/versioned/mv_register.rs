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
        let at = |clock: &Self, i: usize| clock.0.get(i).copied().unwrap_or(0);
        let mut order = Ordering::Equal;
        for i in 0..self.0.len().max(other.0.len()) {
            match (order, at(self, i).cmp(&at(other, i))) {
                (_, Ordering::Equal) => {}
                (Ordering::Equal, entry) => order = entry,
                (order, entry) if order == entry => {}
                _ => return None,
            }
        }
        Some(order)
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
    let supersedes_new =
        |old: &T| matches!(clock(&new).compare(clock(old)), Some(order) if order.is_le());
    if stored.iter().any(supersedes_new) {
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
        let is_indeterminate = false;
        self.pending.insert(
            op,
            PendingOp {
                request,
                is_indeterminate,
            },
        );
    }

    /// Removes an operation that definitely had no effect.
    pub fn on_fail(&mut self, op: u64) {
        self.pending.remove(&op);
        let before = std::mem::take(&mut self.configurations);
        let remaining = before
            .into_iter()
            .filter(|c| !c.linearized.contains_key(&op));
        self.configurations = remaining.collect();
        // If no configuration remains, a response depended on the failed operation. This method
        // cannot report an error, so checking stops instead.
        self.is_undecided |= self.configurations.is_empty();
    }

    /// Marks an operation as indeterminate. It may take effect at any later time, or never.
    pub fn on_info(&mut self, op: u64) {
        match self.pending.get_mut(&op) {
            Some(pending) if pending.request != MvRequest::Get => pending.is_indeterminate = true,
            _ => _ = self.pending.remove(&op),
        }
        let before = std::mem::take(&mut self.configurations);
        let forget = |mut configuration: Configuration| {
            configuration.linearized.remove(&op);
            configuration
        };
        self.configurations = before.into_iter().map(forget).collect();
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
        let is_dominated = |pending: &PendingOp| match &pending.request {
            MvRequest::Put(clock) | MvRequest::Resolve(clock) => {
                let dominates_write =
                    |old: &u64| self.clocks.get(old).is_some_and(|c| c.dominates(clock));
                pending.is_indeterminate
                    && self
                        .configurations
                        .iter()
                        .all(|c| c.stored.iter().any(dominates_write))
            }
            MvRequest::Get => false,
        };
        let dominated = self
            .pending
            .iter()
            .filter(|(_, pending)| is_dominated(pending));
        let dominated: Vec<u64> = dominated.map(|(op, _)| *op).collect();
        for op in dominated {
            self.pending.remove(&op);
        }
    }

    /// Linearizes pending operations in every order until `op` is linearized, and returns the
    /// resulting configurations. Returns `None` if there are too many.
    fn explore_until(&mut self, op: u64) -> Option<BTreeSet<Configuration>> {
        let mut todo: Vec<Configuration> = std::mem::take(&mut self.configurations)
            .into_iter()
            .collect();
        let mut seen: BTreeSet<Configuration> = todo.iter().cloned().collect();
        let mut reached = BTreeSet::new();
        while let Some(configuration) = todo.pop() {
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
                if seen.insert(next.clone()) {
                    todo.push(next);
                }
            }
        }
        Some(reached)
    }

    /// Returns the configuration that results from linearizing `op` next.
    fn apply(&self, before: &Configuration, op: u64, pending: &PendingOp) -> Configuration {
        let after = |stored: BTreeSet<u64>, response: MvResponse| {
            let mut done = before.linearized.clone();
            if !pending.is_indeterminate {
                done.insert(op, response);
            }
            Configuration {
                stored,
                linearized: done,
            }
        };
        let stored = before.stored.clone();
        match &pending.request {
            MvRequest::Get => after(stored.clone(), MvResponse::Siblings(stored)),
            MvRequest::Put(clock) => {
                let stored = self.siblings_after_write(&before.stored, op, clock);
                let response = match stored.as_ref().map(BTreeSet::len) {
                    None => MvResponse::Rejected,
                    Some(1) => MvResponse::Written,
                    Some(n) => MvResponse::Conflict(n as u64),
                };
                after(stored.unwrap_or_else(|| before.stored.clone()), response)
            }
            MvRequest::Resolve(clock) => {
                let kept = self.siblings_after_write(&before.stored, op, clock);
                after(kept.unwrap_or(stored), MvResponse::Resolved)
            }
        }
    }

    /// Returns the siblings after a write, or `None` if the write is rejected.
    fn siblings_after_write(
        &self,
        stored: &BTreeSet<u64>,
        op: u64,
        clock: &VectorClock,
    ) -> Option<BTreeSet<u64>> {
        let compare = |old: &u64| self.clocks.get(old).and_then(|old| clock.compare(old));
        if stored
            .iter()
            .any(|old| compare(old).is_some_and(Ordering::is_le))
        {
            return None;
        }
        let kept = stored.iter().filter(|old| compare(old).is_none());
        Some(kept.copied().chain([op]).collect())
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
    let supersedes_put = |old: &VectorClock| old.compare(clock).is_some_and(Ordering::is_ge);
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
        insert_sibling(&mut base, old, |c| c);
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
    (0..1_u32 << candidates.len()).any(|subset| {
        let mut stored = base.clone();
        for (i, other) in candidates.iter().enumerate() {
            if subset & (1 << i) != 0 {
                insert_sibling(&mut stored, *other, |c| c);
            }
        }
        stored.len() as u64 == siblings
    })
}

#[cfg(test)]
mod tests;
