//! Steers the runs of a cell toward what is untested, and away from accepted findings.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::Injection;
use super::plan::MatrixCell;
use crate::fault::Fault;
use crate::random::Seed;

/// One in this many runs keeps the faults of accepted findings, which may cause other bugs too.
const RUNS_PER_ACCEPTED_RUN: u64 = 8;

/// The knowledge about a cell from earlier campaigns and from the user.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Guidance {
    /// The entries of the table of roles and faults that have been tested, the oldest first.
    pub tested: Vec<Injection>,
    /// The pairs of an event and a fault that have occurred, as [`pair_name`] writes them.
    pub tried_pairs: BTreeSet<String>,
    /// The faults that each accepted finding needs.
    pub accepted: Vec<Vec<Fault>>,
}

impl Guidance {
    pub(super) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns whether a run with `faults` may end at an accepted finding that others avoid.
    fn provokes_accepted(&self, faults: &[Fault]) -> bool {
        self.accepted
            .iter()
            .any(|needed| !needed.is_empty() && needed.iter().all(|fault| faults.contains(fault)))
    }
}

/// Returns a name such as `kill at redis: rename dump.rdb`.
#[must_use]
pub fn pair_name(fault: &str, event: &str) -> String {
    format!("{fault} at {event}")
}

impl MatrixCell {
    /// Returns the cell from which the run with this seed is drawn instead, if its `faults` would
    /// only find an accepted failure again. That cell lacks one fault of each.
    pub(super) fn avoiding_accepted(&self, seed: Seed, faults: &[Fault]) -> Option<Self> {
        let random = &mut seed.stream("accepted");
        let is_kept = random.below(RUNS_PER_ACCEPTED_RUN) == 0;
        if is_kept || !self.guidance.provokes_accepted(faults) {
            return None;
        }

        let mut cell = self.clone();
        for needed in &self.guidance.accepted {
            let omitted = random.choose(needed);
            cell.options.nemesis.retain(|fault| Some(fault) != omitted);
        }
        (!cell.options.nemesis.is_empty()).then_some(cell)
    }
}
