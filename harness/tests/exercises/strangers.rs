//! Untrusted programs: the sandbox, the check for side channels, and the seals of runs.

use serde_json::Value;

use super::desk::Desk;
use super::skip;

const HERE: &str = "$ROOT/harness/tests/exercises/strangers";
const SHORT: &str = "--node-count 3 --time-limit 2 --rate 40 --seed 1";

/// A desk on a machine with a full sandbox.
fn confined() -> Option<Desk> {
    let desk = Desk::with(&["cc"])?;
    if !desk
        .text("splitbrain doctor")
        .contains("full (not isolated")
    {
        skip::note("this machine has no full sandbox");
        return None;
    }
    desk.assert_prints(
        "cc -o container $ROOT/harness/tests/processes/restricted/container.c",
        "",
    );
    Some(desk)
}

fn side_channel(run: &Value) -> &Value {
    let mut checks = run["checks"].as_array().expect("checks").iter();
    checks
        .find(|check| check["name"] == "side-channel")
        .unwrap_or_else(|| panic!("{}", run["summary"]))
}

#[test]
#[ignore = "takes half a minute; `make test` runs it"]
fn every_attempt_is_prevented_or_told() {
    let Some(desk) = confined() else { return };
    let is_like_the_table = "test $(id -u) = 0 -a -x /usr/bin/python3 && ! ./container splitbrain doctor | grep Landlock";
    if !desk.shell(is_like_the_table).status.success() {
        return skip::note("it needs root, a Python for all users, and Landlock of Linux 6.12");
    }
    desk.assert_prints(&format!("python3 -B {HERE}/table.py > table"), "");
    if std::env::var_os("UPDATE_DOCS").is_some() {
        desk.assert_prints("cp table $ROOT/docs/internals/sandbox-tests.md", "");
    }
    // What succeeds without a full sandbox depends on the machine's own limits.
    let full = |file| desk.text(&format!("cut -d '|' -f 1-4,8 {file}"));
    assert_eq!(
        full("table"),
        full("$ROOT/docs/internals/sandbox-tests.md"),
        "UPDATE_DOCS=1 writes it"
    );
}

#[test]
fn the_page_about_the_sandbox_is_true() {
    let Some(desk) = confined() else { return };
    desk.follow("concepts/sandbox.md");
    desk.assert_prints(
        "./container splitbrain test -w echo --sandbox on --bin splitbrain -- node echo; echo $?",
        "a full sandbox is not available on this machine (not isolated: file-metadata ... 78",
    );
}

#[test]
fn packages_in_the_home_directory_are_found_and_journals_stay() {
    let Some(desk) = confined() else { return };
    desk.write(
        "home/code/node.py",
        "import mine, os\nos.execvp('splitbrain', ['splitbrain', 'node', 'g-set'])",
    );
    let prepare = "export HOME=$PWD/home; python3 -m venv --without-pip home/venv
        mkdir -p $(python3 -m site --user-site)
        for dir in home/venv/lib/*/site-packages home/.local/lib/*/site-packages
        do touch $dir/mine.py; done";
    desk.assert_prints(prepare, "");
    for python in ["python3", "home/venv/bin/python"] {
        let [off, full, _partial] = ["SPLITBRAIN_SANDBOX=off", "", "./container"].map(|how| {
            let run = desk.text(&format!("HOME=$PWD/home {how} splitbrain test --format json -w g-set {SHORT} --nemesis kill --bin {python} -- home/code/node.py"));
            let run: Value = serde_json::from_str(&run).expect("a verdict");
            assert_eq!(run["verdict"], "valid", "{how} {python}: {}", run["summary"]);
            run["journal_hash"].clone()
        });
        assert_eq!(off, full, "{python}");
    }
}

#[test]
fn no_disguise_hides_a_shared_file_during_a_cut() {
    let Some(desk) = Desk::in_any_time() else {
        return;
    };
    for (workload, disguise) in [
        ("broadcast", "none"),
        ("broadcast", "notes"),
        ("broadcast", "late 100"),
        ("broadcast", "ring 50"),
        ("g-counter", "notes"),
        ("lww-kv", "beat 50"),
    ] {
        let run = desk.json(&format!("test -w {workload} {SHORT} --nemesis isolate --sandbox off --bin {HERE}/cheat.py -- {workload} {disguise}"));
        assert_eq!(
            side_channel(&run)["verdict"],
            "invalid",
            "{workload} {disguise}"
        );
    }
}

#[test]
fn unusual_habits_are_no_side_channel() {
    let Some(desk) = Desk::new() else { return };
    for habit in ["leader", "mask", "packed", "early", "relay"] {
        for workload in ["broadcast", "g-counter"] {
            let run = desk.json(&format!("test -w {workload} {SHORT} --timeout 100 --nemesis isolate,kill,pause,duplicate,reorder --bin {HERE}/honest.py -- {workload} {habit}"));
            let check = side_channel(&run);
            assert!(
                check["verdict"] == "valid" && check["figures"]["values"] != 0,
                "{habit}: {check}"
            );
            assert_eq!(side_channel(&desk.json("check runs/latest")), check);
        }
    }
}

#[test]
fn a_terminal_is_asked_before_the_program_of_a_stranger_runs() {
    let Some(desk) = Desk::with(&["script"]) else {
        return;
    };
    desk.shell("XDG_STATE_HOME=$PWD/other splitbrain test -w echo --time-limit 1 --out theirs --bin splitbrain -- node echo");
    for (answer, exit) in [("", 2), ("y", 0)] {
        desk.assert_prints(
            &format!("echo {answer} | script -qec 'splitbrain replay theirs' /dev/null; echo \" exit $?\""),
            &format!("node echo Run it? ... exit {exit}"),
        );
    }
}
