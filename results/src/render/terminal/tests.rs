//! Snapshot and layout tests for the terminal reports.

use super::style::Style;
use super::text::display_width;
use super::*;
use crate::document::{Evidence, GradeDocument, ItemResult, NodeReport, VerdictDocument, fixtures};

const PLAIN: Style = Style {
    colour: false,
    width: 80,
};
const COLOUR: Style = Style {
    colour: true,
    width: 80,
};

#[test]
fn failed_run() {
    insta::assert_snapshot!(run_report(&fixtures::invalid_verdict(), PLAIN));
}

#[test]
fn failed_run_in_colour() {
    insta::assert_snapshot!(escape_for_terminal(&run_report(
        &fixtures::invalid_verdict(),
        COLOUR
    )));
}

#[test]
fn failed_run_verbose() {
    insta::assert_snapshot!(full_run_report(&fixtures::invalid_verdict(), PLAIN));
}

#[test]
fn passed_run() {
    insta::assert_snapshot!(run_report(&fixtures::valid_verdict(), PLAIN));
}

#[test]
fn failed_cluster_run() {
    insta::assert_snapshot!(run_report(&fixtures::cluster_verdict(), PLAIN));
}

#[test]
fn suite_report() {
    insta::assert_snapshot!(grade_report(&fixtures::grade(), PLAIN));
}

#[test]
fn full_suite_report() {
    insta::assert_snapshot!(full_grade_report(&fixtures::grade(), PLAIN));
}

#[test]
fn suite_report_in_colour() {
    insta::assert_snapshot!(escape_for_terminal(&grade_report(
        &fixtures::grade(),
        COLOUR
    )));
}

/// Returns a document with adversarial program output: wide characters, escape sequences and very
/// long lines.
fn adversarial_run() -> VerdictDocument {
    let mut run = fixtures::invalid_verdict();
    let check = &mut run.checks[1];
    check.summary = format!(
        "値は{}で、\u{1b}[2J期待は\"é\"\nnext line",
        "長い".repeat(60)
    );
    check.anomalies[0].summary = "x".repeat(300);
    run.checks[0].name = "a-check-with-a-name-that-does-not-want-to-end".to_owned();

    let body = format!(
        "{{\"value\":\"{}\u{7}\",\"s\":\"{}\"}}",
        "日本".repeat(30),
        "y".repeat(120)
    );
    run.evidence.messages[3].body = body;
    run.evidence.ops[0].end = None;

    run.nodes[2].stderr_tail = vec!["😀".repeat(70), "\u{1b}[31mred\u{1b}[0m".to_owned()];
    run.circumstances.stop_reason =
        Some(crate::document::StopReason::Interrupt("Ctrl-C".to_owned()));
    run.circumstances.error = Some("the disk is full".to_owned());
    run
}

#[test]
fn adversarial_output() {
    insta::assert_snapshot!(run_report(&adversarial_run(), PLAIN));
}

#[test]
fn reports_fit_terminal_width() {
    for width in [60, 80, 100, 120] {
        let style = Style {
            colour: false,
            width,
        };
        let grade = GradeDocument {
            items: adversarial_items(),
            ..fixtures::grade()
        };
        let text = run_report(&adversarial_run(), style) + &grade_report(&grade, style);
        // Commands and paths are never wrapped, so that they can be copied.
        let is_copyable = |line: &str| {
            ["Run: ", "Replay: ", "Log: ", "Shrink: ", "  splitbrain "]
                .iter()
                .any(|prefix| line.starts_with(prefix))
        };
        for line in text.lines().filter(|line| !is_copyable(line)) {
            assert!(
                display_width(line) <= width,
                "{} > {width}: {line}",
                display_width(line)
            );
            assert!(!line.contains('\u{1b}'), "{line:?}");
        }
    }
}

