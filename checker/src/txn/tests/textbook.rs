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
fn history(text: &str) -> (ModelKind, History) {
    let (mut events, mut open) = (String::new(), Vec::<(&str, String)>::new());
    let mut last = String::new();
    for phase in text.split('|') {
        for txn in phase.split(';') {
            let (process, steps) = txn.split_once(':').expect("a process");
            let (steps, fields) = steps
                .split_once('@')
                .map_or((steps, String::new()), |(steps, time)| {
                    (steps, format!(":commit-ts {time}"))
                });
            let steps: String = steps
                .split(',')
                .map(|step| format!("[:{}]", step.trim()))
                .collect();
            let name = process.trim_matches([' ', '!', '~']);
            events.extend(
                open.extract_if(.., |(other, _)| *other == name)
                    .map(|(_, event)| event),
            );
            let event = |kind| {
                format!("{{:process {name} :type :{kind} :f :txn :value [{steps}] {fields}}}\n")
            };
            events += &event("invoke");
            match process.trim().chars().next() {
                Some('~') => last += &event("ok"),
                Some('!') => open.push((name, event("fail"))),
                _ => open.push((name, event("ok"))),
            }
        }
        events.extend(open.drain(..).map(|(_, event)| event));
    }
    let (history, error) = read_edn((events + &last).as_bytes());
    assert_eq!(error, None);
    let is_list = text.contains("append");
    (
        if is_list {
            ModelKind::ListAppend
        } else {
            ModelKind::RwRegister
        },
        history,
    )
}

/// Each anomaly, with the weakest levels that its history violates.
#[rustfmt::skip]
const EXAMPLES: &[(&str, &[Level], &str)] = &[
    ("thin-air-read", &[ReadUncommitted], "0: w x 7; 1: r y 7"),
    ("future-read", &[ReadUncommitted], "0: r x 7 | 1: w x 7"),
    ("duplicate-element", &[ReadUncommitted], "0: append x 7; 1: r x [7 7]"),
    ("aborted-read", &[ReadCommitted], "!0: w x 7; 1: r x 7"),
    ("dirty-update", &[ReadCommitted], "!0: append x 7; 1: append x 8; 2: r x [7 8]"),
    ("intermediate-read", &[ReadCommitted], "0: w x 7, w x 8; 1: r x 7"),
    ("intermediate-read", &[ReadCommitted], "0: append x 7, append x 8; 1: r x [7]"),
    ("own-future-read", &[ReadCommitted], "0: r x [7], append x 7"),
    ("incompatible-order", &[ReadCommitted], "0: append x 7; 1: append x 8; 2: r x [7]; 3: r x [8 7]"),
    ("incompatible-order", &[ReadCommitted], "0: append x 7, append x 8; 1: r x [8 7]"),
    ("internal", &[ReadAtomic], "0: append x 7, r x nil"),
    ("lost-update", &[CursorStability], "0: r x nil, w x 7; 1: r x nil, w x 8"),
    ("lost-update", &[CursorStability], "0: r x [], append x 7; 1: append x 8; 2: r x [8 7]"),
    ("fractured-read", &[MonotonicAtomicView], "0: w x 1, w y 1; 1: r x 1, r y nil"),
    ("fractured-read", &[ReadAtomic, ConsistentView], "0: append x 1, append y 1; 1: r x [], r y [1]"),
    ("fractured-read", &[MonotonicAtomicView], "0: w x 1; 1: r x 1, w x 2, w y 2; 2: r y 2, r x 1"),
    ("G0", &[ReadUncommitted], "0: append x 1, append y 1; 1: append x 2, append y 2; 2: r x [1 2], r y [2 1]"),
    ("G0-process", &[StrongSessionReadUncommitted], "0: append x 1; 0: append x 2; ~1: r x [2 1]"),
    ("G0-realtime", &[StrongReadUncommitted], "0: append x 1 | 1: append x 2 | 2: r x [2 1]"),
    ("G0-realtime", &[StrongReadUncommitted], "0: w x 1 @9 | 1: w x 2, r x 2 @5"),
    ("G1c", &[ReadCommitted], "0: w x 1, r y 2; 1: w y 2, r x 1"),
    ("G1c-process", &[StrongSessionReadCommitted], "~1: w x 3, r y 2; 0: r x 3; 0: w y 2"),
    ("G1c-realtime", &[StrongReadCommitted], "~1: w x 3, r y 2; 0: r x 3 | 2: w y 2"),
    ("G-single", &[ConsistentView, Level::TxnWritesFollowReads], "0: append x 1; 1: r x [1], append y 2; 2: r y [2], r x []"),
    ("G-single", &[ConsistentView, Level::TxnWritesFollowReads], "0: w x 1; 1: r x 1, w z 1; 2: r z 1, w x 2; 3: r x 2, w y 1; 4: r y 1, r x 1"),
    ("G-single-process", &[StrongSessionSnapshotIsolation, Level::TxnReadYourWrites], "0: append x 1; 0: r x []"),
    ("stale-read", &[Level::TxnMonotonicReads], "0: w x 1; 1: r x 1; 1: r x nil"),
    ("stale-read", &[Level::TxnMonotonicWrites], "0: w x 1; 0: w y 1; 1: r y 1, r x nil"),
    ("stale-read", &[Level::TxnCausal], "0: w x 1; 0: w y 1; 1: r y 1; 1: r x nil"),
    ("lost-element", &[StrongReadUncommitted], "0: append x 1 | 1: append x 2 | 2: r x [2]"),
    ("aborted-read", &[ReadCommitted], "!0: w x 7; 1: r x 7 | 0: w x 7"),
    ("aborted-read", &[ReadCommitted], "!0: append x 7; 0: append x 7; 1: r x [7 7]"),
    ("G-single-realtime", &[StrongSnapshotIsolation], "0: w x nil | 1: w x 1 | 2: r x nil"),
    ("G2-item", &[Serializable], "0: w x 1, w y 2 | 1: r y 2, w x 3; 2: r x 1, w y 4"),
    ("G-single-realtime", &[StrongSnapshotIsolation], "0: w x 1 | 1: w x 2 | 2: r x 1"),
    ("G-nonadjacent", &[SnapshotIsolation], "0: w x 1; 1: w y 1; 2: r x 1, r y nil; 3: r x nil, r y 1"),
    ("G-nonadjacent-process", &[StrongSessionSnapshotIsolation], "0: w x 1; 1: w y 1; 0: r y nil; 1: r x nil"),
    ("G-nonadjacent-realtime", &[StrongSnapshotIsolation], "~2: w y 1; ~3: r y 1, r x nil; 0: w x 1 | 1: r y nil"),
    ("G2-item", &[Serializable], "0: r x [], append y 1; 1: r y [], append x 1"),
    ("G2-item-process", &[StrongSessionSerializable], "~1: r x nil, w y 1; 0: w x 1; 0: r y nil"),
    ("G2-item-realtime", &[StrictSerializable], "~1: r x nil, w y 1; 0: w x 1 | 2: r y nil"),
];

