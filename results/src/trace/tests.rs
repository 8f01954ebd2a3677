//! Tests of evidence tracing, using a small journal.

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

/// Returns a trace in which the value 43 reaches n1 on the second attempt and never reaches n2.
fn sample_trace() -> Trace {
    let mut trace = Trace {
        names: ["n0", "n1", "n2"].map(String::from).into(),
        node_count: 3,
        ..Trace::default()
    };

    let messages = [
        ("c1", "n0", json!({"type": "add", "v": 43}), "deliver"),
        ("n0", "n1", json!({"v": [43]}), "drop"),
        ("n0", "n2", json!({"v": [143], "msg_id": 43}), "deliver"),
        ("n0", "n1", json!({"v": [1, 43]}), "deliver"),
        ("n1", "n2", json!({"v": [43]}), "drop"),
        ("n1", "n0", json!({"v": [43]}), "deliver"),
    ];
    for (id, (src, dest, body, outcome)) in messages.into_iter().enumerate() {
        for event in ["send", outcome] {
            let line = json!({"id": id, "event": event, "src": src, "dest": dest, "body": body});
            push_line(&mut trace, id, line);
        }
    }

    trace.ops.push(Op {
        line: 1,
        argument: "43".to_owned(),
        result: "43".to_owned(),
        request: Some(0),
        ..Op::default()
    });
    trace
}

#[test]
fn faults_and_node_events_are_indexed_by_their_fields() {
    let mut trace = sample_trace();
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

#[test]
fn traces_value_propagation() {
    let anomaly = Anomaly {
        ops: vec![0],
        ..Anomaly::new(AnomalyKind::LostElement, "")
    };
    let messages = sample_trace().evidence_messages(&anomaly);
    assert_eq!(messages.direct, [0]);
    assert_eq!(messages.related, [3, 4]);
}
