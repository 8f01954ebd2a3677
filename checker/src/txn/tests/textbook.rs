//! One small history for each anomaly, which must violate exactly the expected levels.

use std::collections::BTreeSet;

use super::super::findings::implies;
use super::check;
use crate::history::{History, read_edn};
use crate::level::Level::{self, *};
use crate::models::ModelKind;
use crate::report::{AnomalyKind, Verdict};

/// Parses transactions that are separated by `;`. Each is a process, `:` and micro-operations in
/// EDN. The transactions of a process run in order, and `|` waits for all earlier ones. `!` marks a
/// transaction that aborts, and `~` one that stays open until the end.
pub(super) fn history(text: &str) -> (ModelKind, History) {
    let mut events = String::new();
    let mut final_events = String::new();
    for phase in text.split('|') {
        // The process and the completion of each open transaction.
        let mut open_txns: Vec<(&str, String)> = Vec::new();
        for txn in phase.split(';') {
            let (prefix, body) = txn.split_once(':').expect("a process");
            let process = prefix.trim_matches([' ', '!', '~']);
            for (_, completion) in open_txns.extract_if(.., |(owner, _)| *owner == process) {
                events += &completion;
            }

            events += &format_event(process, "invoke", body);
            match prefix.trim().chars().next() {
                Some('~') => final_events += &format_event(process, "ok", body),
                Some('!') => open_txns.push((process, format_event(process, "fail", body))),
                _ => open_txns.push((process, format_event(process, "ok", body))),
            }
        }

        for (_, completion) in open_txns {
            events += &completion;
        }
    }
    events += &final_events;

    let (history, error) = read_edn(events.as_bytes());
    assert_eq!(error, None);
    let model = if text.contains("append") {
        ModelKind::ListAppend
    } else {
        ModelKind::RwRegister
    };
    (model, history)
}

/// Formats an event in EDN. `body` has the micro-operations, and perhaps `@` and a timestamp.
fn format_event(process: &str, kind: &str, body: &str) -> String {
    let (steps, fields) = match body.split_once('@') {
        Some((steps, time)) => (steps, format!(":commit-ts {time}")),
        None => (body, String::new()),
    };
    let mut micro_ops = String::new();
    for step in steps.split(',') {
        let mut words = Vec::from_iter(step.split_whitespace().map(str::to_owned));
        // A key that is a bare word stands for a string.
        if let Some(key) = words.get_mut(1)
            && key.starts_with(char::is_alphabetic)
        {
            *key = format!("{key:?}");
        }
        micro_ops += &format!("[:{}]", words.join(" "));
    }
    format!("{{:process {process} :type :{kind} :f :txn :value [{micro_ops}] {fields}}}\n")
}

/// A history with an anomaly.
struct Example {
    kind: &'static str,
    /// The weakest levels that the history violates. The first one reports `kind`.
    weakest: &'static [Level],
    text: &'static str,
}

