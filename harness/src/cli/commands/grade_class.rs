//! `splitbrain grade --all`: grades a class, and publishes its record.

use std::path::PathBuf;

use results::Exit;
use results::document::ClassDocument;
use results::outcome::{CommandOutcome, ResultDocument};
use serde_json::json;
use workloads::suite::Suite;

use super::grade::GradeArgs;
use super::grade_recall::Recalled;
use crate::cli::FatalError;
use crate::cli::flags::format::Format;
use crate::cli::flags::program_args::ProgramArgs;
use crate::cli::flags::report_flags::print_outcome;
use crate::cli::output::Output;
use crate::cli::suite::SuiteSelection;
use crate::grade::GradeTarget;
use crate::grade::class::{ClassGrader, ClassRequest, StudentTable, SubmissionPlan};
use crate::program::Settings;
use crate::workers::Executor;

/// The next step for submissions whose program was not found.
const OVERRIDES_HINT: &str =
    "To choose the program or the build command of one submission, use --overrides FILE.";

/// Returns the request to grade the class in `submissions`.
pub(super) fn to_request(
    args: &GradeArgs,
    submissions: PathBuf,
    recalled: Recalled,
    source: SuiteSelection,
    suite: Suite,
    target: GradeTarget,
    table: Option<StudentTable>,
) -> ClassRequest<SuiteSelection> {
    let mut teacher_files = args.program.reports.files();
    teacher_files.extend(args.lms.outputs());
    teacher_files.extend(args.overrides.iter().chain(&args.roster).cloned());
    ClassRequest {
        submissions,
        source,
        suite,
        target,
        limits: args.program.limits.to_run_limits(),
        shard: recalled.shard,
        args: args.program.args.clone(),
        flags: recalled.flags,
        forgotten: args.forget.clone(),
        overrides: args.overrides.clone(),
        dir: recalled.dir,
        table,
        column: args.lms.column.clone(),
        has_gradebook: args.lms.gradebook.is_some(),
        teacher_files,
    }
}

/// Grades a class, or lists what would run.
pub(super) fn run(
    args: &GradeArgs,
    request: &ClassRequest<SuiteSelection>,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    if args.dry_run {
        let plans = request.dry_run(output, settings)?;
        return print_plan(&plans, args.program.format, output);
    }

    let ProgramArgs {
        reports, limits, ..
    } = &args.program;
    let grader = ClassGrader::open(request, output, settings)?;
    reports.create_event_log()?;
    // In real time, submissions would compete for the CPUs and for fixed ports.
    let default_jobs = (!request.target.clock.is_virtual()).then_some(1);
    let jobs = args.jobs.or(default_jobs);
    let mut executor = Executor::new(limits.to_run_limits(), jobs, *output, settings)?;
    let graded = grader.grade(
        &|kind, event| reports.log_event(kind, &event),
        &mut executor,
    )?;

    // Exports show only what the record has.
    if executor.signal_exit().is_some() || graded.saved.is_err() {
        let outcome = CommandOutcome {
            dir: graded.dir,
            document: ResultDocument::Class(graded.class),
        };
        let exit = print_outcome(&outcome, args.program.format, output)?;
        graded.saved?;
        output.info("No export has been changed.");
        return Ok(executor.signal_exit().unwrap_or(exit));
    }

    let exit = publish(args, graded.dir, graded.class, output, settings);
    if let Some(changes) = &graded.changes {
        output.info(changes);
    }
    exit
}

/// Prints the table of a class that is saved in `dir`, and writes its page and all exports.
pub(super) fn publish(
    args: &GradeArgs,
    dir: PathBuf,
    class: ClassDocument,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let outcome = CommandOutcome {
        dir,
        document: ResultDocument::Class(class),
    };
    let program = &args.program;
    let exit = program
        .reports
        .print_and_publish(&outcome, program.format, output, settings);
    args.lms.write(&outcome, output, settings)?;
    exit
}

fn print_plan(
    plans: &[SubmissionPlan],
    format: Format,
    output: &Output,
) -> Result<Exit, FatalError> {
    let text = match format {
        Format::Json => results::json::to_text(
            &json!({"schema": "splitbrain/class-plan/1", "submissions": plans}),
        )?,
        Format::Human => {
            let rows: Vec<_> = plans.iter().map(SubmissionPlan::to_row).collect();
            output.render_table(&["submission", "program", "build", "command"], &rows)
        }
    };
    output.print(&text)?;

    if plans.iter().any(|plan| plan.error.is_some()) {
        output.info(OVERRIDES_HINT);
    }
    Ok(Exit::Valid)
}
