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
    let is_valid = |response| is_valid_put_response(&new, &response, &definite, &others);
    assert!(is_valid(MvResponse::Conflict(2)));
    assert!(is_valid(MvResponse::Rejected));
    assert!(!is_valid(MvResponse::Written));
    assert!(!is_valid(MvResponse::Conflict(3)));
}

#[test]
fn causally_ordered_writes_count_as_one_sibling() {
    let new = clock(&[1, 0, 0]);
    let others = [clock(&[0, 1, 0]), clock(&[0, 2, 0])];
    let is_valid = |count| is_valid_put_response(&new, &MvResponse::Conflict(count), &[], &others);
    assert!(is_valid(2));
    assert!(!is_valid(3));

    // Writes that are already stored or dominated do not add a sibling.
    let definite = [clock(&[0, 2, 0])];
    let others = [clock(&[0, 1, 0]), clock(&[0, 2, 0])];
    let is_valid =
        |count| is_valid_put_response(&new, &MvResponse::Conflict(count), &definite, &others);
    assert!(is_valid(2));
    assert!(!is_valid(3));

    // A write that would have caused a rejection cannot have reached the replica.
    let others = [clock(&[2, 0, 0]), clock(&[0, 0, 1])];
    let is_valid =
        |count| is_valid_put_response(&new, &MvResponse::Conflict(count), &definite, &others);
    assert!(is_valid(3));
    assert!(!is_valid(4));
}

#[test]
fn conflict_excludes_writes_that_dominate_the_put() {
    let new = clock(&[1, 0, 0]);
    let definite = [clock(&[0, 2, 0]), clock(&[0, 0, 2])];
    let is_valid = |count, others: &[VectorClock]| {
        is_valid_put_response(&new, &MvResponse::Conflict(count), &definite, others)
    };
    assert!(is_valid(3, &[]));
    // This write would replace a stored sibling, but it also dominates the put.
    assert!(!is_valid(2, &[clock(&[2, 2, 0])]));
    assert!(is_valid(2, &[clock(&[0, 2, 2])]));
}

#[test]
fn conflict_requires_two_concurrent_values() {
    let new = clock(&[1, 0]);
    let is_valid = |count, definite: &[VectorClock]| {
        let others = [clock(&[0, 1])];
        is_valid_put_response(&new, &MvResponse::Conflict(count), definite, &others)
    };
    assert!(is_valid(2, &[]));
    assert!(!is_valid(1, &[]));
    assert!(!is_valid(2, &[clock(&[2, 0])]), "the put is rejected");
}

#[test]
fn long_causal_chain_counts_as_one_sibling() {
    let others: Vec<VectorClock> = (1..=MAX_ENUMERATED_WRITES as u64)
        .map(|time| clock(&[0, time]))
        .collect();
    let is_valid =
        |count| is_valid_put_response(&clock(&[1, 0]), &MvResponse::Conflict(count), &[], &others);
    assert!(is_valid(2));
    assert!(!is_valid(3));
}

#[test]
fn join_takes_element_wise_maximum() {
    let join = |left: &[u64], right: &[u64]| {
        let mut result = clock(left);
        result.join(&clock(right));
        result
    };
    assert_eq!(join(&[1, 5], &[2, 3, 4]), clock(&[2, 5, 4]));
    assert_eq!(join(&[2, 3, 4], &[1, 5]), clock(&[2, 5, 4]));
}

/// Returns the siblings that a get may return after operation 1 put the clock `[2, 0]`, and
/// operation 2 resolved with the clock `entries`.
fn siblings_after_resolve(entries: &[u64], is_indeterminate: bool) -> Vec<Vec<u64>> {
    let mut register = MvRegister::default();
    put(&mut register, 1, &[2, 0]);
    assert_eq!(register.on_ok(1, &MvResponse::Written), Ok(()));

    register.on_invoke(2, MvRequest::Resolve(clock(entries)));
    if is_indeterminate {
        register.on_info(2);
    } else {
        assert_eq!(register.on_ok(2, &MvResponse::Resolved), Ok(()));
    }

    register.on_invoke(3, MvRequest::Get);
    let mut results = vec![vec![1], vec![2], vec![1, 2]];
    results.retain(|ops| register.clone().on_ok(3, &siblings(ops)).is_ok());
    results
}

#[test]
fn resolve_replaces_only_dominated_siblings() {
    assert_eq!(siblings_after_resolve(&[3, 0], false), [vec![2]]);
    assert_eq!(siblings_after_resolve(&[1, 0], false), [vec![1]]);
    assert_eq!(siblings_after_resolve(&[0, 1], false), [vec![1, 2]]);
    assert_eq!(siblings_after_resolve(&[0, 1], true), [vec![1], vec![1, 2]]);
    assert_eq!(
        siblings_after_resolve(&[1, 0], true),
        [vec![1]],
        "the resolve is dominated"
    );
}

