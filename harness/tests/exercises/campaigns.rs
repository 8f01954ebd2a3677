//! Campaigns: what they find, and that neither shards, nor jobs, nor kills change it.

use std::collections::BTreeSet;
use std::process::Stdio;
use std::time::Duration;

use serde_json::Value;

use super::desk::Desk;

/// A right and a wrong counter, with these keys in `[campaign]`.
fn counters(head: &str) -> String {
    format!(
        "[campaign]\nname = 'c'\n{head}\n\
         [[program]]\nname = 'right'\nbin = 'splitbrain'\nargs = ['node', 'g-counter']\n\
         [[program]]\nname = 'wrong'\nbin = 'splitbrain'\n\
         args = ['node', 'g-counter', '--bug', 'local-only']\n\
         [[run]]\nworkload = 'g-counter'\nnode_count = 2\ntime_limit = 2\nrate = 20\nrecovery = 3\n\
         nemesis = ['partition', 'loss']\n"
    )
}

/// The id, verdict and journal of each run that has a record.
fn records(desk: &Desk, dir: &str) -> BTreeSet<String> {
    let text = desk.text(&format!("cat {dir}/results.jsonl"));
    let all = text
        .lines()
        .filter_map(|line| serde_json::from_str::<Value>(line).ok());
    all.map(|run| format!("{} {} {}", run["id"], run["verdict"], run["journal_hash"]))
        .collect()
}

#[test]
fn the_pages_about_campaigns_and_results_are_true() {
    for page in ["how-to/run-campaigns.md", "how-to/browse-results.md"] {
        let Some(desk) = Desk::new() else { return };
        desk.follow(page);
    }
}

/// Most bugs show with the first seed, so only the others get all the seeds of the file.
#[test]
#[ignore = "takes a minute; `make test` runs it"]
fn a_campaign_over_the_zoo_finds_every_bug() {
    let Some(desk) = Desk::new() else { return };
    let nodes = nodes::NODES.iter().filter(|node| node.name != "raft");
    let workloads = nodes.map(|node| workloads::workload_by_name(node.name).expect("a workload"));
    let mut escaped: Vec<_> = workloads.flat_map(|workload| &workload.bugs).collect();
    let whole = desk.text("cat $ROOT/nodes/zoo.toml");
    let mut file = whole.replace("seeds = 8", "seeds = 1");
    for name in ["first", "others"] {
        desk.write("zoo.toml", &file);
        let found = desk.json(&format!("campaign zoo.toml --out {name}"));
        assert_eq!(found["void"], false, "{}", found["summary"]);
        let cells = found["cells"].as_array().expect("cells");
        escaped.retain(|bug| {
            let names = [bug.name.to_owned(), format!("{}-{}", bug.node, bug.name)];
            let mut own = cells.iter().filter(|cell| {
                cell["workload"] == bug.node && names.iter().any(|name| cell["program"] == **name)
            });
            !own.any(|cell| cell["verdict"] == "invalid")
        });
        file = whole.replace("zoo = true", "shrink = false");
        for workloads::Bug { node, name, .. } in &escaped {
            file += &format!(
                "[[program]]\nname = '{node}-{name}'\nbin = 'splitbrain'\nworkloads = ['{node}']\n\
                 args = ['node', '{node}', '--bug', '{name}']\n"
            );
        }
    }
    assert!(escaped.is_empty(), "{escaped:?}");
}

/// As many kills as `KILLS` says; every other one hits the workers too.
#[test]
fn kills_lose_nothing_and_a_crowd_changes_nothing() {
    let Some(desk) = Desk::new() else { return };
    desk.write("c.toml", &counters("seeds = 12"));
    let alone = desk.json("campaign c.toml --jobs 1 --out alone");
    let kills: u64 = std::env::var("KILLS").map_or(10, |kills| kills.parse().expect("a number"));
    for round in 0..kills / 5 {
        let (dir, mut done) = (format!("runs/{round}"), BTreeSet::new());
        let args = format!("campaign c.toml --jobs 3 --out {dir}");
        for trial in round * 5..(round + 1) * 5 {
            let mut command = desk.command(&format!("exec splitbrain {args}"));
            let mut harness = command
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn()
                .expect("started");
            #[expect(
                clippy::disallowed_methods,
                reason = "picks a moment, waits for nothing"
            )]
            std::thread::sleep(Duration::from_micros(trial * 61_803 % 200_000));
            let workers = format!("$(cat /proc/{0}/task/{0}/children)", harness.id());
            desk.shell(&format!(
                "kill -9 {} {}",
                harness.id(),
                if trial % 2 == 0 { "" } else { &workers }
            ));
            harness.wait().expect("killed");
            let before = std::mem::replace(&mut done, records(&desk, &dir));
            assert!(done.is_superset(&before), "trial {trial}");
            let listed = desk.json("list runs")["count"].as_u64().expect("a count");
            let counted = desk.text("cat runs/*/results.jsonl | grep -c '\"cell\":[01],'");
            assert_eq!(listed.to_string(), counted.trim(), "trial {trial}");
        }
        assert_eq!(desk.json(&args), alone);
        assert_eq!(records(&desk, &dir), records(&desk, "alone"));
    }
}

