//! Tests the `convergence` monitors of `anti-entropy`, `lww-kv` and `vector-kv`.

use checker::report::AnomalyKind::*;

use super::script::Outcome::{self, Fail, Pass, Unknown};
use super::script::{assert_anomaly, assert_outcomes, play};
use super::vector_kv::{ALICE, BOB, BOTH};

const SET: &str = "anti-entropy/convergence";
const LWW: &str = "lww-kv/convergence";
const VECTOR: &str = "vector-kv/convergence";

/// Asserts the outcome of `script`, and that the final phase goes on unless the check passes.
#[track_caller]
fn assert_ends_with(name: &str, script: &str, expected: Outcome) {
    let report = play(name, script);
    assert_eq!(report.outcome(), expected, "{script}");
    assert_eq!(report.has_converged, expected == Pass, "{script}");
}

/// Returns a sync in which `node` lists its elements.
fn list_set(node: &str, list: &str) -> String {
    format!("{node} digest_sync {{remote_messages=[]}} -> {{match=false, local_messages={list}}}")
}

/// Returns a final pass in which both nodes return `list` and the same digest.
fn final_sets(list: &str) -> String {
    let mut script = "final;".to_owned();
    for node in ["n0", "n1"] {
        script += &format!("{node} digest -> {{digest='d'}}; {};", list_set(node, list));
    }
    script
}

#[test]
fn sets_keep_every_acknowledged_element() {
    for (response, list, expected) in [
        ("{}", "[1, 2]", Pass),
        ("{}", "[1]", Fail(LostElement)),
        ("timeout", "[1, 2]", Pass),
        ("timeout", "[1]", Pass),
        ("fail {code=11}", "[1]", Pass),
    ] {
        let reads = final_sets(list);
        let script = format!("n0 broadcast 1 -> {{}}; n1 broadcast 2 -> {response}; {reads}");
        assert_ends_with(SET, &script, expected);
    }
}

#[test]
fn only_the_last_list_of_each_node_counts() {
    let prefix = format!(
        "n0 broadcast 1 -> {{}}; n1 broadcast 2 -> {{}}; {}",
        final_sets("[]")
    );
    let script = format!(
        "{prefix} {}; {}",
        list_set("n0", "[1, 2]"),
        list_set("n1", "[2, 1]")
    );
    assert_ends_with(SET, &script, Pass);
}

#[test]
fn set_anomalies_cite_their_evidence() {
    let digests = "final; n0 digest -> {digest='d'}; n1 digest -> {digest='d'}";
    let complete = list_set("n0", "[1]");
    let empty = list_set("n1", "[]");

    let loss = format!("*n0 broadcast 1 -> {{}}; {digests}; {complete}; *{empty}");
    assert_anomaly(SET, &loss, LostElement, &["n1"]);

    let divergence = format!("n0 broadcast 1 -> timeout; {digests}; *{complete}; *{empty}");
    assert_anomaly(SET, &divergence, Diverged, &["n0", "n1"]);
}

#[test]
fn equal_sets_end_with_equal_digests() {
    let script = format!(
        "n0 broadcast 1 -> {{}}; {}
         *n0 digest -> {{digest='d'}};
         *n1 digest -> {{digest='e'}}",
        final_sets("[1]")
    );
    assert_anomaly(SET, &script, DigestMismatch, &["n0", "n1"]);
    assert_ends_with(SET, &format!("without digest; {script}"), Pass);
}

#[test]
fn set_is_unknown_while_a_final_request_has_no_response() {
    let prefix = format!("n0 broadcast 1 -> {{}}; {}", final_sets("[1]"));
    for (request, response) in [
        ("digest", "{digest='d'}"),
        ("digest_sync {remote_messages=[]}", "{local_messages=[1]}"),
        ("digest_sync {remote_messages=[1]}", "{local_messages=[1]}"),
    ] {
        let timeout = format!("{prefix} n1 {request} -> timeout");
        assert_ends_with(SET, &timeout, Unknown);

        let retry = format!("{timeout}; n1 {request} -> {response}");
        assert_ends_with(SET, &retry, Pass);
    }
}

