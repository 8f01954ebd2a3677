//! Virtual time where not everything is allowed: for a user without rights, and in a container.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use super::program::{Program, note_skipped};
use super::run::{BINARY, Outcome, Run};

/// A user who owns nothing.
const NOBODY: &[&str] = &[
    "setpriv",
    "--reuid=65534",
    "--regid=65534",
    "--clear-groups",
    "--no-new-privs",
    "--inh-caps=-all",
    "--bounding-set=-all",
];

/// The reference node by a copy of the binary that anybody may run; interpreters may be where only
/// their owner may go.
fn for_everybody() -> Program {
    let mut program = Program::missing("splitbrain");
    fs::copy(BINARY, &program.path).expect("a copy");
    for path in [program.dir(), &program.path] {
        fs::set_permissions(path, fs::Permissions::from_mode(0o777)).expect("permissions");
    }
    program.args = vec!["node".to_owned(), "broadcast".to_owned()];
    program
}

fn outcome(program: &Program, under: &[&str], seed: &str) -> Outcome {
    // Cargo names directories there that only their owner sees, and each look takes virtual time.
    let under = [&["env", "-u", "LD_LIBRARY_PATH"], under].concat();
    let run = Run::of("broadcast", program)
        .with("--node-count", "3")
        .with("--time-limit", "5")
        .with("--nemesis", "partition,kill,pause")
        .with("--nemesis-interval", "1")
        .with("--time", "virtual")
        .with("--seed", seed)
        .under(&under, &program.path);
    let outcome = run.done();
    fs::remove_dir_all(&outcome.dir).unwrap_or_default();
    outcome
}

fn hash(outcome: &Outcome) -> &str {
    outcome.document["journal_hash"]
        .as_str()
        .unwrap_or_default()
}

fn is_root() -> bool {
    nix::unistd::geteuid().is_root()
}

#[test]
fn a_user_without_rights_gets_the_same_bytes_as_anybody() {
    if !vtime::EXISTS {
        return note_skipped("this build has no virtual time");
    }
    if !is_root() {
        return note_skipped("only root can become another user");
    }
    let program = for_everybody();
    let nobody = outcome(&program, NOBODY, "7");
    nobody.assert_valid();
    assert_eq!(
        nobody.document["level"], "exact",
        "{}",
        nobody.document["level_why"]
    );
    let root = outcome(&program, &[], "7");
    root.assert_valid();
    assert_eq!(hash(&nobody), hash(&root));
    assert_ne!(hash(&nobody), hash(&outcome(&program, NOBODY, "8")));
}

/// Compiles the imitation of a container into the program's directory, and gives its path.
fn container(program: &Program) -> Option<String> {
    if !vtime::EXISTS {
        note_skipped("this build has no virtual time");
        return None;
    }
    let container = program.dir().join("container");
    let source = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/processes/restricted/container.c"
    );
    let built = Command::new("cc")
        .args(["-O1", source, "-o"])
        .arg(&container)
        .status();
    if !built.is_ok_and(|status| status.success()) {
        note_skipped("cc is not installed");
        return None;
    }
    Some(container.to_string_lossy().into_owned())
}

/// Demands that `doctor`, under this command, says all this.
fn assert_doctor_says(under: &[&str], parts: &[&str]) {
    let words = [under, &[BINARY, "doctor"]].concat();
    let mut command = Command::new(words[0]);
    command.args(&words[1..]).env("COLUMNS", "100");
    let said = command.output().expect("the binary starts").stdout;
    let said = String::from_utf8_lossy(&said);
    let said = said.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(said.contains(part), "`{part}` is not in: {said}");
    }
}

#[test]
fn doctor_names_the_flag_for_all_that_a_container_forbids() {
    let program = Program::reference("echo");
    let Some(container) = container(&program) else {
        return;
    };
    let flag = "In Docker, add --security-opt seccomp=unconfined";
    let addresses = format!("not deterministic. {flag}");
    let namespaces = format!("(Linux 5.12 or later is required). {flag} --security-opt");
    assert_doctor_says(
        &[&container],
        &["may not be exact", &addresses, &namespaces],
    );

    let strict = [&container, "--no-ptrace"];
    let tracing = "use --time real, or allow ptrace. In Docker, add --security-opt seccomp=";
    assert_doctor_says(&strict, &["real time only", "not permitted", tracing]);
    let run = Run::echo(&program).under(&strict, &program.path).done();
    assert_eq!(run.assert_valid().document["level"], "real");
}

#[test]
fn doctor_and_the_verdict_say_what_this_build_lacks() {
    let node = Program::reference("echo");
    let run = Run::echo(&node).done();
    let why = run.assert_valid().document["level_why"].to_string();
    assert_eq!(why.contains("this build for"), !vtime::EXISTS, "{why}");
    if !vtime::EXISTS {
        assert_doctor_says(
            &[],
            &["real time only", "are not deterministic", "container"],
        );
        assert_eq!(
            Run::echo(&node).with("--time", "virtual").done().exit,
            Some(2)
        );
    }
    if !sandbox::EXISTS {
        assert_doctor_says(
            &[],
            &[
                "none (not isolated: everything)",
                "without memory, process or file limits",
            ],
        );
        assert_eq!(run.document["sandbox"], "none");
        assert_eq!(
            Run::echo(&node).with("--sandbox", "on").done().exit,
            Some(78)
        );
    }
}

#[test]
fn in_a_container_time_is_virtual_and_the_report_says_what_is_missing() {
    let program = for_everybody();
    let Some(container) = container(&program) else {
        return;
    };
    let under: Vec<&str> = if is_root() {
        NOBODY.iter().copied().chain([&*container]).collect()
    } else {
        vec![&container]
    };
    let one = outcome(&program, &under, "7");
    one.assert_valid();
    assert_eq!(one.document["time_mode"], "virtual");
    assert_eq!(one.document["level"], "virtual");
    let why = one.document["level_why"].to_string();
    assert!(why.contains("memory addresses vary"), "{why}");
    // The node shows no addresses, so it repeats all the same.
    assert_eq!(hash(&one), hash(&outcome(&program, &under, "7")));
}
