//! Fast path for a single set element that is added at most once.
//!
//! The element is absent, then present, then possibly absent again. It is present from the
//! linearization point of its add to that of one removal, or forever. Operations that found it
//! present are linearized within this interval. Operations that found it absent, and the other
//! removals, are linearized before or after it. The add takes effect as late as possible and the
//! removal as early as possible, so a few comparisons of positions decide the result.
//!
//! Source: sets are the simplest case in Lee and Mathur, *Efficient decrease-and-conquer
//! linearizability monitoring* (OOPSLA 2025), and in Abdulla et al., *Efficient linearizability
//! monitoring* (PLDI 2025). This module adds removals without a result and indeterminate
//! operations. The result is exact. Takes `O(n)` time and memory for n operations on one element.

#[cfg(test)]
mod tests;
mod whole_set;

pub(crate) use whole_set::find_violation;

use crate::history::{NEVER, TimedOp};
use crate::linearizability::fast_path::{FastPathResult, Witness};
use crate::models::set::spec::SetOp;
use crate::report::AnomalyKind;

/// Checks whether the operations on one element, sorted by invocation, are linearizable. Builds the
/// linearization only if `with_order` is set.
///
/// Returns `None` if the element may have been added twice or an indeterminate add or removal has a
/// result. The caller then falls back to the search, which is fast because an element has only two
/// states.
#[must_use]
pub(crate) fn check(ops: &[TimedOp<SetOp>], with_order: bool) -> Option<FastPathResult<SetOp>> {
    let element = ElementOps::from_ops(ops)?;
    Some(match element.find_presence() {
        Err((kind, involved)) => {
            FastPathResult::NotLinearizable(build_witness(ops, kind, involved))
        }
        Ok(presence) if with_order => FastPathResult::Linearizable(element.linearize(&presence)),
        Ok(_) => FastPathResult::Linearizable(Vec::new()),
    })
}

/// Builds a witness from the `involved` operations, which may contain duplicates.
fn build_witness(ops: &[TimedOp<SetOp>], kind: AnomalyKind, involved: Vec<u32>) -> Witness<SetOp> {
    let mut distinct = Vec::new();
    for op in involved {
        if !distinct.contains(&op) {
            distinct.push(op);
        }
    }

    let mut subhistory: Vec<_> = distinct.iter().map(|op| ops[*op as usize]).collect();
    subhistory.sort_unstable_by_key(|timed| timed.call);
    Witness {
        kind,
        ops: distinct,
        subhistory,
    }
}

/// The indices of the operations on one element, grouped by type and result.
struct ElementOps<'a> {
    ops: &'a [TimedOp<SetOp>],
    /// The operation that added the element.
    add: Option<u32>,
    /// The reads and adds that found the element present.
    present: Vec<u32>,
    /// The operations that found the element absent, and the completed removals without a result.
    absent: Vec<u32>,
    /// The first removal that found the element present.
    removal: Option<u32>,
    /// Another removal that found the element present, which is a violation.
    second_removal: Option<u32>,
    /// The removals that do not report whether the element was present.
    possible_removals: Vec<u32>,
}

/// The interval in which the element is present, or `None` if it is never present.
type Presence = Option<PresenceSpan>;

/// The interval in which the element is present, delimited by its add and its removal.
struct PresenceSpan {
    add: u32,
    /// The position before which the add takes effect. Operations that found the element absent are
    /// linearized before the add if they were invoked before this position.
    added_at: u32,
    removal: Option<u32>,
}

impl<'a> ElementOps<'a> {
    fn from_ops(ops: &'a [TimedOp<SetOp>]) -> Option<Self> {
        let mut element = Self {
            ops,
            add: None,
            present: Vec::new(),
            absent: Vec::new(),
            removal: None,
            second_removal: None,
            possible_removals: Vec::new(),
        };
        for (id, timed) in (0..).zip(ops) {
            element.classify(id, timed)?;
        }
        Some(element)
    }

    /// Adds an operation to its groups. Returns `None` if the fast path does not apply.
    fn classify(&mut self, id: u32, timed: &TimedOp<SetOp>) -> Option<()> {
        match timed.op {
            SetOp::Contains(_) if timed.is_indeterminate() => {}
            SetOp::Add { was_new: Some(_) }
            | SetOp::Remove {
                was_present: Some(_),
            } if timed.is_indeterminate() => {
                return None;
            }
            SetOp::Contains(true)
            | SetOp::Add {
                was_new: Some(false),
            } => self.present.push(id),
            SetOp::Add { .. } if self.add.is_some() => return None,
            SetOp::Add { .. } => self.add = Some(id),
            SetOp::Contains(false)
            | SetOp::Remove {
                was_present: Some(false),
            } => self.absent.push(id),
            SetOp::Remove {
                was_present: Some(true),
            } => {
                if self.removal.is_some() {
                    self.second_removal = Some(id);
                } else {
                    self.removal = Some(id);
                }
            }
            SetOp::Remove { was_present: None } => {
                self.possible_removals.push(id);
                if !timed.is_indeterminate() {
                    self.absent.push(id);
                }
            }
        }
        Some(())
    }

