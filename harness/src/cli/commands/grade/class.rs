//! `splitbrain grade --all`: grades a directory of submissions in parallel.

use std::path::{Path, PathBuf};

use checker::Verdict;
use results::Exit;
use results::document::{ClassDocument, GradeDocument, Submission};
use results::outcome::{CLASS_FILE, CommandOutcome, ResultDocument, SUBMISSIONS_DIR};
use results::run_dir::{DirLock, remove_tree, write_json};
use serde_json::json;
use workloads::suite::Suite;

use super::GradeArgs;
use crate::batch::WorkerPool;
use crate::batch::grade::placeholder_grade;
use crate::cli::CliError;
use crate::cli::commands::worker::{GradeTask, Job, Task};
use crate::cli::interrupt::InterruptListener;
use crate::cli::output::Output;
use crate::cli::output::progress::BatchProgress;
use crate::cli::store::create_result_dir;
use crate::cli::suite::GradeTarget;
use crate::supervisor::Program;

/// Grades every submission in `submissions_dir` and writes the class report.
pub(crate) fn run(
    args: &GradeArgs,
    submissions_dir: &Path,
    suite: &Suite,
    target: &GradeTarget,
    output: &Output,
) -> Result<Exit, CliError> {
    validate_suite(args, suite, target)?;
    let out = args.program.out.clone();
    let entries = list_submissions(
        submissions_dir,
        out.as_deref()
            .unwrap_or(Path::new(crate::cli::store::DEFAULT_STORE_DIR)),
    )?;
    let dir = out.map_or_else(
        || create_result_dir(&format!("class-{}", suite.name), target.seed),
        Ok,
    )?;
    let _lock = DirLock::acquire(&dir)?;
    let not_graded = |note: &str| placeholder_grade(suite, Verdict::Unknown, "not-graded", note);
    let submissions = entries.iter().map(|entry| Submission {
        name: entry
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned(),
        grade: not_graded("not run"),
    });
    let mut class = ClassDocument {
        schema: ClassDocument::SCHEMA.to_owned(),
        suite: suite.name.clone(),
        submissions: submissions.collect(),
    };
    let mut pool = prepare_pool(&dir, &class, args.jobs)?;
    let mut progress = BatchProgress::new(output, "submissions", entries.len(), None);
    let mut remaining = entries.iter().enumerate();
    let signal_exit = crate::cli::build_runtime()?.block_on(async {
        let mut interrupts = InterruptListener::install(args.program.limits.to_run_limits())?;
        loop {
            while let Some((index, entry)) = pool.has_capacity().then(|| remaining.next()).flatten()
            {
                let output_dir = dir
                    .join(SUBMISSIONS_DIR)
                    .join(&class.submissions[index].name);
                if let Err(error) = pool.spawn(index, &create_job(args, target, entry, output_dir))
                {
                    class.submissions[index].grade = not_graded(&error.to_string());
                }
            }
            let Some((index, graded)) = interrupts.wait_for_job(&mut pool).await else {
                return Ok::<_, CliError>(interrupts.exit_code());
            };
            let Submission { name, grade } = &mut class.submissions[index];
            *grade = graded.unwrap_or_else(|error| not_graded(&error));
            progress.on_job_finished(name, grade.verdict);
            args.program.reports.log_event(
                "submission",
                &json!({"name": name, "points": grade.points, "verdict": grade.verdict}),
            )?;
        }
    })?;
    drop(progress);
    write_json(&dir.join(CLASS_FILE), &class)?;
    let table = results::render::class_report(&class, output.style());
    let exit = Exit::from_verdict(class.verdict());
    args.program.reports.print_and_publish(
        &CommandOutcome {
            dir,
            document: ResultDocument::Class(class),
        },
        &table,
        args.program.format,
        output,
    )?;
    Ok(signal_exit.unwrap_or(exit))
}

