//! Tests each class, and the files of a project that resemble it.

use std::fs;
use std::os::unix::fs::symlink;

use super::*;

/// Creates files that look like documents of Splitbrain. `latest` becomes a link to a deleted run.
fn create(paths: &str) -> tempfile::TempDir {
    let root = tempfile::tempdir().unwrap();
    for name in paths.split(' ') {
        let path = root.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        if path.ends_with("latest") {
            symlink("echo/20260101T000000-1", path).unwrap();
        } else {
            fs::write(path, r#"{"schema": "splitbrain/run/1"}"#).unwrap();
        }
    }
    root
}

#[test]
fn contents_decide_the_class_of_a_directory() {
    use FileClass::{Clutter, Input, Result, Secret};

    for (dir, paths, class) in [
        (
            "runs",
            "runs/latest runs/echo/20261121T031745-0x2a/a",
            Result,
        ),
        ("runs", "runs/latest runs/__init__.py", Input),
        ("runs", "runs/latest runs/.gitignore", Input),
        ("runs", "runs/test_runs.py", Input),
        ("runs", "runs/train/20261121T031745-model/a", Input),
        ("data", "data/train/20261121T031745-1/a", Input),
        (
            "out",
            "out/1/journal.jsonl.zst out/2/journal.jsonl.zst",
            Result,
        ),
        ("out", "out/1/journal.jsonl.zst out/src/main.go", Input),
        ("out", "out/plan.json out/environment.json", Result),
        ("out", "out/grade.json out/report.html", Result),
        ("hw", "hw/grade.json hw/plan.json hw/class.json", Input),
        ("hw", "hw/manifest.json hw/results.jsonl", Input),
        ("hw", "hw/jepsen.log hw/pyvenv.cfg hw/bin/a", Input),
        (
            "20261121T031745.000Z",
            "20261121T031745.000Z/jepsen.log",
            Clutter,
        ),
        ("venv", "venv/bin/python", Clutter),
        ("venv", "venv/__init__.py", Input),
        (".env", ".env/pyvenv.cfg", Clutter),
        (".env", ".env/production", Secret),
        ("target/debug", "target/debug/deps/a", Clutter),
        ("target/debug", "target/debug/debug.go", Input),
    ] {
        let root = create(paths);
        assert_eq!(classify(&root.path().join(dir), true), class, "{paths}");
    }
}

#[test]
fn package_named_runs_stays_visible_without_its_results() {
    let root = create("runs/__init__.py runs/latest runs/echo/20261121T031745-1/a");
    let mut hidden = private_paths(root.path());
    hidden.retain(|path| path.exists());

    assert_eq!(hidden, [root.path().join("runs/echo")]);
}

#[test]
fn git_ignores_only_a_store_that_splitbrain_has_created() {
    for (paths, is_ignored, class) in [
        ("main.py", true, FileClass::Result),
        ("runs/main.py", false, FileClass::Input),
    ] {
        let root = create(paths);
        let store = root.path().join("runs");
        results::RunDir::create(&store, "echo", &jiff::ZonedDateTime::default(), "1").unwrap();

        assert_eq!(store.join(IGNORE_FILE).exists(), is_ignored);
        assert_eq!(classify(&store, true), class);
    }
}
