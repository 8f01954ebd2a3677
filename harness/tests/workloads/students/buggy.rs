//! Checks that each buggy program is reported with the expected anomaly and message.

use super::case::{TestCase, failing_case};
use super::report_length::assert_concise_reports;

fn lww_case(program: &'static str, anomaly: &'static str, summary_part: &'static str) -> TestCase {
    failing_case("lww-kv", program, anomaly, summary_part)
}

fn vector_case(
    program: &'static str,
    anomaly: &'static str,
    summary_part: &'static str,
) -> TestCase {
    failing_case("vector-kv", program, anomaly, summary_part)
}

fn counter_case(
    program: &'static str,
    anomaly: &'static str,
    summary_part: &'static str,
) -> TestCase {
    failing_case("g-counter", program, anomaly, summary_part)
}

fn anti_entropy_case(
    program: &'static str,
    anomaly: &'static str,
    summary_part: &'static str,
) -> TestCase {
    failing_case("anti-entropy", program, anomaly, summary_part)
}

#[test]
fn reports_last_writer_wins_bugs() {
    let cases = [
        lww_case(
            "lww-kv/wrong_merge_overwrites.py",
            "updated/wrong-updated",
            "The node already had",
        ),
        lww_case(
            "lww-kv/wrong_merge_overwrites.py",
            "register/backwards-merge",
            "keep the entry with the higher",
        )
        .single_node()
        .flag("--time-limit", "3"),
        lww_case(
            "lww-kv/wrong_updated_counts_all.py",
            "updated/wrong-updated",
            "Count an entry only if",
        ),
        lww_case(
            "lww-kv/wrong_missing_is_null.py",
            "register/missing-key",
            "error 20",
        ),
        lww_case(
            "lww-kv/wrong_tie_keeps_mine.py",
            "ties/diverged",
            "Inconsistent tie-break",
        ),
        lww_case(
            "lww-kv/wrong_tie_takes_theirs.py",
            "updated/wrong-updated",
            "changes nothing",
        ),
        lww_case(
            "lww-kv/wrong_ts_string.py",
            "protocol/malformed-reply",
            "a number in `ts`",
        ),
        lww_case(
            "lww-kv/wrong_merge_restamps.py",
            "register/wrong-timestamp",
            "keep its original timestamp",
        ),
        lww_case(
            "lww-kv/wrong_merge_no_reply.py",
            "progress/no-answer",
            "No kv_merge was ever acknowledged",
        ),
        lww_case(
            "lww-kv/wrong_keeps_greatest_value.py",
            "register/backwards-merge",
            "keep the entry with the higher timestamp",
        ),
        lww_case(
            "lww-kv/wrong_gossip_overwrites.py",
            "updated/wrong-updated",
            "changes nothing",
        ),
    ];

    assert_concise_reports(&cases);
}

#[test]
fn reports_vector_clock_bugs() {
    let cases = [
        vector_case(
            "vector-kv/wrong_never_siblings.py",
            "siblings/wrong-status",
            "returned written",
        ),
        vector_case(
            "vector-kv/wrong_rejects_concurrent.py",
            "siblings/wrong-status",
            "returned a rejection",
        ),
        vector_case(
            "vector-kv/wrong_stale_overwrites.py",
            "siblings/wrong-status",
            "expected a rejection",
        ),
        vector_case(
            "vector-kv/wrong_stale_kept.py",
            "siblings/wrong-status",
            "expected a rejection",
        ),
        vector_case(
            "vector-kv/wrong_sibling_count.py",
            "siblings/wrong-status",
            "`siblings` is the number of values",
        ),
        vector_case(
            "vector-kv/wrong_resolve_appends.py",
            "siblings/unresolved",
            "kv_resolve must replace",
        ),
        vector_case(
            "vector-kv/wrong_lexicographic.py",
            "siblings/wrong-status",
            "is concurrent with the new one",
        ),
        vector_case(
            "vector-kv/wrong_compares_sums.py",
            "siblings/wrong-status",
            "is concurrent with the new one",
        ),
        vector_case(
            "vector-kv/wrong_strict_dominance.py",
            "siblings/wrong-status",
            "expected written",
        ),
        vector_case(
            "vector-kv/wrong_first_sibling_only.py",
            "siblings/wrong-status",
            "dominates the new one",
        ),
        vector_case(
            "vector-kv/wrong_get_returns_one.py",
            "siblings/lost-sibling",
            "Keep concurrent values as siblings",
        ),
    ];
    let cases = cases.map(|case| {
        case.single_node()
            .flag("--concurrency", "4")
            .flag("--rate", "100")
            .flag("--time-limit", "3")
    });

    assert_concise_reports(&cases);
}

#[test]
fn reports_counter_bugs() {
    let cases = [
        counter_case("counter/wrong_naive.py", "counter/lost-add", "final read"),
        counter_case(
            "counter/wrong_ignores_delta.py",
            "counter/lost-add",
            "final read",
        )
        .single_node(),
        counter_case(
            "counter/wrong_value_string.py",
            "protocol/malformed-reply",
            "an integer in `value`",
        )
        .single_node(),
        counter_case(
            "counter/wrong_sums_totals.py",
            "counter/phantom-add",
            "expected at most",
        ),
        counter_case(
            "counter/wrong_sends_deltas_once.py",
            "counter/lost-add",
            "final read",
        )
        .flag("--loss", "0.3"),
        counter_case(
            "counter/wrong_sends_deltas_once.py",
            "counter/phantom-add",
            "expected at most",
        )
        .flag("--duplicate", "0.3"),
        counter_case(
            "counter/wrong_shares_one_total.py",
            "counter/lost-add",
            "final read",
        )
        .flag("--latency", "100"),
        counter_case(
            "counter/wrong_forwards_add_for_ever.py",
            "counter/phantom-add",
            "expected at most",
        )
        .flag("--time-limit", "0.5")
        .flag("--recovery", "1"),
    ];

    assert_concise_reports(&cases);
}

