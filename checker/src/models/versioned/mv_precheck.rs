//! A necessary condition for multi-value registers, which keep all concurrent versions.
//!
//! After a write completes, the register holds its version or one that supersedes it. A read
//! observes every version that is present. Any later read must therefore return each of these
//! versions or one that supersedes it. In addition, no read may return a version that was never
//! written.
//!
//! The condition is not sufficient for linearizability. Takes `O(n log n)` time for n operations if
//! few versions are concurrent.

use std::hash::Hash;

use rustc_hash::FxHashSet;

use crate::history::TimedOp;
use crate::linearizability::fast_path::Witness;
use crate::models::versioned::mv_register::insert_sibling;
use crate::models::versioned::spec::{MultiValueEntry, VersionedOp};
use crate::report::AnomalyKind;

type Op<V> = VersionedOp<MultiValueEntry<V>, Vec<MultiValueEntry<V>>>;

/// Finds a read that returns a version that was never written, or that misses a version that an
/// earlier operation wrote or read. `ops` must be sorted by invocation.
#[must_use]
pub(crate) fn find_violation<V: Copy + Ord + Hash>(
    ops: &[TimedOp<Op<V>>],
) -> Option<Witness<Op<V>>> {
    let written_versions: FxHashSet<&MultiValueEntry<V>> = ops
        .iter()
        .filter_map(|timed| written_version(&timed.op))
        .collect();
    let mut by_completion: Vec<u32> = (0..ops.len() as u32).collect();
    by_completion.retain(|op| !ops[*op as usize].is_indeterminate());
    by_completion.sort_unstable_by_key(|op| ops[*op as usize].ret);
    let mut by_completion = by_completion.into_iter().peekable();

    // The versions known to have been present, each with the operation that wrote or read it.
    let mut present: Vec<(&MultiValueEntry<V>, u32)> = Vec::new();
    for (index, timed) in (0..).zip(ops) {
        while let Some(op) = by_completion.next_if(|op| ops[*op as usize].precedes(timed)) {
            for version in versions(&ops[op as usize].op) {
                insert_sibling(&mut present, (version, op), |((clock, _), _)| clock);
            }
        }

        let VersionedOp::Read(siblings) = &timed.op else {
            continue;
        };
        if timed.is_indeterminate() {
            continue;
        }
        if siblings
            .iter()
            .any(|version| !written_versions.contains(version))
        {
            return Some(build_witness(ops, AnomalyKind::ThinAirRead, vec![index]));
        }
        for &(version, source) in &present {
            if !is_covered(version, siblings) {
                let involved = vec![index, source];
                return Some(build_witness(ops, AnomalyKind::StaleRead, involved));
            }
        }
    }
    None
}

/// Returns whether `siblings` contains a version whose clock is equal to or greater than that of
/// `version`.
pub(crate) fn is_covered<V>(version: &MultiValueEntry<V>, siblings: &[MultiValueEntry<V>]) -> bool {
    let (clock, _) = version;
    siblings
        .iter()
        .any(|(other_clock, _)| other_clock.covers(clock))
}

fn written_version<V>(op: &Op<V>) -> Option<&MultiValueEntry<V>> {
    match op {
        VersionedOp::Write(version) => Some(version),
        VersionedOp::Read(_) => None,
    }
}

/// Returns the versions that `op` wrote or read.
pub(super) fn versions<V>(op: &Op<V>) -> &[MultiValueEntry<V>] {
    match op {
        VersionedOp::Write(version) => std::slice::from_ref(version),
        VersionedOp::Read(siblings) => siblings,
    }
}

/// Builds a witness from the `involved` operations and the writes of the versions that they read.
fn build_witness<V: Copy + Ord>(
    ops: &[TimedOp<Op<V>>],
    kind: AnomalyKind,
    involved: Vec<u32>,
) -> Witness<Op<V>> {
    let mut indices = involved.clone();
    for op in &involved {
        let VersionedOp::Read(siblings) = &ops[*op as usize].op else {
            continue;
        };
        for version in siblings {
            let writer = ops
                .iter()
                .position(|timed| written_version(&timed.op) == Some(version));
            if let Some(writer) = writer {
                indices.push(writer as u32);
            }
        }
    }
    indices.sort_unstable();
    indices.dedup();

    Witness {
        kind,
        ops: involved,
        subhistory: indices.iter().map(|op| ops[*op as usize].clone()).collect(),
    }
}

#[cfg(test)]
mod tests {
    use rand::RngExt;

    use super::*;
    use crate::linearizability::Model;
    use crate::linearizability::fast_path::FastPathResult;
    use crate::linearizability::fast_path::differential::{assert_outcomes, compare_with_oracle};
    use crate::models::versioned::mv_register::VectorClock;
    use crate::models::versioned::spec::MultiValueModel;
    use crate::testing::oracle::{HistoryShape, SeededRng, one_in};

    fn generate_version(random: &mut SeededRng) -> MultiValueEntry<u8> {
        let clock = [random.random_range(0..3), random.random_range(0..3)];
        (VectorClock(clock.to_vec()), random.random_range(0..2))
    }

    /// Generates a history with vector clocks of two writers. One read may be corrupted.
    fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<Op<u8>>> {
        let register = MultiValueModel::default();
        let mut state = Vec::new();
        let mut ops =
            HistoryShape::generate(random).build_history(random, |random, _, has_effect| {
                if one_in(random, 2) {
                    return VersionedOp::Read(state.clone());
                }
                let write = VersionedOp::Write(generate_version(random));
                if has_effect {
                    state = register.step(&state, &write).unwrap_or_default();
                }
                write
            });

        if one_in(random, 2) {
            let index = random.random_range(0..ops.len());
            if let VersionedOp::Read(siblings) = &mut ops[index].op {
                *siblings = vec![generate_version(random)];
            }
        }
        ops
    }

    #[test]
    fn completed_writes_count_despite_pending_ones() {
        let version = |clock: [u64; 2], value| (VectorClock(clock.to_vec()), value);
        let timed = |call, ret, op| TimedOp { call, ret, op };
        let returned_version = version([1, 0], 1);
        let missed_version = version([0, 1], 2);
        let ops = [
            timed(0, 9, VersionedOp::Write(version([2, 2], 3))),
            timed(1, 2, VersionedOp::Write(returned_version.clone())),
            timed(3, 4, VersionedOp::Write(missed_version)),
            timed(5, 6, VersionedOp::Read(vec![returned_version])),
        ];
        let witness = find_violation(&ops).expect("the read missed the completed write of 2");
        assert_eq!(witness.kind, AnomalyKind::StaleRead);
        assert_eq!(witness.ops, [3, 2]);
        assert_eq!(witness.subhistory, ops[1..]);
    }

    #[test]
    fn violations_are_not_linearizable() {
        let register = MultiValueModel::default();
        let counts = compare_with_oracle(&register, generate_history, |ops, _| {
            find_violation(ops).map(FastPathResult::NotLinearizable)
        });
        assert_outcomes(
            &counts,
            &["left to the search", "stale-read", "thin-air-read"],
        );
    }
}
