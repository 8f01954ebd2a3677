//! End-to-end tests of `replay`, `shrink`, `log`, `debug` and `--verify`.
//!
//! Tests that need deterministic virtual time are skipped on machines that lack it.

mod changes;
mod debug;
mod environment;
pub(crate) mod journal;
mod log;
mod output;
mod stop;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use serde_json::Value;
use support::test_env::TestEnv;
use support::{CommandExt, Output, Skip, binary, host, require};

fn splitbrain(dir: &Path, args: &[&str]) -> Output {
    support::splitbrain()
        .args(args)
        .current_dir(dir)
        .env("NO_COLOR", "1")
        .capture()
}

pub(crate) fn read_json(path: &Path) -> Value {
    let text = fs::read_to_string(path).expect("a file");
    serde_json::from_str(&text).expect("JSON")
}

/// Writes `node.sh`, a script that executes `splitbrain node` with the arguments in `node`.
fn write_node(dir: &Path, node: &str) {
    let path = dir.join("node.sh");
    fs::write(&path, format!("#!/bin/sh\nexec {} node {node}\n", binary())).expect("write failed");
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).expect("chmod failed");
}

/// Records a broadcast run of `node` in the `run` subdirectory of a new temporary directory.
fn record_run(node: &str, extra_args: &[&str]) -> Result<tempfile::TempDir, Skip> {
    host::exact_replay()?;
    let dir = tempfile::tempdir().expect("a directory");
    write_node(dir.path(), node);

    let test = "test -q -w broadcast --bin ./node.sh --out run --node-count 3 --rate 10 \
                --time-limit 5 --recovery 1 --seed 7";
    let mut args: Vec<&str> = test.split_whitespace().collect();
    args.extend(extra_args);
    let output = splitbrain(dir.path(), &args);

    let verdict = read_json(&dir.path().join("run/verdict.json"));
    assert_eq!(verdict["determinism"], "exact", "{output}");
    assert_eq!(verdict["replay"], "splitbrain replay run", "{output}");
    Ok(dir)
}

#[test]
fn seed_is_printed_as_given_and_stored_as_hex() {
    for seed in ["42", "0x2a"] {
        let dir = tempfile::tempdir().expect("a directory");
        write_node(dir.path(), "echo");
        let test = "test -q -w echo --bin ./node.sh --time real --time-limit 0.2 --seed";
        let mut args: Vec<&str> = test.split(' ').collect();
        args.push(seed);

        let output = splitbrain(dir.path(), &args);

        let verdict = read_json(&dir.path().join("runs/latest/verdict.json"));
        assert_eq!(verdict["seed"], "0x2a", "{output}");
        let plan = read_json(&dir.path().join("runs/latest/plan.json"));
        assert_eq!(plan["seed"], "0x2a");
        for (field, prefix) in [("replay", "--seed "), ("run_dir", "-")] {
            let text = verdict[field].as_str().expect("a string");
            assert!(text.contains(&format!("{prefix}{seed}")), "{text}");
        }
    }
}

#[test]
fn replay_is_identical_and_leaves_no_files() {
    let dir = require!(record_run("broadcast", &["--nemesis", "partition,kill"]));

    for run in ["run", "run/verdict.json"] {
        let output = splitbrain(dir.path(), &["replay", run]);
        assert_eq!(output.exit_code, Some(0), "{output}");
        assert!(output.stdout.starts_with("The replay is identical: "));
    }

    let mut names: Vec<_> = fs::read_dir(dir.path())
        .expect("readable")
        .flatten()
        .map(|entry| entry.file_name())
        .collect();
    names.sort();
    assert_eq!(names, ["node.sh", "run"]);

    // A replay from another working directory must still find the program.
    let run = dir.path().join("run");
    let output = splitbrain(Path::new("/"), &["replay", &run.to_string_lossy()]);
    assert_eq!(output.exit_code, Some(0), "{output}");
}

