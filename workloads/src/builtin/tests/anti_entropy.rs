//! Tests the monitors of the `anti-entropy` workload.

use checker::report::AnomalyKind::*;

use super::script::Outcome::{Fail, Pass};
use super::script::assert_outcomes;

/// Gives n0 the set {1, 2}, whose digest is `d`.
const PREFIX: &str =
    "n0 broadcast 1 -> {}; n0 broadcast 2 -> {}; n0 digest -> {digest='d', count=2}";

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
        assert_outcomes("anti-entropy/digest", PREFIX, &[(&script, expected)]);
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
        assert_outcomes("anti-entropy/sync", PREFIX, &[(&script, expected)]);
    }
}

#[test]
fn sync_lists_the_local_set_and_counts_the_elements_that_the_other_side_lacks() {
    for (listed, transferred, expected) in [
        ("1, 2", 1, Pass),
        ("1, 2, 3, 4", 1, Pass),
        ("1, 2", 2, Fail(WrongTransferred)),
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
            Fail(WrongTransferred) => "anti-entropy/transferred",
            _ => "anti-entropy/sync",
        };
        assert_outcomes(check, PREFIX, &[(&script, expected)]);
    }
}
