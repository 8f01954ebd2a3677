//! Tests each format against its consumer's rules, using hostile program output.

use serde_json::{Value, json};

use super::*;
use crate::document::{SequenceRow, fixtures};
use crate::outcome::{CommandOutcome, ResultDocument};
use crate::render::blocks::{Block, Log, LogKind, Proof};

const HOSTILE: &str = "=1,\"x\" # SKIP | <img>\n  ::error::x\r##[error]```\nok 9 %0A";

fn hostile_report(count: usize) -> TestReport {
    let mut report =
        TestReport::from_outcome(&CommandOutcome::from_run(&fixtures::invalid_verdict()));
    let mut case = report
        .cases
        .iter()
        .find(|case| !case.account.is_empty())
        .expect("a case has evidence")
        .clone();
    case.name = HOSTILE.to_owned();
    case.note = HOSTILE.to_owned();
    let row = SequenceRow {
        src: HOSTILE.to_owned(),
        dests: vec![HOSTILE.to_owned()],
        text: HOSTILE.to_owned(),
        outcome: HOSTILE.to_owned(),
        ..SequenceRow::default()
    };
    case.account = vec![
        Block::Proof(Proof {
            title: HOSTILE.to_owned(),
            summary: HOSTILE.to_owned(),
            rows: vec![row],
            ..Proof::default()
        }),
        Block::Log(Log {
            title: HOSTILE.to_owned(),
            lines: vec![HOSTILE.to_owned()],
            kind: LogKind::Error,
        }),
    ];

    report.cases = vec![case; count];
    report.blocks = vec![Block::Table(report::check_table(&report.cases))];
    report
}

fn assert_valid(text: &str, schema: &Value) -> Value {
    let document = serde_json::from_slice(text.as_bytes()).expect("JSON");
    jsonschema::validate(schema, &document).expect("valid");
    document
}

#[test]
fn gradescope_report_has_scores_and_visibility() {
    let mut grade = fixtures::grade();
    grade.items[0].visibility = Some("after_due_date".to_owned());
    let report = TestReport::from_outcome(&CommandOutcome {
        dir: "".into(),
        document: ResultDocument::Grade(grade.clone()),
    });

    let test = json!({
        "additionalProperties": false,
        "required": ["score", "max_score"],
        "properties": {
            "score": {"type": "number"},
            "max_score": {"type": "number"},
            "status": {"enum": ["passed", "failed"]},
            "name": {"type": "string"},
            "number": {"type": "string"},
            "output": {"type": "string"},
            "extra_data": {},
            "visibility": {"enum": ["hidden", "after_due_date", "after_published", "visible"]},
        },
    });
    let schema = json!({"properties": {"tests": {"items": test}, "output": false}});

    let document = assert_valid(&report.to_gradescope().to_string(), &schema);
    assert_eq!(document["score"], serde_json::json!(grade.points));
    assert_eq!(document["tests"][0]["visibility"], "after_due_date");
}

#[test]
fn exports_show_steps() {
    const STEP: &str = "Op 1 completed before op 3 started.";
    let mut run = fixtures::invalid_verdict();
    for anomaly in run.checks.iter_mut().flat_map(|check| &mut check.anomalies) {
        anomaly.steps.push(STEP.to_owned().into());
    }
    let report = TestReport::from_outcome(&CommandOutcome::from_run(&run));
    for text in [
        report.to_annotations(),
        report.to_gradescope().to_string(),
        report.to_markdown(usize::MAX),
    ] {
        assert!(text.contains(STEP), "{text}");
    }
}

#[test]
fn program_output_cannot_inject_workflow_commands() {
    let annotations = hostile_report(30).to_annotations();
    let lines: Vec<&str> = annotations.split_terminator(['\n', '\r']).collect();
    assert_eq!(lines.len(), 10);
    let (title, message) = lines[0]
        .trim_start_matches("::error title=")
        .split_once("::")
        .expect("the line is a workflow command");
    assert!(title.ends_with("%250A"));
    assert!(!title.contains([':', ',']));
    assert!(message.starts_with("=1"));

    let escaped = escape_workflow_commands(HOSTILE);
    assert!(!escaped.contains("##["), "{escaped}");
    assert!(!escaped.contains("  ::"), "{escaped}");
    let json = escape_workflow_commands(&json!([HOSTILE]).to_string());
    assert!(!json.contains("##["));
    assert_eq!(
        serde_json::from_slice::<Value>(json.as_bytes()).ok(),
        Some(json!([HOSTILE]))
    );
}

#[test]
fn csv_escapes_hostile_text() {
    let csv = hostile_report(2).to_csv();
    let rows = csv::Reader::from_reader(&csv[..])
        .records()
        .collect::<Result<Vec<_>, _>>()
        .expect("all rows have the same length");

    assert_eq!(rows.len(), 2);
    assert!(rows[0][0].starts_with("'=1,\"x\""));
}

/// The submissions in an edited class file may have different numbers of items.
#[test]
fn csv_keeps_rows_of_unequal_length_apart() {
    let mut report = hostile_report(3);
    report.cases[1].parts.push(Some(1.into()));
    let csv = report.to_csv();
    let mut reader = csv::ReaderBuilder::new()
        .flexible(true)
        .from_reader(&csv[..]);
    let lengths: Vec<_> = reader.records().map(|row| row.unwrap().len()).collect();
    assert_eq!(lengths, [5, 6, 5]);
}

#[test]
fn markdown_is_escaped_and_size_limited() {
    assert!(hostile_report(20_000).to_markdown(1 << 20).len() <= 1 << 20);
    let text = hostile_report(1).to_markdown(usize::MAX);
    let markup: String = text
        .lines()
        .filter(|line| !line.starts_with("    "))
        .collect();
    assert_eq!(markup.matches("```").count(), 2, "{text}");
    assert!(!markup.contains("<img>"), "{text}");

    insta::assert_snapshot!(
        TestReport::from_outcome(&CommandOutcome::from_run(&fixtures::invalid_verdict()))
            .to_markdown(usize::MAX)
    );
}
