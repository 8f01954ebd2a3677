//! Correct solutions get all points, and subtle mistakes lose some.

use serde_json::{Value, json};
use support::test_env::TestEnv;
use support::{require, sample};

use super::{Edit, OLD_ACK_CANCELS, edit, set_up};

/// Asserts that the solution of `suite` with these edits fails `item` with an anomaly of `kind`.
#[track_caller]
fn assert_caught(env: &TestEnv, (suite, item): (&str, &str), edits: &[Edit], kind: &str) {
    edit(env, &format!("{suite}.py"), edits);
    let grade = env.run_json(&format!("grade {suite} --item {item} --bin {suite}.py"));
    assert_eq!(grade["verdict"], "invalid", "{edits:?}: {grade:#}");
    let cause = grade["items"][0]["cause"].as_str().expect("a cause");
    assert!(cause.ends_with(kind), "{edits:?}: {cause}");
}

#[test]
fn correct_solutions_pass_on_every_cluster_with_fixed_seeds() {
    let env = require!(set_up(&[]));
    for suite in sample::select(["counter", "lww-kv", "vector-kv", "anti-entropy"], 4) {
        let grade = env.run_json(&format!("grade {suite} --seed 99 --bin {suite}.py"));
        assert_eq!(grade["points"], 100, "{grade:#}");

        let items = grade["items"].as_array().expect("items");
        let search = items.iter().find(|item| item["id"] == "search").unwrap();
        let runs = search["runs"].as_array().expect("runs");
        assert_eq!(search["points"], 10);
        let describe = |run: &Value| {
            json!([
                run["seed"],
                run["options"]["node_count"],
                run["stats"]["rounds"]
            ])
        };
        assert_eq!(
            Value::from_iter(runs.iter().map(describe)),
            json!([
                ["0x1", 3, 20],
                ["0x2", 2, 20],
                ["0x3", 11, 2],
                ["0x4", 1, 6]
            ])
        );
    }
}

#[test]
fn backoff_without_a_cap_is_late_but_correct() {
    let env = require!(set_up(&[]));
    let backoff = [
        ("PERIOD = 0.5", "PERIOD = 0.25\nwait, retry_at = {}, {}"),
        (
            "    elif kind == \"got\":",
            "    elif kind == \"got\":\n        wait[src], retry_at[src] = 0.125, 0",
        ),
        (
            "        if ops:",
            "        if ops and time.monotonic() >= retry_at.get(p, 0):
            wait[p] = wait.get(p, 0.125) * 2
            retry_at[p] = time.monotonic() + wait[p]",
        ),
    ];
    edit(&env, "counter.py", &backoff);

    let grade = env.run_json("grade counter --bin counter.py");

    assert_eq!(grade["points"], 100, "{grade:#}");
}

#[test]
fn counter_must_recognize_exactly_its_duplicates() {
    let env = require!(set_up(&[]));
    let highest_number = [
        ("seen = set()", "highest = {}"),
        ("if (src, n) not in seen:", "if n > highest.get(src, 0):"),
        ("seen.add((src, n))", "highest[src] = n"),
    ];
    assert_caught(&env, ("counter", "search"), &highest_number, "lost-add");

    let window = [
        (
            "seen = set()",
            "import collections\nseen = collections.deque(maxlen=100)",
        ),
        ("seen.add(", "seen.append("),
    ];
    assert_caught(&env, ("counter", "search"), &window, "phantom-add");
}

#[test]
fn store_must_replicate_rewrites_and_use_the_wall_clock() {
    let env = require!(set_up(&[]));
    assert_caught(&env, ("lww-kv", "search"), &[OLD_ACK_CANCELS], "diverged");

    let monotonic = ("time.time()", "time.monotonic()");
    assert_caught(&env, ("lww-kv", "search"), &[monotonic], "lost-overwrite");

    let counts_repeat = ("rank(e) <= rank", "rank(e) < rank");
    assert_caught(&env, ("lww-kv", "alone"), &[counts_repeat], "wrong-updated");
}

