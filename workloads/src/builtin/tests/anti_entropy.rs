//! Tests the `digest`, `sync` and `transferred` monitors of the `anti-entropy` workload.

use checker::report::AnomalyKind::*;

use super::script::Outcome::{Fail, Pass, Unknown};
use super::script::{assert_anomaly, assert_outcomes, play};

const DIGEST: &str = "anti-entropy/digest";
const SYNC: &str = "anti-entropy/sync";
const TRANSFERRED: &str = "anti-entropy/transferred";

/// Gives n0 the set {1, 2}, whose digest is `d`.
const PREFIX: &str =
    "n0 broadcast 1 -> {}; n0 broadcast 2 -> {}; n0 digest -> {digest='d', count=2}";

/// Follows `PREFIX`, and sends n0 the set {2, 3}.
const SYNC_2_3: &str = "n0 digest_sync {remote_digest='x', remote_messages=[2, 3]} -> \
                        {match=false, transferred=1, local_messages=[1, 2]}";

#[test]
fn digests_are_equal_only_for_equal_sets() {
    let mismatch = Fail(DigestMismatch);
    for (second_element, response, expected) in [
        ("1 -> {}", "{digest='d', count=2}", Pass),
        ("1 -> {}", "{digest='e', count=2}", mismatch),
        ("3 -> {}", "{digest='e', count=2}", Pass),
        ("3 -> {}", "{digest='d', count=2}", mismatch),
        ("2 -> {}", "{digest='e', count=2}", Fail(WrongCount)),
        ("3 -> {}", "{digest='e', count=1}", Fail(WrongCount)),
        ("3 -> timeout", "{digest='e', count=1}", Pass),
        ("3 -> timeout", "{digest='e', count=2}", Pass),
    ] {
        let script = format!(
            "n1 broadcast 2 -> {{}}; n1 broadcast {second_element}; n1 digest -> {response}"
        );
        assert_outcomes(DIGEST, PREFIX, &[(&script, expected)]);
    }
}

#[test]
fn sync_reports_a_match_only_for_its_own_digest() {
    for (digest, response, expected) in [
        ("d", "match=true, transferred=0", Pass),
        ("d", "match=true, transferred=2", Fail(WrongTransferred)),
        ("d", "match=false, transferred=0", Fail(WrongMatch)),
        ("e", "match=true, transferred=0", Fail(WrongMatch)),
        ("e", "match=false, transferred=0", Pass),
    ] {
        let script = format!("n0 digest_sync {{remote_digest='{digest}'}} -> {{{response}}}");
        assert_outcomes(SYNC, PREFIX, &[(&script, expected)]);
    }
}

#[test]
fn sync_lists_the_local_set_and_counts_the_elements_that_the_other_side_lacks() {
    for (listed, transferred, expected) in [
        ("1, 2", 1, Pass),
        ("1, 2, 3, 4", 1, Pass),
        ("1, 2", 4, Fail(WrongTransferred)),
        ("1", 1, Fail(WrongLocalMessages)),
        ("1, 2, 2", 1, Fail(WrongLocalMessages)),
        ("2", 0, Fail(LostElement)),
        ("1, 2, 9", 2, Fail(PhantomElement)),
    ] {
        let script = format!(
            "n0 digest_sync {{remote_digest='e', remote_messages=[2, 3, 4]}} -> \
             {{match=false, local_messages=[{listed}], transferred={transferred}}}"
        );
        let check = match expected {
            Fail(WrongTransferred) => TRANSFERRED,
            _ => SYNC,
        };
        assert_outcomes(check, PREFIX, &[(&script, expected)]);
    }
}

#[test]
fn examples_of_the_task_pass() {
    let mut script = String::new();
    for element in 1..=5 {
        script += &format!("n0 broadcast {element} -> {{}};");
    }

    script += "n0 digest -> {digest='abc123', count=5};
               n0 digest_sync {remote_digest='abc123'} -> {match=true, transferred=0};
               n0 digest_sync {remote_digest='xyz789', remote_messages=[1, 2, 3]} -> \
               {match=false, transferred=2, local_messages=[1, 2, 3, 4, 5]}";

    for name in [DIGEST, SYNC, TRANSFERRED] {
        assert_outcomes(name, "", &[(&script, Pass)]);
    }
    let stats = play(SYNC, &script).result.stats;
    assert_eq!(stats["syncs_with_match"], 1);
    assert_eq!(stats["syncs_with_difference"], 1);
}

#[test]
fn digest_describes_the_union_after_a_sync() {
    let cases = [
        ("n0 digest -> {digest='e', count=3}", Pass),
        ("n0 digest -> {digest='d', count=3}", Fail(DigestMismatch)),
        ("n0 digest -> {digest='d', count=2}", Fail(MissingUnion)),
        ("n0 digest -> {digest='e', count=1}", Fail(WrongCount)),
        ("n0 digest -> {digest='e', count=4}", Fail(WrongCount)),
    ];
    assert_outcomes(DIGEST, &format!("{PREFIX}; {SYNC_2_3}"), &cases);
}

#[test]
fn digest_may_or_may_not_include_an_overlapping_broadcast() {
    let prefix = format!("{PREFIX}; n0 digest -> pending; n0 broadcast 3 -> {{}}");
    let cases = [
        ("reply {digest='d', count=2}", Pass),
        ("reply {digest='e', count=3}", Pass),
        // The count reveals which set the digest describes.
        ("reply {digest='e', count=2}", Fail(DigestMismatch)),
        ("reply {digest='d', count=3}", Fail(DigestMismatch)),
    ];
    assert_outcomes(DIGEST, &prefix, &cases);
}

