//! Tests that text timelines parse back to the same history, and that HTML output is small
//! and self-contained.

use checker::Verdict;
use checker::history::read_diagram;
use checker::report::AnomalyKind;

use super::{display_width, render_ascii};
use crate::document::{CheckDocument, WitnessOp, check};
use crate::render::history_page;

fn op(line: u32, end_line: Option<u32>, process: &str, op: &str) -> WitnessOp {
    WitnessOp {
        line,
        end_line,
        positions: line..end_line.unwrap_or(u32::MAX),
        indices: Vec::new(),
        process: process.to_owned(),
        f: op.split(' ').next().unwrap_or_default().to_owned(),
        op: op.to_owned(),
        has_failed: op == "write 0",
        is_told: op.starts_with("read"),
    }
}

fn sample_ops() -> Vec<WitnessOp> {
    vec![
        op(1, Some(2), "3", "write 0"),
        op(3, Some(7), "0", "write 1"),
        op(5, None, "12", "write 2"),
        op(8, Some(30), "0", "read 2"),
        op(9, Some(10), "3", "read 1"),
    ]
}

/// Parses a picture of `sample_ops`, and returns the invocation and completion time of each.
fn parse_times(picture: &str) -> Vec<(u32, u32)> {
    let mut diagram = picture.to_owned();
    for op in sample_ops() {
        let prefix = format!("op {}: ", op.line);
        diagram = diagram.replace(&prefix, &"-".repeat(prefix.len()));
    }

    let (history, error) = read_diagram(&diagram);
    assert_eq!(error, None, "{picture}");
    history.ops().iter().map(|op| (op.call, op.ret)).collect()
}

