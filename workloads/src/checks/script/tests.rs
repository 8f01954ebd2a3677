//! Tests the input of a script, and the results of its answers.

use std::sync::{Arc, Mutex};

use checker::{ProgramModel, Verdict};
use protocol::RawValue;
use serde_json::{Value, json};

use super::*;
use crate::event::{MessageEvent, MessageEventKind, MessageNote};
use crate::rules::Script;

/// A launcher whose script prints `output`.
struct Printer {
    output: &'static str,
    keeps_secrets: bool,
    input: Mutex<Value>,
}

impl Printer {
    fn new(output: &'static str) -> Self {
        Self {
            output,
            keeps_secrets: false,
            input: Mutex::default(),
        }
    }

    /// Checks a run in which n0 sends two messages at once, one under the name of n2. The other one
    /// arrives twice.
    fn check(&self) -> CheckResult {
        let rule = ScriptRule {
            title: "All is well".to_owned(),
            script: Script::Path("check.py".to_owned()),
        };
        let scenario = crate::scenario_by_name("echo").expect("a workload");
        let mut monitor = ScriptMonitor::new("well", &rule, scenario, &[], self);
        let events = [
            (0, MessageEventKind::Send, 1),
            (1, MessageEventKind::Send, 1),
            (0, MessageEventKind::Deliver, 2),
            (0, MessageEventKind::Deliver, 3),
        ];
        for (id, kind, seconds) in events {
            monitor.record.on_event(&Event::Message(MessageEvent {
                time_ns: seconds * 1_000_000_000,
                id,
                kind,
                src: ["n0", "n2"][id as usize].into(),
                dest: "n1".into(),
                is_internal: true,
                body: Arc::from(RawValue::from_string("{}".to_owned()).expect("JSON")),
                note: (id == 1).then(|| MessageNote::WrittenBy("n0".into())),
            }));
        }
        monitor.finish()
    }
}

impl Launcher for Printer {
    fn start_model(&self, _: &str) -> Result<ProgramModel, LaunchError> {
        Err(LaunchError::Unsupported)
    }

    fn run_script(&self, _: &Script, input: Vec<u8>) -> Result<Vec<u8>, LaunchError> {
        *self.input.lock().expect("no panic") = serde_json::from_slice(&input).expect("JSON");
        Ok(self.output.into())
    }

    fn keeps_secrets(&self) -> bool {
        self.keeps_secrets
    }
}

#[test]
fn messages_have_distinct_times_and_their_real_sender() {
    let printer = Printer::new(r#"{"examined": 2, "violations": []}"#);

    assert_eq!(printer.check().details(), "All is well. Examined 2 cases.");

    let expected = json!([
        {"id": "message 0", "src": "n0", "dest": "n1", "body": {},
            "sent": 1.0, "arrivals": [2.0, 3.0]},
        {"id": "message 1", "src": "n0", "dest": "n1", "body": {},
            "sent": 1.000_000_001, "arrivals": []},
    ]);
    assert_eq!(printer.input.lock().unwrap()["messages"], expected);
}

#[test]
fn earliest_violation_comes_first() {
    let output = r#"{"examined": 0, "violations": [
        {"text": "late", "events": ["message 1", "message 0"]},
        {"text": "so\nearly", "events": ["message 0"]}]}"#;

    let result = Printer::new(output).check();

    assert_eq!(result.summary, "Rule \"All is well\" violated: so early.");
    assert_eq!(result.anomalies[1].messages, [0, 1]);
    assert_eq!(result.stats[FIRST_VIOLATION_STAT], 1.0);
}

#[test]
fn mistake_of_a_script_is_no_verdict_and_stays_with_the_teacher() {
    let cases = [
        ("", "printed ``, expected one object"),
        ("secret {}", "printed `secret {}`"),
        (r#"{"examined": 1}"#, "missing field `violations`"),
        (
            r#"{"examined": 1, "violations": [{"text": "a", "events": []}]}"#,
            "without `events`",
        ),
        (
            r#"{"examined": 1, "violations": [{"text": "a", "events": ["op 1"]}]}"#,
            "named the event `op 1`",
        ),
    ];
    for (output, expected) in cases {
        let mut printer = Printer::new(output);
        let result = printer.check();
        assert_eq!(result.verdict(), Verdict::Unknown);
        assert!(result.summary.contains(expected), "{}", result.summary);

        printer.keeps_secrets = true;
        assert!(
            printer
                .check()
                .summary
                .starts_with("The script of this rule")
        );
    }
}

#[test]
fn script_that_examines_nothing_does_not_pass() {
    let result = Printer::new(r#"{"examined": 0, "violations": []}"#).check();
    assert!(result.is_untested);
}
