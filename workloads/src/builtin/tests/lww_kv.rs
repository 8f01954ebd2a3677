//! Tests the `register`, `updated` and `ties` monitors of the `lww-kv` workload.

use checker::report::AnomalyKind::*;

use super::script::Outcome::{Fail, Pass, Unknown};
use super::script::{assert_anomaly, assert_outcomes, play};

const REGISTER: &str = "lww-kv/register";
const UPDATED: &str = "lww-kv/updated";
const TIES: &str = "lww-kv/ties";

#[test]
fn reads_return_the_newest_entry_of_their_node() {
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
    assert_outcomes(REGISTER, prefix, &cases);
}

#[test]
fn merges_count_only_newer_entries() {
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
    assert_outcomes(UPDATED, prefix, &cases);
}

#[test]
fn summary_counts_the_merges_with_one_possible_answer() {
    let merge = "n0 kv_merge {x={value='a', ts=1}} -> {updated=1}";
    let summary = play(UPDATED, merge).result.summary;
    assert!(summary.contains("(1 checked against"), "{summary}");
}

#[test]
fn ties_have_the_same_winner_on_every_node() {
    let prefix = "n0 kv_merge {tie-x={value='a', ts=1}} -> {}; \
                  n0 kv_merge {tie-x={value='b', ts=1}} -> {}; \
                  n0 kv_read@tie-x -> {value='a', ts=1}; \
                  n1 kv_merge {tie-x={value='b', ts=1}} -> {}";
    let cases = [
        ("n0 kv_read@tie-x -> {value='b', ts=1}", Fail(Diverged)),
        // Until the final phase, n1 may know only one of the entries.
        ("n1 kv_read@tie-x -> {value='b', ts=1}", Unknown),
        ("final; n1 kv_read@tie-x -> {value='a', ts=1}", Pass),
        (
            "final; n1 kv_read@tie-x -> {value='b', ts=1}",
            Fail(Diverged),
        ),
    ];
    assert_outcomes(TIES, prefix, &cases);
}

#[test]
fn examples_of_the_task_pass() {
    let script = "n0 kv_read@missing -> fail {code=20};
                  n0 write@x 'hello' -> {value='hello', ts=1704067200.123};
                  n0 kv_read@x -> {value='hello', ts=1704067200.123};
                  n0 kv_merge {x={value='world', ts=1704067201.0}} -> {updated=1};
                  n0 kv_read@x -> {value='world', ts=1704067201}";
    for name in [REGISTER, UPDATED] {
        assert_outcomes(name, "", &[(script, Pass)]);
    }
}

#[test]
fn keys_and_values_are_compared_exactly() {
    let cases = [
        ("n0 kv_read@x -> {value='7', ts=1}", Pass),
        ("n0 kv_read@x -> {value=7, ts=1}", Fail(PhantomValue)),
        ("n0 kv_read@X -> {value='7', ts=1}", Fail(MissingKey)),
        ("n0 kv_read@X -> {}", Fail(MissingKey)),
    ];
    assert_outcomes(REGISTER, "n0 write@x '7' -> {value='7', ts=1}", &cases);
}

#[test]
fn read_may_or_may_not_see_an_overlapping_write() {
    let prefix = "n0 write@x 'a' -> {value='a', ts=1};
                  n0 kv_read@x -> pending;
                  n0 write@x 'b' -> {value='b', ts=2}";
    let cases = [
        ("reply {value='a', ts=1}", Pass),
        ("reply {value='b', ts=2}", Pass),
        ("reply fail {code=20}", Fail(LostWrite)),
    ];
    assert_outcomes(REGISTER, prefix, &cases);
}

#[test]
fn write_reports_the_timestamp_that_it_stored() {
    let prefix = "n0 write@x 'a' -> pending; n0 kv_read@x -> {value='a', ts=1}";
    let cases = [
        ("reply {value='a', ts=1}", Pass),
        ("reply {value='a', ts=2}", Fail(WrongTimestamp)),
    ];
    assert_outcomes(REGISTER, prefix, &cases);
}

#[test]
fn merge_takes_effect_according_to_its_outcome() {
    let old = "n0 kv_read@x -> {value='a', ts=1}";
    let new = "n0 kv_read@x -> {value='b', ts=2}";
    for (response, cases) in [
        ("{updated=1}", [(old, Fail(LostWrite)), (new, Pass)]),
        ("timeout", [(old, Pass), (new, Pass)]),
        ("fail {code=11}", [(old, Pass), (new, Fail(PhantomValue))]),
    ] {
        let prefix = format!(
            "n0 write@x 'a' -> {{value='a', ts=1}};
             n0 kv_merge {{x={{value='b', ts=2}}}} -> {response}"
        );
        assert_outcomes(REGISTER, &prefix, &cases);
    }
}

