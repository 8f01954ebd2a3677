//! Tests the `siblings` monitor of the `vector-kv` workload.

use checker::report::AnomalyKind::*;

use super::script::Outcome::{self, Fail, Pass, Unknown};
use super::script::{assert_anomaly, assert_outcomes, play};

const SIBLINGS: &str = "vector-kv/siblings";

/// A key that only the clients of n0 use, and a key that all clients share.
const KEYS: [&str; 2] = ["n0-x", "x"];

pub(super) const ALICE: &str = "{value='Alice', clock=[1, 0]}";
/// Concurrent with `ALICE`.
pub(super) const BOB: &str = "{value='Bob', clock=[0, 1]}";
/// Dominates `ALICE` and `BOB`.
pub(super) const BOTH: &str = "{value='Alice+Bob', clock=[1, 1]}";
/// Dominates `ALICE`, and is concurrent with `BOB` and `BOTH`.
const CAROL: &str = "{value='Carol', clock=[2, 0]}";

/// Returns the puts that give `key` the siblings `ALICE` and `BOB` on n0.
fn conflict(key: &str) -> String {
    format!(
        "n0 kv_put@{key} {ALICE} -> {{status='written'}};
         n0 kv_put@{key} {BOB} -> {{status='conflict', siblings=2}}"
    )
}

/// Asserts the outcome for each list of siblings that a get on n0 returns after `prefix`.
#[track_caller]
fn assert_gets(name: &str, prefix: &str, key: &str, cases: &[(&[&str], Outcome)]) {
    for (siblings, expected) in cases {
        let get = format!("n0 kv_get@{key} -> [{}]", siblings.join(", "));
        assert_outcomes(name, prefix, &[(&get, *expected)]);
    }
}

#[test]
fn put_status_follows_the_order_of_vector_clocks() {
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
        ("[2, 1]", "{status='stale'}", wrong),
        ("[2, 0]", "fail {code=22}", wrong),
        // An unavailable node has not rejected the put.
        ("[2, 0]", "fail {code=11}", Pass),
    ] {
        for key in KEYS {
            let prefix = format!("n0 kv_put@{key} {BOTH} -> {{status='written'}}");
            let put = format!("n0 kv_put@{key} {{value='b', clock={clock}}} -> {response}");
            assert_outcomes(SIBLINGS, &prefix, &[(&put, expected)]);
        }
    }
}

#[test]
fn get_returns_exactly_the_concurrent_values() {
    for key in KEYS {
        assert_gets(
            SIBLINGS,
            &conflict(key),
            key,
            &[
                (&[ALICE, BOB], Pass),
                (&[BOB, ALICE], Pass),
                (&[ALICE], Fail(LostSibling)),
                (&[], Fail(LostSibling)),
                (&[ALICE, BOB, ALICE], Fail(DuplicateSibling)),
                (&[BOB, CAROL], Fail(PhantomSibling)),
                (
                    &[ALICE, "{value='Eve', clock=[0, 1]}"],
                    Fail(PhantomSibling),
                ),
            ],
        );
    }
}

#[test]
fn only_an_unwritten_key_may_be_missing() {
    let cases = [
        ("n0 kv_get@y -> []", Pass),
        ("n0 kv_get@y -> fail {code=20}", Pass),
        ("n0 kv_get@x -> fail {code=20}", Fail(LostSibling)),
        ("n0 kv_get@x -> fail {code=11}", Pass),
    ];
    assert_outcomes(SIBLINGS, &conflict("x"), &cases);
}

#[test]
fn equal_values_with_concurrent_clocks_are_siblings() {
    let twin = "{value='Alice', clock=[0, 1]}";
    let prefix = conflict("x").replace(BOB, twin);
    assert_gets(
        SIBLINGS,
        &prefix,
        "x",
        &[(&[ALICE, twin], Pass), (&[twin], Fail(LostSibling))],
    );
}

#[test]
fn put_that_timed_out_takes_effect_fully_or_not_at_all() {
    for key in KEYS {
        let prefix = format!("{}; n0 kv_put@{key} {BOTH} -> timeout", conflict(key));
        assert_gets(
            SIBLINGS,
            &prefix,
            key,
            &[
                (&[ALICE, BOB], Pass),
                (&[BOTH], Pass),
                (&[ALICE, BOTH], Fail(DominatedSibling)),
            ],
        );
    }
}

#[test]
fn failed_put_has_no_effect() {
    for key in KEYS {
        let prefix = format!(
            "{}; n0 kv_put@{key} {BOTH} -> fail {{code=11}}",
            conflict(key)
        );
        assert_gets(
            SIBLINGS,
            &prefix,
            key,
            &[(&[ALICE, BOB], Pass), (&[BOTH], Fail(PhantomSibling))],
        );
    }
}

#[test]
fn overlapping_puts_take_effect_in_some_order() {
    let first = "{status='written'}";
    let second = "{status='conflict', siblings=2}";
    for (alice_response, bob_response, expected) in [
        (first, second, Pass),
        (second, first, Pass),
        (first, first, Fail(WrongStatus)),
        (second, second, Fail(WrongStatus)),
    ] {
        let script = format!(
            "n0 kv_put@n0-x {ALICE} -> pending;
             n0 kv_put@n0-x {BOB} -> {bob_response};
             reply {alice_response}"
        );
        assert_outcomes(SIBLINGS, "", &[(&script, expected)]);
    }
}

