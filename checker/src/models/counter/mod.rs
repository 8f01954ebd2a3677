//! Counters with add and read.

pub(crate) mod bounds;
pub(crate) mod eventual;
mod fast_path;
pub(crate) mod fetching;
pub(super) mod object;
pub(super) mod spec;

use crate::history::{EventKind, History};
use crate::interface::Interface;
use crate::report::Report;

/// The number of adds beyond which a witness omits them.
const MAX_WITNESS_ADDS: usize = 1_000;

/// The sums of the positive and of the negative adds.
#[derive(Debug, Clone, Copy, Default)]
struct Totals {
    increments: i128,
    decrements: i128,
}

impl Totals {
    /// Adds `delta` to the sum with the same sign.
    fn add(&mut self, delta: i128) {
        if delta < 0 {
            self.decrements += delta;
        } else {
            self.increments += delta;
        }
    }
}

/// Adds the updates to each witness, because a total is wrong only in view of all of them.
pub(crate) fn with_adds(mut report: Report, history: &History) -> Report {
    for violation in &mut report.violations {
        let last = violation
            .ops
            .iter()
            .map(|&index| &history.ops[index as usize])
            .max_by_key(|op| op.ret);
        let Some(last) = last else {
            continue;
        };

        let adds = (0..)
            .zip(&history.ops)
            .take_while(|(_, op)| op.call < last.ret)
            .filter(|(_, op)| op.key == last.key && op.outcome != EventKind::Fail)
            .filter(|(_, op)| !history.is_read(Interface::Counter, op))
            .map(|(index, _)| index);
        let has_too_many = adds.clone().nth(MAX_WITNESS_ADDS).is_some();
        if !has_too_many {
            violation.witness.extend(adds);
            violation.witness.sort_unstable();
            violation.witness.dedup();
        }
    }
    report
}