fn adversarial_items() -> Vec<ItemResult> {
    let mut items = fixtures::grade().items;
    items[1].note = "日本語の説明 ".repeat(20);
    items[1].title = "題".repeat(100);
    items[1].details.clear();
    items[2].runs.push(adversarial_run());
    items
}

#[test]
fn warning_of_a_passed_item_is_whole_next_to_a_failure() {
    let mut grade = fixtures::grade();
    let item = &mut grade.items[0];
    item.weak = false;
    item.note = format!("Warning: {}a data race.", "one thing and ".repeat(4));

    assert!(grade_report(&grade, PLAIN).contains("race."));
}

#[test]
fn colour_does_not_affect_layout() {
    for run in [
        fixtures::invalid_verdict(),
        fixtures::valid_verdict(),
        adversarial_run(),
    ] {
        let colourful = escape_for_terminal(&run_report(&run, COLOUR));
        assert!(colourful.contains("\u{1b}["));
        let stripped: String = crate::quote::strip_ansi(&colourful)
            .lines()
            .map(|line| line.trim_end().to_owned() + "\n")
            .collect();
        assert_eq!(stripped, run_report(&run, PLAIN));
    }
}

#[test]
fn anomaly_without_evidence_shows_only_summary() {
    let mut run = fixtures::invalid_verdict();
    run.evidence = Evidence::default();
    run.nodes.clear();
    let text = run_report(&run, PLAIN);
    assert!(text.contains("acknowledged adds).\n\ncheck"), "{text}");
    assert!(!text.contains("lost-add on"), "{text}");
}

#[test]
fn identical_stderr_is_shown_once() {
    let mut run = fixtures::invalid_verdict();
    let failed = run.nodes[2].clone();
    run.nodes = (0..5)
        .map(|n| NodeReport {
            id: format!("n{n}"),
            ..failed.clone()
        })
        .collect();
    let text = run_report(&run, PLAIN);
    assert_eq!(text.matches("KeyError").count(), 1);
    assert!(
        text.contains("n0, n1, n2, n3, n4 exited with code 1"),
        "{text}"
    );
}

#[test]
fn suggests_shrink_only_for_shrinkable_failures() {
    let in_dir = |dir: &str| VerdictDocument {
        run_dir: dir.to_owned(),
        ..fixtures::invalid_verdict()
    };
    for (dir, argument) in [("runs/a", "runs/a"), ("my runs/a", "'my runs/a'")] {
        let text = full_run_report(&in_dir(dir), PLAIN);
        let footer = format!("\nShrink:   splitbrain shrink {argument}\n");
        assert!(text.ends_with(&footer), "{text}");
    }
    for run in [
        fixtures::valid_verdict(),
        fixtures::cluster_verdict(),
        in_dir("runs/a-shrunk"),
    ] {
        assert!(!full_run_report(&run, PLAIN).contains("Shrink:"));
    }
}

#[test]
fn reports_start_with_the_verdict_and_name_the_workload() {
    for (run, label, name) in [
        (
            fixtures::valid_verdict(),
            "PASS: ",
            "\nWorkload g-counter: ",
        ),
        (
            fixtures::invalid_verdict(),
            "FAIL: ",
            "\nWorkload g-counter: ",
        ),
        (
            fixtures::cluster_verdict(),
            "FAIL: ",
            "\nScenario static-files: ",
        ),
    ] {
        for text in [run_report(&run, PLAIN), full_run_report(&run, PLAIN)] {
            assert!(text.starts_with(label), "{text}");
            assert!(text.contains(name), "{text}");
        }
    }
}

#[test]
fn list_table() {
    let rows = [
        ["echo", "Each node echoes the request back to the client"],
        [
            "broadcast",
            "Every value must reach every node, despite message loss and network partitions",
        ],
    ];
    let rows: Vec<Vec<&str>> = rows.iter().map(|row| row.to_vec()).collect();
    insta::assert_snapshot!(render_list(&["name", "title"], &rows, PLAIN));
}
