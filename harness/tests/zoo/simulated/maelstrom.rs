//! Tests bugs that Maelstrom's checks miss, and services with injected failures.

use checker::Verdict;
use workloads::RunOptions;

use crate::zoo::trial::{overall_verdict, run_trial, trial_options};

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

/// Runs a buggy node. Returns the verdict, and whether the report notes that Maelstrom would pass
/// the run.
fn run_bug(workload: &str, bug: &str, lenient: bool) -> (Verdict, bool) {
    let bugs = crate::zoo::trial::workload_bugs(workload);
    let bug = bugs.iter().find(|other| other.name == bug).expect(bug);
    let options = RunOptions {
        lenient,
        ..trial_options(workload, bug.node_count, &bug.nemesis)
    };
    let report = run_trial(workload, Some(&bug.name), 1, options);
    let mut summaries = report.checks.iter().map(|check| &check.summary);
    let has_note = summaries.any(|text| text.contains("Maelstrom would pass this"));
    (overall_verdict(&report), has_note)
}

#[test]
fn bugs_missed_by_maelstrom_fail_unless_lenient() {
    for (workload, bug) in MISSED_BY_MAELSTROM {
        let both = [false, true].map(|lenient| run_bug(workload, bug, lenient));
        assert_eq!(
            both,
            [(Verdict::Invalid, true), (Verdict::Valid, false)],
            "{bug}"
        );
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
        let both = [false, true].map(|lenient| run_bug(workload, bug, lenient));
        assert_eq!(both, [(Verdict::Invalid, false); 2], "{bug}");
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
        assert!(
            stats.ops.fail > 0 && stats.messages.dropped > 0,
            "{stats:?}"
        );
    }
}
