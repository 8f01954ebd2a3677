//! Checks that message bodies are delivered between nodes unchanged.

use support::program::{Program, python_node, python_script};
use support::run::{RunBuilder, RunOutput};
use support::{Skip, require};

/// Creates a node that relays test bodies. `bodies` is Python code that defines `BODIES`.
///
/// On its first request, n0 sends each body to n1, and it responds once n1 has received them all.
/// n1 appends every line from n0 to the file `received`.
fn relay_node(bodies: &str) -> Result<Program, Skip> {
    let text = format!(
        r#"
import json, sys
out = sys.stdout.buffer
{bodies}
def send(dest, body):
    out.write(json.dumps({{"src": me, "dest": dest, "body": body}}).encode() + b"\n")
    out.flush()
def reply(m, kind, **more):
    send(m["src"], dict(more, type=kind, in_reply_to=m["body"]["msg_id"]))
first, received = None, 0
for line in sys.stdin.buffer:
    if b'"src":"n0"' in line:
        with open("received", "ab") as file:
            file.write(line)
        received += 1
        if received == len(BODIES):
            send("n0", {{"type": "done"}})
        continue
    m = json.loads(line)
    body = m["body"]
    if body["type"] == "init":
        me = body["node_id"]
        reply(m, "init_ok")
    elif body["type"] == "done":
        reply(first, "echo_ok", echo=first["body"]["echo"])
    elif me == "n0" and first is None:
        first = m
        for body in BODIES:
            out.write(b'{{"src":"n0","dest":"n1","body":' + body + b"}}\n")
        out.flush()
    else:
        reply(m, "echo_ok", echo=body["echo"])
"#
    );
    python_script("node.py", &text)
}

/// Runs two nodes with a timeout that is long enough for slow machines.
fn run(node: &Program) -> RunOutput {
    RunBuilder::echo(node)
        .flag("--node-count", "2")
        .flag("--timeout", "30000")
        .output()
}

/// Returns the exact text of the bodies that n1 received.
fn received_bodies(outcome: &RunOutput) -> Vec<String> {
    let bytes = outcome.read_node_file("n1", "received").unwrap_or_default();
    let text = String::from_utf8(bytes).expect("text");

    let mut bodies = Vec::new();
    for line in text.split('\n').filter(|line| !line.is_empty()) {
        let (_, rest) = line.split_once(r#""body":"#).expect("a body");
        let body = rest.strip_suffix('}').expect("a brace");
        bodies.push(body.to_owned());
    }
    bodies
}

const UNUSUAL_BODIES: &[&str] = &[
    "{}",
    r#"{"type":"gossip","msg_id":"one"}"#,
    r#"{"type":"gossip","msg_id":1}"#,
    r#"{"type":"gossip","msg_id":1}"#,
    r#"{"type":"gossip","msg_id":123456789012345678901234567890}"#,
    r#"{"type":"gossip","msg_id":null,"in_reply_to":null}"#,
    r#"{"in_reply_to":-1,"type":"gossip","msg_id":{"a":[1]}}"#,
    r#"{"type":null}"#,
    r#"{"type":7,"type":"twice","type":[]}"#,
    r#"{"z":1,"a":2,"m":3,"a":4}"#,
    "{ \"a\" :\t[ 1 , 2 ],  \"b\" : { }  }",
    r#"{"n":[9007199254740993,18446744073709551617,-0,-0.0,1.0,1e400,0.1000]}"#,
    r#"{"t":"\u00e9 \ud834\udd1e \ud800 \/ é 𝄞 <&>"}"#,
    r#"{"src":"n9","dest":"n9","body":{"body":{}}}"#,
];

#[test]
fn unusual_bodies_are_delivered_unchanged() {
    let literals: Vec<String> = UNUSUAL_BODIES
        .iter()
        .map(|body| python_bytes(body))
        .collect();
    let deep_expression = r#"b'{"d":' + b'[' * 500 + b']' * 500 + b'}'"#;
    let bodies = format!("BODIES = [{}, {deep_expression}]", literals.join(", "));
    let node = require!(relay_node(&bodies));

    let outcome = run(&node);

    outcome.assert_valid().assert_echo_check_passed();
    let deep_body = format!(r#"{{"d":{}{}}}"#, "[".repeat(500), "]".repeat(500));
    let mut expected = UNUSUAL_BODIES.to_vec();
    expected.push(&deep_body);
    assert_eq!(received_bodies(&outcome), expected);
}

/// Formats `text` as a Python bytes literal.
fn python_bytes(text: &str) -> String {
    let escaped: String = text.bytes().map(|byte| format!("\\x{byte:02x}")).collect();
    format!("b'{escaped}'")
}

#[test]
fn five_megabyte_messages_are_delivered_intact() {
    let bodies = r#"BODIES = [b'{"x":"' + b'%d' % i * (5 << 20) + b'"}' for i in range(4)]"#;
    let node = require!(relay_node(bodies));

    let mut outcome = run(&node);
    outcome.assert_valid().assert_echo_check_passed();

    // Only a replay keeps a file of this size.
    let replay_dir = node.dir().join("replay");
    support::splitbrain()
        .arg("replay")
        .arg(&outcome.dir)
        .arg("--out")
        .arg(&replay_dir)
        .output()
        .unwrap();
    outcome.dir = replay_dir;

    let received = received_bodies(&outcome);
    assert_eq!(received.len(), 4);
    for (index, body) in received.iter().enumerate() {
        let digits = index.to_string().repeat(5 << 20);
        let expected = format!(r#"{{"x":"{digits}"}}"#);
        assert!(
            *body == expected,
            "message {index} has {} bytes",
            body.len()
        );
    }
}

#[test]
fn accepts_five_megabyte_response() {
    let functions = "
def on(m):
    reply(m, {'type': 'echo_ok', 'echo': m['body']['echo'], 'more': 'x' * (5 << 20)})";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::echo(&node).flag("--rate", "20").output();

    outcome.assert_valid();
    assert!(outcome.ok_count() > 0);
}