#[test]
fn lww_nodes_end_with_the_newest_entry() {
    let old = "{value='a', ts=1}";
    let new = "{value='b', ts=2}";
    let tied = "{value='b', ts=1}";
    let missing = "fail {code=20}";
    for (second_write, on_n0, on_n1, expected) in [
        (new, new, new, Pass),
        (new, old, old, Fail(LostWrite)),
        (new, missing, missing, Fail(LostWrite)),
        (new, old, missing, Fail(LostWrite)),
        (new, old, new, Fail(Diverged)),
        (new, new, missing, Fail(Diverged)),
        (new, new, "timeout", Unknown),
        (new, old, "timeout", Fail(LostWrite)),
        ("timeout", old, old, Pass),
        ("timeout", new, new, Pass),
        ("timeout", old, new, Fail(Diverged)),
        (tied, old, old, Pass),
        (tied, tied, tied, Pass),
        (tied, old, tied, Fail(Diverged)),
    ] {
        let script = format!(
            "n0 write@x 'a' -> {old}; n1 write@x 'b' -> {second_write};
             final; n0 kv_read@x -> {on_n0}; n1 kv_read@x -> {on_n1}"
        );
        assert_ends_with(LWW, &script, expected);
    }
}

#[test]
fn lww_timestamps_are_compared_exactly() {
    for (older, newer) in [("1.0000000001", "1.0000000002"), ("1e35", "2e35")] {
        for (final_ts, expected) in [(older, Fail(LostWrite)), (newer, Pass)] {
            let script = format!(
                "n0 write@x 'v' -> {{value='v', ts={older}}};
                 n0 write@x 'v' -> {{value='v', ts={newer}}};
                 final;
                 n0 kv_read@x -> {{value='v', ts={final_ts}}};
                 n1 kv_read@x -> {{value='v', ts={final_ts}}}"
            );
            assert_ends_with(LWW, &script, expected);
        }
    }
}

#[test]
fn lww_lost_write_cites_the_merge_that_delivered_it() {
    let script = "*n1 kv_merge {x={value='a', ts=1}} -> {updated=1};
                  final;
                  *n0 kv_read@x -> fail {code=20};
                  n1 kv_read@x -> fail {code=20}";
    assert_anomaly(LWW, script, LostWrite, &["n0"]);
}

#[test]
fn lww_node_is_not_blamed_if_its_final_merge_timed_out() {
    let entry = "{value='a', ts=1}";
    for (response, expected) in [("timeout", Unknown), ("{updated=1}", Fail(Diverged))] {
        let script = format!(
            "n0 write@x 'a' -> {entry};
             final; n1 kv_merge {{x={entry}}} -> {response};
             n0 kv_read@x -> {entry}; n1 kv_read@x -> fail {{code=20}}"
        );
        assert_ends_with(LWW, &script, expected);
    }
}

#[test]
fn lww_tie_key_prolongs_the_final_phase_but_is_left_to_the_ties_check() {
    let script = "n0 kv_merge {tie-x={value='a', ts=1}} -> {};
                  n1 kv_merge {tie-x={value='b', ts=1}} -> {};
                  final;
                  n0 kv_read@tie-x -> {value='a', ts=1};
                  n1 kv_read@tie-x -> {value='b', ts=1}";
    let report = play(LWW, script);
    assert_eq!(report.outcome(), Pass);
    assert!(!report.has_converged);
}

#[test]
fn lww_excuses_a_tie_only_if_its_writes_may_have_been_simultaneous() {
    let reads = "final; n0 kv_read@x -> {value='b', ts=1}; n1 kv_read@x -> {value='a', ts=1}";
    for (first_response, expected) in [("timeout", Pass), ("{value='a', ts=1}", Fail(Diverged))] {
        let script = format!(
            "without ties; n0 write@x 'a' -> {first_response}; wait 2000;
             n0 write@x 'b' -> {{value='b', ts=1}}; {reads}"
        );
        assert_eq!(play(LWW, &script).outcome(), expected, "{script}");
    }
}

#[test]
fn lww_may_lose_a_later_write_with_an_older_timestamp() {
    let script = "n1 write@x 'earlier' -> {value='earlier', ts=1};
                  n0 write@x 'winner' -> {value='winner', ts=3};
                  n1 write@x 'later' -> {value='later', ts=2};
                  final;
                  n0 kv_read@x -> {value='winner', ts=3};
                  n1 kv_read@x -> {value='winner', ts=3}";
    let report = play(LWW, script);
    assert_eq!(report.outcome(), Pass);
    assert_eq!(report.result.stats["acknowledged_writes"], 3);
    assert_eq!(report.result.stats["lost_later_writes"], 1);
}

