//! Tests of the steps that prepare a server's directory.

use std::os::unix::fs::{DirBuilderExt, MetadataExt};

use super::*;

#[test]
fn copy_tree_keeps_empty_directories_and_their_modes() {
    let dir = tempfile::tempdir().unwrap();
    let [from, to] = ["from", "to/copy"].map(|name| dir.path().join(name));
    for (name, mode) in [("", 0o700), ("private", 0o700), ("read-only", 0o500)] {
        let created = fs::DirBuilder::new().mode(mode).create(from.join(name));
        created.unwrap();
    }
    copy_tree(&from, &to).unwrap();
    for name in ["", "private", "read-only"] {
        let mode = to.join(name).metadata().unwrap().mode();
        assert_eq!(mode & 0o777, 0o700, "{name}");
    }
}

#[tokio::test]
async fn unprivileged_command_is_not_root_and_owns_its_directory() {
    if nix::unistd::geteuid().is_root() && !sandbox::Layers::probe().namespaces {
        return skip::report("namespaces are unavailable");
    }
    let dir = tempfile::tempdir().unwrap();
    let script = r#"[ "$(id -un)" != root ] && [ -O . ] && touch file && chown "$(id -u)" file"#;
    let program = Program {
        dir: Some(dir.path().join("data")),
        is_unprivileged: true,
        ..Program::new("sh", &["-c".to_owned(), script.to_owned()])
    };
    let result = run_to_completion(&program, "step", dir.path(), Duration::from_secs(60)).await;
    assert_eq!(result.err().map(|error| error.output), None);
    let owner = dir.path().join("data/file").metadata().unwrap().uid();
    assert_eq!(owner, nix::unistd::geteuid().as_raw());
}