#[test]
fn wrong_read_cites_the_write_that_it_contradicts() {
    for (response, kind) in [
        ("fail {code=20}", LostWrite),
        ("{value='a', ts=1}", BackwardsMerge),
        ("{value='b', ts=3}", WrongTimestamp),
    ] {
        let script = format!(
            "*n0 write@x 'b' -> {{value='b', ts=2}};
             n0 kv_merge {{x={{value='a', ts=1}}}} -> {{updated=0}};
             *n0 kv_read@x -> {response}"
        );
        assert_anomaly(REGISTER, &script, kind, &["n0"]);
    }
}

#[test]
fn replicated_entry_must_stay_once_it_was_read() {
    let script = "n0 write@x 'a' -> {value='a', ts=1};
                  n1 kv_read@x -> fail {code=20};
                  n0>n1 {};
                  *n1 kv_read@x -> {value='a', ts=1};
                  *n1 kv_read@x -> fail {code=20}";
    assert_anomaly(REGISTER, script, LostWrite, &["n1"]);
}

#[test]
fn later_write_gets_a_later_timestamp_unless_clocks_are_skewed() {
    let prefix = "n0 write@x 'a' -> {value='a', ts=5}; n0 kv_read@x -> {value='a', ts=5}";
    let lost = Fail(LostOverwrite);
    let cases = [
        ("n0 write@x 'b' -> {value='b', ts=4}", lost),
        ("n0 write@y 'b' -> {value='b', ts=4}", Pass),
        // Clocks may be coarse, and may differ by 1.1 s.
        ("wait 1090; n0 write@x 'b' -> {value='b', ts=5}", Pass),
        ("wait 1090; n1 write@x 'b' -> {value='b', ts=4}", Pass),
        ("wait 1100; n0 write@x 'b' -> {value='b', ts=5}", lost),
        ("wait 1100; n1 write@x 'b' -> {value='b', ts=5}", lost),
        ("wait 1100; n1 write@x 'b' -> {value='b', ts=6}", Pass),
    ];
    assert_outcomes(REGISTER, prefix, &cases);

    let allowed = cases.map(|(script, _)| (script, Pass));
    assert_outcomes(REGISTER, &format!("skew; {prefix}"), &allowed);
    assert_outcomes(REGISTER, &format!("skew; heal; {prefix}"), &allowed);
    assert_outcomes(
        REGISTER,
        &format!("skew; heal; wait 10001; {prefix}"),
        &cases,
    );
}

#[test]
fn overlapping_writes_may_get_timestamps_in_either_order() {
    let script = "n0 write@x 'a' -> pending;
                  n0 write@x 'b' -> {value='b', ts=2};
                  reply {value='a', ts=1};
                  n0 kv_read@x -> {value='b', ts=2}";
    assert_outcomes(REGISTER, "", &[(script, Pass)]);
}

#[test]
fn lost_overwrite_cites_the_earlier_write_with_the_highest_timestamp() {
    let script = "*n0 write@x 'a' -> {value='a', ts=9};
                  n1 write@x 'b' -> {value='b', ts=1};
                  wait 2000;
                  *n1 write@x 'c' -> {value='c', ts=2}";
    assert_anomaly(REGISTER, script, LostOverwrite, &["n1"]);
}

#[test]
fn later_local_write_wins_a_tie() {
    for (gap_ms, step, value, expected) in [
        (100, "", "b", Pass),
        (100, "", "a", Fail(LostOverwrite)),
        // Almost simultaneous writes may be ordered by a tiebreaker.
        (10, "", "a", Pass),
        // So may an entry that comes back from another node.
        (100, "n1>n0 {}", "a", Pass),
        (100, "n0 kv_merge {x={value='a', ts=5}} -> {}", "a", Pass),
    ] {
        let script = format!(
            "n0 write@x 'a' -> {{value='a', ts=5}};
             wait {gap_ms};
             n0 write@x 'b' -> {{value='b', ts=5}};
             {step};
             n0 kv_read@x -> {{value='{value}', ts=5}}"
        );
        assert_outcomes(REGISTER, "", &[(&script, expected)]);
    }
}