/// Returns concurrent puts of `ALICE` on n0 and of `BOB` on n1.
fn concurrent_puts() -> String {
    format!(
        "n0 kv_put@x {ALICE} -> {{status='written'}};
         n1 kv_put@x {BOB} -> {{status='written'}}"
    )
}

/// Returns a final pass in which the nodes return these siblings.
fn final_gets(on_n0: &[&str], on_n1: &[&str]) -> String {
    format!(
        "final; n0 kv_get@x -> [{}]; n1 kv_get@x -> [{}]",
        on_n0.join(", "),
        on_n1.join(", ")
    )
}

#[test]
fn replicating_nodes_end_with_the_same_siblings() {
    let puts = concurrent_puts();
    for (gets, expected) in [
        (final_gets(&[ALICE, BOB], &[BOB, ALICE]), Pass),
        (final_gets(&[ALICE], &[BOB]), Fail(Diverged)),
        (final_gets(&[BOB], &[BOB]), Fail(LostSibling)),
    ] {
        assert_ends_with(VECTOR, &format!("{puts}; n0>n1 {{}}; {gets}"), expected);
        // Replication is optional, and without it there is nothing to check.
        assert_eq!(
            play(VECTOR, &format!("{puts}; {gets}")).result.verdict(),
            checker::Verdict::Unknown
        );
    }
}

#[test]
fn final_siblings_are_the_values_that_nothing_dominates() {
    let prefix = format!("{}; n0>n1 {{}}", concurrent_puts());
    let written = "{status='written'}";
    for (response, siblings, expected) in [
        (written, vec![BOTH], Pass),
        (written, vec![ALICE, BOB], Fail(LostSibling)),
        (written, vec![ALICE, BOTH], Fail(DominatedSibling)),
        ("timeout", vec![BOTH], Pass),
        ("timeout", vec![ALICE, BOB], Pass),
        // The `siblings` check reports a wrong rejection.
        ("{status='stale'}", vec![ALICE, BOB], Pass),
    ] {
        let gets = final_gets(&siblings, &siblings);
        let script = format!("{prefix}; n0 kv_put@x {BOTH} -> {response}; {gets}");
        assert_ends_with(VECTOR, &script, expected);
    }
}

#[test]
fn final_resolve_does_not_hide_a_lost_sibling() {
    let script = format!(
        "*n0 kv_put@x {ALICE} -> {{status='written'}};
         n1 kv_put@x {BOB} -> {{status='written'}};
         n1>n0 {{}};
         final; *n0 kv_get@x -> [{BOB}]; n1 kv_get@x -> [{BOB}];
         n0 kv_resolve@x {BOTH} -> {{}}; {}",
        final_gets(&[BOTH], &[BOTH])
    );
    assert_anomaly(VECTOR, &script, LostSibling, &["n0"]);
}

#[test]
fn final_put_may_precede_the_resolve() {
    let script = format!(
        "n0 kv_put@x {ALICE} -> {{status='written'}};
         n0>n1 {{}};
         {};
         n1 kv_put@x {BOB} -> {{status='written'}};
         n0 kv_resolve@x {BOTH} -> {{}}; {}",
        final_gets(&[ALICE], &[ALICE]),
        final_gets(&[BOTH], &[BOTH])
    );
    assert_ends_with(VECTOR, &script, Pass);
}

#[test]
fn only_shared_keys_need_final_gets() {
    let gets = final_gets(&[ALICE, BOB], &[ALICE, BOB]);
    let prefix = format!("{}; n0>n1 {{}}", concurrent_puts());
    for (key, expected) in [("p0-a", Pass), ("n0-a", Pass), ("new-a", Unknown)] {
        let script = format!("{prefix}; n0 kv_put@{key} {BOB} -> {{status='written'}}; {gets}");
        assert_ends_with(VECTOR, &script, expected);
    }
}

#[test]
fn run_without_updates_or_final_reads_is_unknown() {
    assert_outcomes(
        SET,
        "",
        &[
            ("", Unknown),
            ("n0 broadcast 1 -> {}", Unknown),
            (&final_sets("[]"), Unknown),
        ],
    );
    assert_outcomes(
        LWW,
        "",
        &[
            ("", Unknown),
            ("n0 write@x 'a' -> {value='a', ts=1}", Unknown),
        ],
    );
    assert_outcomes(VECTOR, "n0>n1 {}", &[(&concurrent_puts(), Unknown)]);
}
