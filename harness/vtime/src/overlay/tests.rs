//! Compares operations on a layer with the same ones on a complete copy.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::rc::Rc;

use proptest::prelude::*;

use super::{Intent, Overlay, Usage};
use crate::layer::{CopyOn, Layer};

const NAMES: [&str; 9] = ["a", "b", "file", "new", "link", "up", "whole", ".", ".."];

#[derive(Debug, Clone, Copy)]
enum Operation {
    Read,
    Append,
    Inspect,
    List,
    CreateDir,
    RemoveFile,
    RemoveDir,
    Rename,
    HardLink,
}

/// Fills `parent/project`, whose own path is `shown`, and a file next to it.
fn create_project(parent: &Path, shown: &Path) {
    let top = parent.join("project");
    for dir in ["", "a", "a/a", "a/b", "b"] {
        let dir_path = top.join(dir);
        fs::create_dir_all(&dir_path).unwrap();
        if dir != "a/b" {
            fs::write(dir_path.join("file"), format!("in {dir}")).unwrap();
        }
    }
    symlink("a/file", top.join("link")).unwrap();
    symlink("../b", top.join("a/link")).unwrap();
    symlink("../../project/a", top.join("b/up")).unwrap();
    symlink(shown.join("a/a"), top.join("whole")).unwrap();
}

/// A project, with the overlay through which it is used, if any.
struct Subject {
    /// The real working directory.
    cwd: PathBuf,
    overlay: Overlay,
}

impl Subject {
    fn path(&mut self, name: &Path, intent: Intent, follows_link: bool) -> PathBuf {
        let path = self.cwd.join(name);
        let usage = Usage {
            intent,
            follows_link,
        };
        self.overlay.resolve(&path, usage).unwrap().unwrap_or(path)
    }

    fn list(&mut self, name: &Path) -> io::Result<Vec<PathBuf>> {
        let dir = self.path(name, Intent::Read, true).canonicalize()?;
        let mut names = Vec::new();
        for entry in fs::read_dir(&dir)? {
            names.push(PathBuf::from(entry?.file_name()));
        }
        for (name, _) in self.overlay.missing_entries(&dir)? {
            names.push(name.into());
        }
        names.sort();
        Ok(names)
    }

    /// Returns a description of the result.
    fn apply(&mut self, operation: Operation, first: &Path, second: &Path) -> io::Result<String> {
        match operation {
            Operation::Read => return fs::read_to_string(self.path(first, Intent::Read, true)),
            Operation::List => return Ok(format!("{:?}", self.list(first)?)),
            Operation::Inspect => {
                let found = self
                    .path(first, Intent::Inspect, false)
                    .symlink_metadata()?;
                return Ok(format!("{} {}", found.is_dir(), found.is_file()));
            }
            Operation::Append => {
                let path = self.path(first, Intent::Change, true);
                let mut file = fs::File::options().append(true).create(true).open(path)?;
                file.write_all(b"+")?;
            }
            Operation::CreateDir => fs::create_dir(self.path(first, Intent::Change, false))?,
            Operation::RemoveFile => fs::remove_file(self.path(first, Intent::Remove, false))?,
            Operation::RemoveDir => fs::remove_dir(self.path(first, Intent::Remove, false))?,
            Operation::Rename => {
                let from = self.path(first, Intent::Move, false);
                fs::rename(from, self.path(second, Intent::Move, false))?;
            }
            Operation::HardLink => {
                let from = self.path(first, Intent::Change, false);
                fs::hard_link(from, self.path(second, Intent::Change, false))?;
            }
        }
        Ok(String::new())
    }
}

/// Returns the contents of each entry below `dir` that is a file, and `None` for the others.
fn snapshot(dir: &Path) -> BTreeMap<PathBuf, Option<Vec<u8>>> {
    let mut files = BTreeMap::new();
    #[expect(clippy::disallowed_methods, reason = "the tree is shallow")]
    for entry in walkdir::WalkDir::new(dir) {
        let entry = entry.unwrap();
        let is_file = entry.file_type().is_file();
        let contents = is_file.then(|| fs::read(entry.path()).unwrap());
        files.insert(entry.path().strip_prefix(dir).unwrap().to_owned(), contents);
    }
    files
}

/// Returns the project below `temp`, and a view of it.
fn create_view(temp: &Path, copy_on: CopyOn) -> (PathBuf, Subject) {
    let lower = temp.join("lower/project");
    let upper = temp.join("run/programs");
    create_project(&temp.join("lower"), &lower);
    fs::create_dir_all(&upper).unwrap();

    let mut overlay = Overlay::default();
    let layer = Layer {
        path: lower.clone(),
        lower: lower.clone(),
        upper: upper.clone(),
        copy_on,
        rule: Rc::new(|_, _, parent| Some(parent)),
    };
    overlay.add(layer).unwrap();
    let view = Subject {
        cwd: upper,
        overlay,
    };
    (lower, view)
}

/// Generates paths that do not start by leaving the project.
fn paths() -> impl Strategy<Value = PathBuf> {
    let first = prop::sample::select(&NAMES[..7]);
    let rest = prop::collection::vec(prop::sample::select(&NAMES[..]), 0..3);
    (first, rest)
        .prop_map(|(first, rest)| [&[first], &rest[..]].concat())
        .prop_filter("it leaves the project", |names| {
            !names.ends_with(&["..", ".."])
        })
        .prop_map(|names| names.join("/").into())
}

fn operations() -> impl Strategy<Value = Operation> {
    use Operation::*;
    prop::sample::select(vec![
        Read, Append, Inspect, List, CreateDir, RemoveFile, RemoveDir, Rename, HardLink,
    ])
}

proptest! {
    #[test]
    fn behaves_like_a_complete_copy(
        steps in prop::collection::vec((operations(), paths(), paths()), 1..40),
        copy_on in prop::sample::select(vec![CopyOn::Lookup, CopyOn::Open, CopyOn::Change]),
    ) {
        let temp = tempfile::tempdir().unwrap();
        let temp = temp.path().canonicalize().unwrap();
        let (lower, mut view) = create_view(&temp, copy_on);
        let before = snapshot(&lower);
        let mut oracle = Subject {
            cwd: temp.join("copy/project"),
            overlay: Overlay::default(),
        };
        create_project(&temp.join("copy"), &oracle.cwd);

        for (operation, first, second) in &steps {
            let expected = oracle.apply(*operation, first, second);
            let actual = view.apply(*operation, first, second);
            prop_assert_eq!(
                actual.map_err(|error| error.kind()),
                expected.map_err(|error| error.kind())
            );
        }

        view.path(".".as_ref(), Intent::Move, true);
        prop_assert_eq!(snapshot(&view.cwd), snapshot(&oracle.cwd));
        prop_assert_eq!(snapshot(&lower), before);
    }
}

#[test]
fn copies_only_what_a_call_needs() {
    let temp = tempfile::tempdir().unwrap();
    let (_, mut view) = create_view(&temp.path().canonicalize().unwrap(), CopyOn::Change);
    let unused = Path::new("");

    view.apply(Operation::Read, "a/a/file".as_ref(), unused)
        .unwrap();
    view.apply(Operation::List, "a".as_ref(), unused).unwrap();
    view.apply(Operation::Append, "file".as_ref(), unused)
        .unwrap();

    let paths = Vec::from_iter(snapshot(&view.cwd).into_keys());
    assert_eq!(paths, ["", "a", "a/a", "file"].map(PathBuf::from));
}