#[test]
fn sibling_count_is_bounded_by_concurrent_writes() {
    let first_write_by = |writer: usize| {
        let mut entries = vec![0; MAX_ENUMERATED_WRITES + 3];
        entries[writer] = 1;
        clock(&entries)
    };
    for writer_count in [MAX_ENUMERATED_WRITES, MAX_ENUMERATED_WRITES + 1] {
        let others: Vec<VectorClock> = (1..=writer_count).map(first_write_by).collect();
        let is_valid = |count| {
            is_valid_put_response(
                &first_write_by(0),
                &MvResponse::Conflict(count),
                &[],
                &others,
            )
        };
        assert!(is_valid(2));
        assert!(is_valid(writer_count as u64 + 1));
        assert!(!is_valid(writer_count as u64 + 2));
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

        let mut after = stored.to_vec();
        let response = execute(calls, next, &mut after);
        if response == calls[next].response {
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

/// Executes the call with index `op` on a register that holds the puts in `stored`.
fn execute(calls: &[Call], op: usize, stored: &mut Vec<usize>) -> MvResponse {
    let MvRequest::Put(clock) = &calls[op].request else {
        return MvResponse::Siblings(stored.iter().map(|&put| put as u64).collect());
    };
    let clock_of = |put: usize| match &calls[put].request {
        MvRequest::Put(clock) => clock,
        _ => panic!("only puts are stored"),
    };
    if stored.iter().any(|&put| clock_of(put).covers(clock)) {
        return MvResponse::Rejected;
    }

    stored.retain(|&put| !clock.dominates(clock_of(put)));
    stored.push(op);
    match stored.len() {
        1 => MvResponse::Written,
        count => MvResponse::Conflict(count as u64),
    }
}

fn checker_accepts(calls: &[Call]) -> bool {
    let mut register = MvRegister::default();
    for time in 0..2 * calls.len() {
        for (op, call) in calls.iter().enumerate() {
            if call.start == time {
                register.on_invoke(op as u64, call.request.clone());
            } else if call.end == time {
                let result = register.on_ok(op as u64, &call.response);
                if result.is_err() {
                    return false;
                }
            }
        }
    }
    true
}

fn any_call() -> impl Strategy<Value = (MvRequest, MvResponse)> {
    let any_put =
        prop::collection::vec(0u64..3, 2).prop_map(|entries| MvRequest::Put(VectorClock(entries)));
    let any_request = prop_oneof![3 => any_put, 1 => Just(MvRequest::Get)];
    (any_request, 0u64..8).prop_map(|(request, choice)| {
        let response = choose_response(&request, choice);
        (request, response)
    })
}

/// Maps a number below 8 to a response. For a get, it is a bit mask of the first three operations.
fn choose_response(request: &MvRequest, choice: u64) -> MvResponse {
    if *request == MvRequest::Get {
        return MvResponse::Siblings((0..3).filter(|op| choice & (1 << op) != 0).collect());
    }
    match choice {
        0..=2 => MvResponse::Written,
        3..=4 => MvResponse::Rejected,
        _ => MvResponse::Conflict(choice - 3),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]

    /// Assigns 2n distinct times to n calls at random. Each call starts at the earlier of its two
    /// times.
    #[test]
    fn agrees_with_brute_force(
        exchanges in prop::collection::vec(any_call(), 1..=5),
        mut times in Just((0..10usize).collect::<Vec<_>>()).prop_shuffle(),
    ) {
        times.retain(|&time| time < 2 * exchanges.len());
        let calls: Vec<Call> = exchanges
            .into_iter()
            .zip(times.chunks(2))
            .map(|((request, response), pair)| Call {
                request,
                start: pair[0].min(pair[1]),
                end: pair[0].max(pair[1]),
                response,
            })
            .collect();

        let expected = brute_force_accepts(&calls, &mut Vec::new(), &[]);
        prop_assert_eq!(checker_accepts(&calls), expected);
    }

    /// The response of a correct register to a put is valid for a replica that has received the
    /// same writes.
    #[test]
    fn correct_put_responses_are_accepted(
        before in prop::collection::vec((prop::collection::vec(0u64..4, 3), any::<bool>()), 0..8),
        entries in prop::collection::vec(0u64..4, 3),
        delivery_mask: u8,
    ) {
        let new = VectorClock(entries);
        let mut stored = Vec::new();
        let mut definite = Vec::new();
        let mut others = Vec::new();
        for (index, (old_entries, is_definite)) in before.into_iter().enumerate() {
            let old = VectorClock(old_entries);
            if is_definite || delivery_mask & (1 << index) != 0 {
                insert_sibling(&mut stored, old.clone(), |clock| clock);
            }
            if is_definite {
                definite.push(old);
            } else {
                others.push(old);
            }
        }

        let is_stored = insert_sibling(&mut stored, new.clone(), |clock| clock);
        let response = if !is_stored {
            MvResponse::Rejected
        } else if stored.len() == 1 {
            MvResponse::Written
        } else {
            MvResponse::Conflict(stored.len() as u64)
        };
        prop_assert!(is_valid_put_response(&new, &response, &definite, &others));
    }
}
