//! Reads the journal lines in which commit 0dda7570 recorded the totals of a test runner.

use checker::report::RunnerSummary;
use serde_json::Value;
use workloads::event::{NodeEventKind, SelfReport};

use super::NodeFields;

/// Returns the fields of such a line in today's form, or `None` for any other line.
pub(super) fn node_fields(line: &[u8]) -> Option<NodeFields> {
    let line: Value = serde_json::from_slice(line).ok()?;
    let report = &line["state"]["reported"];
    let passed = match report.get("no-tests") {
        Some(_) => 0,
        None => report["passed-tests"].as_u64()?,
    };

    let summary = RunnerSummary {
        passed: Some(passed),
        ..RunnerSummary::default()
    };
    Some(NodeFields {
        node: line["node"].as_str()?.to_owned(),
        state: Some(NodeEventKind::Reported(SelfReport::Runner(summary).into())),
        problem: None,
        check: None,
    })
}

#[cfg(test)]
mod tests {
    use workloads::Event;

    use super::*;
    use crate::run_dir::JournalLine;

    #[test]
    fn totals_of_a_runner_become_its_summary() {
        for (report, expected) in [(r#""passed-tests":3"#, 3), (r#""no-tests":"Ran 0""#, 0)] {
            let state = format!(r#""state":{{"reported":{{{report}}}}}"#);
            let line = format!(r#"{{"seq":1,"time":2,"event":"node","node":"test",{state}}}"#);

            let event = JournalLine::parse(line.as_bytes()).unwrap().event;

            let Event::Node(node) = event else {
                panic!("{event:?}");
            };
            let NodeEventKind::Reported(report) = node.kind else {
                panic!("{node:?}");
            };
            let summary = RunnerSummary {
                passed: Some(expected),
                ..RunnerSummary::default()
            };
            assert_eq!(*report, SelfReport::Runner(summary));
        }
    }
}