#[test]
fn text_timeline_round_trips() {
    let wide = render_ascii(&sample_ops(), 100);
    insta::assert_snapshot!(wide.lines, @r"
    3:  |- op 1: write 0 --x                      |- op 9: read 1 -|
    0:                      |- op 3: write 1 -| |- op 8: read 2 -----|
    12:                       |- op 5: write 2 -------------------...
    ");
    let legend = "Legend: `...` indeterminate, `x` failed";
    assert_eq!(wide.legend, legend);

    let expected = [(0, 1), (2, 4), (3, u32::MAX), (5, 9), (6, 8)];
    assert_eq!(parse_times(&wide.lines), expected);
    let narrow = render_ascii(&sample_ops(), 64);
    insta::assert_snapshot!(narrow.lines, @r"
    3:  |op 1: write 0-x                  |op 9: read 1|
    0:                  |op 3: write 1| |op 8: read 2----|
    12:                   |op 5: write 2--------------...
    ");
    assert_eq!(parse_times(&narrow.lines), expected);
}

#[test]
fn wide_timeline_is_split_into_parts() {
    let mut ops = Vec::new();
    for index in 0..9 {
        let line = 2 * index + 2;
        let process = (index % 3).to_string();
        let text = format!("write {index}000");
        ops.push(op(line, Some(line + 1), &process, &text));
    }
    ops.push(op(1, Some(40), "7", "read 8000"));

    let picture = render_ascii(&ops, 78);
    insta::assert_snapshot!(picture.lines, @r"
    0:   |- op 2: write 0000 -|
    1:                          |- op 4: write 1000 -|
    2:                                                 |- op 6: write 2000 -|
    7: |- op 1: read 8000 ---------------------------------------------------->

    0: |- op 8: write 3000 -|
    1:                        |- op 10: write 4000 -|
    2:                                                |- op 12: write 5000 -|
    7: >- op 1: read 8000 ---------------------------------------------------->

    0: |- op 14: write 6000 -|
    1:                         |- op 16: write 7000 -|
    2:                                                 |- op 18: write 8000 -|
    7: >- op 1: read 8000 -----------------------------------------------------|
    ");
    assert_eq!(picture.legend, "Legend: `>` continues below");
}

#[test]
fn text_timeline_fits_and_shows_every_op() {
    for count in [1, 2, 3, 5, 8, 13, 24] {
        for overlap in [1, 2, 5, 50] {
            for columns in [58, 78, 118] {
                let ops = overlapping_writes(count, overlap);
                let picture = render_ascii(&ops, columns);
                let widest = picture.lines.lines().map(display_width).max();
                assert!(
                    widest <= Some(columns),
                    "{widest:?} {columns}\n{}",
                    picture.lines
                );
                assert_eq!(
                    picture.lines.matches('|').count(),
                    ops.len() + count_ok_ops(&ops)
                );
            }
        }
    }
}

/// Returns writes with long labels that each overlap the next `overlap`. Some never complete.
fn overlapping_writes(count: u32, overlap: u32) -> Vec<WitnessOp> {
    let mut ops = Vec::new();
    for index in 0..count {
        let completes = index % 7 != 3;
        let end_line = completes.then_some(2 * (index + overlap) + 1);
        let process = (1000 + index % (overlap + 1)).to_string();
        let text = format!("write {index}{}", "0".repeat(40));
        ops.push(op(2 * index, end_line, &process, &text));
    }
    ops
}

/// Returns `count` copies of an operation that one process performs in turn.
fn sequential_ops(count: u32, text: &str) -> Vec<WitnessOp> {
    (0..count)
        .map(|index| op(2 * index + 1, Some(2 * index + 2), "0", text))
        .collect()
}

fn count_ok_ops(ops: &[WitnessOp]) -> usize {
    ops.iter()
        .filter(|op| op.end_line.is_some() && !op.has_failed)
        .count()
}

#[test]
fn draws_lock_intervals() {
    let ops = [
        op(1, Some(2), "0", "acquire"),
        op(3, Some(4), "1", "acquire"),
        op(5, Some(6), "0", "release"),
    ];
    let picture = render_ascii(&ops, 78);
    insta::assert_snapshot!(picture.lines, @r"
    0: |- op 1: acquire -|=====================|- op 5: release -|
    1:                     |- op 3: acquire -|===================
    ");
    assert_eq!(picture.legend, "Legend: `==` lock held");
}

/// Renders the HTML report for 30 violations, each of which involves `ops`.
fn page(ops: Vec<WitnessOp>, text: &str) -> String {
    let violation = check::AnomalyView {
        kind: AnomalyKind::NoOrder,
        edges: Vec::new(),
        key: Some(text.to_owned()),
        summary: format!("a < b {text}"),
        steps: vec![text.to_owned(); ops.len()],
        ops,
    };
    let level = check::LevelVerdict {
        level: "causal".to_owned(),
        verdict: Verdict::Invalid,
        reason: text.to_owned(),
        steps: Vec::new(),
    };
    history_page(
        &CheckDocument {
            notes: Vec::new(),
            weakest_violated: Vec::new(),
            schema: CheckDocument::SCHEMA.to_owned(),
            verdict: Verdict::Invalid,
            summary: "No.".to_owned(),
            file: "h.jsonl".to_owned(),
            model: "register".to_owned(),
            level: "linearizable".to_owned(),
            operations: 10_000,
            judged: 10_000,
            evidence: None,
            objects: 1,
            methods: [].into(),
            coverage: check::Coverage::default(),
            violations: vec![violation; 30],
            undecided: Vec::new(),
            levels: vec![level],
            strongest: Vec::new(),
            staleness: None,
            broken_off: Some(text.to_owned()),
            read_s: 0.0,
            check_s: 0.0,
        },
        None,
    )
    .render()
}

#[test]
fn html_report_is_bounded_and_escaped() {
    let long = page(sequential_ops(10_000, "write \"<b>\""), "why");
    assert!(long.len() < 100_000, "{}", long.len());
    assert!(long.contains("9976 other operations"), "{long}");
    assert!(long.contains("a &lt; b"));
    assert!(!long.contains("<b>"));
    assert!(!long.contains(" src="));
    assert!(!long.contains("href=\"http"));

    for letter in ["x", "\"", "日"] {
        let text = letter.repeat(10_000);
        let wide = page(sequential_ops(30, &text), &text);
        assert!(wide.len() < 200_000, "{letter}: {}", wide.len());
    }
}
