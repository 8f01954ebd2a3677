//! Jepsen's counter check: each read lies between the least and the greatest possible total.

use super::Totals;
use super::object::Counters;
use super::spec::CounterOp;
use crate::eventual::new_violation;
use crate::formatting::pluralize;
use crate::history::History;
use crate::linearizability::by_key::{KeyOps, parse_parts};
use crate::report::{AnomalyCollector, AnomalyKind, Observations, Report, UnsupportedOp};

/// Checks the history of one counter, in `O(n log n)` for n operations. A read must include the
/// adds that completed before it started, and may include any that started before it completed.
///
/// # Errors
///
/// Fails if the history contains an operation that counters do not support.
pub(crate) fn check(history: &History) -> Result<Report, UnsupportedOp> {
    let all = KeyOps::All(history.ops.len() as u32);
    let Some(part) = parse_parts(&Counters::default(), history, all)?.all.pop() else {
        return Ok(Report {
            noun: "counter",
            observations: Some(Observations::new(history, 0, false)),
            ..Report::default()
        });
    };

    let adds = part.ops.iter().filter_map(|timed| match timed.op {
        CounterOp::Add(delta) => Some((timed, i128::from(delta))),
        CounterOp::Read(_) => None,
    });
    let has_update = adds.clone().any(|(_, delta)| delta != 0);
    // An increment raises the upper bound when it starts, and the lower one when it completes.
    let started = RunningTotals::new(adds.clone().map(|(timed, delta)| (timed.call, delta)));
    let completed = RunningTotals::new(adds.map(|(timed, delta)| (timed.ret, delta)));

    let mut violations = AnomalyCollector::new();
    let mut reads = 0_u64;
    for (timed, index) in part.ops.iter().zip(&part.op_indices) {
        let CounterOp::Read(value) = timed.op else {
            continue;
        };
        reads += 1;

        let possible = started.before(timed.ret);
        let certain = completed.before(timed.call);
        let min = certain.increments + possible.decrements;
        let max = possible.increments + certain.decrements;
        let (kind, bound) = match i128::from(value) {
            value if value < min => (AnomalyKind::MissedAdd, format!("at least {min}")),
            value if value > max => (AnomalyKind::PhantomAdd, format!("at most {max}")),
            _ => continue,
        };
        violations.push_with(|| {
            let summary = format!(
                "{}, expected {bound}. A read must include every add that completed before it \
                 started, and no add that started after it completed.",
                history.describe(*index, &format!("read {value}"))
            );
            new_violation(kind, summary, [*index])
        });
    }

    Ok(Report {
        noun: "counter",
        object_count: 1,
        checked_ops: part.ops.len(),
        observations: Some(Observations::new(history, reads, has_update)),
        unknown_reason: (reads == 0).then(|| "Nothing was checked: no read succeeded.".to_owned()),
        valid_summary: Some(format!(
            "Every read is within its bounds ({}).",
            pluralize(reads, "read")
        )),
        ..Report::from_violations(violations)
    })
}

/// The totals up to each event position, in ascending order.
struct RunningTotals(Vec<(u32, Totals)>);

impl RunningTotals {
    fn new(adds: impl Iterator<Item = (u32, i128)>) -> Self {
        let mut adds: Vec<_> = adds.collect();
        adds.sort_unstable();

        let mut totals = Totals::default();
        let mut running = Vec::with_capacity(adds.len());
        for (position, delta) in adds {
            totals.add(delta);
            running.push((position, totals));
        }
        Self(running)
    }

    fn before(&self, position: u32) -> Totals {
        let earlier_count = self.0.partition_point(|(event, _)| *event < position);
        match self.0[..earlier_count].last() {
            Some(&(_, totals)) => totals,
            None => Totals::default(),
        }
    }
}
