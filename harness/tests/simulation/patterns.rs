//! A pattern that cannot be right gives no verdict on the program.

use support::require;

use super::{assert_verdict, set_up};

#[test]
fn capture_of_the_wrong_shape_is_unknown() {
    let env = require!(set_up(&[]));
    let test = "splitbrain test rows.toml --seed 1";
    env.assert_prints(test, 3, "captures a list of lists");

    env.assert_succeeds(r#"sed -i 's/}] }]/}] }, "{...}"]/' rows-set.toml"#);
    assert_verdict(&env, "test rows.toml --seed 1", "valid");

    env.assert_succeeds("sed -i 's/value[*]/value/' rows-set.toml");
    env.assert_prints(test, 3, "captures one element of a list");

    // The pattern cannot explain that the server refuses every read.
    env.assert_succeeds("sed -i 's/200 OK/503 Busy/' mini.py");
    assert_verdict(&env, "test rows.toml --seed 1", "invalid");
}

#[test]
fn rule_about_a_field_that_no_element_has_is_unknown() {
    let env = require!(set_up(&[]));
    env.write(
        "node.py",
        r#"import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    body.update(type=body["type"] + "_ok", in_reply_to=body.pop("msg_id"))
    body.update(items=[7, {"amount": -5}], by_name={"nails": [{"amount": 5}]})
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)"#,
    );
    for (pattern, exit_code, text) in [
        ("items = [{ count = '{_: < 0}' }]", 3, "`items[].count`"),
        ("items = [{ amount = '{_: < 0}' }]", 1, "FAIL"),
        (
            "by_name = { '{name}' = [{ amout = '{_: < 0}' }] }",
            3,
            "`amount`?",
        ),
        (
            "by_name = { '{name}' = [{ amount = '{_: < 0}' }] }",
            0,
            "PASS",
        ),
    ] {
        let workload = format!(
            "options = {{ node_count = 1, time_limit = 1 }}
             [op.list]
             [rule.stock]
             when = {{ type = 'list_ok', {pattern} }}
             at_most = 0"
        );
        env.write("stock.toml", &workload);
        env.assert_prints(
            "splitbrain test -w ./stock.toml --bin node.py --seed 1",
            exit_code,
            text,
        );
    }
}
