//! Single runs with rounds, and the recovery that ends each round.

use support::require;

use super::{edit, set_up};

#[test]
fn every_transport_has_rounds() {
    let env = require!(set_up(&[]));
    env.assert_succeeds("cp $FIXTURES/matrix/files/* .");
    for transport in ["stdio", "http", "adapter"] {
        let run = env.run_json(&format!(
            "test {transport}.toml --rounds 3 --nemesis partition,delay --seed 1 --out {transport}"
        ));
        assert_eq!(run["verdict"], "valid", "{run:#}");
        assert_eq!(run["stats"]["rounds"], 3);
        env.assert_prints(&format!("splitbrain replay {transport}"), 0, "identical");
    }
}

#[test]
fn history_alone_gives_the_verdict_of_its_run() {
    let env = require!(set_up(&[]));
    for (program, exit_code) in [("counter", 0), ("push_on_add", 1)] {
        let test = "splitbrain test -w g-counter --node-count 2 --rounds 8 --seed 1";
        env.assert_exits(
            &format!("{test} --bin {program}.py --out {program}"),
            exit_code,
        );
        env.assert_exits(&format!("splitbrain check {program}"), exit_code);

        env.assert_succeeds(&format!("cp {program}/history.jsonl* ."));
        let check = "splitbrain check history.jsonl* --model counter --level eventual";
        env.assert_exits(check, exit_code);
    }
}

#[test]
fn random_loss_ends_with_the_other_faults() {
    let env = require!(set_up(&[]));
    edit(&env, "lww-kv.py", &[("PERIOD = 0.5", "PERIOD = 4")]);
    env.assert_succeeds(
        "splitbrain test -w lww-kv --node-count 3 --loss 0.8 --time-limit 5 --seed 1 \
         --bin lww-kv.py",
    );
}

#[test]
fn report_states_the_time_that_the_nodes_had() {
    let env = require!(set_up(&[]));
    edit(
        &env,
        "push_on_add.py",
        &[("if counts != before:", "if False:")],
    );
    let test = "splitbrain test -w g-counter --node-count 2 --seed 1 --bin push_on_add.py";

    env.assert_prints(
        &format!("{test} --time-limit 5 --recovery 3"),
        1,
        "The nodes had 3 s to recover (--recovery).",
    );

    let run = env
        .run_shell(&format!("{test} --rounds 20 --format json"))
        .json();
    let summary = run["summary"].as_str().expect("a summary");
    let (_, rest) = summary.split_once("The nodes had ").expect(summary);
    let claimed_s: f64 = rest.split(' ').next().unwrap().parse().unwrap();
    assert!(claimed_s >= 10.0 && Some(claimed_s) < run["stats"]["virtual_s"].as_f64());
}

#[test]
fn rounds_are_refused_where_they_cannot_work() {
    let env = require!(set_up(&[]));
    for (flags, reason) in [
        ("-w lin-kv --liveness majority", "never heal"),
        ("-w g-counter --rate 9", "each round draws its own load"),
        ("-w g-counter --nemesis none", "rounds then draw the faults"),
    ] {
        let command = format!("splitbrain test --rounds 2 {flags} --bin counter.py 2>&1");
        env.assert_prints(&command, 2, reason);
    }
}