/// Validates the suite once, so that its errors are not repeated for every submission.
fn validate_suite(args: &GradeArgs, suite: &Suite, target: &GradeTarget) -> Result<(), CliError> {
    let mut request = GradeTarget {
        program: Some(Program::new("", &[])),
        dir: Some(".".into()),
        ..target.clone()
    }
    .build_request(suite.clone())?;
    crate::cli::suite::apply_strictness(&args.strictness, &mut request)?;
    Ok(())
}

/// Returns the paths of the submissions in sorted order. Skips hidden files and any entry that
/// contains the results directory.
fn list_submissions(dir: &Path, results: &Path) -> Result<Vec<PathBuf>, CliError> {
    let read_error = |error| {
        CliError::new(
            Exit::NoInput,
            format!("cannot read the --all directory {}: {error}", dir.display()),
        )
    };
    // The results directory may not exist yet, so resolve its closest existing ancestor.
    let results = std::path::absolute(results)?;
    let resolved = results
        .ancestors()
        .find_map(|path| path.canonicalize().ok());
    let results = resolved.unwrap_or(results);
    let visible = dir
        .read_dir()
        .map_err(read_error)?
        .flatten()
        .filter(|entry| !entry.file_name().to_string_lossy().starts_with('.'));
    let mut entries: Vec<PathBuf> = visible.map(|entry| entry.path()).collect();
    entries.retain(|entry| {
        !entry
            .canonicalize()
            .is_ok_and(|entry| results.starts_with(entry))
    });
    entries.sort_unstable();
    match entries.is_empty() {
        true => Err(CliError::new(
            Exit::NothingToRun,
            format!("no submissions found in {}", dir.display()),
        )),
        false => Ok(entries),
    }
}

/// Creates an empty output directory for each submission and returns the worker pool. Refuses to
/// overwrite anything but the results of an earlier `grade --all`.
fn prepare_pool(
    dir: &Path,
    class: &ClassDocument,
    jobs: Option<u16>,
) -> Result<WorkerPool<usize, GradeDocument>, CliError> {
    if dir.join(SUBMISSIONS_DIR).exists() && !dir.join(CLASS_FILE).exists() {
        let error = format!(
            "{} already contains an unrelated `{SUBMISSIONS_DIR}` directory. Choose another --out.",
            dir.display()
        );
        return Err(CliError::new(Exit::CannotCreate, error));
    }
    write_json(&dir.join(CLASS_FILE), class)?;
    let pool = WorkerPool::new(&dir.join(SUBMISSIONS_DIR), jobs)?;
    for Submission { name, .. } in &class.submissions {
        let output_dir = dir.join(SUBMISSIONS_DIR).join(name);
        remove_tree(&output_dir).and_then(|()| std::fs::create_dir(&output_dir))?;
    }
    Ok(pool)
}

fn create_job(args: &GradeArgs, target: &GradeTarget, submission: &Path, dir: PathBuf) -> Job {
    let task = GradeTask {
        suite: args.suite.clone(),
        items: args.item.clone(),
        submission: submission.to_owned(),
        recipe: args.recipe.clone(),
        args: args.program.args.clone(),
        verify: target.verify,
        strictness: args.strictness.clone(),
    };
    Job {
        dir,
        seed: target.seed,
        given_seed: results::seed::cli_arg(),
        clock: target.clock,
        limits: args.program.limits.clone(),
        task: Task::Grade(Box::new(task)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_directory_is_not_a_submission() {
        let temp = tempfile::tempdir().expect("a directory");
        let class = temp.path().join("class");
        for name in ["alice", "out"] {
            std::fs::create_dir_all(class.join(name)).expect("a directory");
        }
        std::os::unix::fs::symlink(&class, temp.path().join("link")).expect("a link");
        for results in [
            "class/out",
            "class/alice/../out",
            "link/out",
            "link/out/new",
        ] {
            let found = list_submissions(&class, &temp.path().join(results)).ok();
            assert_eq!(found, Some(vec![class.join("alice")]), "{results}");
        }
    }
}
