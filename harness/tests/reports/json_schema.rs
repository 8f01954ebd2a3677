//! Checks that `--format json` output conforms to the schemas that `generate schema` prints.

use serde_json::Value;
use support::{CommandExt, binary, splitbrain};

fn run_json(args: &[&str], directory: &std::path::Path) -> Value {
    splitbrain()
        .args(args)
        .current_dir(directory)
        .capture()
        .json()
}

/// Runs `command` with a correct and a buggy node, and validates both outputs against the named
/// schema.
fn assert_matches_schema(schema_name: &str, command: &[&str]) {
    let directory = tempfile::tempdir().expect("a directory");
    let schema = run_json(&["generate", "schema", schema_name], directory.path());
    let validator = jsonschema::validator_for(&schema).expect("a schema");

    for (bug, verdict) in [(None, "valid"), (Some("cuts-text"), "invalid")] {
        let mut args = command.to_vec();
        args.extend(["--bin", binary(), "--format", "json", "--", "node", "echo"]);
        if let Some(bug) = bug {
            args.extend(["--bug", bug]);
        }

        let document = run_json(&args, directory.path());

        let errors: Vec<String> = validator
            .iter_errors(&document)
            .map(|error| error.to_string())
            .collect();
        assert_eq!(errors, [""; 0], "{document:#}");
        assert_eq!(document["verdict"], verdict);
    }
}

#[test]
fn verdict_matches_schema() {
    let command = "test -w echo --time-limit 1 --rate 50 --node-count 2";
    assert_matches_schema("verdict", &command.split(' ').collect::<Vec<_>>());
}

#[test]
fn grade_matches_schema() {
    assert_matches_schema("grade", &["grade", "echo"]);
}