#[test]
fn conflict_proves_that_a_put_without_a_response_was_stored() {
    for (response, expected) in [
        ("{status='written'}", Pass),
        ("{status='conflict', siblings=2}", Fail(LostSibling)),
    ] {
        let prefix = format!(
            "n0 kv_put@n0-x {ALICE} -> timeout;
             n0 kv_put@n0-x {BOB} -> {response}"
        );
        assert_gets(
            SIBLINGS,
            &prefix,
            "n0-x",
            &[(&[ALICE, BOB], Pass), (&[BOB], expected)],
        );
    }
}

#[test]
fn put_may_or_may_not_meet_the_values_of_another_node() {
    let prefix = format!("n1 kv_put@x {CAROL} -> {{status='written'}}; n1>n0 {{}}");
    for (sibling, response, expected) in [
        (BOB, "{status='written'}", Pass),
        (BOB, "{status='conflict', siblings=2}", Pass),
        (BOB, "{status='conflict', siblings=3}", Fail(WrongStatus)),
        (BOB, "{status='stale'}", Fail(WrongStatus)),
        (ALICE, "{status='written'}", Pass),
        (ALICE, "{status='stale'}", Pass),
    ] {
        let put = format!("n0 kv_put@x {sibling} -> {response}");
        assert_outcomes(SIBLINGS, &prefix, &[(&put, expected)]);
    }
}

#[test]
fn replicated_value_must_stay_once_it_was_read() {
    let put = format!("n1 kv_put@x {ALICE} -> {{status='written'}}; n1>n0 {{}}");
    assert_gets(SIBLINGS, &put, "x", &[(&[], Pass), (&[ALICE], Pass)]);

    let put_and_get = format!("{put}; n0 kv_get@x -> [{ALICE}]");
    assert_gets(SIBLINGS, &put_and_get, "x", &[(&[], Fail(LostSibling))]);
}

#[test]
fn resolve_ends_a_conflict_until_the_next_concurrent_put() {
    for key in KEYS {
        let mut prefix = format!("{}; n0 kv_resolve@{key} {BOTH} -> {{}}", conflict(key));
        assert_gets(
            SIBLINGS,
            &prefix,
            key,
            &[
                (&[BOTH], Pass),
                (&[ALICE, BOB, BOTH], Fail(Unresolved)),
                (&[BOB], Fail(DominatedSibling)),
            ],
        );

        prefix += &format!("; n0 kv_put@{key} {CAROL} -> {{status='conflict', siblings=2}}");
        assert_gets(SIBLINGS, &prefix, key, &[(&[BOTH, CAROL], Pass)]);
    }
}

#[test]
fn wrong_get_cites_the_write_that_it_contradicts() {
    for (siblings, kind) in [
        ("", LostSibling),
        (ALICE, DominatedSibling),
        ("{value='Carol', clock=[3, 0]}", PhantomSibling),
    ] {
        let script = format!(
            "n0 kv_put@x {ALICE} -> {{status='written'}};
             *n0 kv_put@x {CAROL} -> {{status='written'}};
             *n0 kv_get@x -> [{siblings}]"
        );
        assert_anomaly(SIBLINGS, &script, kind, &["n0"]);
    }
}

#[test]
fn wrong_status_cites_the_put() {
    let script = format!(
        "{}; *n0 kv_put@x {CAROL} -> {{status='written'}}",
        conflict("x")
    );
    assert_anomaly(SIBLINGS, &script, WrongStatus, &["n0"]);
}

#[test]
fn anomalies_after_a_resolve_cite_it() {
    let kept_too_much = format!(
        "n0 kv_put@x {BOB} -> {{status='written'}};
         *n0 kv_resolve@x {BOTH} -> {{}};
         *n0 kv_get@x -> [{BOB}, {BOTH}]"
    );
    assert_anomaly(SIBLINGS, &kept_too_much, Unresolved, &["n0"]);
}

#[test]
fn puts_are_counted_by_their_relation_to_the_stored_clocks() {
    let script = format!(
        "n0 kv_put@x {BOB} -> {{status='written'}};
         n0 kv_put@x {CAROL} -> {{status='conflict', siblings=2}};
         n0 kv_put@x {BOTH} -> {{status='conflict', siblings=2}};
         n0 kv_put@x {ALICE} -> {{status='stale'}}"
    );
    let stats = play(SIBLINGS, &script).result.stats;
    assert_eq!(stats["puts_first"], 1);
    assert_eq!(stats["puts_concurrent"], 2);
    assert_eq!(stats["puts_dominated"], 1);
    assert_eq!(stats["puts_dominating"], 0);
}

#[test]
fn too_many_possible_orders_are_unknown() {
    for (timeout_count, expected) in [(3, Pass), (12, Unknown)] {
        let mut prefix = String::new();
        for index in 0..timeout_count {
            let clock = [index, timeout_count - index];
            prefix += &format!("n0 kv_put@n0-x {{value='a', clock={clock:?}}} -> timeout;");
        }
        let put = "n0 kv_put@n0-x {value='b', clock=[20, 20]} -> {status='written'}";
        assert_outcomes(SIBLINGS, &prefix, &[(put, expected)]);
    }
}

#[test]
fn run_without_successful_writes_is_unknown() {
    let timeouts = format!("n0 kv_put@x {ALICE} -> timeout; n0 kv_resolve@x {BOTH} -> timeout");
    assert_outcomes(SIBLINGS, "", &[("", Unknown), (&timeouts, Unknown)]);
}
