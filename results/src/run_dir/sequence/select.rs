//! Keeps the witness, the faults next to it, and as many of the nearest steps as fit.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use super::Focus;
use super::fold::count_lines;
use super::steps::Step;

/// The number of nearest faults that are always kept, and of changes to stored data.
const NEAREST_FAULTS: usize = 3;
/// The number of faults that are kept because they are active during the witness.
const MAX_ACTIVE_FAULTS: usize = 6;
/// The factor by which a step counts as further away for each sign that it matters less.
const WEIGHT_STEP: usize = 4;

/// Removes steps until those besides the witness and its faults take at most `max_lines`.
pub(super) fn keep_nearest(steps: &mut Vec<Step>, focus: &Focus, max_lines: usize) {
    if count_lines(steps) <= max_lines {
        return;
    }

    let witnesses = indices_of(steps, |step| step.row.is_witness);
    let mut damage = indices_of(steps, |step| step.changes_data);
    damage.truncate(NEAREST_FAULTS);
    let mut anchors = witnesses.clone();
    anchors.retain(|&index| !focus.has_earlier || !steps[index].is_final);
    if anchors.is_empty() {
        anchors = [&damage[..], &[steps.len() - 1]].concat();
    }

    let mut kept = BTreeSet::from_iter([witnesses, damage, anchors.clone()].concat());
    if !focus.has_fault_table {
        let faults = nearest_faults(steps, &anchors);
        let is_near = |step: &Step| step.fault.is_some_and(|id| faults.contains(&id));
        kept.extend(indices_of(steps, is_near));
    }

    let lines_of = |index: usize| count_lines(&steps[index..=index]);
    let used_lines: usize = kept.iter().map(|&index| lines_of(index)).sum();
    let mut free_lines = max_lines.saturating_sub(used_lines).max(max_lines / 2);
    for index in by_distance(steps, &anchors, focus) {
        if kept.contains(&index) {
            continue;
        }
        let Some(rest) = free_lines.checked_sub(lines_of(index)) else {
            break;
        };
        free_lines = rest;
        kept.insert(index);
    }

    *steps = kept.into_iter().map(|index| steps[index].clone()).collect();
}

fn indices_of(steps: &[Step], is_wanted: impl Fn(&Step) -> bool) -> Vec<usize> {
    (0..steps.len())
        .filter(|&index| is_wanted(&steps[index]))
        .collect()
}

/// Returns the IDs of the faults that are active at one of the `anchors`, or nearest in time.
fn nearest_faults(steps: &[Step], anchors: &[usize]) -> BTreeSet<usize> {
    let mut periods: BTreeMap<usize, RangeInclusive<u64>> = BTreeMap::new();
    for step in steps {
        if let Some(id) = step.fault {
            let time_ns = step.row.time;
            periods
                .entry(id)
                .and_modify(|period| *period = *period.start()..=time_ns)
                .or_insert(time_ns..=u64::MAX);
        }
    }

    // The final reads only reveal the damage.
    let mut anchors = anchors.to_vec();
    if anchors.iter().any(|&index| !steps[index].is_final) {
        anchors.retain(|&index| !steps[index].is_final);
    }

    let mut faults = Vec::new();
    for (id, period) in periods {
        let distances_ns = anchors.iter().map(|&index| {
            let time_ns = steps[index].row.time;
            time_ns.abs_diff(time_ns.max(*period.start()).min(*period.end()))
        });
        faults.push((distances_ns.min(), id));
    }
    faults.sort_unstable();

    let active_count = faults.partition_point(|(distance_ns, _)| *distance_ns == Some(0));
    faults.truncate(active_count.clamp(NEAREST_FAULTS, MAX_ACTIVE_FAULTS));
    faults.into_iter().map(|(_, id)| id).collect()
}

/// Returns the indices of all steps, the nearest to one of the `anchors` first. A message counts as
/// nearer if it is for a node of the witness, and if it was lost or overtaken.
fn by_distance(steps: &[Step], anchors: &[usize], focus: &Focus) -> Vec<usize> {
    let mut nodes = BTreeSet::from_iter(&focus.anomaly.nodes);
    nodes.extend(anchors.iter().flat_map(|&index| &steps[index].row.dests));

    let mut indices = Vec::from_iter((0..steps.len()).rev());
    indices.sort_by_cached_key(|&index| {
        let Step {
            row,
            is_arrival,
            fault,
            ..
        } = &steps[index];
        let was_never_sent = row.is_lost && row.message.is_none();
        let is_incoming = row.dests.iter().any(|dest| nodes.contains(dest));
        let is_unusual = *is_arrival || row.is_lost;
        let mut weight = match (is_incoming, is_unusual) {
            // The faults that matter are kept in any case.
            _ if fault.is_some() && !focus.has_fault_table => WEIGHT_STEP.pow(4),
            _ if was_never_sent => WEIGHT_STEP.pow(2),
            _ if row.dests.is_empty() => 1,
            (true, true) => 1,
            (true, false) | (false, true) => WEIGHT_STEP,
            (false, false) => WEIGHT_STEP.pow(2),
        };
        // The cause is usually between two parts of the witness, and never after it.
        if index > anchors[anchors.len() - 1] {
            weight *= WEIGHT_STEP.pow(3);
        } else if index < anchors[0] && steps[anchors[0]].row.is_witness {
            weight *= WEIGHT_STEP;
        }
        let distances = anchors.iter().map(|anchor| anchor.abs_diff(index));
        weight * distances.min().unwrap_or(0)
    });
    indices
}
