//! `splitbrain grade --all`: a directory of submissions, several at a time.

use std::path::{Path, PathBuf};

use checker::Verdict;
use results::Exit;
use results::document::{ClassDocument, GradeDocument, Submission};
use results::outcome::{CLASS, Document, Outcome, SUBMISSIONS};
use results::run_dir::{Hold, remove_tree, write_json};
use serde_json::json;
use workloads::suite::Suite;

use super::Failure;
use super::args::GradeArgs;
use super::interrupt::Interrupts;
use super::output::Output;
use super::progress::Tally;
use super::store::directory;
use super::suite::Subject;
use super::worker::{GradeTask, Job, Task};
use crate::batch::Pool;
use crate::grade::ungraded;
use crate::supervisor::Program;

pub(super) fn run(
    args: &GradeArgs,
    all: &Path,
    suite: &Suite,
    subject: &Subject,
    output: &Output,
) -> Result<Exit, Failure> {
    // Validates the suite first, so that its errors are not repeated in every row.
    let mut request = Subject {
        program: Some(Program::new("", &[])),
        dir: Some(".".into()),
        ..subject.clone()
    }
    .request(suite.clone())?;
    super::suite::apply(&args.strictness, &mut request)?;
    let out = args.program.out.clone();
    let entries = entries(all, out.as_deref().unwrap_or(Path::new(super::store::RUNS)))?;
    let dir = out.map_or_else(
        || directory(&format!("class-{}", suite.name), subject.seed),
        Ok,
    )?;
    let _hold = Hold::take(&dir)?;
    let without_grade = |note: &str| ungraded(suite, Verdict::Unknown, "not-graded", note);
    let submissions = entries.iter().map(|entry| Submission {
        name: entry
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .into_owned(),
        grade: without_grade("not run"),
    });
    let mut class = ClassDocument {
        schema: ClassDocument::SCHEMA.to_owned(),
        suite: suite.name.clone(),
        submissions: submissions.collect(),
    };
    let mut pool = prepare(&dir, &class, args.jobs)?;
    let (mut tally, mut left) = (
        Tally::new(output, "submissions", entries.len(), None),
        entries.iter().enumerate(),
    );
    let signalled = super::runtime()?.block_on(async {
        let mut interrupts = Interrupts::listen(args.program.limits.budget())?;
        loop {
            while let Some((at, entry)) = pool.has_room().then(|| left.next()).flatten() {
                let own = dir.join(SUBMISSIONS).join(&class.submissions[at].name);
                if let Err(error) = pool.start(at, &job(args, subject, entry, own)) {
                    class.submissions[at].grade = without_grade(&error.to_string());
                }
            }
            let Some((at, graded)) = interrupts.next_of(&mut pool).await else {
                return Ok::<_, Failure>(interrupts.exit());
            };
            let Submission { name, grade } = &mut class.submissions[at];
            *grade = graded.unwrap_or_else(|why| without_grade(&why));
            tally.count(name, grade.verdict);
            args.program.reports.event(
                "submission",
                &json!({"name": name, "points": grade.points, "verdict": grade.verdict}),
            )?;
        }
    })?;
    drop(tally);
    write_json(&dir.join(CLASS), &class)?;
    let (table, exit) = (
        results::render::class_report(&class, output.style()),
        Exit::from_verdict(class.verdict()),
    );
    args.program.reports.conclude(
        &Outcome {
            dir,
            document: Document::Class(class),
        },
        &table,
        args.program.format,
        output,
    )?;
    Ok(signalled.unwrap_or(exit))
}

/// The submissions by name. Hidden files are none, nor is the directory of the results.
fn entries(all: &Path, results: &Path) -> Result<Vec<PathBuf>, Failure> {
    let unreadable = |error| {
        Failure::new(
            Exit::NoInput,
            format!("cannot read the --all directory {}: {error}", all.display()),
        )
    };
    let results = std::path::absolute(results)?;
    let visible = all
        .read_dir()
        .map_err(unreadable)?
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
        true => Err(Failure::new(
            Exit::NothingToRun,
            format!("no submissions found in {}", all.display()),
        )),
        false => Ok(entries),
    }
}

/// An empty directory for each submission. Only the results of an earlier class are replaced.
fn prepare(
    dir: &Path,
    class: &ClassDocument,
    jobs: Option<u16>,
) -> Result<Pool<usize, GradeDocument>, Failure> {
    if dir.join(SUBMISSIONS).exists() && !dir.join(CLASS).exists() {
        let error = format!(
            "{} already contains an unrelated `{SUBMISSIONS}` directory. Choose another --out.",
            dir.display()
        );
        return Err(Failure::new(Exit::CannotCreate, error));
    }
    write_json(&dir.join(CLASS), class)?;
    let pool = Pool::new(&dir.join(SUBMISSIONS), jobs)?;
    for Submission { name, .. } in &class.submissions {
        let own = dir.join(SUBMISSIONS).join(name);
        remove_tree(&own).and_then(|()| std::fs::create_dir(&own))?;
    }
    Ok(pool)
}

fn job(args: &GradeArgs, subject: &Subject, submission: &Path, dir: PathBuf) -> Job {
    let task = GradeTask {
        suite: args.suite.clone(),
        items: args.item.clone(),
        submission: submission.to_owned(),
        recipe: args.recipe.clone(),
        args: args.program.args.clone(),
        verify: subject.verify,
        strictness: args.strictness.clone(),
    };
    Job {
        dir,
        seed: subject.seed,
        given_seed: results::seed::given(),
        clock: subject.clock,
        limits: args.program.limits.clone(),
        task: Task::Grade(Box::new(task)),
    }
}
