//! Tests of build commands with real processes.

use std::os::unix::fs::MetadataExt;
use std::time::Duration;

use support::host::{self, Feature};
use support::require;

use super::{BuildCommand, real_time};
use crate::program::{Program, Settings};

#[tokio::test]
async fn unprivileged_command_is_not_root_and_owns_its_directory() {
    if host::is_root() {
        require!(host::feature(Feature::Namespaces));
    }

    let dir = tempfile::tempdir().unwrap();
    std::fs::create_dir(dir.path().join("data")).unwrap();
    let script = r#"[ "$(id -un)" != root ] && [ -O . ] && touch file && chown "$(id -u)" file"#;
    let program = Program {
        dir: Some(dir.path().join("data")),
        is_unprivileged: true,
        ..Program::new("sh", &["-c".to_owned(), script.to_owned()])
    };
    let command = BuildCommand {
        settings: &Settings::unsandboxed(),
        program,
        name: "step",
        logs_dir: dir.path(),
        cpu_limit: Duration::from_secs(60),
    };

    let result = real_time::run(&command, None).await;

    assert_eq!(result.err().map(|error| error.output), None);
    let owner = dir.path().join("data/file").metadata().unwrap().uid();
    assert_eq!(owner, nix::unistd::geteuid().as_raw());
}
