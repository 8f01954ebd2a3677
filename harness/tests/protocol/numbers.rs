//! Tests numbers that an `f64` cannot represent exactly.

use std::fs;

use support::program::python_node;
use support::require;
use support::run::RunBuilder;

#[test]
fn forty_digit_ids_keep_full_precision() {
    let functions = "def on(m): reply(m, {'type': 'generate_ok', 'id': 10**39 + count})";
    let node = require!(python_node(functions));

    let outcome = RunBuilder::new("unique-ids", &node).output();

    outcome.assert_valid();
    let history = fs::read_to_string(outcome.dir.join("history.jsonl")).expect("a history");
    for count in 1..=outcome.ok_count() {
        let id = format!(":1{count:039}");
        assert!(history.contains(&id), "{id} is not in: {history}");
    }
}

#[test]
fn numerically_equal_ids_are_duplicates() {
    for (first_id, second_id) in [
        ("9223372036854775809", "9223372036854775809"),
        ("1000000000000000000000000000000000000000", "1e39"),
        ("0.10", "0.1"),
    ] {
        let functions = format!(
            r#"
def on(m):
    i = {{3: '{first_id}', 7: '{second_id}'}}.get(count, str(count))
    write('{{"src":"n0","dest":"%s","body":{{"type":"generate_ok","id":%s,'
          '"in_reply_to":%d}}}}\n' % (m['src'], i, m['body']['msg_id']))"#
        );
        let node = require!(python_node(&functions));

        let outcome = RunBuilder::new("unique-ids", &node).output();

        outcome.assert_invalid();
        outcome.assert_anomaly_contains("unique-ids", "duplicate-id", &["Duplicate ID"]);
    }
}