#[test]
fn replay_reports_changed_program_and_first_difference() {
    let dir = require!(record_run("broadcast", &[]));
    write_node(dir.path(), "broadcast --bug keeps-msg-id");

    let output = splitbrain(dir.path(), &["replay", "run", "--out", "again"]);

    assert_eq!(output.exit_code, Some(1), "{output}");
    let text = output.stdout;
    assert!(
        text.starts_with("The program changed since the run, and the replay now fails.\n"),
        "{text}"
    );
    assert!(text.contains("\n  recorded  "), "{text}");
    assert!(text.contains("\n  replayed  "), "{text}");
    assert!(text.contains("  - the program changed: "), "{text}");
    assert!(dir.path().join("again/verdict.json").is_file());
}

#[test]
fn verify_adds_passing_replay_check() {
    let dir = require!(record_run("broadcast", &["--verify", "--explore"]));

    let verdict = read_json(&dir.path().join("run/verdict.json"));
    let checks = verdict["checks"].as_array().expect("checks");
    let replay = checks
        .iter()
        .find(|check| check["name"] == "replay")
        .expect("a check");
    assert_eq!(replay["verdict"], "valid", "{replay}");
    assert!(!dir.path().join("run~").exists());

    // The check that `--verify` added must not count as a difference in the replay.
    let output = splitbrain(dir.path(), &["replay", "run"]);
    assert_eq!(output.exit_code, Some(0), "{output}");
}

#[test]
fn truncated_recording_is_compared_up_to_its_end() {
    let dir = require!(record_run("broadcast", &[]));
    fs::remove_file(dir.path().join("run/verdict.json")).expect("removed");
    let journal = dir.path().join("run/journal.jsonl.zst");
    let bytes = fs::read(&journal).expect("a journal");
    fs::write(&journal, &bytes[..bytes.len() / 2]).expect("written");

    let output = splitbrain(dir.path(), &["replay", "run"]);

    assert_eq!(output.exit_code, Some(3), "{output}");
    let text = output.stdout;
    assert!(text.contains("the recording ends early"), "{text}");
}

#[test]
fn verify_detects_state_kept_between_runs() {
    require!(host::virtual_time());
    let dir = tempfile::tempdir().expect("a directory");
    let memory = dir.path().join("memory");
    write_node(dir.path(), "broadcast");
    let script = dir.path().join("node.sh");
    let text = fs::read_to_string(&script).expect("a script");
    let memory = memory.display();
    let stateful_script = format!(
        "#!/bin/sh\nif [ -e {memory} ]; then sleep 0.5; fi; echo > {memory}\n{}",
        text.trim_start_matches("#!/bin/sh\n")
    );
    fs::write(&script, stateful_script).expect("written");

    let test = "test -q -w broadcast --bin ./node.sh --out run --node-count 1 --time-limit 2 \
                --rate 10 --seed 7 --verify --sandbox off";
    let args: Vec<&str> = test.split_whitespace().collect();
    splitbrain(dir.path(), &args);

    let verdict = read_json(&dir.path().join("run/verdict.json"));
    assert_eq!(verdict["verdict"], "unknown", "{verdict:#}");
    assert_eq!(verdict["determinism"], "virtual");
    assert_eq!(verdict["replayable"], false);
    let summary = verdict["summary"].as_str().expect("a summary");
    assert!(
        summary.starts_with("A second run of the same plan diverged: journal line "),
        "{summary}"
    );
    assert!(dir.path().join("run~/verdict.json").is_file());

    let command = verdict["replay"].as_str().expect("a command");
    assert!(command.contains(" --verify"), "{command}");
}

#[test]
fn explore_seed_is_recorded_and_deterministic() {
    let hash = |dir: &Path| read_json(&dir.join("run/verdict.json"))["journal_hash"].clone();
    let fair = require!(record_run("broadcast", &[]));
    let plan = read_json(&fair.path().join("run/plan.json"));
    assert_eq!(plan["options"]["explore"], Value::Null);

    let explored = record_run("broadcast", &["--explore", "3"]).expect("runs are deterministic");
    let plan = read_json(&explored.path().join("run/plan.json"));
    assert_eq!(plan["options"]["explore"], 3);

    let rerun = record_run("broadcast", &["--explore", "3"]).expect("runs are deterministic");
    assert_eq!(hash(explored.path()), hash(rerun.path()));
}

