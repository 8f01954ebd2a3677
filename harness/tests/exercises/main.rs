//! Workload files and suites, end to end. For each exercise that ships, its right program passes,
//! and each broken one fails by the check that its file names. The pages for teachers are true.
//! Classes, campaigns and the pages of results have a module each.

mod campaigns;
mod catalogue;
mod class;
mod command_line;
mod desk;
mod maelstrom;
mod pages;
#[path = "../exact/skip.rs"]
mod skip;
mod strangers;

use desk::Desk;
use serde_json::Value;
use workloads::{Workload, built_in_workloads};

/// Seeds of which one must catch a broken program.
const TRIES: u64 = 3;

fn exercises() -> impl Iterator<Item = &'static Workload> {
    built_in_workloads()
        .filter(|workload| nodes::NODES.iter().all(|node| node.name != workload.name))
}

fn failed(document: &Value) -> Vec<&str> {
    let checks = document["checks"].as_array().into_iter().flatten();
    let invalid = checks.filter(|check| check["verdict"] == "invalid");
    invalid.filter_map(|check| check["name"].as_str()).collect()
}

/// The verdict of `test` with these arguments, which `check` must repeat.
fn run(desk: &Desk, args: &str, seed: u64) -> Value {
    let document = desk.json(&format!("test --seed {seed} {args}"));
    assert_eq!(
        desk.json("check runs/latest")["checks"],
        document["checks"],
        "{args}"
    );
    document
}

/// What keeps a right program from passing exactly, with as many seeds as `SEEDS` says.
fn complaints(desk: &Desk, args: &str) -> Vec<String> {
    let seeds = std::env::var("SEEDS").map_or(1, |seeds| seeds.parse().expect("a number"));
    let runs = (0..seeds).map(|seed| run(desk, args, seed));
    let wrong = runs.filter(|run| run["verdict"] != "valid" || run["level"] == "virtual");
    wrong
        .map(|run| {
            format!(
                "{} {} {}: {}",
                run["workload"], run["seed"], run["level"], run["summary"]
            )
        })
        .collect()
}

fn is_caught(desk: &Desk, args: &str, check: &str) -> bool {
    (0..TRIES).any(|seed| failed(&run(desk, args, seed)).contains(&check))
}

#[test]
fn exercises_judge_their_programs_right() {
    let Some(desk) = Desk::new() else { return };
    let mut wrong = Vec::new();
    for Workload { name, bugs, .. } in exercises() {
        let args = format!("-w {name} --bin splitbrain -- node {name}");
        wrong.extend(complaints(&desk, &args));
        assert!(bugs.len() >= 3, "{name}");
        for bug in bugs {
            let check = bug.fails.as_ref().expect("a check");
            if !is_caught(&desk, &format!("{args} --bug {}", bug.name), check) {
                wrong.push(format!("{name}: {} is not caught by {check}", bug.name));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn the_pages_for_teachers_are_true() {
    let Some(desk) = Desk::new() else { return };
    for page in [
        "concepts/availability.md",
        "tutorials/exercise.md",
        "reference/suites.md",
        "reference/workload-files.md",
    ] {
        desk.follow(page);
    }
}

#[test]
fn the_readme_and_the_guides_are_true() {
    let Some(desk) = Desk::new() else { return };
    desk.assert_prints("cp -r $ROOT/examples .", "");
    for page in [
        "../README.md",
        "how-to/check-a-history.md",
        "how-to/replay-and-shrink.md",
    ] {
        desk.follow(page);
    }
}

#[test]
fn the_tutorial_is_true() {
    let Some(desk) = Desk::new() else { return };
    desk.follow("tutorials/counter.md");
}

/// Its last program is a Raft of its own, which passes with as many seeds as `SEEDS` says.
#[test]
fn the_tutorial_of_raft_is_true() {
    let Some(desk) = Desk::new() else { return };
    desk.follow("tutorials/raft.md");
    let args = "-w raft --time-limit 8 --nemesis-interval 1 --timeout 1000 \
                --nemesis partition,kill,duplicate,reorder --bin python3 -- raft.py";
    assert_eq!(complaints(&desk, args), [""; 0]);
}

#[test]
fn rules_of_an_item_stay_with_its_runs() {
    let Some(desk) = Desk::in_any_time() else {
        return;
    };
    let item =
        |id| format!("[[item]]\nid = '{id}'\nkind = 'run'\nworkload = 'echo'\ntime_limit = 2\n");
    let rule = "[item.rule.few]\nwhen = { type = 'echo_ok' }\nat_most = 2\n";
    desk.write(
        "s.toml",
        &format!(
            "[suite]\nname = 's'\ntitle = 't'\n{}{rule}{}",
            item("a"),
            item("b")
        ),
    );
    let grade = desk.json("grade s.toml --seed 1 --bin splitbrain -- node echo");
    assert_eq!(grade["items"][1]["verdict"], "valid");
    assert_eq!(failed(&desk.json("check runs/latest")), ["few"]);
}

#[test]
fn a_suite_that_contains_itself_is_refused() {
    let Some(desk) = Desk::in_any_time() else {
        return;
    };
    desk.write(
        "s.toml",
        "[suite]\nname = 's'\ntitle = 't'\n[[item]]\nid = 'a'\nkind = 'suite'\nsuite = 's.toml'",
    );
    desk.assert_prints("splitbrain grade s.toml", "s contains itself");
}

/// Answers every `dequeue` with a value, as if the queue were never empty.
const NEVER_EMPTY: &str = r#"#!/usr/bin/env python3
import json, sys
for line in sys.stdin:
    message = json.loads(line)
    body = message["body"]
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"], "value": 7}
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
"#;

#[test]
fn a_queue_that_never_gets_empty_is_not_emptied_for_ever() {
    let Some(desk) = Desk::in_any_time() else {
        return;
    };
    desk.write(
        "queue.toml",
        "[workload]\nmodel = 'queue'\nlevel = 'linearizable'\n",
    );
    desk.write("node.py", NEVER_EMPTY);
    let judged = run(&desk, "-w queue.toml --time-limit 1 --bin ./node.py", 1);
    assert_eq!(failed(&judged), ["queue"]);
    assert_ne!(judged["interrupted"], true, "it ended by itself");
}
