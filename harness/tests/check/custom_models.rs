//! Tests custom models, which are programs, in `check` and in workload files.

use serde_json::Value;
use support::require;
use support::test_env::TestEnv;

use super::histories::history;

const STREAM: &str = "$FIXTURES/histories/own-model-stream.jsonl";

/// Returns a model whose `step` function has the given body.
fn model(step: &str) -> String {
    format!(
        "#!/usr/bin/env python3
import json, sys, time
def step(state, op):
    {step}
for line in sys.stdin:
    op = json.loads(line)
    response = {{'state': 0}} if op['type'] == 'init' else {{'states': step(op['state'], op)}}
    print(json.dumps(response), flush=True)
"
    )
}

/// `append [n, t]` adds `n` records if the tail is `t`, and returns the new tail.
const APPEND: &str = "n, t = op['value']; \
                      return [t + n] if t == state and op.get('result', t + n) == t + n else []";

fn check(env: &TestEnv, step: &str, args: &str) -> Value {
    env.write("model.py", &model(step));
    env.run_json(&format!("check --model ./model.py {args}"))
}

#[test]
fn model_decides_the_verdict() {
    let env = require!(TestEnv::with_any_clock());

    assert_eq!(check(&env, APPEND, STREAM)["verdict"], "invalid");

    env.assert_succeeds(&format!("sed 's/.2,0./[2,3]/' {STREAM} > valid.jsonl"));
    assert_eq!(check(&env, APPEND, "valid.jsonl")["verdict"], "valid");
}

#[test]
fn broken_model_gives_unknown_with_its_error() {
    let env = require!(TestEnv::with_any_clock());

    for (step, error) in [
        ("return 1 / 0", "ZeroDivisionError"),
        ("sys.exit(0)", "The model exited"),
        ("return None", "states"),
        ("print('hello'); return []", "hello"),
    ] {
        let document = check(&env, step, STREAM);

        assert_eq!(document["verdict"], "unknown", "{step}: {document}");
        assert!(document.to_string().contains(error), "{step}: {document}");
    }

    let document = check(&env, "time.sleep(600)", &format!("{STREAM} --timeout 1"));
    assert_eq!(document["verdict"], "unknown", "{document}");
}

#[test]
fn starter_model_checks_a_counter() {
    let env = require!(TestEnv::with_any_clock());
    env.assert_succeeds("splitbrain new python model");
    let path = env.stdout("find . -name model.py");

    for (total, verdict) in [("2", "valid"), ("3", "invalid")] {
        env.write("h.jsonl", &history(&[("add", "2"), ("read", total)]));

        let document = env.run_json(&format!("check h.jsonl --model {}", path.trim()));

        assert_eq!(document["verdict"], verdict, "{document}");
    }
}

#[test]
fn rule_that_compares_messages_points_to_scripts() {
    let env = require!(TestEnv::with_any_clock());
    let command = "splitbrain test -w $FIXTURES/histories/auction.toml --bin cat 2>&1";

    let errors = env.assert_exits(command, 78).stdout;

    assert!(errors.contains("give the rule a `script`"), "{errors}");
}
