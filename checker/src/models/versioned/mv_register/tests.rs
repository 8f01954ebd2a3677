//! Unit tests, and property tests that compare the checker with a brute-force search.

use proptest::prelude::*;

use super::*;

fn clock(entries: &[u64]) -> VectorClock {
    VectorClock(entries.to_vec())
}

fn put(register: &mut MvRegister, op: u64, entries: &[u64]) {
    register.on_invoke(op, MvRequest::Put(clock(entries)));
}

fn siblings(ops: &[u64]) -> MvResponse {
    MvResponse::Siblings(ops.iter().copied().collect())
}

#[test]
fn sequential_ops_have_unique_responses() {
    let mut register = MvRegister::default();
    put(&mut register, 1, &[1, 0]);
    assert_eq!(register.on_ok(1, &MvResponse::Written), Ok(()));
    put(&mut register, 2, &[0, 1]);
    assert_eq!(register.on_ok(2, &MvResponse::Conflict(2)), Ok(()));
    register.on_invoke(3, MvRequest::Get);
    assert_eq!(register.on_ok(3, &siblings(&[1, 2])), Ok(()));
    put(&mut register, 4, &[0, 0]);
    assert_eq!(register.on_ok(4, &MvResponse::Rejected), Ok(()));
    register.on_invoke(5, MvRequest::Resolve(clock(&[1, 1])));
    assert_eq!(register.on_ok(5, &MvResponse::Resolved), Ok(()));
    register.on_invoke(6, MvRequest::Get);
    let expected = BTreeSet::from([siblings(&[5])]);
    assert_eq!(register.on_ok(6, &siblings(&[1, 2, 5])), Err(expected));
}

#[test]
fn concurrent_puts_cannot_both_be_first() {
    let mut register = MvRegister::default();
    put(&mut register, 1, &[1, 0]);
    put(&mut register, 2, &[0, 1]);
    assert_eq!(register.on_ok(2, &MvResponse::Written), Ok(()));
    let expected = BTreeSet::from([MvResponse::Conflict(2)]);
    assert_eq!(register.on_ok(1, &MvResponse::Written), Err(expected));
}

#[test]
fn indeterminate_put_may_apply_late_but_not_disappear() {
    let mut register = MvRegister::default();
    put(&mut register, 1, &[1, 0]);
    register.on_info(1);
    register.on_invoke(2, MvRequest::Get);
    assert_eq!(register.on_ok(2, &siblings(&[])), Ok(()));
    put(&mut register, 3, &[0, 1]);
    assert_eq!(register.on_ok(3, &MvResponse::Conflict(2)), Ok(()));
    register.on_invoke(4, MvRequest::Get);
    assert!(register.on_ok(4, &siblings(&[3])).is_err());
}

#[test]
fn read_of_failed_put_is_rejected() {
    let mut register = MvRegister::default();
    put(&mut register, 1, &[1, 0]);
    register.on_fail(1);
    register.on_invoke(2, MvRequest::Get);
    assert!(register.on_ok(2, &siblings(&[1])).is_err());
}

#[test]
fn replica_may_have_received_any_other_write() {
    let definite = [clock(&[1, 0])];
    let others = [clock(&[0, 2]), clock(&[2, 2])];
    let new = clock(&[0, 1]);
    let possible = |outcome| is_valid_put_response(&new, &outcome, &definite, &others);
    assert!(possible(MvResponse::Conflict(2)));
    assert!(possible(MvResponse::Rejected));
    assert!(!possible(MvResponse::Written));
    assert!(!possible(MvResponse::Conflict(3)));
}

#[test]
fn causally_ordered_writes_count_as_one_sibling() {
    let new = clock(&[1, 0, 0]);
    let others = [clock(&[0, 1, 0]), clock(&[0, 2, 0])];
    let possible = |n| is_valid_put_response(&new, &MvResponse::Conflict(n), &[], &others);
    assert!(possible(2));
    assert!(!possible(3));
    // Writes that are already stored or dominated do not add a sibling.
    let definite = [clock(&[0, 2, 0])];
    let others = [clock(&[0, 1, 0]), clock(&[0, 2, 0])];
    let possible = |n| is_valid_put_response(&new, &MvResponse::Conflict(n), &definite, &others);
    assert!(possible(2));
    assert!(!possible(3));
    // A write that would have caused a rejection cannot have reached the replica.
    let others = [clock(&[2, 0, 0]), clock(&[0, 0, 1])];
    let possible = |n| is_valid_put_response(&new, &MvResponse::Conflict(n), &definite, &others);
    assert!(possible(3));
    assert!(!possible(4));
}

