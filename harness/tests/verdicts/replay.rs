//! A replay does not depend on the shell that starts it, and reports a changed program.

use serde_json::Value;

use crate::PROGRAMS;
use crate::desk::Desk;
use crate::virtual_time::ECHO;

fn read(desk: &Desk, name: &str) -> Value {
    serde_json::from_slice(&std::fs::read(desk.file(name)).expect("a file")).expect("JSON")
}

/// Returns the exit code and the first line of a command.
fn outcome(desk: &Desk, line: &str) -> (Option<i32>, String) {
    let output = desk.shell(line);
    let text = String::from_utf8_lossy(&output.stdout);
    let first = text.lines().next().unwrap_or_default();
    (output.status.code(), first.to_owned())
}

#[test]
fn a_replay_uses_the_recorded_environment_and_secrets_are_not_recorded() {
    let Some(desk) = Desk::new() else { return };
    desk.shell(&format!(
        "TOKEN=hunter2 UNUSED=hunter2 splitbrain {ECHO} --env TOKEN --out run --bin python3 -- \
         {PROGRAMS}/echo_after.py 'os.environ[\"TOKEN\"]'"
    ));
    assert_eq!(read(&desk, "run/verdict.json")["verdict"], "valid");
    assert_eq!(desk.text("grep -rl hunter2 run"), "");
    desk.write("more/python3", "#!/bin/sh\nexit 1\n");
    let replay = "TOKEN=hunter2 PATH=$PWD/more:$PATH PYTHONHOME=/none splitbrain replay run";
    let (code, first) = outcome(&desk, &format!("{replay} --out again"));
    assert_eq!(code, Some(0), "{first}");
    assert_eq!(desk.text("grep -rl hunter2 again"), "");

    let mut environment = read(&desk, "run/environment.json");
    environment["variables"]["PYTHONPATH"] = "/tampered".into();
    desk.write("run/environment.json", &environment.to_string());
    assert_eq!(outcome(&desk, replay).0, Some(2), "the seal is broken");
}

#[test]
fn a_nodes_directory_is_the_same_while_another_run_is_active() {
    let Some(desk) = Desk::new() else { return };
    let run = desk.json(&format!(
        "{ECHO} --out first --bin {PROGRAMS}/tells-its-directory.py"
    ));
    if run["sandbox"] != "full" {
        return crate::skip::note("without namespaces, nodes see their slot");
    }
    // Both replays have the same plan, and so prefer the same slot.
    let both = "splitbrain replay first --out a & splitbrain replay first --out b && wait $!";
    let (code, first) = outcome(&desk, both);
    assert_eq!(code, Some(0), "{first}");
}

#[test]
fn a_replay_names_the_program_that_ran() {
    let Some(desk) = Desk::new() else { return };
    for name in ["node.sh", "copy.sh"] {
        desk.write(name, "#!/bin/sh\nexec splitbrain node echo\n");
    }
    desk.json(&format!("{ECHO} --out run --bin ./node.sh"));
    let (code, first) = outcome(&desk, "splitbrain replay run --bin ./copy.sh --out again");
    assert_eq!(code, Some(0), "{first}");
    assert_eq!(read(&desk, "again/verdict.json")["bin"][0], "./copy.sh");
    assert_eq!(desk.text("grep -rl node.sh again"), "");
    let (code, first) = outcome(&desk, "rm node.sh; splitbrain replay again");
    assert_eq!(code, Some(0), "{first}");
}

#[test]
fn a_replay_of_a_changed_program_says_whether_the_failure_is_gone() {
    let Some(desk) = Desk::new() else { return };
    desk.write("node.sh", "#!/bin/sh\nexit 1\n");
    desk.json(&format!("{ECHO} --out run --bin ./node.sh"));
    let changes = [
        "exit 1 # a comment",
        "echo junk; exec splitbrain node echo",
        "exec splitbrain node echo",
    ];
    let outcomes = changes.map(|script| {
        desk.write("node.sh", &format!("#!/bin/sh\n{script}\n"));
        let (code, first) = outcome(&desk, "splitbrain replay run");
        format!("exit {}: {first}", code.expect("an exit code"))
    });
    insta::assert_snapshot!(outcomes.join("\n"), @r"
    exit 1: The program changed since the run, and the failure is still there.
    exit 1: The program changed since the run, and the replay fails in a different way.
    exit 0: The program changed since the run, and the failure is gone: the replay passes.
    ");
}