#[test]
fn nodes_must_agree_on_the_siblings_that_a_resolve_drops() {
    let env = require!(set_up(&[]));
    let drops_concurrent = (
        "answer(m, status=\"resolved\")",
        "store[key] = [new]\n            answer(m, status=\"resolved\")",
    );
    assert_caught(
        &env,
        ("vector-kv", "search"),
        &[drops_concurrent],
        "diverged",
    );

    // The task allows that on a node that does not replicate.
    let silent = ("        spread(key, new)\n", "");
    edit(&env, "vector-kv.py", &[drops_concurrent, silent]);
    env.assert_succeeds("splitbrain grade vector-kv --item search --bin vector-kv.py");
}

#[test]
fn sync_must_compare_first_and_repeat_a_lost_transfer() {
    let env = require!(set_up(&[]));
    let merges_first = (
        "        if b[\"remote_digest\"] == digest():",
        "        new = set(b.get(\"remote_messages\") or []) - have
        have.update(new)
        if b[\"remote_digest\"] == digest():",
    );
    assert_caught(
        &env,
        ("anti-entropy", "search"),
        &[merges_first],
        "wrong-match",
    );

    let answers_once = [
        ("have = set()", "have, served = set(), {}"),
        (
            "        if b[\"digest\"] != digest():",
            "        pair = (b[\"digest\"], digest())
        if pair[0] != pair[1] and served.get(src) != pair:
            served[src] = pair",
        ),
    ];
    assert_caught(
        &env,
        ("anti-entropy", "search"),
        &answers_once,
        "lost-element",
    );
}

#[test]
fn lost_acknowledgment_must_not_cause_endless_transfers() {
    let env = require!(set_up(&[]));
    let mut edits = vec![
        ("have = set()", "have, unacked, handled = set(), {}, set()"),
        (
            "send(src, type=\"full\", elements=sorted(have))",
            "unacked.setdefault(src, sent)",
        ),
        (
            "have.update(b[\"elements\"])",
            "have.update(b[\"elements\"])
        if ALWAYS or (src, b[\"id\"]) not in handled:
            send(src, type=\"got\", id=b[\"id\"])
        handled.add((src, b[\"id\"]))
    elif kind == \"got\" and unacked.get(src) == b[\"id\"]:
        del unacked[src]",
        ),
        (
            "    for p in peers:",
            "    for p, id in unacked.items():
        send(p, type=\"full\", id=id, elements=sorted(have))
    for p in peers:",
        ),
        ("PERIOD = 0.5", "PERIOD, ALWAYS = 0.5, True"),
    ];
    edit(&env, "anti-entropy.py", &edits);
    env.assert_succeeds("splitbrain grade anti-entropy --item search --bin anti-entropy.py");

    edits.push(("0.5, True", "0.5, False"));
    assert_caught(&env, ("anti-entropy", "search"), &edits, "wasted-bandwidth");
}

#[test]
fn late_copy_must_not_replace_a_newer_version() {
    let env = require!(set_up(&["go"]));
    let grade = "splitbrain grade quorum-kv --item late-copy --item slow-peer --dir quorum-kv";
    env.assert_succeeds(grade);

    edit(
        &env,
        "quorum-kv/peer.go",
        &[("c.beats(cells[key])", "c.Round > 0")],
    );
    env.assert_prints(grade, 1, "FAIL: 5 of 10 points.");
}

#[test]
fn own_suite_gets_a_search_with_one_key() {
    let env = require!(set_up(&[]));
    let suite = "suite = { name = 's', title = 't' }
        item = [{ id = 'a', kind = 'run', workload = 'g-counter', node_count = 2, rounds = 6 }]";
    env.write("suite.toml", suite);

    env.assert_succeeds("splitbrain grade suite.toml --bin counter.py");
    env.assert_exits("splitbrain grade suite.toml --bin push_on_add.py", 1);
}