/// Each anomaly, with the weakest levels that its history violates.
const EXAMPLES: &[Example] = &[
    Example {
        kind: "thin-air-read",
        weakest: &[ReadUncommitted],
        text: "0: w x 7; 1: r y 7",
    },
    Example {
        kind: "future-read",
        weakest: &[ReadUncommitted],
        text: "0: r x 7 | 1: w x 7",
    },
    Example {
        kind: "duplicate-element",
        weakest: &[ReadUncommitted],
        text: "0: append x 7; 1: r x [7 7]",
    },
    Example {
        kind: "aborted-read",
        weakest: &[ReadCommitted],
        text: "!0: w x 7; 1: r x 7",
    },
    Example {
        kind: "dirty-update",
        weakest: &[ReadCommitted],
        text: "!0: append x 7; 1: append x 8; 2: r x [7 8]",
    },
    Example {
        kind: "intermediate-read",
        weakest: &[ReadCommitted],
        text: "0: w x 7, w x 8; 1: r x 7",
    },
    Example {
        kind: "intermediate-read",
        weakest: &[ReadCommitted],
        text: "0: append x 7, append x 8; 1: r x [7]",
    },
    Example {
        kind: "own-future-read",
        weakest: &[ReadCommitted],
        text: "0: r x [7], append x 7",
    },
    Example {
        kind: "incompatible-order",
        weakest: &[ReadCommitted],
        text: "0: append x 7; 1: append x 8; 2: r x [7]; 3: r x [8 7]",
    },
    Example {
        kind: "incompatible-order",
        weakest: &[ReadCommitted],
        text: "0: append x 7, append x 8; 1: r x [8 7]",
    },
    Example {
        kind: "internal",
        weakest: &[ReadUncommitted],
        text: "0: append x 7, r x nil",
    },
    Example {
        kind: "internal",
        weakest: &[ReadUncommitted],
        text: "0: append x 7, r x [7], r x []",
    },
    Example {
        kind: "non-repeatable-read",
        weakest: &[ReadAtomic, ConsistentView],
        text: "0: w x 1; 1: r x 1, r x 2; 0: w x 2",
    },
    Example {
        kind: "lost-update",
        weakest: &[CursorStability],
        text: "0: r x nil, w x 7; 1: r x nil, w x 8",
    },
    Example {
        kind: "lost-update",
        weakest: &[CursorStability],
        text: "0: r x [], append x 7; 1: append x 8; 2: r x [8 7]",
    },
    Example {
        kind: "fractured-read",
        weakest: &[MonotonicAtomicView],
        text: "0: w x 1, w y 1; 1: r x 1, r y nil",
    },
    Example {
        kind: "fractured-read",
        weakest: &[ReadAtomic, ConsistentView],
        text: "0: append x 1, append y 1; 1: r x [], r y [1]",
    },
    Example {
        kind: "fractured-read",
        weakest: &[MonotonicAtomicView],
        text: "0: w x 1; 1: r x 1, w x 2, w y 2; 2: r y 2, r x 1",
    },
    Example {
        kind: "G0",
        weakest: &[ReadUncommitted],
        text: "0: append x 1, append y 1; 1: append x 2, append y 2; 2: r x [1 2], r y [2 1]",
    },
    Example {
        kind: "G0-process",
        weakest: &[StrongSessionReadUncommitted],
        text: "0: append x 1; 0: append x 2; ~1: r x [2 1]",
    },
    Example {
        kind: "G0-realtime",
        weakest: &[StrongReadUncommitted],
        text: "0: append x 1 | 1: append x 2 | 2: r x [2 1]",
    },
    Example {
        kind: "G0-realtime",
        weakest: &[StrongReadUncommitted],
        text: "0: w x 1 @9 | 1: w x 2, r x 2 @5",
    },
    Example {
        kind: "G1c",
        weakest: &[ReadCommitted],
        text: "0: w x 1, r y 2; 1: w y 2, r x 1",
    },
    Example {
        kind: "G1c-process",
        weakest: &[StrongSessionReadCommitted],
        text: "~1: w x 3, r y 2; 0: r x 3; 0: w y 2",
    },
    Example {
        kind: "G1c-realtime",
        weakest: &[StrongReadCommitted],
        text: "~1: w x 3, r y 2; 0: r x 3 | 2: w y 2",
    },
    Example {
        kind: "G-single",
        weakest: &[ConsistentView, TxnWritesFollowReads],
        text: "0: append x 1; 1: r x [1], append y 2; 2: r y [2], r x []",
    },
    Example {
        kind: "G-single",
        weakest: &[ConsistentView, TxnWritesFollowReads],
        text: "0: w x 1; 1: r x 1, w z 1; 2: r z 1, w x 2; 3: r x 2, w y 1; 4: r y 1, r x 1",
    },
    Example {
        kind: "G-single-process",
        weakest: &[StrongSessionSnapshotIsolation, TxnReadYourWrites],
        text: "0: append x 1; 0: r x []",
    },
    Example {
        kind: "stale-read",
        weakest: &[TxnMonotonicReads],
        text: "0: w x 1; 1: r x 1; 1: r x nil",
    },
    Example {
        kind: "stale-read",
        weakest: &[TxnMonotonicWrites],
        text: "0: w x 1; 0: w y 1; 1: r y 1, r x nil",
    },
    Example {
        kind: "stale-read",
        weakest: &[TxnCausal],
        text: "0: w x 1; 0: w y 1; 1: r y 1; 1: r x nil",
    },
    Example {
        kind: "lost-element",
        weakest: &[StrongReadUncommitted],
        text: "0: append x 1 | 1: append x 2 | 2: r x [2]",
    },
    Example {
        kind: "aborted-read",
        weakest: &[ReadCommitted],
        text: "!0: w x 7; 1: r x 7 | 0: w x 7",
    },
    Example {
        kind: "aborted-read",
        weakest: &[ReadCommitted],
        text: "!0: append x 7; 0: append x 7; 1: r x [7 7]",
    },
    Example {
        kind: "G-single-realtime",
        weakest: &[StrongSnapshotIsolation],
        text: "0: w x nil | 1: w x 1 | 2: r x nil",
    },
    Example {
        kind: "G2-item",
        weakest: &[Serializable],
        text: "0: w x 1, w y 2 | 1: r y 2, w x 3; 2: r x 1, w y 4",
    },
    Example {
        kind: "G-single-realtime",
        weakest: &[StrongSnapshotIsolation],
        text: "0: w x 1 | 1: w x 2 | 2: r x 1",
    },
    Example {
        kind: "G-nonadjacent",
        weakest: &[SnapshotIsolation],
        text: "0: w x 1; 1: w y 1; 2: r x 1, r y nil; 3: r x nil, r y 1",
    },
    Example {
        kind: "G-nonadjacent-process",
        weakest: &[StrongSessionSnapshotIsolation],
        text: "0: w x 1; 1: w y 1; 0: r y nil; 1: r x nil",
    },
    Example {
        kind: "G-nonadjacent-realtime",
        weakest: &[StrongSnapshotIsolation],
        text: "~2: w y 1; ~3: r y 1, r x nil; 0: w x 1 | 1: r y nil",
    },
    Example {
        kind: "G2-item",
        weakest: &[Serializable],
        text: "0: r x [], append y 1; 1: r y [], append x 1",
    },
    Example {
        kind: "G2-item-process",
        weakest: &[StrongSessionSerializable],
        text: "~1: r x nil, w y 1; 0: w x 1; 0: r y nil",
    },
    Example {
        kind: "G2-item-realtime",
        weakest: &[StrictSerializable],
        text: "~1: r x nil, w y 1; 0: w x 1 | 2: r y nil",
    },
];

