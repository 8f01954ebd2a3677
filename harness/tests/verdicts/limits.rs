//! Limits of the machine and of the harness, and the end of a run.

use serde_json::Value;

use crate::PROGRAMS;
use crate::desk::Desk;
use crate::virtual_time::ECHO;

/// Runs the binary after a shell command, and returns its document if it prints one.
fn after(desk: &Desk, setup: &str, args: &str) -> Option<Value> {
    let args = args.replacen(' ', " --format json ", 1);
    serde_json::from_slice(&desk.shell(&format!("{setup}; splitbrain {args}")).stdout).ok()
}

#[test]
fn a_low_limit_of_open_files_is_not_the_programs_verdict() {
    let Some(desk) = Desk::new() else { return };
    let node = "--bin splitbrain -- node echo";
    for setup in ["ulimit -Sn 256", "ulimit -n 256"] {
        let run = after(&desk, setup, &format!("{ECHO} {node}")).expect("a document");
        assert_eq!(run["verdict"], "valid", "{setup}: {}", run["summary"]);
    }
    for time in ["virtual", "real"] {
        let args = format!("test -w echo --node-count 12 --time-limit 1 --time {time} {node}");
        let run = after(&desk, "ulimit -n 48", &args).expect("a document");
        assert_eq!(run["verdict"], "unknown", "{time}: {}", run["summary"]);
        assert!(run["limit"].is_string(), "{run}");
    }
}

#[test]
fn a_full_disk_is_not_the_programs_verdict() {
    let Some(desk) = Desk::new() else { return };
    let mount = "mkdir -p small && mount -t tmpfs -o size=1m none small";
    if !desk
        .shell(&format!("unshare -rm sh -c '{mount}'"))
        .status
        .success()
    {
        return crate::skip::note("cannot mount a small file system");
    }
    desk.write(
        "node.sh",
        "#!/bin/sh\nhead -c 2000000 /dev/zero >data && exec splitbrain node echo",
    );
    let test =
        format!("splitbrain {ECHO} --format json --time real --out small/run --bin ./node.sh");
    let text = desk.text(&format!("unshare -rm sh -c '{mount} && {test}'"));
    let run: Value = serde_json::from_str(&text).expect("a document");
    assert_eq!(run["verdict"], "unknown", "{run}");
}

#[test]
fn services_have_a_memory_budget() {
    let Some(desk) = Desk::new() else { return };
    let args = format!(
        "test -w echo --node-count 1 --time-limit 10 --seed 1 --memory-limit 200 \
         --bin {PROGRAMS}/service_keys.py"
    );
    let run = after(&desk, "ulimit -v 2000000", &args).expect("a document");
    assert_eq!(run["verdict"], "unknown", "{}", run["summary"]);
    assert!(run["limit"].is_string(), "{run}");
}

#[test]
fn nodes_can_write_files_when_stdin_is_closed() {
    let Some(desk) = Desk::new() else { return };
    for time in ["virtual", "real"] {
        let program = format!("{PROGRAMS}/writes-at-the-end.py");
        let run = desk.json(&format!(
            "{ECHO} --time {time} --out {time} --bin {program}"
        ));
        assert_eq!(run["verdict"], "valid", "{}", run["summary"]);
        assert!(desk.file(&format!("{time}/nodes/n0/profile.txt")).exists());
    }
}

#[test]
fn the_grace_period_ends_and_does_not_change_the_verdict() {
    let Some(desk) = Desk::new() else { return };
    for end in [
        "echo junk; echo error >&2; exit 3",
        "while :; do :; done",
        "sleep 1000",
    ] {
        desk.write(
            "node.sh",
            &format!("#!/bin/sh\nsplitbrain node echo\n{end}\n"),
        );
        for (time, level) in [("virtual", "exact"), ("real", "real")] {
            let run = desk.json(&format!("{ECHO} --time {time} --bin ./node.sh"));
            assert_eq!(run["verdict"], "valid", "{end}: {}", run["summary"]);
            assert_eq!(run["level"], level, "{end}: {}", run["level_why"]);
            assert!(run["nodes"][0]["exit"].is_null(), "{end}: {run}");
        }
    }
}

#[test]
fn a_grading_pays_for_an_endless_loop_once() {
    let Some(desk) = Desk::new() else { return };
    let item = |id: &str, nodes: u32| {
        format!(
            "[[item]]\nid = '{id}'\ntitle = '{id}'\nkind = 'run'\nworkload = 'echo'\n\
             node_count = {nodes}\ntime_limit = 1\ntimeout = 2000\nrate = 50\nseeds = 3\n"
        )
    };
    let items = [item("first", 3), item("second", 3), item("spared", 1)].concat();
    desk.write(
        "suite.toml",
        &format!("[suite]\nname = 'loops'\ntitle = 'Loops'\n{items}"),
    );
    let grade = desk.json(&format!(
        "grade ./suite.toml --seed 1 --bin {PROGRAMS}/echo_after.py -- pass \
         'while m[\"dest\"] != \"n0\": pass'"
    ));
    for (item, seconds) in [(0, "2 s"), (1, "0.3 s")] {
        let runs = grade["items"][item]["runs"].as_array().expect("runs");
        assert_eq!(runs.len(), 1, "the other seeds are skipped");
        let summary = runs[0]["summary"].as_str().expect("a summary");
        assert!(summary.contains(seconds), "{summary}");
    }
    assert_eq!(grade["items"][2]["verdict"], "valid", "{grade}");
}
