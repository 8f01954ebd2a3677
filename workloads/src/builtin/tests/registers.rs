//! Tests the monitors of the key-value stores and of the timestamp oracle.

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

#[test]
fn put_status_follows_the_order_of_vector_clocks() {
    let prefix = "n0 kv_put@x {value='a', clock=[1, 1]} -> {status='written'}";
    let wrong = Fail(WrongStatus);
    for (clock, response, expected) in [
        ("[2, 1]", "{status='written'}", Pass),
        ("[2, 1]", "{status='conflict', siblings=2}", wrong),
        ("[2, 0]", "{status='conflict', siblings=2}", Pass),
        ("[2, 0]", "{status='conflict', siblings=3}", wrong),
        ("[2, 0]", "{status='written'}", wrong),
        ("[1, 0]", "{status='stale'}", Pass),
        ("[1, 0]", "fail {code=22}", Pass),
        ("[1, 0]", "{status='written'}", wrong),
    ] {
        let put = format!("n0 kv_put@x {{value='b', clock={clock}}} -> {response}");
        assert_outcomes("vector-kv/siblings", prefix, &[(&put, expected)]);
    }
}

#[test]
fn get_returns_exactly_the_concurrent_values() {
    let (a, b) = ("{value='a', clock=[1, 0]}", "{value='b', clock=[0, 1]}");
    let prefix = format!(
        "n0 kv_put@x {a} -> {{status='written'}}; \
         n0 kv_put@x {b} -> {{status='conflict', siblings=2}}"
    );
    let c = "{value='c', clock=[2, 2]}";
    let resolve = format!("n0 kv_resolve@x {c} -> {{}}");
    let (timeout, none) = (format!("n0 kv_put@x {c} -> timeout"), String::new());
    for (step, siblings, expected) in [
        (&none, vec![b, a], Pass),
        (&none, vec![a], Fail(LostSibling)),
        (&resolve, vec![c], Pass),
        (&resolve, vec![a, b, c], Fail(Unresolved)),
        (&timeout, vec![a, b], Pass),
        (&timeout, vec![c], Pass),
    ] {
        let script = format!("{step}; n0 kv_get@x -> [{}]", siblings.join(", "));
        assert_outcomes("vector-kv/siblings", &prefix, &[(&script, expected)]);
    }
}

#[test]
fn cas_must_succeed_while_the_key_holds_its_value() {
    let refused = Fail(RefusedCas);
    let cases = [
        ("n1 cas@x [1, 2] -> fail {code=20}", refused),
        ("n1 cas@x [1, 2] -> fail {code=22}; n0 read@x -> 1", refused),
        ("n1 cas@x [1, 2] -> fail {code=22}; n0 read@x -> 3", Pass),
        ("n1 cas@x [1, 2] -> fail {code=11}; n0 read@x -> 1", Pass),
        ("n1 cas@y [1, 2] -> fail {code=20}", Pass),
    ];
    let prefix = "n0 write@x 1 -> 1";
    assert_outcomes("cas/linearizable", prefix, &cases);
    // Sequential consistency does not order the operations of different clients.
    assert_outcomes("cas/sequential", prefix, &cases.map(|(it, _)| (it, Pass)));
}

#[test]
fn timestamps_increase_across_nodes() {
    let cases = [
        ("n1 ts -> 9", Pass),
        ("n1 ts -> 5", Fail(TimestampRegress)),
        ("n1 ts -> 9; n0 ts -> 7", Fail(TimestampRegress)),
        ("n1 ts -> timeout", Unknown),
    ];
    assert_outcomes("lin-tso", "n0 ts -> 5", &cases);
}