#[test]
fn lost_element_shrinks_to_one_operation_and_replays() {
    let dir = require!(record_run(
        "broadcast --bug no-gossip",
        &["--nemesis", "kill,loss"]
    ));

    let output = splitbrain(dir.path(), &["shrink", "run"]);

    assert_eq!(output.exit_code, Some(0), "{output}");
    let text = output.stdout.replace('\n', " ");
    assert!(
        text.contains(" to (1 operation, no faults, 2 nodes, "),
        "{text}"
    );
    let shrink_report = read_json(&dir.path().join("run-shrunk/shrink.json"));
    assert_eq!(shrink_report["to"]["operations"], 1);
    assert_eq!(shrink_report["replay"], "splitbrain replay run-shrunk");
    assert!(!dir.path().join("run-shrunk~").exists());

    let output = splitbrain(dir.path(), &["replay", "run-shrunk"]);
    assert_eq!(output.exit_code, Some(0), "{output}");

    let output = splitbrain(
        dir.path(),
        &["shrink", "run-shrunk", "--out", "less", "--format", "json"],
    );
    let document = output.json();
    assert_eq!(document["from"]["operations"], 1);
}

/// Overwrites `file` in the run in `dir`, and asserts that `replay` rejects the run as bad data.
fn assert_corruption_rejected(dir: &Path, file: &str, content: &[u8], expected_error: &str) {
    fs::write(dir.join("run").join(file), content).expect("written");

    let output = splitbrain(dir, &["replay", "run"]);

    assert_eq!(output.exit_code, Some(65), "{output}");
    assert!(output.stderr.contains(expected_error), "{output}");
}

#[test]
fn shrink_and_replay_reject_invalid_input() {
    let dir = require!(record_run("broadcast", &[]));

    let output = splitbrain(dir.path(), &["shrink", "run"]);
    assert_eq!(output.exit_code, Some(65));
    assert!(
        output.stderr.contains("only a failed run can be shrunk"),
        "{output}"
    );
    assert!(!dir.path().join("run-shrunk").exists());

    let output = splitbrain(dir.path(), &["replay", "nothing"]);
    assert_eq!(output.exit_code, Some(66));

    let output = splitbrain(dir.path(), &["replay", "node.sh"]);
    assert_eq!(output.exit_code, Some(65));

    let journal = fs::read(dir.path().join("run/journal.jsonl.zst")).expect("a journal");
    let first_half = &journal[..journal.len() / 2];
    for content in [first_half, b"no journal"] {
        let expected_error = "was modified or truncated after";
        assert_corruption_rejected(dir.path(), "journal.jsonl.zst", content, expected_error);
    }

    let assert_plan_rejected = |plan: &Value, expected_error: &str| {
        let text = plan.to_string();
        assert_corruption_rejected(dir.path(), "plan.json", text.as_bytes(), expected_error);
    };
    let mut plan = read_json(&dir.path().join("run/plan.json"));
    plan["options"]["node_count"] = Value::from(1_000_000_000);
    assert_plan_rejected(&plan, "--node-count must be from 1 to 2000, not 1000000000");

    plan["options"] = Value::from(3);
    assert_plan_rejected(&plan, "cannot parse the plan");

    plan["schema"] = Value::from("splitbrain/run/0");
    let expected_error = "expected splitbrain/run/1, found splitbrain/run/0";
    assert_plan_rejected(&plan, expected_error);
    let report = splitbrain(dir.path(), &["report", "run"]);
    assert!(report.stderr.contains(expected_error), "{report}");
}

#[test]
fn printed_commands_keep_the_clock_and_the_verification() {
    let env = require!(TestEnv::new());
    let test = "test -w echo --node-count 1 --time-limit 1 --seed 1";
    let grade = "grade unique-ids --item alone";

    for (command, flag) in [
        (test, "--time real"),
        (grade, "--time real"),
        (grade, "--verify"),
    ] {
        let result = env.run_json(&format!(
            "{command} {flag} --bin splitbrain -- node yes-man"
        ));

        let printed = result["replay"].as_str().expect("a command");
        assert!(printed.contains(flag), "{printed}");
    }
}
