//! Tests for journal comparison and replay reports.

use results::RunDir;
use results::run_dir::EventWriter;
use serde_json::value::RawValue;
use workloads::Event;
use workloads::event::{MessageEvent, MessageEventKind, NodeEvent, NodeEventKind};

use super::*;
use crate::run::{Comparison, Discrepancy};

/// Writes a journal of 30 messages between three nodes, followed by `extra_lines`. The last message
/// has the body `last`.
fn write_journal(last: &str, extra_lines: &[Event]) -> (tempfile::TempDir, RunDir) {
    let temp_dir = tempfile::tempdir().expect("a directory");
    let dir = RunDir::create_at(temp_dir.path()).expect("empty");
    let mut writer = EventWriter::create(&dir).expect("a journal");
    for id in 0..30u64 {
        let body = if id == 29 {
            last.to_owned()
        } else {
            format!(r#"{{"type":"gossip","ids":[{id}]}}"#)
        };
        let sent = MessageEvent {
            time_ns: id * 1_000_500,
            id,
            kind: MessageEventKind::Send,
            src: format!("n{}", id % 3).into(),
            dest: format!("n{}", (id + 1) % 3).into(),
            is_internal: true,
            body: RawValue::from_string(body).expect("JSON").into(),
            note: None,
        };
        writer.on_event(&Event::Message(sent.clone()));
        writer.on_event(&Event::Message(MessageEvent {
            time_ns: sent.time_ns + 7,
            kind: MessageEventKind::Deliver,
            ..sent
        }));
    }
    for event in extra_lines {
        writer.on_event(event);
    }

    assert!(writer.finish().first_error.is_none());
    (temp_dir, dir)
}

fn compare_runs(recorded: &RunDir, replayed: &RunDir) -> Comparison {
    crate::run::compare_runs(recorded, replayed, &[]).expect("readable")
}

const GOSSIP: &str = r#"{"type":"gossip","ids":[29,30]}"#;

fn node_killed_line() -> Event {
    Event::Node(NodeEvent {
        time_ns: 30_000_000,
        node: "n1".into(),
        kind: NodeEventKind::Killed,
    })
}

#[test]
fn identical_journals_report_file_hash() {
    let (_recorded_dir, recorded) = write_journal(GOSSIP, &[]);
    let (_replayed_dir, replayed) = write_journal(GOSSIP, &[]);
    let comparison = compare_runs(&recorded, &replayed);
    let file = recorded.path().join(results::run_dir::JOURNAL_FILE);
    let hash = results::run_dir::hash_journal(&file).expect("a hash");
    assert_eq!(comparison, Comparison::Identical { lines: 60, hash });

    let text = format_report(&comparison, &ReplayContext::default());
    assert!(
        text.starts_with("The replay is identical: 60 journal lines, hash blake3:"),
        "{text}"
    );
}

#[test]
fn divergence_shows_context_and_changes() {
    let (_recorded_dir, recorded) = write_journal(GOSSIP, &[]);
    let (_replayed_dir, replayed) = write_journal(r#"{"type":"gossip","ids":[30,29]}"#, &[]);
    let context = ReplayContext {
        changes: Some(vec![
            "the program changed: /home/ada/node.py was 1a1a1a1a1a1a (1234 bytes) and is now \
             abababababab (1240 bytes)"
                .to_owned(),
        ]),
        is_program_changed: true,
        nearby: NearbySchedules::default(),
        retest: Some(RetestOutcome::NewFailure),
        failures: String::new(),
        warnings: vec![],
        verdicts: Some((
            "valid: all 4 checks passed".to_owned(),
            "invalid: an add is lost".to_owned(),
        )),
    };
    insta::assert_snapshot!(format_report(&compare_runs(&recorded, &replayed), &context));
}

#[test]
fn extra_line_in_either_journal_diverges() {
    let (_short_dir, short) = write_journal(GOSSIP, &[]);
    let (_long_dir, long) = write_journal(GOSSIP, &[node_killed_line()]);
    let context = ReplayContext {
        changes: Some(vec![]),
        warnings: vec!["n1: it spins without system calls".to_owned()],
        ..ReplayContext::default()
    };
    insta::assert_snapshot!(format_report(&compare_runs(&short, &long), &context));

    let Comparison::Diverged(divergence) = compare_runs(&long, &short) else {
        panic!("journals of different lengths should diverge");
    };
    assert_eq!(divergence.line, 61);
    assert_eq!(divergence.second, None);
}

#[test]
fn long_line_is_excerpted_around_difference() {
    let body = |end: &str| {
        format!(
            r#"{{"type":"gossip","text":"{}{end}{}"}}"#,
            "x".repeat(400),
            "y".repeat(400)
        )
    };
    let (_recorded_dir, recorded) = write_journal(&body("1"), &[]);
    let (_replayed_dir, replayed) = write_journal(&body("2"), &[]);
    insta::assert_snapshot!(format_report(
        &compare_runs(&recorded, &replayed),
        &ReplayContext::default()
    ));
}

#[test]
fn truncated_journal_is_compared_as_prefix() {
    let (_recorded_dir, recorded) = write_journal(GOSSIP, &[]);
    let (_replayed_dir, replayed) = write_journal(GOSSIP, &[]);
    let file = recorded.path().join(results::run_dir::JOURNAL_FILE);
    let bytes = std::fs::read(&file).expect("read");
    std::fs::write(&file, &bytes[..bytes.len() - 12]).expect("written");

    let Comparison::Unconfirmed { discrepancy, .. } = compare_runs(&recorded, &replayed) else {
        panic!("the truncated journal should match as a prefix");
    };
    assert_eq!(discrepancy, Discrepancy::TruncatedJournal);
}
