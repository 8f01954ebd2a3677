//! Tests the `register`, `updated` and `ties` monitors of the `lww-kv` workload.

use checker::report::AnomalyKind::*;

use super::script::Outcome::{Fail, Pass, Unknown};
use super::script::assert_outcomes;

#[test]
fn lww_reads_return_the_newest_entry_of_their_node() {
    let prefix = "n0 write@x 'a' -> {value='a', ts=1}; n0 write@x 'b' -> {value='b', ts=2}";
    let cases = [
        ("n0 kv_read@x -> {value='b', ts=2}", Pass),
        ("n1 kv_read@x -> {value='a', ts=1}", Pass),
        ("n0 kv_read@x -> {value='a', ts=1}", Fail(LostWrite)),
        ("n0 kv_read@x -> fail {code=20}", Fail(LostWrite)),
        ("n0 kv_read@x -> {value='c', ts=2}", Fail(PhantomValue)),
        ("n0 kv_read@x -> {value='b', ts=3}", Fail(WrongTimestamp)),
        ("n0 kv_read@y -> {value='b', ts=2}", Fail(MissingKey)),
        ("n0 kv_read@y -> fail {code=12}", Fail(MissingKey)),
        ("n0 kv_read@y -> fail {code=20}", Unknown),
        ("n0 kv_read@x -> fail {code=11}", Unknown),
        (
            "n0 write@x 'c' -> timeout; n0 kv_read@x -> {value='c', ts=3}",
            Pass,
        ),
        (
            "n0 write@x 'c' -> fail {code=11}; n0 kv_read@x -> {value='c', ts=3}",
            Fail(PhantomValue),
        ),
        (
            "n0 kv_merge {x={value='a', ts=1}} -> {updated=0}; n0 kv_read@x -> {value='a', ts=1}",
            Fail(BackwardsMerge),
        ),
    ];
    assert_outcomes("lww-kv/register", prefix, &cases);
}

#[test]
fn lww_merges_count_only_newer_entries() {
    let wrong = Fail(WrongUpdated);
    let cases = [
        ("n0 kv_merge {x={value='b', ts=3}} -> {updated=1}", Pass),
        ("n0 kv_merge {x={value='b', ts=3}} -> {updated=0}", wrong),
        ("n0 kv_merge {x={value='b', ts=1}} -> {updated=0}", Pass),
        ("n0 kv_merge {x={value='b', ts=1}} -> {updated=1}", wrong),
        // The write may or may not have been replicated to n1.
        ("n1 kv_merge {x={value='b', ts=1}} -> {updated=0}", Pass),
        ("n1 kv_merge {x={value='b', ts=1}} -> {updated=1}", Pass),
        ("n1 kv_merge {x={value='b', ts=1}} -> {updated=2}", wrong),
        ("n0 kv_merge {x={value='b', ts=3}} -> timeout", Unknown),
    ];
    let prefix = "n0 write@x 'a' -> {value='a', ts=2}";
    assert_outcomes("lww-kv/updated", prefix, &cases);
}

#[test]
fn lww_ties_have_the_same_winner_on_every_node() {
    let prefix = "n0 kv_merge {tie-x={value='a', ts=1}} -> {}; \
                  n0 kv_merge {tie-x={value='b', ts=1}} -> {}; \
                  n0 kv_read@tie-x -> {value='a', ts=1}; \
                  n1 kv_merge {tie-x={value='b', ts=1}} -> {}";
    let cases = [
        ("n0 kv_read@tie-x -> {value='b', ts=1}", Fail(Diverged)),
        // Until the final phase, n1 may know only one of the entries.
        ("n1 kv_read@tie-x -> {value='b', ts=1}", Pass),
        ("final; n1 kv_read@tie-x -> {value='a', ts=1}", Pass),
        (
            "final; n1 kv_read@tie-x -> {value='b', ts=1}",
            Fail(Diverged),
        ),
    ];
    assert_outcomes("lww-kv/ties", prefix, &cases);
}
