//! Tests the last-writer-wins fast path against a brute-force linearizability check, and verifies
//! its witnesses.

use rand::RngExt;

use super::*;
use crate::linearizability::Model;
use crate::linearizability::fast_path::differential::{assert_outcomes, compare_with_oracle};
use crate::models::versioned::spec::LwwModel;
use crate::report::AnomalyKind;
use crate::testing::oracle::{HistoryShape, SeededRng, choose, one_in};

/// Generates a history over a few versions, which may be written repeatedly. One read may be
/// corrupted.
fn generate_history(random: &mut SeededRng) -> Vec<TimedOp<Op<u8>>> {
    let register = LwwModel::default();
    let mut state = None;
    let mut ops = HistoryShape::generate(random).build_history(random, |random, _, has_effect| {
        if one_in(random, 2) {
            return VersionedOp::Read(state);
        }
        let timestamp = random.random_range(0..4);
        let value = random.random_range(0..2);
        let write = VersionedOp::Write((timestamp, value));
        if has_effect {
            let next_states = register.step(&state, &write);
            state = *choose(random, &next_states).expect("writes are always legal");
        }
        write
    });

    if one_in(random, 2) {
        let index = random.random_range(0..ops.len());
        if let VersionedOp::Read(result) = &mut ops[index].op {
            let timestamp = random.random_range(0..5);
            let value = random.random_range(0..2);
            *result = if one_in(random, 4) {
                None
            } else {
                Some((timestamp, value))
            };
        }
    }
    ops
}

#[test]
fn agrees_with_oracle() {
    let register = LwwModel::default();
    let counts = compare_with_oracle(&register, generate_history, check);
    let expected = [
        "left to the search",
        "linearizable",
        "thin-air-read",
        "future-read",
        "stale-read",
    ];
    assert_outcomes(&counts, &expected);
}

#[test]
fn read_of_version_written_after_newer_one_is_stale() {
    use VersionedOp::{Read, Write};
    let timed = |call, ret, op| TimedOp { call, ret, op };
    let ops = [
        timed(0, 5, Read(Some((3, 1)))),
        timed(1, 2, Write((5, 2))),
        timed(3, 4, Write((3, 1))),
        timed(6, 7, Write((4, 3))),
    ];
    let Some(FastPathResult::NotLinearizable(witness)) = check(&ops, false) else {
        panic!("timestamp 5 was stored before timestamp 3 was written");
    };
    assert_eq!(witness.kind, AnomalyKind::StaleRead);
    assert_eq!(witness.ops, [0, 1, 2]);
    assert_eq!(witness.subhistory, ops[..3]);
}

#[test]
fn witness_includes_write_of_read_version() {
    use VersionedOp::{Read, Write};
    let ops = [
        Write((3, 1)),
        Write((5, 2)),
        Read(Some((3, 1))),
        Write((6, 3)),
    ];
    let timed = |(index, op): (u32, _)| TimedOp {
        call: 2 * index,
        ret: 2 * index + 1,
        op,
    };
    let ops: Vec<TimedOp<_>> = (0..).zip(ops).map(timed).collect();
    let Some(FastPathResult::NotLinearizable(witness)) = check(&ops, false) else {
        panic!("timestamp 5 was stored before the read of timestamp 3");
    };
    assert_eq!(witness.kind, AnomalyKind::StaleRead);
    assert_eq!(witness.ops, [2, 1]);
    assert_eq!(witness.subhistory, ops[..3]);
}
