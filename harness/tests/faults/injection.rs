//! Injects faults into Splitbrain itself, like the I/O error tests of SQLite.
//!
//! Each trial fails one file operation or process start of a command, or kills the process that
//! makes it. The command may then give up or report UNKNOWN. It must not change a verdict or a
//! score, lose a result, panic or hang. Running it again must give the undisturbed result.
//!
//! `FAULTS` sets the number of trials of each test. They are spread evenly over the operations.

use serde_json::{Value, json};
use support::test_env::TestEnv;
use support::{Output, binary, require, sample};

const FAULT_COUNT: usize = 6;
/// Neighboring operations mostly leave the same state behind, so only one in this many is killed.
const KILL_STRIDE: usize = 5;
/// The exit codes for UNKNOWN, for errors and for SIGKILL.
const UNDECIDED_EXIT_CODES: [i32; 8] = [2, 3, 65, 66, 73, 74, 78, 137];

const TEST_ARGS: &str = "test -w unique-ids --node-count 1 --rate 100 --time-limit 0.1";

/// The result of a run, a submission or a cell.
#[derive(Debug, PartialEq)]
struct Row {
    name: Value,
    verdict: Value,
    details: Value,
}

/// One execution of a command.
struct Trial {
    output: Output,
    /// The results, if the command printed any.
    rows: Option<Vec<Row>>,
    operation_count: usize,
    /// The operation that was failed, or an empty string.
    fired: String,
}

impl Trial {
    /// Runs Splitbrain with a fault of this `kind` at an operation. Operation 0 does not exist.
    fn run(env: &TestEnv, args: &str, kind: &str, operation: usize) -> Self {
        // A confined worker can load the library because its directory is in `PATH`.
        let output = env.run_shell(&format!(
            "rm -f state
            timeout -k 10 100 env PATH=$PWD/tools:/usr/bin:/bin XDG_CACHE_HOME=$PWD/cache \
                LD_PRELOAD=$PWD/tools/inject.so INJECT_KIND={kind} INJECT_AT={operation} \
                '{}' {args} --seed 1 --out out --format json 9<>state
            exit $?",
            binary()
        ));

        let state = std::fs::read(env.file_path("state")).expect("the shell has created it");
        let (count, fired) = state.split_first_chunk().expect("the library was loaded");
        Self {
            rows: (!output.stdout.is_empty()).then(|| parse_rows(&output.json())),
            output,
            operation_count: usize::from_ne_bytes(*count),
            fired: String::from_utf8_lossy(fired).replace('\0', ""),
        }
    }

    fn run_without_fault(env: &TestEnv, args: &str) -> Self {
        Self::run(env, args, "error", 0)
    }

    /// Returns whether everything that this trial has decided is also true of `expected`.
    fn agrees_with(&self, expected: &Self) -> bool {
        let Output {
            exit_code,
            stdout,
            stderr,
        } = &self.output;
        // Tokio has no other way to report that it lacks a thread or a socket.
        let is_in_tokio = stderr.contains("failed to create UnixStream")
            || stderr.contains("OS can't spawn worker thread");
        if is_in_tokio && *exit_code == Some(70) {
            return self.rows.is_none();
        }

        let has_panicked = !is_in_tokio
            && [stdout, stderr]
                .iter()
                .any(|text| text.contains("panicked") || text.contains("internal error"));
        let is_undecided = exit_code.is_some_and(|code| UNDECIDED_EXIT_CODES.contains(&code));
        if has_panicked || (!is_undecided && *exit_code != expected.output.exit_code) {
            return false;
        }

        let Some(rows) = &self.rows else {
            return is_undecided;
        };
        let expected_rows = expected.rows.as_deref().unwrap_or_default();
        rows.len() == expected_rows.len()
            && rows.iter().zip(expected_rows).all(|(row, expected_row)| {
                let is_withheld =
                    row.verdict == "unknown" && row.details["points"].as_u64().unwrap_or(0) == 0;
                row == expected_row || (row.name == expected_row.name && is_withheld)
            })
    }
}

