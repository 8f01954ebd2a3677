//! Checks the reference nodes' exact output against the sample transcripts of their workloads.

use nodes::{InstanceConfig, build};

/// Sends `init` and `requests` to a single node, and asserts that it responds with `init_ok` and
/// `replies`.
fn assert_transcript(name: &str, requests: &[&str], replies: &[&str]) {
    let init = r#"{"type":"init","msg_id":1,"node_id":"n1","node_ids":["n1"]}"#;
    let init_ok = r#"{"type":"init_ok","msg_id":0,"in_reply_to":1}"#;

    let mut node = build(name, None, InstanceConfig::default()).expect("a reference node");
    let mut stdout = Vec::new();
    for (now_ns, body) in [init].iter().chain(requests).enumerate() {
        let line = format!(r#"{{"src":"c1","dest":"n1","body":{body}}}"#);
        let outputs = node.on_line(now_ns as u64, line.as_bytes());
        stdout.extend(outputs.stdout);
    }

    let mut expected = String::new();
    for body in [init_ok].iter().chain(replies) {
        expected.push_str(&format!(r#"{{"src":"n1","dest":"c1","body":{body}}}"#));
        expected.push('\n');
    }
    assert_eq!(String::from_utf8(stdout).expect("UTF-8"), expected);
}

#[test]
fn lww_kv_matches_transcript() {
    assert_transcript(
        "lww-kv",
        &[
            r#"{"type":"write","msg_id":2,"key":"x","value":"hi"}"#,
            r#"{"type":"kv_read","msg_id":3,"key":"x"}"#,
            r#"{"type":"kv_merge","msg_id":4,"entries":{"x":{"value":"world","ts":1704067201.0}}}"#,
            r#"{"type":"kv_merge","msg_id":5,"entries":{"x":{"value":"world","ts":1704067201.0}}}"#,
            r#"{"type":"kv_merge","msg_id":6,"entries":{"x":{"value":"a","ts":1704067201}}}"#,
            r#"{"type":"kv_read","msg_id":7,"key":"x"}"#,
            r#"{"type":"kv_read","msg_id":8,"key":"missing"}"#,
            r#"{"type":"write","msg_id":9,"key":"x","value":"later"}"#,
        ],
        &[
            r#"{"type":"write_ok","msg_id":1,"in_reply_to":2,"ts":0.000000}"#,
            concat!(
                r#"{"type":"kv_read_ok","msg_id":2,"in_reply_to":3,"#,
                r#""key":"x","ts":0.000000,"value":"hi"}"#,
            ),
            r#"{"type":"kv_merge_ok","msg_id":3,"in_reply_to":4,"updated":1}"#,
            r#"{"type":"kv_merge_ok","msg_id":4,"in_reply_to":5,"updated":0}"#,
            r#"{"type":"kv_merge_ok","msg_id":5,"in_reply_to":6,"updated":0}"#,
            concat!(
                r#"{"type":"kv_read_ok","msg_id":6,"in_reply_to":7,"#,
                r#""key":"x","ts":1704067201.0,"value":"world"}"#,
            ),
            r#"{"type":"error","msg_id":7,"in_reply_to":8,"code":20,"text":"Key not found"}"#,
            r#"{"type":"write_ok","msg_id":8,"in_reply_to":9,"ts":1704067201.000001}"#,
        ],
    );
}

#[test]
fn vector_kv_matches_transcript() {
    assert_transcript(
        "vector-kv",
        &[
            r#"{"type":"kv_get","msg_id":2,"key":"user:1"}"#,
            r#"{"type":"kv_put","msg_id":3,"key":"user:1","value":"Alice","clock":[1,0]}"#,
            r#"{"type":"kv_put","msg_id":4,"key":"user:1","value":"Bob","clock":[0,1]}"#,
            r#"{"type":"kv_get","msg_id":5,"key":"user:1"}"#,
            r#"{"type":"kv_resolve","msg_id":6,"key":"user:1","value":"Alice+Bob","clock":[1,1]}"#,
            r#"{"type":"kv_put","msg_id":7,"key":"user:1","value":"Eve","clock":[1]}"#,
            r#"{"type":"kv_get","msg_id":8,"key":"user:1"}"#,
        ],
        &[
            r#"{"type":"kv_get_ok","msg_id":1,"in_reply_to":2,"values":[]}"#,
            r#"{"type":"kv_put_ok","msg_id":2,"in_reply_to":3,"status":"written"}"#,
            r#"{"type":"kv_put_ok","msg_id":3,"in_reply_to":4,"siblings":2,"status":"conflict"}"#,
            concat!(
                r#"{"type":"kv_get_ok","msg_id":4,"in_reply_to":5,"#,
                r#""values":[{"clock":[1,0],"value":"Alice"},{"clock":[0,1],"value":"Bob"}]}"#,
            ),
            r#"{"type":"kv_resolve_ok","msg_id":5,"in_reply_to":6,"status":"resolved"}"#,
            r#"{"type":"kv_put_ok","msg_id":6,"in_reply_to":7,"status":"rejected"}"#,
            concat!(
                r#"{"type":"kv_get_ok","msg_id":7,"in_reply_to":8,"#,
                r#""values":[{"clock":[1,1],"value":"Alice+Bob"}]}"#,
            ),
        ],
    );
}

#[test]
fn g_counter_matches_transcript() {
    assert_transcript(
        "g-counter",
        &[
            r#"{"type":"add","msg_id":2,"delta":3}"#,
            r#"{"type":"add","msg_id":3,"delta":2}"#,
            r#"{"type":"read","msg_id":4}"#,
            r#"{"type":"add","msg_id":5,"delta":-1}"#,
        ],
        &[
            r#"{"type":"add_ok","msg_id":1,"in_reply_to":2}"#,
            r#"{"type":"add_ok","msg_id":2,"in_reply_to":3}"#,
            r#"{"type":"read_ok","msg_id":3,"in_reply_to":4,"value":5}"#,
            concat!(
                r#"{"type":"error","msg_id":4,"in_reply_to":5,"#,
                r#""code":12,"text":"Malformed request: this counter only grows"}"#,
            ),
        ],
    );
}

#[test]
fn anti_entropy_matches_transcript() {
    assert_transcript(
        "anti-entropy",
        &[
            r#"{"type":"digest","msg_id":2}"#,
            r#"{"type":"broadcast","msg_id":3,"message":5}"#,
            r#"{"type":"broadcast","msg_id":4,"message":4}"#,
            concat!(
                r#"{"type":"digest_sync","msg_id":5,"#,
                r#""remote_digest":"xyz789","remote_messages":[1,2,3]}"#,
            ),
            r#"{"type":"digest","msg_id":6}"#,
            concat!(
                r#"{"type":"digest_sync","msg_id":7,"#,
                r#""remote_digest":"8a5e236726062dfa","remote_messages":null}"#,
            ),
        ],
        &[
            concat!(
                r#"{"type":"digest_ok","msg_id":1,"in_reply_to":2,"#,
                r#""count":0,"digest":"cbf29ce484222325"}"#,
            ),
            r#"{"type":"broadcast_ok","msg_id":2,"in_reply_to":3}"#,
            r#"{"type":"broadcast_ok","msg_id":3,"in_reply_to":4}"#,
            concat!(
                r#"{"type":"digest_sync_ok","msg_id":4,"in_reply_to":5,"#,
                r#""local_messages":[1,2,3,4,5],"match":false,"transferred":2}"#,
            ),
            concat!(
                r#"{"type":"digest_ok","msg_id":5,"in_reply_to":6,"#,
                r#""count":5,"digest":"8a5e236726062dfa"}"#,
            ),
            r#"{"type":"digest_sync_ok","msg_id":6,"in_reply_to":7,"match":true,"transferred":0}"#,
        ],
    );
}

#[test]
fn echo_unique_ids_and_broadcast_match_transcripts() {
    assert_transcript(
        "echo",
        &[
            r#"{"type":"echo","msg_id":2,"echo":{"b":1.50, "a":[]}}"#,
            r#"{"type":"sing","msg_id":3}"#,
        ],
        &[
            r#"{"type":"echo_ok","msg_id":1,"in_reply_to":2,"echo":{"b":1.50, "a":[]}}"#,
            concat!(
                r#"{"type":"error","msg_id":2,"in_reply_to":3,"#,
                r#""code":10,"text":"Requests of type \"sing\" are not supported"}"#,
            ),
        ],
    );
    assert_transcript(
        "unique-ids",
        &[r#"{"type":"generate","msg_id":2}"#],
        &[r#"{"type":"generate_ok","msg_id":1,"in_reply_to":2,"id":"n1-1-1"}"#],
    );
    assert_transcript(
        "broadcast",
        &[
            r#"{"type":"topology","msg_id":2,"topology":{"n1":[]}}"#,
            r#"{"type":"broadcast","msg_id":3,"message":1000}"#,
            r#"{"type":"read","msg_id":4}"#,
        ],
        &[
            r#"{"type":"topology_ok","msg_id":1,"in_reply_to":2}"#,
            r#"{"type":"broadcast_ok","msg_id":2,"in_reply_to":3}"#,
            r#"{"type":"read_ok","msg_id":3,"in_reply_to":4,"messages":[1000]}"#,
        ],
    );
}
