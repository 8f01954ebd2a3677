//! Mutation testing with `check-suite`: the seed suites have no unexplained result, and a weak or
//! unfair suite is reported.

use serde_json::{Value, json};

use super::desk::Desk;

/// Returns the exit code, and the outcome of each variant by its name.
fn check(desk: &Desk, args: &str) -> (Option<i32>, Value) {
    let line = format!("splitbrain check-suite --quick --seed 1 --format json {args}");
    let output = desk.shell(&line);
    let document: Value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("{args}: {}", String::from_utf8_lossy(&output.stderr)));
    let variants = document["variants"].as_array().expect("variants").iter();
    let outcomes = variants.map(|one| {
        (
            one["name"].as_str().expect("a name"),
            one["outcome"].clone(),
        )
    });
    (output.status.code(), outcomes.collect())
}

/// Checks a built-in suite, and compares the outcomes with those in the published table.
fn assert_matches_table(suite: &str) {
    let Some(desk) = Desk::new() else { return };
    assert_program_matches_table(&desk, suite, "");
}

/// Like [`assert_matches_table`], with the arguments that name the correct program.
fn assert_program_matches_table(desk: &Desk, suite: &str, program: &str) {
    let (code, outcomes) = check(desk, &format!("{suite} --variant all {program}"));
    assert_eq!(code, Some(0), "{outcomes:#}");
    let table = format!("cat $ROOT/harness/tests/generated_docs/suite_mutation/{suite}.jsonl");
    for line in desk.text(&table).lines() {
        let row: Value = serde_json::from_str(line).expect("a row");
        let actual = &outcomes[row["name"].as_str().expect("a name")];
        assert_eq!(*actual, row["outcome"], "{line}: run `make suite-mutation`");
    }
}

#[test]
fn counter_matches_the_mutation_table() {
    assert_matches_table("counter");
}

#[test]
fn lww_kv_matches_the_mutation_table() {
    assert_matches_table("lww-kv");
}

#[test]
fn vector_kv_matches_the_mutation_table() {
    assert_matches_table("vector-kv");
}

#[test]
fn anti_entropy_matches_the_mutation_table() {
    assert_matches_table("anti-entropy");
}

#[test]
fn quorum_kv_matches_the_mutation_table() {
    let Some(desk) = Desk::with(&["go"]) else {
        return;
    };
    assert_program_matches_table(&desk, "quorum-kv", "--dir $ROOT/nodes/programs/quorum-go");
}

/// Writes `suite.toml` with one short run of a workload that records no exceptions, and `more`.
fn write_suite(desk: &Desk, workload: &str, more: &str) {
    desk.write(
        "task.toml",
        &format!("[workload]\nextends = '{workload}'\n"),
    );
    let item = "id = 'run'\nkind = 'run'\nworkload = 'task.toml'\nrate = 30\ntime_limit = 2";
    let text = format!("[suite]\nname = 's'\ntitle = 's'\n[[item]]\n{item}\n{more}\n");
    desk.write("suite.toml", &text);
}

#[test]
fn a_situation_that_no_item_creates_is_a_survivor() {
    let Some(desk) = Desk::new() else { return };
    let args = "./suite.toml --variant forget-on-restart --variant drop-peer-messages";
    write_suite(&desk, "g-counter", "node_count = 1");
    let survived = json!({"forget-on-restart": "survived", "drop-peer-messages": "survived"});
    assert_eq!(check(&desk, args), (Some(1), survived));

    let restarts = "node_count = 2\nnemesis = ['kill']\nnemesis_interval = 0.2";
    write_suite(&desk, "g-counter", restarts);
    let caught = json!({"forget-on-restart": "caught", "drop-peer-messages": "caught"});
    assert_eq!(check(&desk, args), (Some(0), caught));

    // The echo node has neither files nor peer messages.
    write_suite(&desk, "echo", "node_count = 2");
    let (code, outcomes) = check(&desk, args);
    assert_eq!(code, Some(0));
    assert_eq!(outcomes["forget-on-restart"], "not-applicable");
    assert_eq!(outcomes["drop-peer-messages"], "not-applicable");
}

#[test]
fn only_a_recorded_reason_excuses_an_unexpected_result() {
    let Some(desk) = Desk::new() else { return };
    let args = "./suite.toml --variant stale-reads --variant slow-start";
    let item = "node_count = 1\ninit_timeout = 1000\n[variant.slow-start]\ndelay_ms = 2000";
    write_suite(&desk, "echo", item);
    let unexplained = json!({"stale-reads": "survived", "slow-start": "failed"});
    assert_eq!(check(&desk, args), (Some(1), unexplained));

    let reasons = "forbidden = 'Must start fast.'\n[variant.stale-reads]\nallowed = 'No state.'";
    write_suite(&desk, "echo", &format!("{item}\n{reasons}"));
    let explained = json!({"stale-reads": "allowed", "slow-start": "forbidden"});
    assert_eq!(check(&desk, args), (Some(0), explained));
}

#[test]
fn an_invalid_variant_table_is_a_configuration_error() {
    let Some(desk) = Desk::new() else { return };
    for table in [
        "[variant.stale-read]\nallowed = 'Misspelled.'",
        "[variant.stale-reads]\nallowed = ' '",
        "[variant.slow-start]\nallowed = 'Not a broken variant.'",
        "[variant.slow-start]\nforbidden = 'No such item.'\nitems = ['other']",
    ] {
        write_suite(&desk, "echo", table);
        let status = desk.shell("splitbrain check-suite ./suite.toml").status;
        assert_eq!(status.code(), Some(78), "{table}");
    }
}