#[test]
fn conflict_excludes_writes_that_dominate_the_put() {
    let new = clock(&[1, 0, 0]);
    let definite = [clock(&[0, 2, 0]), clock(&[0, 0, 2])];
    let possible = |n, others: &[VectorClock]| {
        is_valid_put_response(&new, &MvResponse::Conflict(n), &definite, others)
    };
    assert!(possible(3, &[]));
    // This write would replace a stored sibling, but it also dominates the put.
    assert!(!possible(2, &[clock(&[2, 2, 0])]));
    assert!(possible(2, &[clock(&[0, 2, 2])]));
}

#[test]
fn conflict_requires_two_concurrent_values() {
    let new = clock(&[1, 0]);
    let possible = |n, definite: &[VectorClock]| {
        let others = [clock(&[0, 1])];
        is_valid_put_response(&new, &MvResponse::Conflict(n), definite, &others)
    };
    assert!(possible(2, &[]));
    assert!(!possible(1, &[]));
    assert!(!possible(2, &[clock(&[2, 0])]), "the put is rejected");
}

#[test]
fn long_causal_chain_counts_as_one_sibling() {
    let others: Vec<VectorClock> = (1..=MAX_ENUMERATED_WRITES as u64)
        .map(|n| clock(&[0, n]))
        .collect();
    let possible =
        |n| is_valid_put_response(&clock(&[1, 0]), &MvResponse::Conflict(n), &[], &others);
    assert!(possible(2));
    assert!(!possible(3));
}

#[test]
fn join_takes_element_wise_maximum() {
    let joined = |one: &[u64], other: &[u64]| {
        let mut one = clock(one);
        one.join(&clock(other));
        one
    };
    assert_eq!(joined(&[1, 5], &[2, 3, 4]), clock(&[2, 5, 4]));
    assert_eq!(joined(&[2, 3, 4], &[1, 5]), clock(&[2, 5, 4]));
}

#[test]
fn resolve_replaces_only_dominated_siblings() {
    let after = |entries: &[u64], is_indeterminate: bool| {
        let mut register = MvRegister::default();
        put(&mut register, 1, &[2, 0]);
        assert_eq!(register.on_ok(1, &MvResponse::Written), Ok(()));
        register.on_invoke(2, MvRequest::Resolve(clock(entries)));
        if is_indeterminate {
            register.on_info(2);
        } else {
            assert_eq!(register.on_ok(2, &MvResponse::Resolved), Ok(()));
        }
        let responses = [siblings(&[1]), siblings(&[2]), siblings(&[1, 2])];
        responses.map(|response| {
            let mut register = register.clone();
            register.on_invoke(3, MvRequest::Get);
            register.on_ok(3, &response).is_ok()
        })
    };
    assert_eq!(after(&[3, 0], false), [false, true, false]);
    assert_eq!(after(&[1, 0], false), [true, false, false]);
    assert_eq!(after(&[0, 1], false), [false, false, true]);
    assert_eq!(after(&[0, 1], true), [true, false, true]);
    assert_eq!(
        after(&[1, 0], true),
        [true, false, false],
        "the resolve is dominated"
    );
}

#[test]
fn sibling_count_is_bounded_by_concurrent_writes() {
    let at = |n: usize| {
        let mut entries = vec![0; MAX_ENUMERATED_WRITES + 3];
        entries[n] = 1;
        clock(&entries)
    };
    for count in [MAX_ENUMERATED_WRITES, MAX_ENUMERATED_WRITES + 1] {
        let others: Vec<VectorClock> = (1..=count).map(at).collect();
        let possible = |n| is_valid_put_response(&at(0), &MvResponse::Conflict(n), &[], &others);
        assert!(possible(2) && possible(count as u64 + 1));
        assert!(!possible(count as u64 + 2));
    }
}

#[test]
fn checking_stops_when_observed_put_fails() {
    let mut register = MvRegister::default();
    put(&mut register, 1, &[1]);
    register.on_invoke(2, MvRequest::Get);
    assert_eq!(register.on_ok(2, &siblings(&[1])), Ok(()));
    register.on_fail(1);
    assert!(register.is_undecided());
    register.on_invoke(3, MvRequest::Get);
    assert_eq!(register.on_ok(3, &siblings(&[7])), Ok(()));
}

#[test]
fn indeterminate_get_is_dropped() {
    let mut register = MvRegister::default();
    register.on_invoke(1, MvRequest::Get);
    register.on_info(1);
    assert!(register.pending.is_empty());
    assert!(!register.is_undecided());
    put(&mut register, 2, &[1]);
    assert!(register.on_ok(2, &MvResponse::Rejected).is_err());
    assert!(register.is_undecided());
}

/// An operation in a generated history: its request, invocation and completion times, and response.
#[derive(Debug, Clone)]
struct Call {
    request: MvRequest,
    start: usize,
    end: usize,
    response: MvResponse,
}