#[test]
fn each_anomaly_violates_exactly_the_levels_that_forbid_it() {
    for (kind, weakest, text) in EXAMPLES {
        let (model, history) = history(text);
        for level in Level::ISOLATION {
            let report = check(model, level, &history);
            let is_forbidden = weakest.iter().any(|weakest| implies(level, *weakest));
            assert_eq!(
                report.verdict() == Verdict::Invalid,
                is_forbidden,
                "{text}: {report}"
            );
            if level == weakest[0] {
                let mut kinds = report.violations.iter().map(|it| it.kind.as_str());
                assert!(kinds.any(|it| it == *kind), "{text}: {report}");
            }
        }
    }
}

#[test]
fn examples_cover_every_anomaly_and_separate_every_level() {
    let kinds: BTreeSet<_> = EXAMPLES.iter().map(|(kind, ..)| *kind).collect();
    let mut cycles = AnomalyKind::ALL
        .iter()
        .filter(|it| it.as_str().starts_with('G'));
    assert!(cycles.all(|kind| kinds.contains(kind.as_str())));
    let levels: BTreeSet<_> = EXAMPLES.iter().flat_map(|(_, levels, _)| *levels).collect();
    // Repeatable read equals serializability without predicates.
    assert_eq!(levels.len(), Level::ISOLATION.len() - 1);
}

#[test]
fn explanations_are_stable() {
    let explained = EXAMPLES.iter().map(|(_, weakest, text)| {
        let (model, history) = history(text);
        format!("{text}\n{}\n\n", check(model, weakest[0], &history))
    });
    insta::assert_snapshot!(explained.collect::<String>());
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
        assert_eq!(
            (&stats["ordered_versions"], &stats["versions"]),
            (&ordered.into(), &3.into()),
            "{text}"
        );
    }
}