/// Extracts the results from the document of a class, a campaign or a run.
fn parse_rows(document: &Value) -> Vec<Row> {
    let to_row = |name: &Value, result: &Value| Row {
        name: name.clone(),
        verdict: result["verdict"].clone(),
        details: json!({
            "points": result["points"],
            "runs": result["runs"],
            "flaky": result["flaky"],
            "sandbox": result["sandbox"],
            "time_mode": result["time_mode"],
        }),
    };

    if let Some(submissions) = document["submissions"].as_array() {
        submissions
            .iter()
            .map(|submission| to_row(&submission["name"], &submission["grade"]))
            .collect()
    } else if let Some(cells) = document["cells"].as_array() {
        cells
            .iter()
            .map(|cell| to_row(&cell["program"], cell))
            .collect()
    } else {
        vec![to_row(&document["workload"], document)]
    }
}

/// Returns the kind and the operation of each fault to inject.
fn select_faults(operation_count: usize) -> Vec<(&'static str, usize)> {
    let operations = 1..=operation_count;
    let errors = operations.clone().map(|operation| ("error", operation));
    let kills = operations
        .step_by(KILL_STRIDE)
        .map(|operation| ("kill", operation));
    let faults: Vec<_> = errors.chain(kills).collect();

    let stride = faults.len() / FAULT_COUNT;
    sample::select(faults, stride)
}

/// Injects faults into a command whose undisturbed results have these `verdicts`.
#[expect(clippy::print_stderr, reason = "the test runner captures the output")]
fn assert_survives_faults(args: &str, verdicts: &[&str]) {
    let env = require!(TestEnv::with_tools(&["cc"]));
    env.assert_succeeds("$FIXTURES/injection/setup");
    let expected = Trial::run_without_fault(&env, args);
    let rows = expected.rows.iter().flatten();
    let actual_verdicts: Value = rows.map(|row| row.verdict.clone()).collect();
    assert_eq!(actual_verdicts, json!(verdicts), "{}", expected.output);

    let faults = select_faults(expected.operation_count);
    let mut fired_count = 0;
    let mut failures = Vec::new();
    for &(kind, operation) in &faults {
        env.assert_succeeds("rm -rf out cache");
        let trial = Trial::run(&env, args, kind, operation);
        fired_count += usize::from(!trial.fired.is_empty());

        let fault = format!("{kind} at operation {operation} ({})", trial.fired);
        if !trial.agrees_with(&expected) {
            eprintln!("{fault}: {}", trial.output);
            failures.push(fault);
        } else if !args.starts_with(TEST_ARGS) {
            let resumed = Trial::run_without_fault(&env, args);
            if resumed.rows != expected.rows
                || resumed.output.exit_code != expected.output.exit_code
            {
                eprintln!("resume after {fault}: {}", resumed.output);
                failures.push(format!("resume after {fault}"));
            }
        }
    }

    eprintln!(
        "{args}: {fired_count} faults fired in {} operations",
        expected.operation_count
    );
    assert!(failures.is_empty(), "{failures:#?}");
    // The number of operations varies, because Splitbrain polls `/proc`.
    assert!(fired_count > 0);
}

#[test]
fn correct_program_never_fails() {
    assert_survives_faults(
        &format!("{TEST_ARGS} --bin class/correct/main.sh"),
        &["valid"],
    );
}

#[test]
fn correct_project_never_fails_in_real_time() {
    assert_survives_faults(
        &format!("{TEST_ARGS} --time real --bin export/correct"),
        &["valid"],
    );
}

#[test]
fn broken_program_never_passes() {
    assert_survives_faults(
        &format!("{TEST_ARGS} --bin class/broken/main.sh"),
        &["invalid"],
    );
}

#[test]
fn class_keeps_its_scores() {
    assert_survives_faults(
        "grade suite.toml --all export.tar --jobs 1",
        &["invalid", "valid"],
    );
}

#[test]
fn campaign_keeps_its_verdicts() {
    assert_survives_faults("campaign campaign.toml --jobs 1", &["invalid", "valid"]);
}
