//! Runs test cases with the `splitbrain` binary. Several run in parallel, because they spend most
//! of their time waiting.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::Value;
use support::{CommandExt, Output, host, require, splitbrain};

use super::case::{ExpectedAnomaly, TestCase};
use super::source::source_code;

const WORKER_COUNT: usize = 4;

/// The default flags, which a case can override.
const DEFAULT_FLAGS: [(&str, &str); 7] = [
    ("--node-count", "3"),
    ("--concurrency", "2n"),
    ("--rate", "60"),
    ("--time-limit", "1.5"),
    ("--recovery", "4"),
    ("--timeout", "2000"),
    ("--seed", "7"),
];

/// Runs `check` on all items in parallel, then panics with every error. Skips the test if Python is
/// not installed.
pub(crate) fn assert_all_parallel<T: Sync>(
    items: &[T],
    check: impl Fn(&T) -> Result<(), String> + Sync,
) {
    require!(host::python());

    let next_index = AtomicUsize::new(0);
    let work = || {
        let mut errors = Vec::new();
        loop {
            let index = next_index.fetch_add(1, Ordering::Relaxed);
            let Some(item) = items.get(index) else {
                return errors;
            };
            if let Err(error) = check(item) {
                errors.push(error);
            }
        }
    };

    let mut errors = Vec::new();
    std::thread::scope(|scope| {
        let workers: Vec<_> = (0..WORKER_COUNT).map(|_| scope.spawn(work)).collect();
        for worker in workers {
            errors.extend(worker.join().expect("a worker"));
        }
    });

    assert!(errors.is_empty(), "{}", errors.join("\n\n"));
}

/// Runs a case and returns an error if the result is not the expected one.
pub(crate) fn check_case(case: &TestCase) -> Result<(), String> {
    run_case(case).map(|_| ())
}

/// Returns the flags of a case, along with the defaults that it does not override.
fn flags_with_defaults(case: &TestCase) -> Vec<&'static str> {
    let is_overridden = |default: &str| case.flags.iter().any(|(flag, _)| *flag == default);
    let mut flags = DEFAULT_FLAGS.to_vec();
    flags.retain(|(flag, _)| !is_overridden(flag));
    flags.extend(&case.flags);

    // Everything after `--` goes to the program, so it must come last.
    flags.sort_by_key(|(flag, _)| *flag == "--");
    flags
        .into_iter()
        .flat_map(|(flag, value)| [flag, value])
        .collect()
}

/// Like `check_case`, but returns the verdict document on success.
pub(crate) fn run_case(case: &TestCase) -> Result<Value, String> {
    let flags = flags_with_defaults(case);
    let output = run_program(&["test", "-w", case.workload], case.program, &flags);

    let document = output.json_or_null();
    let result = match &case.expected_anomaly {
        None => check_passed(&output, &document),
        Some(expected) => check_anomaly_reported(expected, &output, &document),
    };
    match result {
        Ok(()) => Ok(document),
        Err(message) => Err(format!("{}: {message}\n{document:#}", case.program)),
    }
}

fn check_passed(output: &Output, document: &Value) -> Result<(), String> {
    let is_valid = output.exit_code == Some(0) && document["verdict"] == "valid";
    if !is_valid {
        return Err(format!("a correct program failed: {}", output.stderr));
    }
    Ok(())
}

fn check_anomaly_reported(
    expected: &ExpectedAnomaly,
    output: &Output,
    document: &Value,
) -> Result<(), String> {
    if output.exit_code != Some(1) {
        return Err(format!(
            "expected exit code 1, got {:?}: {}",
            output.exit_code, output.stderr
        ));
    }

    let is_reported = elements(&document["checks"])
        .iter()
        .filter(|check| check["name"] == expected.check)
        .flat_map(|check| elements(&check["anomalies"]))
        .filter(|anomaly| anomaly["type"] == expected.anomaly)
        .filter_map(|anomaly| anomaly["summary"].as_str())
        .any(|summary| summary.contains(expected.summary_part));
    if !is_reported {
        return Err(format!(
            "no {} of {} says `{}`",
            expected.anomaly, expected.check, expected.summary_part
        ));
    }
    Ok(())
}

/// Returns the elements of a JSON array. Any other value has none.
fn elements(value: &Value) -> &[Value] {
    match value {
        Value::Array(elements) => elements,
        _ => &[],
    }
}

/// Runs `splitbrain grade` on a program, with JSON output.
pub(crate) fn grade(suite: &str, program: &str, flags: &[&str]) -> Output {
    run_program(&["grade", suite, "--seed", "7"], program, flags)
}

fn run_program(command: &[&str], program: &str, flags: &[&str]) -> Output {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("node.py");
    fs::write(&path, source_code(program)).expect("write failed");
    fs::set_permissions(&path, PermissionsExt::from_mode(0o755)).expect("chmod failed");

    splitbrain()
        .current_dir(dir.path())
        .args(command)
        .args(["--quiet", "--format", "json", "--bin"])
        .arg(path)
        .args(flags)
        .capture()
}
