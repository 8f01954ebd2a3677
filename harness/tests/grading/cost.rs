//! The work that grading avoids, without a change of the result.

use support::{Skip, require};

use super::course::{list, set_up, text};

#[test]
fn items_with_the_same_events_share_a_recording() {
    let env = require!(set_up());
    let items = "--item 5b --item 5c --item 5b-loose --item 5b-tight";
    let grade = env.run_json(&format!("grade stages.toml --bin stages {items} --out out"));
    let verdicts: Vec<_> = list(&grade["items"])
        .iter()
        .map(|item| text(&item["verdict"]))
        .collect();
    assert_eq!(verdicts, ["valid", "valid", "valid", "invalid"]);

    for id in ["5c", "5b-loose"] {
        env.assert_succeeds(&format!(
            "test out/5b/history.jsonl -ef out/{id}/history.jsonl"
        ));
        env.assert_succeeds(&format!("splitbrain replay out/{id}"));
    }
    let alone = env.run_json("grade stages.toml --bin stages --item 5b-loose");
    for field in ["checks", "journal_hash", "options"] {
        assert_eq!(
            alone["items"][0]["runs"][0][field],
            grade["items"][2]["runs"][0][field]
        );
    }
}

#[test]
fn lenient_item_stops_at_a_definite_violation() {
    let env = require!(set_up());
    // Every node counts its IDs from zero.
    let grade = env.run_json("grade gossip-glomers --item 2 --bin chatty/class/ada.py");
    let run = &grade["items"][0]["runs"][0];
    assert_eq!(run["verdict"], "invalid");
    assert!(run["stats"]["ops"]["invoked"].as_u64().expect("a count") < 200);
}

#[test]
fn report_of_a_passing_run_is_rendered_on_demand() {
    let env = require!(set_up());
    env.assert_succeeds(
        "splitbrain grade arguments/suite.toml --dir arguments/class/ada --out out",
    );
    assert!(!env.file_path("out/run/report.html").exists());
    env.assert_exits("grep -q run/report.html out/report.html", 1);

    env.assert_succeeds("splitbrain report out");
    assert!(env.file_path("out/run/report.html").exists());
    env.assert_succeeds("grep -q run/report.html out/report.html");
}

#[test]
fn node_starts_while_the_harness_holds_more_descriptors_than_it_may() {
    let env = require!(set_up());
    let limit: u64 = env.stdout("ulimit -Hn").trim().parse().unwrap_or(u64::MAX);
    require!(Skip::unless(
        limit >= 5000,
        "the hard limit on open files is below 5000"
    ));

    env.write(
        "crowded.py",
        "import os, resource, sys\n\
         resource.setrlimit(resource.RLIMIT_NOFILE, (5000, 5000))\n\
         for fd in range(3, 4200): os.dup2(2, fd)\n\
         os.execvp(sys.argv[1], sys.argv[1:])",
    );
    env.assert_succeeds(
        "python3 crowded.py splitbrain test -w echo --time-limit 2 --seed 1 \
         --bin storm-class/floods.py",
    );
}

#[test]
fn replicas_that_have_yet_to_converge_are_no_definite_violation() {
    let env = require!(set_up());
    env.assert_succeeds(
        "splitbrain grade lww-kv-service --item convergence \
         --bin splitbrain -- node lww-kv-service",
    );
}

#[test]
fn grade_does_not_depend_on_the_number_of_jobs() {
    let env = require!(set_up()).with_shrinking();
    let grade = |jobs: u8| {
        let grade = env.run_json(&format!(
            "grade counter --item partition --item isolated --item long-outage --jobs {jobs} \
             --out out{jobs} --bin splitbrain -- node g-counter --bug last-total-wins"
        ));
        let mut facts = vec![grade["points"].clone()];
        for run in list(&grade["items"])
            .iter()
            .flat_map(|item| list(&item["runs"]))
        {
            facts.extend(["journal_hash", "summary"].map(|field| run[field].clone()));
            facts.push(run["reduction"]["smallest"]["journal_hash"].clone());
        }
        facts
    };

    let alone = grade(1);
    assert!(alone.len() > 9 && alone[3].is_string(), "{alone:?}");
    assert_eq!(grade(3), alone);
}

#[test]
fn item_stops_once_it_cannot_meet_its_limit_on_messages() {
    let env = require!(set_up());
    env.write(
        "suite.toml",
        "suite = { name = 's', title = 'S' }
        [[item]]
        id = 'few'
        kind = 'run'
        workload = 'broadcast'
        topology = 'total'
        rate = 100
        time_limit = 60
        max_msgs_per_op = 0.1",
    );

    let grade = env.run_json("grade suite.toml --bin splitbrain -- node broadcast");

    let run = &grade["items"][0]["runs"][0];
    assert!(text(&run["summary"]).contains("(limit: 0.1)"), "{run:#}");
    assert!(run["stats"]["ops"]["invoked"].as_u64().expect("a count") < 3000);
}