/// Returns whether the calls are linearizable, by trying every order that respects real time.
fn brute_force_accepts(calls: &[Call], done: &mut Vec<usize>, stored: &[usize]) -> bool {
    if done.len() == calls.len() {
        return true;
    }
    for next in 0..calls.len() {
        let must_wait =
            |other: usize| !done.contains(&other) && calls[other].end < calls[next].start;
        if done.contains(&next) || (0..calls.len()).any(must_wait) {
            continue;
        }
        let clock_of = |i: usize| match &calls[i].request {
            MvRequest::Put(clock) => clock.clone(),
            _ => panic!("only puts are stored"),
        };
        let mut after = stored.to_vec();
        let outcome = match &calls[next].request {
            MvRequest::Put(clock) => {
                let is_rejected = stored
                    .iter()
                    .any(|i| clock.compare(&clock_of(*i)).is_some_and(Ordering::is_le));
                if !is_rejected {
                    after.retain(|i| !clock.dominates(&clock_of(*i)));
                    after.push(next);
                }
                match (is_rejected, after.len()) {
                    (true, _) => MvResponse::Rejected,
                    (false, 1) => MvResponse::Written,
                    (false, n) => MvResponse::Conflict(n as u64),
                }
            }
            _ => MvResponse::Siblings(stored.iter().map(|i| *i as u64).collect()),
        };
        if outcome == calls[next].response {
            done.push(next);
            let is_accepted = brute_force_accepts(calls, done, &after);
            done.pop();
            if is_accepted {
                return true;
            }
        }
    }
    false
}

fn checker_accepts(calls: &[Call]) -> bool {
    let mut register = MvRegister::default();
    for time in 0..2 * calls.len() {
        for (op, call) in calls.iter().enumerate() {
            if call.start == time {
                register.on_invoke(op as u64, call.request.clone());
            } else if call.end == time && register.on_ok(op as u64, &call.response).is_err() {
                return false;
            }
        }
    }
    true
}

fn any_call() -> impl Strategy<Value = (MvRequest, MvResponse)> {
    let action = prop_oneof![
        3 => prop::collection::vec(0u64..3,
            2).prop_map(|entries| MvRequest::Put(VectorClock(entries))),
        1 => Just(MvRequest::Get),
    ];
    (action, 0u64..8).prop_map(|(action, n)| {
        let outcome = match (&action, n) {
            (MvRequest::Get, n) => {
                MvResponse::Siblings((0..3).filter(|i| n & (1 << i) != 0).collect())
            }
            (_, 0..=2) => MvResponse::Written,
            (_, 3..=4) => MvResponse::Rejected,
            (_, n) => MvResponse::Conflict(n - 3),
        };
        (action, outcome)
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(4000))]

    /// Assigns 2n distinct times to n calls at random. Each call starts at the earlier of its two
    /// times.
    #[test]
    fn agrees_with_brute_force(
        generated in prop::collection::vec(any_call(), 1..=5),
        times in Just((0..10usize).collect::<Vec<_>>()).prop_shuffle(),
    ) {
        let n = generated.len();
        let times: Vec<usize> = times.into_iter().filter(|t| *t < 2 * n).collect();
        let calls: Vec<Call> = generated
            .into_iter()
            .zip(times.chunks(2))
            .map(|((action, outcome), at)| Call {
                request: action,
                start: at[0].min(at[1]),
                end: at[0].max(at[1]),
                response: outcome,
            })
            .collect();
        prop_assert_eq!(checker_accepts(&calls), brute_force_accepts(&calls, &mut Vec::new(), &[]));
    }

    /// The response of a correct register to a put is valid for a replica that has received the
    /// same writes.
    #[test]
    fn correct_put_responses_are_accepted(
        before in prop::collection::vec((prop::collection::vec(0u64..4, 3), any::<bool>()), 0..8),
        entries in prop::collection::vec(0u64..4, 3),
        reached: u8,
    ) {
        let new = VectorClock(entries);
        let mut stored = Vec::new();
        let (mut definite, mut others) = (Vec::new(), Vec::new());
        for (i, (entries, is_definite)) in before.into_iter().enumerate() {
            let old = VectorClock(entries);
            if is_definite || reached & (1 << i) != 0 {
                insert_sibling(&mut stored, old.clone(), |c| c);
            }
            if is_definite { definite.push(old) } else { others.push(old) }
        }
        let outcome = match (insert_sibling(&mut stored, new.clone(), |c| c), stored.len()) {
            (false, _) => MvResponse::Rejected,
            (true, 1) => MvResponse::Written,
            (true, n) => MvResponse::Conflict(n as u64),
        };
        prop_assert!(is_valid_put_response(&new, &outcome, &definite, &others));
    }
}