    fn op(&self, id: u32) -> &TimedOp<SetOp> {
        &self.ops[id as usize]
    }

    /// Finds an interval in which the element can have been present, or returns the anomaly that
    /// rules one out.
    fn find_presence(&self) -> Result<Presence, (AnomalyKind, Vec<u32>)> {
        let first_observer = self.present.first().copied().or(self.removal);
        let Some(add) = self.add else {
            return match first_observer {
                Some(observer) => Err((AnomalyKind::ThinAirRead, vec![observer])),
                None => Ok(None),
            };
        };
        if self.op(add).is_indeterminate() && first_observer.is_none() {
            return Ok(None);
        }
        if let Some(removal) = self.removal
            && let Some(duplicate) = self.second_removal
        {
            return Err((AnomalyKind::DuplicateTake, vec![removal, duplicate, add]));
        }

        let presence_ops = || self.present.iter().copied().chain([add]);
        // The element was added before `first` completed, and removed after `last` was invoked.
        let first = presence_ops()
            .min_by_key(|id| self.op(*id).ret)
            .unwrap_or(add);
        let last = presence_ops()
            .max_by_key(|id| self.op(*id).call)
            .unwrap_or(add);

        if self.op(first).precedes(self.op(add)) {
            return Err((AnomalyKind::FutureRead, vec![first, add]));
        }
        if let Some(removal) = self.removal {
            if self.op(removal).precedes(self.op(add)) {
                return Err((AnomalyKind::TakeBeforePut, vec![removal, add]));
            }
            if self.op(removal).precedes(self.op(last)) {
                return Err((AnomalyKind::SeenAfterRemoval, vec![last, removal, add]));
            }
        }
        self.choose_removal(add, first, last)
    }

    /// Ends the presence interval with a removal, if the history requires one. Among the add and
    /// the operations that found the element, `first` completed first and `last` was invoked last.
    fn choose_removal(
        &self,
        add: u32,
        first: u32,
        last: u32,
    ) -> Result<Presence, (AnomalyKind, Vec<u32>)> {
        let added_at = self.op(first).ret;
        let seen_at = self.op(last).call;
        let remove_between = |from: u32, until: u32| {
            self.removal_candidates()
                .iter()
                .find_map(|&removal| self.try_removal(add, added_at, from, until, removal))
        };

        // The element must be gone by the time that any later operation has found it absent.
        let first_miss = self
            .absent
            .iter()
            .copied()
            .filter(|&id| self.op(id).call > added_at)
            .min_by_key(|&id| self.op(id).ret);
        let Some(miss) = first_miss else {
            if self.removal.is_some() {
                return Ok(remove_between(seen_at, NEVER));
            }
            return Ok(Some(PresenceSpan {
                add,
                added_at,
                removal: None,
            }));
        };
        let deadline = self.op(miss).ret;
        if let Some(presence) = remove_between(seen_at, deadline) {
            return Ok(Some(presence));
        }

        let mut involved = vec![miss, first];
        // Include `last` only if some removal would explain the history without it.
        let first_seen_at = self.op(add).call.max(self.op(first).call);
        if remove_between(first_seen_at, deadline).is_some() {
            involved.push(last);
        }
        involved.push(add);
        if let Some(removal) = self.removal {
            involved.push(removal);
        }

        let is_removal = self.possible_removals.contains(&miss);
        let kind = if !is_removal {
            AnomalyKind::MissedValue
        } else if deadline <= seen_at {
            AnomalyKind::SeenAfterRemoval
        } else {
            AnomalyKind::DuplicateTake
        };
        Err((kind, involved))
    }

    /// Returns the removals that may have removed the element.
    fn removal_candidates(&self) -> &[u32] {
        match &self.removal {
            Some(removal) => std::slice::from_ref(removal),
            None => &self.possible_removals,
        }
    }

    /// Returns the presence interval that ends with `removal` as early as possible. The removal
    /// must take effect after `seen_at` and before `until`. Returns `None` if it cannot.
    fn try_removal(
        &self,
        add: u32,
        added_at: u32,
        seen_at: u32,
        until: u32,
        removal: u32,
    ) -> Presence {
        let timed = self.op(removal);
        let earliest = timed.call.max(seen_at);
        let mut span = PresenceSpan {
            add,
            added_at,
            removal: Some(removal),
        };

        // The removal can take effect before `added_at`, the latest point for the add. The element
        // then needs to be present for only an instant.
        if earliest < timed.ret.min(added_at) {
            span.added_at = earliest + 1;
            return Some(span);
        }
        let is_possible = earliest.max(added_at) < timed.ret.min(until);
        is_possible.then_some(span)
    }

    fn linearize(&self, presence: &Presence) -> Vec<u32> {
        let Some(interval) = presence else {
            return self.absent.clone();
        };
        let (before, after): (Vec<u32>, Vec<u32>) = self
            .absent
            .iter()
            .filter(|&&id| interval.removal != Some(id))
            .partition(|&&id| self.op(id).call < interval.added_at);

        let mut order = before;
        order.push(interval.add);
        order.extend(&self.present);
        if let Some(removal) = interval.removal {
            order.push(removal);
        }
        order.extend(after);
        order
    }
}
