//! Tests of a trace, using a small journal.

use checker::report::{Anomaly, AnomalyKind};
use serde_json::json;

use super::*;
use crate::run_dir::JournalLine;

fn push_line(trace: &mut Trace, time_ns: usize, mut line: serde_json::Value) {
    line["seq"] = trace.events.len().into();
    line["time"] = time_ns.into();
    let line = JournalLine::parse(line.to_string().as_bytes()).expect("valid journal line");
    assert_eq!(trace.push_event(&line.event, 100), Some(()));
}

#[test]
fn faults_and_node_events_are_indexed_by_their_fields() {
    let mut trace = Trace {
        names: ["n0", "n1", "n2"].map(String::from).into(),
        node_count: 3,
        ..Trace::default()
    };
    let first = trace.events.len();
    let kill =
        |state| json!({"event": "fault", "id": 3, "state": state, "kind": "kill", "nodes": ["n1"]});
    let problem = json!({
        "event": "node",
        "node": "n2",
        "problem": {"problem": "not-reading", "symptom": "not-reading"},
    });

    push_line(&mut trace, 7000, kill("start"));
    push_line(&mut trace, 8000, problem.clone());
    push_line(&mut trace, 8000, problem);
    push_line(&mut trace, 9000, kill("end"));

    let [fault] = &trace.faults[..] else {
        panic!("expected one fault: {:?}", trace.faults);
    };
    assert_eq!(fault.kind, "kill");
    assert_eq!(fault.begin_us, 7);
    assert_eq!(fault.end_us, Some(9));
    assert_eq!(fault.nodes, ["n1"]);

    let find = |kind, node: &str| {
        trace.find_node_events(&Anomaly {
            nodes: vec![node.to_owned()],
            ..Anomaly::new(kind, "")
        })
    };
    assert_eq!(find(AnomalyKind::NotReading, "n2"), [first + 1]);
    assert!(find(AnomalyKind::NotReading, "n1").is_empty());
    assert!(find(AnomalyKind::Exited, "n2").is_empty());
}
