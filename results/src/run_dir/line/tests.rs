//! Tests of the format of journal lines, and of the descriptions of their events.

use super::*;

/// Lines of every kind, as the writer produces them.
const EXAMPLES: &str = include_str!("examples.jsonl");

fn write(line: &JournalLine) -> String {
    let mut bytes = Vec::new();
    write_line(line.seq, &line.event, &mut bytes).expect("a serializable event");
    String::from_utf8(bytes).expect("valid UTF-8")
}

fn parse(text: &str) -> JournalLine {
    JournalLine::parse(text.as_bytes()).unwrap_or_else(|error| panic!("{error}: {text}"))
}

/// The examples contain no wording of the harness, and the writer adds none to them. Rewording an
/// event therefore changes the snapshot below, but no journal hash.
#[test]
fn lines_round_trip() {
    for text in EXAMPLES.lines() {
        assert_eq!(write(&parse(text)), format!("{text}\n"));
    }
}

#[test]
fn events_are_described() {
    let describe = |text| match parse(text).event {
        Event::Node(NodeEvent {
            kind: NodeEventKind::Problem(problem),
            node,
            time_ns,
        }) => problem.describe_with_hint(&node, time_ns) + "\n",
        event => format!("{event}\n"),
    };
    insta::assert_snapshot!(EXAMPLES.lines().map(describe).collect::<String>());
}

#[test]
fn only_message_lines_have_a_message_id() {
    for text in EXAMPLES.lines() {
        let id = match parse(text).event {
            Event::Message(message) => Some(message.id),
            _ => None,
        };
        assert_eq!(JournalLine::peek_message_id(text.as_bytes()), id, "{text}");
    }
}

#[test]
fn body_stays_on_one_line() {
    let text = "{\"seq\":0,\"time\":1,\"id\":2,\"event\":\"send\",\"src\":\"a\",\"dest\":\"b\",\
                \"body\":{\"a\":1.0,\n\"b\": 9007199254740993}}";
    assert_eq!(write(&parse(text)), text.replace('\n', " ") + "\n");
}

#[test]
fn incomplete_lines_are_rejected() {
    for text in [
        r#"{"time":1,"id":2,"event":"deliver"}"#,
        r#"{"seq":0,"time":1,"event":"deliver"}"#,
        r#"{"seq":0,"time":1,"event":"node","node":"n0"}"#,
        r#"{"seq":0,"time":1,"event":"fault","id":0,"state":"start"}"#,
    ] {
        assert!(JournalLine::parse(text.as_bytes()).is_err(), "{text}");
    }
}
