//! Copies the programs into the run directory, so that their output stays there and files from an
//! earlier run are not mistaken for results.

use std::collections::BTreeSet;
use std::path::Path;
use std::{fs, io};

use workloads::scenario::{CheckTarget, FixtureFile, Scenario};

use crate::supervisor::copy_tree;

/// Creates the programs directory `to`, as a copy of `from` or as an empty directory.
///
/// If `has_program_override` is set, `--bin` replaces all background processes, and their
/// directories are created if missing. The scenario's input files are written. Files that checks
/// read are removed, because the programs must create them.
pub(super) fn stage_programs(
    from: Option<&Path>,
    to: &Path,
    scenario: &Scenario,
    has_program_override: bool,
) -> io::Result<()> {
    match from {
        Some(from) => copy_tree(from, to)?,
        None => fs::create_dir_all(to)?,
    }
    let copies = scenario.processes.iter().filter_map(|p| p.copy.as_ref());
    for copy in copies.collect::<BTreeSet<_>>() {
        // `create_dir` fails if the submission already has an entry with this name. That entry
        // could be a symlink to anywhere, so it must not be reused.
        fs::create_dir(to.join(copy))?;
        if let Some(from) = from {
            copy_tree(from, &to.join(copy))?;
        }
    }
    let background = scenario.processes.iter().filter(|p| p.is_background);
    for process in background.filter(|_| has_program_override) {
        fs::create_dir_all(to.join(&process.dir))?;
    }
    for check in &scenario.checks {
        if let CheckTarget::File { path, .. } = &check.target {
            remove_if_exists(path, to)?;
        }
    }
    for file in &scenario.files {
        write_input_file(file, to, scenario)?;
    }
    Ok(())
}

/// Removes a file if it exists. Fails if a symlink in the submission leads outside `to`.
fn remove_if_exists(file: &str, to: &Path) -> io::Result<()> {
    let path = to.join(file);
    let directory = path.parent().unwrap_or(to);
    if !directory.exists() {
        return Ok(());
    }
    if !directory.canonicalize()?.starts_with(to.canonicalize()?) {
        let message = format!("the path {file} leaves the directory through a symbolic link");
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, message));
    }
    match fs::remove_file(&path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// Writes an input file of the scenario. Does nothing if the directory of its program is missing,
/// which is reported later.
pub(super) fn write_input_file(
    file: &FixtureFile,
    to: &Path,
    scenario: &Scenario,
) -> io::Result<()> {
    let mut dirs = scenario.processes.iter().map(|process| &process.dir);
    if dirs.any(|dir| Path::new(&file.path).starts_with(dir) && !to.join(dir).is_dir()) {
        return Ok(());
    }
    let path = to.join(&file.path);
    fs::create_dir_all(path.parent().unwrap_or(to))?;
    remove_if_exists(&file.path, to)?;
    fs::write(path, &file.text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn copy(from: &Path, to: &Path, scenario: &Scenario) -> io::Result<()> {
        stage_programs(Some(from), to, scenario, false)
    }

    #[test]
    fn creates_directories_for_replaced_processes() {
        let to = tempfile::tempdir().expect("create temp dir");
        let scenario = Scenario::parse(
            "[scenario]\nname='s'\nworkload='quorum-kv'\n\
             [[process]]\nname='a'\ncommand=['x']\nports=1\n\
             [[process]]\nname='b'\ncommand=['x']\n",
        );
        let to = to.path().join("copy");
        stage_programs(None, &to, &scenario.expect("valid scenario"), true).expect("create");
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
            "runs/1/plan.json",
        ] {
            let path = from.path().join(file);
            fs::create_dir_all(path.parent().expect("has a parent")).expect("create");
            fs::write(path, file).expect("write");
        }
        let scenario = Scenario::parse(
            "[scenario]\nname='s'\n[[process]]\nname='client'\ncommand=['x']\n[[check]]\n\
             name='c'\nfile='client/result.txt'\nequals='x'\n",
        );
        copy(from.path(), &to, &scenario.expect("valid scenario")).expect("copy");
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

    /// Returns a scenario with an input file for the program in `server`.
    fn scenario_with_file() -> Scenario {
        let scenario = Scenario::parse(
            "[scenario]\nname='s'\n[[process]]\nname='server'\ncommand=['x']\n\
             [[file]]\npath='server/files/a.txt'\ntext='given'\n\
             [[check]]\nname='c'\nprocess='server'\nexit=0\n",
        );
        scenario.expect("valid scenario")
    }

    #[test]
    fn input_files_replace_existing_files() {
        let from = tempfile::tempdir().expect("create temp dir");
        let to = tempfile::tempdir().expect("create temp dir");
        let (empty, full) = (to.path().join("empty"), to.path().join("full"));
        copy(from.path(), &empty, &scenario_with_file()).expect("copy");
        assert!(
            !empty.join("server").exists(),
            "a missing program stays missing"
        );
        let other = from.path().join("other.txt");
        fs::write(&other, "mine").expect("write");
        fs::create_dir_all(from.path().join("server/files")).expect("create");
        std::os::unix::fs::symlink(&other, from.path().join("server/files/a.txt")).expect("create");
        copy(from.path(), &full, &scenario_with_file()).expect("copy");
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
        let copied = copy(from.path(), &to.path().join("copy"), &scenario_with_file());
        assert!(
            copied
                .expect_err("symlink is rejected")
                .to_string()
                .contains("symbolic link")
        );
        assert!(!outside.path().join("a.txt").exists());
        // A file behind the symlink must not be deleted as a stale result either.
        fs::write(outside.path().join("a.txt"), "mine").expect("write");
        let checked = "[[check]]\nname='d'\nfile='server/files/a.txt'\nequals='x'\n";
        let scenario = format!("{}{checked}", scenario_with_file().text);
        let scenario = Scenario::parse(&scenario).expect("valid scenario");
        let second_copy = to.path().join("again");
        assert!(stage_programs(Some(from.path()), &second_copy, &scenario, false).is_err());
        assert!(outside.path().join("a.txt").exists());
    }
}