#[test]
fn count_includes_only_elements_that_may_have_reached_the_node() {
    for (steps, expected) in [
        ("n0 broadcast 3 -> fail {code=11}", Fail(WrongCount)),
        (
            "n0 broadcast 3 -> timeout; n0 broadcast 3 -> fail {code=11}",
            Pass,
        ),
        ("n1 broadcast 3 -> {}", Fail(WrongCount)),
        ("n1 broadcast 3 -> {}; n1>n0 {}", Pass),
        ("n1>n0 {}", Fail(WrongCount)),
    ] {
        let script = format!("{steps}; n0 digest -> {{digest='e', count=3}}");
        assert_outcomes(DIGEST, PREFIX, &[(&script, expected)]);
    }
}

#[test]
fn digest_mismatch_cites_both_digests() {
    let same_set = "*n0 digest -> {digest='d', count=0};
                    *n1 digest -> {digest='e', count=0}";
    assert_anomaly(DIGEST, same_set, DigestMismatch, &["n0", "n1"]);

    let same_digest = "*n0 digest -> {digest='d', count=0};
                       n0 broadcast 0 -> {};
                       *n0 digest -> {digest='d', count=1}";
    assert_anomaly(DIGEST, same_digest, DigestMismatch, &["n0"]);
}

#[test]
fn old_digest_matches_only_if_the_set_may_be_unchanged() {
    for (broadcast, is_match, expected) in [
        ("3 -> {}", true, Fail(WrongMatch)),
        ("3 -> {}", false, Pass),
        ("2 -> {}", true, Pass),
        ("2 -> {}", false, Fail(WrongMatch)),
        ("3 -> timeout", true, Pass),
        ("3 -> timeout", false, Pass),
    ] {
        let script = format!(
            "n0 broadcast {broadcast};
             n0 digest_sync {{remote_digest='d'}} -> {{match={is_match}}}"
        );
        assert_outcomes(SYNC, PREFIX, &[(&script, expected)]);
    }
}

#[test]
fn wrong_match_cites_the_digest_that_it_contradicts() {
    let false_mismatch = "*n0 digest -> {digest='d', count=0};
                          *n1 digest_sync {remote_digest='d'} -> {match=false}";
    assert_anomaly(SYNC, false_mismatch, WrongMatch, &["n1"]);

    let false_match = "*n0 digest -> {digest='d', count=0};
                       n1 broadcast 1 -> {};
                       *n1 digest_sync {remote_digest='d'} -> {match=true}";
    assert_anomaly(SYNC, false_match, WrongMatch, &["n1"]);
}

#[test]
fn match_transfers_no_elements() {
    let prefix = format!("{PREFIX}; n0 digest_sync {{remote_digest='d'}} -> pending");
    let cases = [
        ("reply {match=true, local_messages=[]}", Pass),
        (
            "reply {match=true, local_messages=[1, 2]}",
            Fail(WrongTransferred),
        ),
    ];
    assert_outcomes(SYNC, &prefix, &cases);
}

#[test]
fn later_sync_lists_exactly_the_union() {
    let script_with = |list: &str| {
        format!(
            "{PREFIX}; {SYNC_2_3}; n1 broadcast 4 -> {{}};
             *n0 digest_sync {{remote_digest='f'}} -> {{match=false, local_messages={list}}}"
        )
    };
    assert_outcomes(SYNC, "", &[(&script_with("[3, 1, 2]"), Pass)]);

    for (list, kind) in [
        ("[1, 2]", MissingUnion),
        ("[1, 3]", LostElement),
        ("[1, 2, 2, 3]", WrongLocalMessages),
        ("[1, 2, '3']", PhantomElement),
        // The nodes have not exchanged any messages.
        ("[1, 2, 3, 4]", PhantomElement),
    ] {
        assert_anomaly(SYNC, &script_with(list), kind, &["n0"]);
    }
}

#[test]
fn transferred_counts_the_elements_sent_or_received_or_both() {
    let request = "n0 digest_sync {remote_digest='e', remote_messages=[2, 3, 4]}";
    let wrong = Fail(WrongTransferred);
    for (count, expected) in [(0, wrong), (1, Pass), (2, Pass), (3, Pass), (4, wrong)] {
        let script = format!(
            "{request} -> {{match=false, transferred={count}, local_messages=[1, 2, 3, 4]}}"
        );
        assert_outcomes(TRANSFERRED, PREFIX, &[(&script, expected)]);
        // The task leaves the count open, so the `sync` check must not depend on it.
        assert_outcomes(SYNC, PREFIX, &[(&script, Pass)]);
    }
}

#[test]
fn sync_without_a_list_transfers_nothing_or_the_whole_set() {
    let prefix = format!("{PREFIX}; n0 broadcast 3 -> timeout");
    let wrong = Fail(WrongTransferred);
    for (count, expected) in [(0, Pass), (1, wrong), (2, Pass), (3, Pass), (4, wrong)] {
        let script =
            format!("n0 digest_sync {{remote_digest='e'}} -> {{match=false, transferred={count}}}");
        assert_outcomes(TRANSFERRED, &prefix, &[(&script, expected)]);
    }
}

#[test]
fn run_without_relevant_responses_is_unknown() {
    let timeouts = "n0 digest -> timeout; n0 digest_sync {remote_digest='d'} -> timeout";
    for name in [DIGEST, SYNC, TRANSFERRED] {
        assert_outcomes(name, "", &[("", Unknown), (timeouts, Unknown)]);
    }

    let only_match = "n0 digest_sync {remote_digest='d'} -> {match=true, transferred=0}";
    assert_outcomes(TRANSFERRED, PREFIX, &[(only_match, Unknown)]);
}
