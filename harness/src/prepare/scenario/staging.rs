//! Fills the root directories of a run. The programs work in copies, so that the project stays
//! as it is and files from an earlier run are not mistaken for results.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use results::untrusted::UntrustedDir;
use sandbox::lookup;
use vtime::Layer;
use workloads::Scenario;
use workloads::scenario::CheckTarget;

use super::Root;
use super::programs::Programs;
use super::staged::StagedFiles;
use crate::prepare::copy_project;

/// A root directory in which its steps have run.
pub(super) struct BuildOutput {
    pub(super) dir: PathBuf,
    /// The input files that it contains. Its steps may have changed them.
    pub(super) files: Vec<String>,
}

/// Fills `to` with the result of the root's steps, or else with the project if it is that root.
///
/// The directories of processes that `--bin` replaces are created if they are missing. Files that
/// checks read are removed, because the programs must create them. The input files are written.
/// Virtual environments are linked instead of copied. Returns their paths.
/// All files are entered in `staged`.
pub(super) fn stage(
    programs: &Programs<'_>,
    root: Root,
    built: Option<&BuildOutput>,
    to: &Path,
    staged: &mut StagedFiles,
) -> io::Result<Vec<PathBuf>> {
    let from = match built {
        Some(output) => Some(output.dir.as_path()),
        None => programs.source_of(root),
    };
    fs::create_dir_all(to)?;
    let mut linked_dirs = Vec::new();
    match &programs.checkout {
        Some(checkout) => checkout.stage(built.and(from), to)?,
        None => linked_dirs = copy_root(from, to)?,
    }
    if let Some(from) = from {
        for dir in copies(programs.scenario)
            .into_iter()
            .map(|copy| to.join(copy))
        {
            staged.add_copy(&dir, from)?;
        }
        staged.add_copy(to, from)?;
    }

    let handle = UntrustedDir::open(to)?;
    let mut files = programs.files(root);
    if root == Root::Project {
        for copy in copies(programs.scenario) {
            // `create_dir` fails if the submission already has an entry with this name. That entry
            // could be a symlink to anywhere, so it must not be reused.
            fs::create_dir(to.join(copy))?;
            linked_dirs.extend(copy_root(from, &to.join(copy))?);
        }

        for (index, process) in programs.layout.processes.iter().enumerate() {
            if programs.is_replaced(index)
                && let Some(dir) = &process.dir
            {
                handle.create_dir_all(dir)?;
            }
        }

        for check in &programs.scenario.checks {
            if let CheckTarget::File { path, .. } = &check.target
                && !files.contains_key(path)
            {
                handle.remove_file(path)?;
                staged.add_result(to.join(path));
            }
        }
    }

    if let Some(output) = built {
        files.retain(|path, _| !output.files.contains(path));
    }
    write_files(programs, root, &files, to)?;
    staged.add_texts(to, files);
    Ok(linked_dirs)
}

/// Prepares `to` for a test command that has layers, and returns them.
pub(super) fn stage_layers(
    programs: &Programs<'_>,
    built: Option<&BuildOutput>,
    to: &Path,
    staged: &mut StagedFiles,
) -> io::Result<Vec<Layer>> {
    let checkout = programs.checkout.as_ref().expect("layers show a checkout");
    let built = built.map(|output| output.dir.as_path());
    for original in built.into_iter().chain([&*checkout.top]) {
        staged.add_copy(to, original)?;
    }
    checkout.stage_layers(built, to, programs.settings)
}

/// Copies `from`, if there is one. Links to its virtual environments, and returns their paths.
fn copy_root(from: Option<&Path>, to: &Path) -> io::Result<Vec<PathBuf>> {
    match from {
        Some(from) => copy_project(from, to, |dir| lookup::is_file(dir.join("pyvenv.cfg"))),
        None => Ok(Vec::new()),
    }
}

fn copies(scenario: &Scenario) -> BTreeSet<&String> {
    scenario
        .processes
        .iter()
        .flat_map(|process| &process.copy)
        .collect()
}

/// Returns whether `path` is in one of the separate copies of the project.
pub(super) fn is_in_copy(scenario: &Scenario, path: &str) -> bool {
    copies(scenario)
        .iter()
        .any(|copy| Path::new(path).starts_with(copy))
}

