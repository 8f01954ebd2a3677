//! The holes in Maelstrom's checks, and services that fail.

use checker::Verdict;
use workloads::RunOptions;

use super::trial::{options, run, verdict};

/// Workload, bug, and the verdict with `--lenient`.
const HOLES: [(&str, &str, Verdict); 11] = [
    ("broadcast", "list-not-set", Verdict::Valid),
    ("broadcast", "invents-element", Verdict::Valid),
    ("broadcast", "first-is-deaf", Verdict::Valid),
    ("g-counter", "overshoots-briefly", Verdict::Valid),
    ("g-counter", "counts-refused", Verdict::Valid),
    ("g-counter", "needs-peers", Verdict::Valid),
    ("lin-kv", "reads-null", Verdict::Valid),
    ("lin-kv", "misses-keys", Verdict::Valid),
    ("kafka", "ignores-commits", Verdict::Valid),
    ("kafka", "lists-log-end", Verdict::Valid),
    // Cycles are not looked for.
    ("txn-rw-register", "missing-is-zero", Verdict::Unknown),
];

/// The verdict of a bug, and whether the report says that Maelstrom would pass it.
fn judged(workload: &str, bug: &str, lenient: bool) -> (Verdict, bool) {
    let bugs = super::trial::bugs_of(workload);
    let bug = bugs.iter().find(|other| other.name == bug).expect(bug);
    let options = RunOptions {
        lenient,
        ..options(workload, bug.node_count, &bug.nemesis)
    };
    let judgement = run(workload, Some(bug.name), 1, options);
    let mut summaries = judgement.checks.iter().map(|check| &check.summary);
    let says_so = summaries.any(|text| text.contains("Maelstrom would pass this"));
    (verdict(&judgement), says_so)
}

#[test]
fn what_maelstrom_passes_fails_with_a_sentence_and_passes_leniently() {
    for (workload, bug, leniently) in HOLES {
        let both = [false, true].map(|lenient| judged(workload, bug, lenient));
        assert_eq!(
            both,
            [(Verdict::Invalid, true), (leniently, false)],
            "{bug}"
        );
    }
}

#[test]
fn what_maelstrom_fails_also_fails_leniently() {
    for (workload, bug) in [
        ("echo", "skips-every-tenth"),
        ("broadcast", "no-gossip"),
        ("g-counter", "local-only"),
        // Maelstrom passes this one, but it does no real work.
        ("g-counter", "stops-reading"),
        ("lin-kv", "cached-reads"),
        ("kafka", "polls-behind"),
        ("txn-rw-register", "first-write-stays"),
    ] {
        let both = [false, true].map(|lenient| judged(workload, bug, lenient));
        assert_eq!(both, [(Verdict::Invalid, false); 2], "{bug}");
    }
}

#[test]
fn services_keep_their_promises_while_they_fail() {
    for workload in ["seq-kv", "lww-kv-service", "lin-tso"] {
        let options = RunOptions {
            service_failure: 0.2,
            ..options(workload, 3, &[])
        };
        let judgement = run(workload, None, 1, options);
        assert_eq!(
            verdict(&judgement),
            Verdict::Valid,
            "{:#?}",
            judgement.checks
        );
        let stats = judgement.stats;
        assert!(
            stats.ops.fail > 0 && stats.messages.dropped > 0,
            "{stats:?}"
        );
    }
}