#[test]
fn each_anomaly_violates_exactly_the_levels_that_forbid_it() {
    for Example {
        kind,
        weakest,
        text,
    } in EXAMPLES
    {
        let (model, history) = history(text);
        for level in Level::ISOLATION {
            let report = check(model, level, &history);
            let is_forbidden = weakest.iter().any(|weak_level| implies(level, *weak_level));
            assert_eq!(
                report.verdict() == Verdict::Invalid,
                is_forbidden,
                "{text}: {report}"
            );
            if level == weakest[0] {
                let has_kind = report
                    .violations
                    .iter()
                    .any(|anomaly| anomaly.kind.as_str() == *kind);
                assert!(has_kind, "{text}: {report}");
            }
        }
    }
}

#[test]
fn examples_cover_every_anomaly_and_separate_every_level() {
    let kinds: BTreeSet<_> = EXAMPLES.iter().map(|example| example.kind).collect();
    for kind in AnomalyKind::ALL {
        let is_cycle = kind.as_str().starts_with('G');
        if is_cycle {
            assert!(kinds.contains(kind.as_str()), "{kind}");
        }
    }

    let levels: BTreeSet<_> = EXAMPLES
        .iter()
        .flat_map(|example| example.weakest)
        .collect();
    // Without scans, repeatable read equals serializability.
    assert_eq!(levels.len(), Level::ISOLATION.len() - 1);
}

#[test]
fn explanations_are_stable() {
    let mut explanations = String::new();
    for Example { weakest, text, .. } in EXAMPLES {
        let (model, history) = history(text);
        let report = check(model, weakest[0], &history);
        explanations += &format!("{text}\n{report}\n\n");
    }
    insta::assert_snapshot!(explanations);
}

#[test]
fn cycle_skips_transactions_that_only_pass_an_order_on() {
    let appends: String = (1..=50)
        .map(|value| format!("{value}: append x {value}; "))
        .collect();
    let list: String = (1..=50).map(|value| format!(" {value}")).collect();
    let (model, history) = history(&format!(
        "{appends} 0: r x [{list}], append y 1; 99: r y [1], r x []"
    ));
    let report = check(model, Level::Serializable, &history);
    assert_eq!(report.violations[0].ops.len(), 3, "{report}");
}

#[test]
fn nothing_passes_that_was_not_observed() {
    let (model, blind) = history("0: w x 1; 1: w x 2");
    assert_eq!(
        check(model, ReadUncommitted, &blind).verdict(),
        Verdict::Unknown
    );

    let (untimed, _) = read_edn(b"{:type :ok :value [[:w :x 1]]} {:type :ok :value [[:r :x nil]]}");
    assert_eq!(
        check(model, Serializable, &untimed).verdict(),
        Verdict::Valid
    );
    assert_eq!(
        check(model, StrictSerializable, &untimed).verdict(),
        Verdict::Unknown
    );
}

#[test]
fn report_counts_the_versions_whose_order_is_known() {
    for (text, ordered) in [
        ("0: w x 1; 1: w x 2; 2: w x 3; 3: r x 3", 0),
        ("0: r x nil, w x 1; 1: w x 2; 2: r x 2, w x 3", 3),
        ("0: w x 1 @1; 1: w x 2 @2; 2: w x 3 @3; 3: r x 3", 3),
        ("0: append x 1; 1: append x 2; 2: append x 3; 3: r x [2]", 1),
    ] {
        let (model, history) = history(text);
        let stats = check(model, Serializable, &history).stats;
        assert_eq!(stats["ordered_versions"], ordered, "{text}");
        assert_eq!(stats["versions"], 3, "{text}");
    }
}

#[test]
fn long_cycle_of_a_weaker_level_does_not_hide_a_short_one() {
    let g1c = "0: w a 1, r e 1; 1: r a 1, w b 1; 2: r b 1, w c 1; 3: r c 1, w d 1; 4: r d 1, w e 1";
    let g2_realtime = "~5: r x nil, w y 1; 6: w x 1 | 7: r y nil";
    let (model, history) = history(&format!("{g1c} | {g2_realtime}"));

    let report = check(model, StrictSerializable, &history).to_string();

    assert!(report.contains("(G2-item-realtime)"), "{report}");
}
