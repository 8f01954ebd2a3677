//! Tests of the debug log, which `SPLITBRAIN_LOG` enables.

use std::fs;
use std::path::Path;

use support::binary;
use support::program::Program;
use support::run::{RunBuilder, RunOutput};

/// Runs an echo node with `SPLITBRAIN_LOG` set to `filter`, and with `--env passed_variable`.
/// Asserts that the run passes, and that the node logs nothing.
fn run_with_log(filter: &str, passed_variable: &str) -> RunOutput {
    let program = Program::reference("echo");
    let assignment = format!("SPLITBRAIN_LOG={filter}");
    let output = RunBuilder::echo(&program)
        .flag("--env", passed_variable)
        .wrapper(&["env", &assignment], Path::new(binary()))
        .output();
    output.assert_valid();

    let read = |file| fs::read_to_string(output.dir.join(file)).expect("a file of the run");
    let is_passed = read("environment.json").contains("SPLITBRAIN_LOG");
    assert_eq!(is_passed, passed_variable == "SPLITBRAIN_LOG");
    assert_eq!(read("nodes/n0.stderr.log"), "");
    output
}

#[test]
fn log_goes_to_stderr_and_does_not_affect_the_run() {
    let off = run_with_log("", "OTHER");
    let on = run_with_log("debug", "OTHER");

    assert!(!off.stderr.contains("DEBUG"), "{off}");
    for target in ["engine", "harness::driver"] {
        assert!(on.stderr.contains(&format!("DEBUG {target}")), "{on}");
    }
    assert!(!on.stderr.contains("TRACE"), "{on}");
    if off.document["determinism"] == "exact" {
        assert!(off.document["journal_hash"].is_string(), "{off}");
        assert_eq!(on.document["journal_hash"], off.document["journal_hash"]);
    }

    // The harness warns about an invalid value. `splitbrain node` ignores the variable.
    let invalid = run_with_log("verbose", "SPLITBRAIN_LOG");
    let warning_count = invalid.stderr.matches("SPLITBRAIN_LOG").count();
    assert_eq!(warning_count, 1, "{invalid}");
}
