//! Mistakes that need a value, a size or a coincidence which only conflicts draw.

use support::test_env::TestEnv;
use support::{require, sample};

use super::{Edit, edit, set_up};

/// Returns the cause with which `program`, after these edits, fails the search of `suite`.
#[track_caller]
fn find_cause(env: &TestEnv, suite: &str, program: &str, edits: &[Edit]) -> String {
    edit(env, program, edits);
    let grade = env.run_json(&format!("grade {suite} --item search --bin {program}"));
    assert_eq!(grade["verdict"], "invalid", "{edits:?}: {grade:#}");
    let cause = grade["items"][0]["cause"].as_str();
    cause.expect("a cause").to_owned()
}

#[test]
fn unusual_solutions_pass_the_search() {
    let env = require!(set_up(&[]));
    let solutions = [
        ("anti-entropy", "hash_tree.py"),
        ("anti-entropy", "rumors.py"),
        ("lww-kv", "merkle.py"),
        ("vector-kv", "ring.py"),
        ("paxos.toml", "paxos.py"),
    ];
    for (suite, program) in sample::select(solutions, 5) {
        env.assert_succeeds(&format!(
            "splitbrain grade {suite} --item search --bin {program}"
        ));
    }
}

#[test]
fn digest_must_tell_negative_elements_apart() {
    let env = require!(set_up(&[]));
    let built_in_hash = (
        "hashlib.sha256(json.dumps(sorted(numbers)).encode()).hexdigest()[:24]",
        "str(hash(frozenset(numbers)))",
    );
    let cause = find_cause(&env, "anti-entropy", "hash_tree.py", &[built_in_hash]);
    assert!(cause.ends_with("digest-mismatch"), "{cause}");
}

#[test]
fn lost_repair_must_be_repeated() {
    let env = require!(set_up(&[]));
    let asks_once = [
        (
            "lock = threading.Lock()",
            "lock, asked = threading.Lock(), {}",
        ),
        (
            "body[\"digest\"] != digest():",
            "body[\"digest\"] not in (digest(), asked.get(src)):
        asked[src] = body[\"digest\"]",
        ),
    ];
    let cause = find_cause(&env, "anti-entropy", "rumors.py", &asks_once);
    assert!(cause.ends_with("lost-element"), "{cause}");
}

#[test]
fn nodes_must_agree_after_a_tie() {
    let env = require!(set_up(&[]));
    let omits_value = (", store[key][\"value\"]])", "])");
    let cause = find_cause(&env, "lww-kv", "merkle.py", &[omits_value]);
    assert!(cause.ends_with("diverged"), "{cause}");
}

#[test]
fn simultaneous_puts_need_a_lock() {
    let env = require!(set_up(&[]));
    let no_lock = (
        "global changes\n    with state:",
        "global changes\n    if True:",
    );
    edit(&env, "ring.py", &[no_lock]);
    // Only the explored run can show it, so the others are as short as possible.
    let item = "id = 'a', kind = 'run', workload = 'vector-kv', node_count = 1, rounds = 20";
    let suite = format!("suite = {{ name = 's', title = 't' }}\nitem = [{{ {item} }}]");
    env.write("suite.toml", &suite);

    let grade = env.run_json("grade suite.toml --bin ring.py");

    let runs = grade["items"][0]["runs"].as_array().expect("runs");
    let verdicts = Vec::from_iter(runs.iter().map(|run| &run["verdict"]));
    assert_eq!(verdicts, ["valid", "valid", "invalid"], "{grade:#}");
    assert_eq!(runs[2]["options"]["explore"], 4);
}

#[test]
fn default_suite_of_paxos_finds_half_of_its_bugs() {
    let env = require!(set_up(&[]));
    for bug in ["ignores-node", "first-not-highest"] {
        let grade = format!("splitbrain grade paxos.toml --item search --bin paxos.py -- {bug}");
        env.assert_prints(&grade, 1, "agreement: broken-rule");
    }
}

#[test]
fn default_campaign_finds_each_bug_of_paxos() {
    let env = require!(set_up(&[]));
    let bugs = [
        "counts-duplicates",
        "first-not-highest",
        "forgets-promise",
        "ignores-node",
    ];
    let campaign = "splitbrain campaign -w paxos.toml --time-budget 10m --jobs 1 --fail-fast";
    for bug in sample::select(bugs, 4) {
        let command = format!("{campaign} --bin paxos.py -- {bug}");
        env.assert_prints(&command, 1, "A slot has one value");
    }
}

#[test]
fn search_guesses_neither_a_crash_nor_a_size() {
    let env = require!(set_up(&[]));
    env.write(
        "desk.toml",
        "workload = { model = 'unique-ids', level = 'unique' }
        options = { node_count = 1 }",
    );
    let suite = "suite = { name = 's', title = 't' }
        item = [{ id = 'a', kind = 'run', workload = 'desk.toml', rounds = 3 }]";
    env.write("suite.toml", suite);

    // Its IDs are unique only on a single node that is never restarted.
    let program = "--bin splitbrain -- node unique-ids --bug";
    for bug in ["no-node", "restarts-at-one"] {
        env.assert_succeeds(&format!("splitbrain grade suite.toml {program} {bug}"));
        env.assert_succeeds(&format!(
            "splitbrain grade desk.toml --item search {program} {bug}"
        ));
    }

    env.assert_succeeds(
        "sed -i 's/level =/faults = [\"kill\"], node_counts = [1, 2], &/' desk.toml",
    );
    for bug in ["no-node", "restarts-at-one"] {
        let grade = format!("splitbrain grade desk.toml --item search {program} {bug}");
        env.assert_exits(&grade, 1);
    }
}

#[test]
fn race_costs_the_same_points_with_any_period() {
    let env = require!(set_up(&["node"]));
    let items =
        "--item cluster --item unreliable --item reordered --item partition --item isolated";
    let failed_items = |period: &'static str| {
        edit(&env, "ack_clears_all.js", &[("}, 500);", period)]);
        let grade = env.run_json(&format!("grade counter {items} --bin ack_clears_all.js"));
        let mut items = grade["items"].as_array().expect("items").clone();
        items.retain(|item| item["verdict"] != "valid");
        Vec::from_iter(items.iter().map(|item| item["id"].clone()))
    };

    assert_eq!(failed_items("}, 500);"), ["unreliable"]);
    assert_eq!(failed_items("}, 470);"), ["unreliable"]);
    let cause = find_cause(&env, "counter", "ack_clears_all.js", &[]);
    assert!(cause.ends_with("lost-add"), "{cause}");
}

#[test]
fn failure_before_a_fault_can_start_is_not_undecided() {
    let env = require!(set_up(&["go"]));
    let first_answer_decides = ("a := <-answers; a != nil {", "a := <-answers; true {");
    edit(&env, "quorum-kv/peer.go", &[first_answer_decides]);
    let gives_up = ("time.Sleep(200 * time.Millisecond)", "os.Exit(1)");
    edit(&env, "quorum-kv/client.go", &[gives_up]);

    env.assert_prints(
        "splitbrain grade quorum-kv --item lost-copy --dir quorum-kv",
        1,
        "client failed before the fault of this test could start.",
    );
}
