//! Tests of entry point detection and of unpacking hostile archives.

use std::fs;
use std::io::Write;
use std::path::Path;

use PrepareErrorKind::{AmbiguousProgram, NoProgram, Unreadable};

use super::*;
use crate::program::Settings;

const READS: &str = "import sys\nsys.stdin";
const GO: &str = "package main\nfunc main() {}";
const JAVA: &str = "public class Node {\n  public static void main(String[] args) {}\n}";

type Files<'a> = &'a [(&'a str, &'a str)];

fn stage(upload: &Path) -> Result<Workspace, PrepareError> {
    Workspace::stage(
        &[Upload::new(upload)],
        &upload.with_file_name("work"),
        &[],
        &Settings::unsandboxed(),
    )
}

/// Returns the entry point of a submission for the `g-counter` exercise.
fn detect(files: Files<'_>) -> Result<String, PrepareErrorKind> {
    let temp = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let file = temp.path().join("in").join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text).unwrap();
    }

    let workspace = stage(&temp.path().join("in")).unwrap();
    workspace
        .detect("g-counter", &BuildOptions::default())
        .map(|recipe| recipe.entry.display().to_string())
        .map_err(|error| error.kind)
}

#[test]
fn first_file_is_the_entry_point() {
    let guarded = "import sys\nif __name__ == '__main__': sys.stdin";
    let launcher = "exec python3 \"$(dirname \"$0\")/a.py\" --fast";
    let projects: &[Files<'_>] = &[
        &[("a.py", "import node"), ("node.py", READS)],
        &[("a.py", "from lib import (\n  b,\n)"), ("lib/b.py", READS)],
        &[("a.py", "from node import Node"), ("node.py", guarded)],
        &[("main.py", guarded), ("bench.py", "import main")],
        &[("a.py", READS), ("test_a.py", "import a"), ("plot.py", "")],
        &[
            ("counter.py", "import node"),
            ("echo.py", "import node"),
            ("node.py", READS),
        ],
        &[
            ("main.py", READS),
            ("v1/main.py", READS),
            ("__MACOSX/._main.py", READS),
        ],
        &[("run.sh", launcher), ("a.py", READS)],
        &[("a.py", READS), ("run.sh", "python3 a.py")],
        &[
            ("b.js", ""),
            ("a.js", READS),
            ("package.json", r#"{"main": "b"}"#),
        ],
        &[
            ("a.js", "require('./lib')"),
            ("lib/index.js", READS),
            ("node_modules/x/main.js", READS),
        ],
        &[("a.rb", "require_relative 'b'"), ("b.rb", "STDIN")],
        &[
            ("cmd/n/n.go", GO),
            ("go.mod", ""),
            ("lib.go", "package lib"),
            ("tool.py", READS),
        ],
        &[
            ("maelstrom-counter/main.go", GO),
            ("maelstrom-echo/main.go", GO),
        ],
        &[
            ("src/main.rs", "fn main() {}"),
            ("build.rs", "fn main() {}"),
            ("Cargo.toml", ""),
        ],
        &[
            ("src/com/example/Node.java", JAVA),
            ("src/test/Main.java", JAVA),
            ("pom.xml", ""),
        ],
        &[("challenge-4-Counter/a.py", READS), ("main.py", READS)],
        &[
            ("counter.js", READS),
            ("index.js", READS),
            ("package.json", r#"{"main": "index.js"}"#),
        ],
        &[
            ("src/bin/counter.rs", "pub(crate) fn main() {}"),
            ("src/main.rs", "fn main() {}"),
            ("Cargo.toml", ""),
        ],
        &[("broken.go", "package main")],
    ];

    for files in projects {
        let (first_name, _) = files[0];
        assert_eq!(detect(files).as_deref(), Ok(first_name), "{files:?}");
    }
}

#[test]
fn demo_is_passed_over_but_a_folder_with_a_readme_is_not() {
    let with_demo = [("main.py", READS), ("demo/a.py", READS)];
    assert_eq!(detect(&with_demo).as_deref(), Ok("main.py"));

    let with_readme = [
        ("counter/a.py", READS),
        ("counter/README.md", ""),
        ("b.py", READS),
    ];
    assert_eq!(detect(&with_readme).as_deref(), Ok("counter/a.py"));
}

#[test]
fn nested_folders_are_skipped_but_packages_are_not() {
    let nested = [
        ("hw1/final/main.py", READS),
        ("report.pdf", ""),
        (".DS_Store", ""),
    ];
    assert_eq!(detect(&nested).as_deref(), Ok("main.py"));
    let packaged = format!("package edu.hw;\n{JAVA}");
    let found = detect(&[("hw1/edu/hw/Node.java", &packaged)]);
    assert_eq!(found.as_deref(), Ok("edu/hw/Node.java"));
    assert_eq!(detect(&[("alice.java", JAVA)]).as_deref(), Ok("Node.java"));
}

#[test]
fn java_file_in_latin_1_has_its_package_and_class_name() {
    let temp = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        let file = temp.path().join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(&file, [b"// Ren\xe9\n", text.as_bytes()].concat()).unwrap();
        file
    };
    let packaged = write("hw1/edu/Node.java", &format!("package edu;\n{JAVA}"));
    assert!(related_files::refers_to_parent_dirs(
        &packaged,
        Language::Java
    ));

    write("in/rene.java", JAVA);
    let workspace = stage(&temp.path().join("in")).unwrap();
    let recipe = workspace.detect("g-counter", &BuildOptions::default());
    assert_eq!(recipe.unwrap().entry, Path::new("Node.java"));
}

#[test]
fn doubtful_projects_are_left_to_the_teacher() {
    let projects: &[(Files<'_>, _)] = &[
        (&[("a.py", READS), ("b.py", READS)], AmbiguousProgram),
        (&[("a/main.go", GO), ("b/main.go", GO)], AmbiguousProgram),
        (
            &[("a.py", READS), ("demo/counter.py", READS)],
            AmbiguousProgram,
        ),
        (
            &[
                ("main.go", GO),
                ("x/counter/main.go", GO),
                ("x/LICENSE", ""),
            ],
            AmbiguousProgram,
        ),
        (&[("Main.hs", ""), ("make.sh", "ghc Main.hs")], NoProgram),
        (&[("report.pdf", "")], NoProgram),
    ];
    for (files, expected) in projects {
        assert_eq!(detect(files), Err(*expected), "{files:?}");
    }
}

#[test]
fn shebang_cannot_put_a_path_on_the_command_line() {
    let text = "#!/usr/bin/env sh -e /home/teacher/solution -x=/etc\n";
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, text).unwrap();
    let command =
        Recipe::for_file(file.path(), Language::Shell, &Settings::unsandboxed()).command();
    assert_eq!(command, ["sh", "-e", &file.path().display().to_string()]);
}

/// Returns a tar entry without validating its name. `data` is the target of a link.
fn tar_entry(name: &[u8], kind: tar::EntryType, data: &str) -> Vec<u8> {
    let mut header = tar::Header::new_gnu();
    header.as_old_mut().name[..name.len()].copy_from_slice(name);
    header.set_entry_type(kind);
    header.set_mode(0o644);
    let link = if kind.is_file() { "" } else { data };
    let body = if kind.is_file() { data } else { "" };
    header.set_link_name_literal(link).unwrap();
    header.set_size(body.len() as u64);
    header.set_cksum();
    let padding = vec![0; body.len().next_multiple_of(512) - body.len()];
    [header.as_bytes(), body.as_bytes(), &padding].concat()
}

#[test]
fn tar_entries_cannot_leave_the_workspace() {
    use tar::EntryType::{Link, Regular, Symlink};
    let temp = tempfile::tempdir().unwrap();
    let outside = temp.path().display().to_string();
    let unpack = |entries: &[Vec<u8>]| {
        let _ = fs::remove_dir_all(temp.path().join("work"));
        fs::write(temp.path().join("a.tar"), entries.concat()).unwrap();
        stage(&temp.path().join("a.tar")).map_err(|error| error.kind)
    };

    for entry in [
        tar_entry(b"../../x", Regular, ""),
        tar_entry(b"..\\..\\x", Regular, ""),
        tar_entry(format!("{outside}/x").as_bytes(), Regular, ""),
        tar_entry(b"x", Link, "../../a.tar"),
    ] {
        assert_eq!(unpack(&[entry]).err(), Some(Unreadable));
    }

    let workspace = unpack(&[
        tar_entry(b"dir", Symlink, &outside),
        tar_entry(b"dir/x", Regular, ""),
        tar_entry(b"secret", Symlink, "../../a.tar"),
        tar_entry(b"inside", Symlink, "dir/x"),
        tar_entry(b"m\xfcller.sh", Regular, "a\r\n"),
    ]);
    let root = workspace.unwrap().root.clone();
    assert!(!temp.path().join("x").exists());
    assert!(!root.join("secret").is_symlink());
    assert!(root.join("inside").is_file());
    assert_eq!(fs::read(root.join("müller.sh")).unwrap(), b"a\n");
}

fn zip_bytes(name: &str, data: &[u8]) -> Vec<u8> {
    let mut writer = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    writer
        .start_file(name, zip::write::SimpleFileOptions::default())
        .unwrap();
    writer.write_all(data).unwrap();
    writer.finish().unwrap().into_inner()
}

#[test]
fn nested_zip_is_unpacked_and_truncated_zip_is_an_error() {
    let inner = zip_bytes("hw\\main.py", READS.as_bytes());
    let outer = zip_bytes("upload/hw.zip", &inner);
    for length in [0, 3, outer.len() / 2, outer.len() - 30, outer.len()] {
        let temp = tempfile::tempdir().unwrap();
        fs::write(temp.path().join("a.zip"), &outer[..length]).unwrap();

        let result = stage(&temp.path().join("a.zip"));

        if length == outer.len() {
            assert!(result.unwrap().root.join("main.py").is_file());
        } else {
            assert_eq!(result.unwrap_err().kind, Unreadable, "{length}");
        }
    }
}

#[test]
fn limits_apply_to_what_is_written() {
    let temp = tempfile::tempdir().unwrap();
    let mut stager = stage::Stager::with_limits(temp.path(), 1000, 4).unwrap();
    assert!(stager.add_file("endless", 0, std::io::repeat(0)).is_err());
    assert_eq!(
        fs::metadata(temp.path().join("endless")).unwrap().len(),
        1001
    );
    assert!(stager.add_dir("a/b/c/d").is_err());
}

#[test]
fn all_files_of_a_copy_have_the_same_time() {
    let temp = tempfile::tempdir().unwrap();
    let start = std::time::UNIX_EPOCH;
    fs::File::open(temp.path())
        .unwrap()
        .set_modified(start)
        .unwrap();
    let mut stager = stage::Stager::with_limits(temp.path(), 1000, 4).unwrap();

    for name in ["node", "node.c"] {
        stager.add_file(name, 0, std::io::empty()).unwrap();
        let time = temp.path().join(name).metadata().unwrap().modified();
        assert_eq!(time.unwrap(), start);
    }
}