#[test]
fn reports_digest_bugs() {
    let cases = [
        anti_entropy_case(
            "anti-entropy/wrong_unsorted_hash.py",
            "digest/digest-mismatch",
            "different digests for the same set",
        ),
        anti_entropy_case(
            "anti-entropy/wrong_set_order.py",
            "digest/digest-mismatch",
            "different digests for the same set",
        ),
        anti_entropy_case(
            "anti-entropy/wrong_builtin_hash.py",
            "digest/digest-mismatch",
            "different digests for the same set",
        ),
        anti_entropy_case(
            "anti-entropy/wrong_digest_is_sum.py",
            "digest/digest-mismatch",
            "for different sets",
        )
        .single_node(),
        anti_entropy_case(
            "anti-entropy/wrong_count_broadcasts.py",
            "digest/wrong-count",
            "the size of the set",
        )
        .single_node(),
    ];

    check_anti_entropy_cases(cases);
}

#[test]
fn reports_sync_bugs() {
    let cases = [
        anti_entropy_case(
            "anti-entropy/wrong_transferred_whole_set.py",
            "transferred/wrong-transferred",
            "the other side was missing",
        )
        .single_node(),
        anti_entropy_case(
            "anti-entropy/wrong_forgets_remote.py",
            "sync/missing-union",
            "must hold the union",
        )
        .single_node(),
        anti_entropy_case(
            "anti-entropy/wrong_match_inverted.py",
            "sync/wrong-match",
            "no node had returned",
        )
        .single_node(),
        anti_entropy_case(
            "anti-entropy/wrong_local_messages_partial.py",
            "sync/wrong-local-messages",
            "the whole local set",
        )
        .single_node(),
        anti_entropy_case(
            "anti-entropy/wrong_replaces_local.py",
            "sync/lost-element",
            "must not be lost",
        )
        .single_node(),
        anti_entropy_case(
            "anti-entropy/wrong_null_crashes.py",
            "crash/exited",
            "exited unexpectedly",
        )
        .single_node(),
    ];

    check_anti_entropy_cases(cases);
}

fn check_anti_entropy_cases<const N: usize>(cases: [TestCase; N]) {
    let cases = cases.map(|case| {
        case.flag("--concurrency", "4")
            .flag("--rate", "100")
            .flag("--time-limit", "2")
    });
    assert_concise_reports(&cases);
}

#[test]
fn reports_malformed_messages() {
    let cases = [
        counter_case(
            "general/wrong_logs_on_stdout.py",
            "protocol/not-json",
            "Print logs to stderr",
        ),
        counter_case(
            "general/wrong_python_repr.py",
            "protocol/not-json",
            "json.dumps",
        ),
        counter_case(
            "general/wrong_bare_body.py",
            "protocol/bad-envelope",
            "`src` is missing",
        ),
        counter_case(
            "general/wrong_in_reply_to.py",
            "protocol/reply-to-nobody",
            "`{\"type\": \"init_ok\", \"in_reply_to\": 0",
        ),
        counter_case(
            "general/wrong_no_in_reply_to.py",
            "protocol/missing-in-reply-to",
            "Copy the request's msg_id",
        ),
        counter_case(
            "general/wrong_dest.py",
            "progress/no-init-ok",
            "but wrote `{\"src\": \"n0\", \"dest\": \"n0\"",
        ),
        counter_case(
            "general/wrong_dest_fixed.py",
            "protocol/reply-to-nobody",
            "and dest to its src",
        ),
        failing_case(
            "broadcast",
            "general/wrong_field_name.py",
            "protocol/malformed-reply",
            "The required field `messages` is missing from every response",
        ),
        counter_case(
            "general/wrong_type_not_ok.py",
            "protocol/malformed-reply",
            "expected a response of type",
        ),
    ];
    let cases = cases.map(|case| case.single_node().flag("--init-timeout", "3000"));

    assert_concise_reports(&cases);
}

#[test]
fn reports_silent_and_crashing_programs() {
    let single_node_cases = [
        counter_case(
            "general/wrong_no_flush.py",
            "progress/no-init-ok",
            "flush=True",
        ),
        counter_case(
            "general/wrong_reads_all_first.py",
            "progress/no-init-ok",
            "the end of its input",
        ),
        counter_case(
            "general/wrong_reads_one_line.py",
            "crash/exited",
            "must keep reading",
        ),
        counter_case(
            "general/wrong_syntax_error.py",
            "crash/exited",
            "before responding to init",
        ),
    ];
    let mut cases: Vec<TestCase> = single_node_cases
        .into_iter()
        .map(|case| case.single_node().flag("--init-timeout", "3000"))
        .collect();
    let crash = "general/wrong_crash_unknown_type.py";
    cases.push(counter_case(crash, "crash/exited", "exited unexpectedly"));

    assert_concise_reports(&cases);
}