/// Writes input files to `to`, the directory of `root`. Skips a file if the directory of its
/// program is missing, which is reported later.
pub(super) fn write_files(
    programs: &Programs<'_>,
    root: Root,
    files: &BTreeMap<String, String>,
    to: &Path,
) -> io::Result<()> {
    let missing_dirs: Vec<_> = programs
        .layout
        .processes
        .iter()
        .filter_map(|process| process.dir.as_ref())
        .filter(|dir| root == Root::Project && !lookup::is_dir(to.join(dir)))
        .filter(|dir| !programs.scenario.replaces(dir.as_ref(), true))
        .collect();

    let handle = UntrustedDir::open(to)?;
    for (name, text) in files {
        if missing_dirs
            .iter()
            .any(|dir| Path::new(name).starts_with(dir))
        {
            continue;
        }
        handle.write(name, text.as_bytes()).map_err(|error| {
            io::Error::new(error.kind(), format!("cannot write {name}: {error}"))
        })?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::program::Program;
    use crate::program::Settings;

    fn stage_project(given: Program, to: &Path, text: &str) -> io::Result<()> {
        let scenario = workloads::load_scenario("s.toml", text).expect("valid scenario");
        let layout = scenario.layout(&scenario.options).expect("a layout");
        stage(
            &Programs::new(&scenario, &layout, given, &Settings::unsandboxed()),
            Root::Project,
            None,
            to,
            &mut StagedFiles::default(),
        )
        .map(drop)
    }

    fn copy(from: &Path, to: &Path, text: &str) -> io::Result<()> {
        stage_project(
            Program::default().with_cluster_dir(Some(from.into())),
            to,
            text,
        )
    }

    #[test]
    fn creates_directories_for_replaced_processes() {
        let to = tempfile::tempdir().expect("create temp dir");
        let scenario = "[scenario]\nname='s'\nworkload='quorum-kv'\n\
                        [[process]]\nname='a'\ncommand=['x']\nports=1\n\
                        [[process]]\nname='b'\ncommand=['x']\n";
        let to = to.path().join("copy");
        stage_project(Program::new("node", &[]), &to, scenario).expect("create");
        assert!(to.join("a").is_dir(), "a runs in the background");
        assert!(!to.join("b").exists(), "b runs in the foreground");
    }

    #[test]
    fn results_of_earlier_runs_are_not_copied() {
        let from = tempfile::tempdir().expect("create temp dir");
        let to = tempfile::tempdir().expect("create temp dir");
        let to = to.path().join("copy");
        for file in [
            "client/main.go",
            "client/result.txt",
            ".git/config",
            "runs/1/journal.jsonl.zst",
        ] {
            let path = from.path().join(file);
            fs::create_dir_all(path.parent().expect("has a parent")).expect("create");
            fs::write(path, file).expect("write");
        }

        let scenario = "[scenario]\nname='s'\n[[process]]\nname='client'\ncommand=['x']\n\
                        [[check]]\nname='c'\nfile='client/result.txt'\nequals='x'\n";
        copy(from.path(), &to, scenario).expect("copy");
        let exists = |file: &str| to.join(file).exists();
        assert!(exists("client/main.go"));
        assert!(
            !exists("client/result.txt"),
            "it would be mistaken for a result"
        );
        assert!(!exists(".git") && !exists("runs"));
        assert!(
            from.path().join("client/result.txt").exists(),
            "the original is not touched"
        );
    }

    /// A scenario with an input file for the program in `server`.
    const WITH_FILE: &str = "[scenario]\nname='s'\n[[process]]\nname='server'\ncommand=['x']\n\
                             [[file]]\npath='server/files/a.txt'\ntext='given'\n\
                             [[check]]\nname='c'\nprocess='server'\nexit=0\n";

    #[test]
    fn input_files_replace_existing_files() {
        let from = tempfile::tempdir().expect("create temp dir");
        let to = tempfile::tempdir().expect("create temp dir");
        let empty = to.path().join("empty");
        let full = to.path().join("full");

        copy(from.path(), &empty, WITH_FILE).expect("copy");
        assert!(
            !empty.join("server").exists(),
            "a missing program stays missing"
        );
        let other = from.path().join("other.txt");
        fs::write(&other, "mine").expect("write");
        fs::create_dir_all(from.path().join("server/files")).expect("create");
        std::os::unix::fs::symlink(&other, from.path().join("server/files/a.txt")).expect("create");
        copy(from.path(), &full, WITH_FILE).expect("copy");
        let read = |path: &Path| fs::read_to_string(path).expect("read file");
        assert_eq!(read(&full.join("server/files/a.txt")), "given");
        assert_eq!(read(&other), "mine", "nothing is written through a link");
    }

    #[test]
    fn rejects_symlinks_that_leave_the_copy() {
        let from = tempfile::tempdir().expect("create temp dir");
        let to = tempfile::tempdir().expect("create temp dir");
        let outside = tempfile::tempdir().expect("create temp dir");
        fs::create_dir_all(from.path().join("server")).expect("create");
        let files = from.path().join("server/files");
        std::os::unix::fs::symlink(outside.path(), files).expect("create");

        let error = copy(from.path(), &to.path().join("copy"), WITH_FILE).unwrap_err();
        assert!(error.to_string().contains("symbolic link"));
        assert!(!outside.path().join("a.txt").exists());
        // A file behind the symlink must not be deleted as a stale result either.
        fs::write(outside.path().join("a.txt"), "mine").expect("write");
        let checked = "[[check]]\nname='d'\nfile='server/files/a.txt'\nequals='x'\n";
        let second_copy = to.path().join("again");
        assert!(copy(from.path(), &second_copy, &format!("{WITH_FILE}{checked}")).is_err());
        assert!(outside.path().join("a.txt").exists());
    }
}