#[test]
fn a_budget_in_time_leaves_runs_out_and_changes_none() {
    let Some(desk) = Desk::new() else { return };
    desk.write("timed.toml", &counters("minutes = 0.01"));
    desk.assert_prints(
        "splitbrain campaign timed.toml --out timed",
        "missing runs:",
    );
    let timed = desk.json("report timed");
    let most = [0, 1]
        .map(|cell| timed["cells"][cell]["runs"].as_u64().expect("runs"))
        .into_iter()
        .fold(1, u64::max);
    desk.write("all.toml", &counters(&format!("seeds = {most}")));
    desk.json("campaign all.toml --out all");
    assert!(records(&desk, "all").is_superset(&records(&desk, "timed")));
    desk.assert_prints(
        "splitbrain merge all timed; echo $?",
        "has a different plan ... 65",
    );
}

#[test]
fn controls_do_not_count_but_can_make_it_void() {
    let Some(desk) = Desk::in_any_time() else {
        return;
    };
    for (head, expected) in [
        (
            "must_fail = 'wrong'",
            "PASS: 0 of 2 runs failed. ... exit 0",
        ),
        (
            "must_fail = 'right'",
            "UNKNOWN: Self-check failed: ... exit 3",
        ),
        (
            "must_pass = 'wrong'",
            "UNKNOWN: Self-check failed: ... exit 3",
        ),
        (
            "max_failure_rate = 1",
            "PASS: 2 of 4 runs failed. ... exit 0",
        ),
    ] {
        desk.write("c.toml", &counters(&format!("seeds = 2\n{head}")));
        desk.assert_prints("splitbrain campaign c.toml; echo exit $?", expected);
    }
}

#[test]
fn a_solid_failure_is_shrunk_and_a_flaky_one_is_named() {
    let Some(desk) = Desk::new() else { return };
    let once = format!(
        "#!/bin/sh\nmkdir {} && exit 1\nexec splitbrain node g-counter\n",
        desk.file("once").display()
    );
    desk.write("once.sh", &once);
    desk.write(
        "c.toml",
        &counters("seeds = 1\nshrink = true\n[[program]]\nname = 'once'\nbin = './once.sh'"),
    );
    let cells = desk.json("campaign c.toml --sandbox off --out c")["cells"].take();
    assert_eq!(
        [0, 1, 2].map(|at| format!("{} {}", cells[at]["invalid"], cells[at]["flaky"])),
        ["1 1", "0 0", "1 0"]
    );
    desk.assert_prints(
        "splitbrain replay c/runs/*-shrunk",
        "The replay is identical",
    );
}

#[test]
fn the_commands_for_gitlab_shard_and_merge() {
    let Some(desk) = Desk::in_any_time() else {
        return;
    };
    desk.write("c.toml", &counters("seeds = 2"));
    let script = "export CAMPAIGN=c.toml CI_NODE_TOTAL=2
        job() { grep -o \"splitbrain $1 .*\" $ROOT/integrations/gitlab.yml | CI_NODE_INDEX=$2 sh; }
        job campaign 1; job campaign 2; job merge; cat junit.xml";
    desk.assert_prints(script, "FAIL: 2 of 4 runs failed. ... failures=\"1\"");
}

#[test]
fn a_shard_from_elsewhere_reaches_nothing_outside_itself() {
    let Some(desk) = Desk::new() else { return };
    desk.write("c.toml", &counters("seeds = 1"));
    desk.write("mine/secret", "");
    desk.json("campaign c.toml --out c");
    let linked = "for run in $(dirname c/runs/*/nodes); do
            rm -r $run/nodes; ln -s $PWD/mine $run/nodes
        done
        splitbrain report $run --bundle b; splitbrain report b; splitbrain merge c --out m
        ls m/runs/*/plan.json runs/received/*/plan.json && ! find m runs | grep secret";
    desk.assert_prints(linked, "");
    let renamed = r#"sed -i 's|"id":"[^"]*|"id":"../../mine|' c/results.jsonl
        mkdir -p n/runs; splitbrain merge c --out n; test -f mine/secret"#;
    desk.assert_prints(renamed, "");
    let piped = "rm c/results.jsonl; mkfifo c/results.jsonl; timeout 60 splitbrain merge c";
    desk.assert_prints(piped, "not a regular file");
}