#[test]
fn merge_counts_each_key_separately() {
    let prefix = "*n0 write@x 'a' -> {value='a', ts=2};
                  n0 write@y 'b' -> {value='b', ts=2};
                  *n0 kv_merge {x={value='old', ts=1}, y={value='new', ts=3}, \
                  z={value='first', ts=1}} -> pending";
    let cases = [
        ("reply {updated=1}", Fail(WrongUpdated)),
        ("reply {updated=2}", Pass),
    ];
    assert_outcomes(UPDATED, prefix, &cases);

    let too_high = format!("{prefix}; reply {{updated=3}}");
    assert_anomaly(UPDATED, &too_high, WrongUpdated, &["n0"]);

    let stats = play(UPDATED, &format!("{prefix}; reply {{updated=2}}"))
        .result
        .stats;
    assert_eq!(stats["entries_merged"], 3);
    assert_eq!(stats["entries_updated"], 2);
}

#[test]
fn equal_timestamp_counts_only_if_it_may_win_a_tie() {
    let prefix = "n0 write@x 'a' -> {value='a', ts=2}";
    let counts_duplicate = "n0 kv_merge {x={value='a', ts=2}} -> {updated=1}";
    let cases = [
        ("n0 kv_merge {x={value='b', ts=2}} -> {updated=0}", Pass),
        ("n0 kv_merge {x={value='b', ts=2}} -> {updated=1}", Pass),
        ("n0 kv_merge {x={value='a', ts=2}} -> {updated=0}", Pass),
        (counts_duplicate, Fail(WrongUpdated)),
        (&format!("without ties; {counts_duplicate}"), Pass),
    ];
    assert_outcomes(UPDATED, prefix, &cases);
}

#[test]
fn write_that_timed_out_leaves_the_count_open_until_it_is_read() {
    let ignores = "n0 kv_merge {x={value='b', ts=2}} -> {updated=0}";
    let counts = "n0 kv_merge {x={value='b', ts=2}} -> {updated=1}";
    let wrong = Fail(WrongUpdated);
    for (response, cases) in [
        ("timeout", [(ignores, Pass), (counts, Pass)]),
        ("{value='a', ts=1}", [(ignores, wrong), (counts, Pass)]),
        ("{value='a', ts=3}", [(ignores, Pass), (counts, wrong)]),
    ] {
        let prefix = format!("n0 write@x 'a' -> timeout; n0 kv_read@x -> {response}");
        assert_outcomes(UPDATED, &prefix, &cases);
    }
}

#[test]
fn any_tiebreaker_is_allowed_except_the_order_of_arrival() {
    let script_with = |kept_by_n0: &str, kept_by_n1: &str| {
        format!(
            "n0 kv_merge {{tie-x={{value='a', ts=1}}}} -> {{}};
             n0 kv_merge {{tie-x={{value='b', ts=1}}}} -> {{}};
             n1 kv_merge {{tie-x={{value='b', ts=1}}}} -> {{}};
             n1 kv_merge {{tie-x={{value='a', ts=1}}}} -> {{}};
             *n0 kv_read@tie-x -> {{value='{kept_by_n0}', ts=1}};
             *n1 kv_read@tie-x -> {{value='{kept_by_n1}', ts=1}}"
        )
    };

    assert_outcomes(TIES, "", &[(&script_with("a", "a"), Pass)]);
    assert_outcomes(TIES, "", &[(&script_with("b", "b"), Pass)]);
    assert_anomaly(TIES, &script_with("a", "b"), Diverged, &["n0", "n1"]);
    assert_anomaly(TIES, &script_with("b", "a"), Diverged, &["n0", "n1"]);
}

#[test]
fn node_is_not_blamed_for_a_tied_entry_that_it_had_not_received() {
    let prefix = "n0 kv_merge {tie-x={value='a', ts=1}} -> {};
                  n1 kv_merge {tie-x={value='b', ts=1}} -> {};
                  final;
                  n0 kv_read@tie-x -> {value='a', ts=1};
                  n1 kv_read@tie-x -> {value='b', ts=1}";
    let cases = [
        ("", Fail(Diverged)),
        ("n0>n1 {}; n1 kv_read@tie-x -> {value='a', ts=1}", Pass),
    ];
    assert_outcomes(TIES, prefix, &cases);

    let lost_merge = format!("{prefix}; n1 kv_merge {{tie-x={{value='a', ts=1}}}} -> timeout");
    assert!(play(TIES, &lost_merge).result.anomalies.is_empty());
}

#[test]
fn run_without_relevant_responses_is_unknown() {
    let only_write = "n0 write@x 'a' -> {value='a', ts=1}";
    for name in [REGISTER, UPDATED, TIES] {
        assert_outcomes(name, "", &[("", Unknown), (only_write, Unknown)]);
    }

    let no_tie = "n0 kv_merge {tie-x={value='a', ts=1}} -> {};
                  n1 kv_merge {tie-x={value='a', ts=1}} -> {}";
    assert_outcomes(TIES, "", &[(no_tie, Unknown)]);
}
