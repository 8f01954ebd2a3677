//! Counters with add and read.

pub(crate) mod bounds;
pub(crate) mod eventual;
mod fast_path;
pub(super) mod object;
pub(super) mod spec;

use crate::history::{EventKind, History};
use crate::report::Report;

/// The number of adds beyond which a witness omits them.
const MAX_WITNESS_ADDS: usize = 1_000;

/// Adds the updates to each witness, because a total is wrong only in view of all of them.
pub(crate) fn with_adds(mut report: Report, history: &History) -> Report {
    for found in &mut report.violations {
        let Some(last) = found
            .ops
            .iter()
            .map(|it| &history.ops[*it as usize])
            .max_by_key(|it| it.ret)
        else {
            continue;
        };
        let earlier = (0..)
            .zip(&history.ops)
            .take_while(|it| it.1.call < last.ret);
        let adds = earlier.filter(|(_, op)| {
            op.key == last.key
                && op.outcome != EventKind::Fail
                && crate::eventual::canonical_function(history, op) != "read"
        });
        if adds.clone().nth(MAX_WITNESS_ADDS).is_none() {
            found.witness.extend(adds.map(|it| it.0));
            found.witness.sort_unstable();
            found.witness.dedup();
        }
    }
    report
}
