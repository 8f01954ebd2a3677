//! Evidence and exports, on a small journal.

use prost::Message;
use serde_json::json;

use super::*;
use crate::run_dir::JournalLine;

/// The value 43 reaches n1 at the second try, and n2 never.
fn trace() -> Trace {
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
    for (id, (src, dest, body, fate)) in messages.into_iter().enumerate() {
        for event in ["send", fate] {
            let line = json!({"time": id, "id": id, "event": event, "src": src, "dest": dest, "body": body}).to_string();
            trace.take(&JournalLine::parse(line.as_bytes()).expect("a line"), 100);
        }
    }
    trace.ops.push(Op {
        line: 1,
        values: ["43", "43"].map(String::from),
        messages: [Some(0), None],
        ..Op::default()
    });
    trace
}

#[test]
fn a_value_is_followed_as_far_as_it_got() {
    let finding = trace().with_evidence(Finding {
        lines: vec![1],
        ..Finding::default()
    });
    assert_eq!((finding.messages, finding.related), (vec![0], vec![3, 4]));
}

#[test]
fn clocks_of_shiviz_count_each_event_of_a_host_and_follow_deliveries() {
    let log = trace().to_shiviz();
    let of_n1: Vec<&str> = log.lines().filter(|line| line.starts_with("n1 ")).collect();
    assert_eq!(
        of_n1,
        [1, 2, 3].map(|own| format!(r#"n1 {{"c1":1,"n0":4,"n1":{own}}}"#))
    );
}

#[test]
fn every_flow_of_perfetto_has_two_ends() {
    let packets = perfetto::Packets::decode(&trace().to_perfetto()[..])
        .expect("protobuf")
        .packets;
    let flows: Vec<u64> = packets
        .into_iter()
        .filter_map(|one| one.track_event)
        .flat_map(|event| event.flow_ids)
        .collect();
    assert_eq!(flows, [1, 1, 2, 2, 3, 3, 4, 4, 5, 5, 6, 6]);
}

#[test]
fn a_line_of_a_log_has_the_time_of_its_beginning() {
    let place = tempfile::tempdir().expect("a directory");
    let log = place.path().join("n0.stderr.log");
    std::fs::write(&log, "one\ntwo\nsix\n").expect("written");
    std::fs::write(log.with_extension("times"), "0 1000\n6 5000\n").expect("written");
    assert_eq!(
        read::log_of(&log, 100)
            .iter()
            .map(|line| line.0)
            .collect::<Vec<_>>(),
        [1, 1, 5]
    );
}
