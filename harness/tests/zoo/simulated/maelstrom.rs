//! Tests bugs that Maelstrom's checks miss, and services with injected failures.

use checker::Verdict;
use workloads::RunOptions;
use workloads::checks::RunReport;

use crate::zoo::trial::{bug_options, overall_verdict, run_trial, trial_options, workload_bugs};

/// Bugs that Maelstrom does not detect, as (workload, bug).
const MISSED_BY_MAELSTROM: [(&str, &str); 11] = [
    ("broadcast", "list-not-set"),
    ("broadcast", "invents-element"),
    ("broadcast", "first-is-deaf"),
    ("g-counter", "overshoots-briefly"),
    ("g-counter", "counts-refused"),
    ("g-counter", "needs-peers"),
    ("lin-kv", "reads-null"),
    ("lin-kv", "misses-keys"),
    ("kafka", "ignores-commits"),
    ("kafka", "lists-log-end"),
    ("txn-rw-register", "missing-is-zero"),
];

/// Runs a buggy node.
fn run_bug(workload: &str, bug_name: &str, lenient: bool) -> RunReport {
    let bug = workload_bugs(workload)
        .into_iter()
        .find(|bug| bug.name == bug_name)
        .expect(bug_name);
    let options = RunOptions {
        lenient,
        time_limit: 3.0,
        ..bug_options(bug)
    };
    run_trial(workload, Some(bug_name), 1, options)
}

/// Returns whether the report notes that Maelstrom would pass the run.
fn has_maelstrom_note(report: &RunReport) -> bool {
    report
        .checks
        .iter()
        .any(|check| check.details().contains("Maelstrom would pass this"))
}

#[test]
fn bugs_missed_by_maelstrom_fail_unless_lenient() {
    for (workload, bug) in MISSED_BY_MAELSTROM {
        let strict = run_bug(workload, bug, false);
        let lenient = run_bug(workload, bug, true);

        assert_eq!(overall_verdict(&strict), Verdict::Invalid, "{bug}");
        assert!(has_maelstrom_note(&strict), "{bug}");
        assert_eq!(overall_verdict(&lenient), Verdict::Valid, "{bug}");
        assert!(!has_maelstrom_note(&lenient), "{bug}");
    }
}

#[test]
fn bugs_caught_by_maelstrom_fail_even_when_lenient() {
    for (workload, bug) in [
        ("echo", "skips-every-tenth"),
        ("broadcast", "no-gossip"),
        ("g-counter", "local-only"),
        // Maelstrom passes this node, but it must fail here because it does no real work.
        ("g-counter", "stops-reading"),
        ("lin-kv", "cached-reads"),
        ("kafka", "polls-behind"),
        ("txn-rw-register", "first-write-stays"),
    ] {
        for lenient in [false, true] {
            let report = run_bug(workload, bug, lenient);

            let case = format!("{bug}, lenient: {lenient}");
            assert_eq!(overall_verdict(&report), Verdict::Invalid, "{case}");
            assert!(!has_maelstrom_note(&report), "{case}");
        }
    }
}

#[test]
fn services_stay_consistent_under_injected_failures() {
    for workload in ["seq-kv", "lww-kv-service", "lin-tso"] {
        let options = RunOptions {
            service_failure: 0.2,
            ..trial_options(workload, 3, &[])
        };

        let report = run_trial(workload, None, 1, options);

        assert_eq!(
            overall_verdict(&report),
            Verdict::Valid,
            "{:#?}",
            report.checks
        );
        let stats = report.stats;
        assert!(stats.ops.fail > 0, "{stats:?}");
        assert!(stats.messages.dropped > 0, "{stats:?}");
    }
}
