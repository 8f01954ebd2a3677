//! Tests which edits change the fingerprint of a directory.

use std::fs;
use std::process::Command;

use super::*;
use crate::program::Settings;

fn shell(dir: &Path, script: &str) {
    let status = Command::new("sh")
        .args(["-ec", script])
        .current_dir(dir)
        .status();
    assert!(status.unwrap().success(), "{script}");
}

fn hash(dir: &Path, selection: Selection) -> String {
    let mut fingerprint = Fingerprint::portable(&Settings::unsandboxed());
    fingerprint.add_tree(dir, selection);
    fingerprint.finish()
}

#[test]
fn only_edits_of_inputs_count() {
    let temp = tempfile::tempdir().unwrap();
    shell(temp.path(), "mkdir project outside");
    let dir = temp.path().join("project");

    for (edit, is_input) in [
        ("echo 1 > a", true),
        ("touch a; chmod g+w a", false),
        ("chmod u+x a", true),
        ("mv a b", true),
        ("mkdir -p venv target/debug data/runs .git out/1", false),
        ("touch venv/a", true),
        ("touch target/debug/a", true),
        ("touch data/runs/a", true),
        (
            "cd data; echo {} | tee grade.json manifest.json > results.jsonl",
            true,
        ),
        ("touch data/a", true),
        ("touch .git/a out/1/journal.jsonl.zst out/1/a", false),
        ("mkfifo pipe", false),
        ("ln -s loop loop; ln -s . self; ln -s ../outside link", true),
        ("touch ../outside/a", true),
        ("ln -s ../project ../outside/back", true),
        ("rm b", true),
        ("true", false),
    ] {
        let before = hash(&dir, Selection::Readable);
        shell(&dir, edit);
        assert_eq!(
            hash(&dir, Selection::Readable) != before,
            is_input,
            "{edit}"
        );
    }
}

#[test]
fn index_notices_edit_that_keeps_size_and_time() {
    let temp = tempfile::tempdir().unwrap();
    let file = temp.path().join("large");
    fs::write(&file, vec![0; 1 << 17]).unwrap();
    let metadata = file.metadata().unwrap();
    support::proc::wait_until("the file can be indexed", || {
        !contents::is_recent(&metadata)
    });

    let before = hash(temp.path(), Selection::Staged);
    assert_eq!(hash(temp.path(), Selection::Staged), before);

    fs::write(&file, vec![1; 1 << 17]).unwrap();
    let handle = fs::File::open(&file).unwrap();
    handle.set_modified(metadata.modified().unwrap()).unwrap();
    assert_ne!(hash(temp.path(), Selection::Staged), before);
}

#[test]
fn links_of_a_submission_are_not_followed() {
    let temp = tempfile::tempdir().unwrap();
    shell(temp.path(), "mkdir ada; touch secret; ln -s ../secret ada");
    let hashes =
        || ["ada", "ada/secret"].map(|root| hash(&temp.path().join(root), Selection::Staged));

    let before = hashes();
    shell(temp.path(), "echo 1 > secret");
    assert_eq!(hashes(), before);
}

#[test]
fn unread_file_is_never_unchanged() {
    let temp = tempfile::tempdir().unwrap();
    let sparse = fs::File::create(temp.path().join("sparse")).unwrap();
    sparse.set_len(3 << 30).unwrap();

    assert_ne!(
        hash(temp.path(), Selection::Staged),
        hash(temp.path(), Selection::Staged)
    );
}
