//! Reads stored verdicts and grades without believing their paths and commands.
//!
//! People paste suggested commands into a shell, and reports are written to the directory of a run.
//! Both are therefore derived from the place where the document was found.

use std::path::Path;

use super::validate::validate_verdict;
use super::{
    PLAN_FILE, RunDirError, SHRUNK_DIR, VERDICT_FILE, is_present, read_document, resolve_subdir,
    write_json,
};
use crate::document::{GradeDocument, ItemResult, VerdictDocument};
use crate::quote::shell_quote;

/// Name of the run directory for the startup check of a grade.
pub const START_DIR: &str = "start";

/// Returns the `splitbrain replay` command for the run in `dir`.
#[must_use]
pub fn replay_command(dir: &Path) -> String {
    format!("splitbrain replay {}", shell_quote(&dir.to_string_lossy()))
}

/// Reads the verdict in `dir`, and derives its `run_dir` and `replay`.
///
/// # Errors
///
/// Fails if the file cannot be read, is damaged, or has a later format.
pub fn read_verdict(dir: &Path) -> Result<VerdictDocument, RunDirError> {
    let mut verdict = read_document(&dir.join(VERDICT_FILE))?;
    locate_run(&mut verdict, dir)?;
    Ok(verdict)
}

/// Atomically writes the verdict of the run in `dir`.
pub fn write_verdict(dir: &Path, verdict: &VerdictDocument) -> Result<(), RunDirError> {
    write_json(&dir.join(VERDICT_FILE), verdict)
}

fn locate_run(run: &mut VerdictDocument, dir: &Path) -> Result<(), RunDirError> {
    validate_verdict(run).map_err(|source| RunDirError::Parse {
        path: dir.to_owned(),
        source,
    })?;

    run.run_dir = dir.to_string_lossy().into_owned();
    // A campaign keeps no plan of a passing run.
    run.replay = if is_present(&dir.join(PLAN_FILE)) {
        replay_command(dir)
    } else {
        String::new()
    };

    if let Some(reduction) = &mut run.reduction
        && let Some(smallest) = &mut reduction.smallest
    {
        locate_run(smallest, &resolve_subdir(dir, SHRUNK_DIR)?)?;
    }
    Ok(())
}

/// Derives the paths and commands of a grade that was found in `dir`. Its own command is dropped,
/// because it names a program and flags that cannot be derived.
pub(crate) fn locate_grade(grade: &mut GradeDocument, dir: &Path) -> Result<(), RunDirError> {
    grade.replay.clear();
    if let Some(args) = &mut grade.student_args
        && !are_harmless(args)
    {
        args.clear();
    }
    if let Some(start) = &mut grade.start {
        locate_run(start, &resolve_subdir(dir, START_DIR)?)?;
    }
    locate_items(&mut grade.items, dir)
}

/// Returns whether arguments of `grade` only choose how the current folder is checked.
fn are_harmless(args: &[String]) -> bool {
    const FLAGS: [&str; 9] = [
        "--availability",
        "--item",
        "--lenient",
        "--recovery",
        "--seed",
        "--strict",
        "--time",
        "--verify",
        "--without",
    ];
    let Some(dir_index) = args.windows(2).position(|pair| pair == ["--dir", "."]) else {
        return false;
    };
    let is_harmless = |arg: &String| {
        !arg.contains('/') && (!arg.starts_with('-') || FLAGS.contains(&arg.as_str()))
    };
    let mut others = args[..dir_index].iter().chain(&args[dir_index + 2..]);
    others.all(is_harmless)
}

fn locate_items(items: &mut [ItemResult], parent: &Path) -> Result<(), RunDirError> {
    for item in items {
        let dir = resolve_subdir(parent, &item.id)?;

        // The item of a nested suite repeats the runs of its first failure.
        let repeated = item.items.iter().position(|inner| inner.runs == item.runs);
        locate_items(&mut item.items, &dir)?;
        if let Some(index) = repeated {
            item.runs.clone_from(&item.items[index].runs);
            continue;
        }

        for run in &mut item.runs {
            // With several seeds, each run has a subdirectory.
            if run.run_dir.ends_with(&format!("/{}", run.seed)) {
                locate_run(run, &resolve_subdir(&dir, &run.seed)?)?;
            } else {
                locate_run(run, &dir)?;
            }
        }
    }
    Ok(())
}
