//! Tests the configuration errors of `splitbrain node quorum-kv` and `quorum-client`.

use support::{CommandExt, splitbrain};

/// Runs a command that is expected to fail, and returns its exit code and stderr. Asserts that it
/// creates no files.
fn run_failing(command: &str, variables: &[(&str, &str)]) -> (i32, String) {
    let directory = tempfile::tempdir().expect("a directory");
    let output = splitbrain()
        .args(command.split(' '))
        .env_clear()
        .envs(variables.iter().copied())
        .current_dir(directory.path())
        .capture();

    let leftovers: Vec<_> = std::fs::read_dir(directory.path())
        .expect("a directory")
        .collect();
    assert!(leftovers.is_empty(), "unexpected files: {leftovers:?}");
    let code = output.exit_code.expect("an exit code");
    (code, output.stderr)
}

#[test]
fn reports_missing_environment_variables() {
    let (code, stderr) = run_failing("node quorum-kv", &[]);
    assert_eq!(code, 78);
    assert!(stderr.contains("PORT is not set"), "{stderr}");

    let incomplete = [("PORT", "7000"), ("PEER_PEER1_HOST", "127.0.0.1")];
    let (code, stderr) = run_failing("node quorum-kv", &incomplete);
    assert_eq!(code, 78);
    insta::assert_snapshot!(
        stderr,
        @"splitbrain: PEER_PEER1_HOST is set but PEER_PEER1_PORT is not. A peer needs both. \
          Example: PORT=7000 PEER_PEER1_HOST=127.0.0.1 PEER_PEER1_PORT=7001"
    );

    let (code, stderr) = run_failing("node quorum-client", &[]);
    assert_eq!(code, 1);
    assert!(
        stderr.contains("set PEER_PEER0_HOST and PEER_PEER0_PORT"),
        "{stderr}"
    );
}

#[test]
fn rejects_unknown_bug_names() {
    let (code, stderr) = run_failing("node quorum-kv --bug read-two", &[]);
    assert_eq!(code, 2);
    assert!(stderr.contains("did you mean read-one"), "{stderr}");

    let (code, stderr) = run_failing("node quorum-client --bug read-one", &[]);
    assert_eq!(code, 2);
    insta::assert_snapshot!(stderr, @"splitbrain: quorum-client has no bugs to inject");

    let (code, stderr) = run_failing("node echo --bug no-gossip", &[]);
    assert_eq!(code, 2, "the bug of another node was accepted: {stderr}");
}
