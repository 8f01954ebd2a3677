//! A report shows the part of a failure that matters, in the student's terms.

use support::require;

use super::{edit, set_up};

#[test]
fn failed_search_is_shrunk_to_one_round() {
    let env = require!(set_up(&[])).with_shrinking();

    let grade = env.run_json("grade counter --item search --bin push_on_add.py");

    let reduction = &grade["items"][0]["runs"][0]["reduction"];
    assert_eq!(reduction["smallest"]["stats"]["rounds"], 1, "{grade:#}");
    assert!(reduction["ops"].as_u64() < Some(10), "{reduction:#}");
    let dir = reduction["smallest"]["run_dir"].as_str().expect("a path");
    env.assert_prints(&format!("splitbrain replay {dir}"), 0, "identical");
}

#[test]
fn long_run_is_shrunk_to_its_last_add() {
    let env = require!(set_up(&[])).with_shrinking();
    env.assert_prints(
        "splitbrain grade gossip-glomers --item 4 --bin push_on_add.py",
        1,
        "operations to 1. ... ⇒ dropped",
    );
}

#[test]
fn plain_failure_is_preferred_to_one_with_thread_switches() {
    let env = require!(set_up(&[])).with_shrinking();
    edit(
        &env,
        "push_on_add.py",
        &[("if counts != before:", "if False:")],
    );

    let grade = env.run_json("grade counter --item isolated --item races --bin push_on_add.py");

    let reduction = |item: usize| &grade["items"][item]["runs"][0]["reduction"];
    assert!(reduction(0).is_object(), "{grade:#}");
    assert!(reduction(1).is_null(), "{grade:#}");
}

#[test]
fn forbidden_response_is_explained_without_its_pattern() {
    let env = require!(set_up(&[]));
    let removes_while_iterating = (
        "sibs[:] = [s for s in sibs if not dominates(new[\"clock\"], s[\"clock\"])]",
        "for s in sibs:
        if dominates(new[\"clock\"], s[\"clock\"]):
            sibs.remove(s)",
    );
    edit(&env, "vector-kv.py", &[removes_while_iterating]);

    let command = "splitbrain grade vector-kv --item resolve-concurrent --bin vector-kv.py";
    env.assert_prints(
        command,
        1,
        "so both must be gone. ... → kv_resolve ... ← kv_get_ok",
    );
    assert!(!env.run_shell(command).stdout.contains("[ab]"));
}

#[test]
fn refused_request_is_named() {
    let env = require!(set_up(&["go"]));
    let gives_up = [
        ("\tothers []string", "\tothers []string\n\tdown sync.Map"),
        (
            "\ttext, _ := json.Marshal(c)",
            "\tif _, ok := down.Load(peer); ok { return nil }\n\ttext, _ := json.Marshal(c)",
        ),
        (
            "bytes.NewReader(text))\n",
            "bytes.NewReader(text))\n\tif err != nil { down.Store(peer, true) }\n",
        ),
    ];
    edit(&env, "quorum-kv/peer.go", &gives_up);

    let grade =
        env.run_json("grade quorum-kv --item highest-version --item stale-peer --dir quorum-kv");

    assert_eq!(grade["items"][0]["cause"], grade["items"][1]["cause"]);
    let note = grade["items"][0]["note"].as_str().expect("a note");
    assert!(
        note.contains("peer0 refused client's request PUT /kv/k1 with status 503"),
        "{note}"
    );
}
