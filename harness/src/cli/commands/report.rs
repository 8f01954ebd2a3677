//! `splitbrain report`: generates HTML and other reports from saved results, or compares two
//! results.

use std::path::{Path, PathBuf};

use clap::Args;
use results::outcome::{CommandOutcome, ResultDocument};
use results::render::ReportComparison;
use results::run_dir::{REPORT_FILE, RunDirError};
use results::writing::Export;
use results::{Exit, RunDir, store};

use super::grade_lms::LmsArgs;
use crate::campaign::refuse_damage;
use crate::cli::FatalError;
use crate::cli::flags::format::Format;
use crate::cli::flags::report_flags::ReportFlags;
use crate::cli::output::{Output, cannot_create};
use crate::cli::store::{latest_result, unpack_if_bundle};
use crate::program::Settings;
use crate::run::report::{missing_pages, own_command, save_html};

/// Arguments for `splitbrain report`.
#[derive(Debug, Args)]
pub(crate) struct ReportArgs {
    /// Result directories or bundles [default: runs/latest]
    ///
    /// A result is the output of `test`, `grade` or `campaign`.
    #[arg(value_name = "RUN")]
    results: Vec<PathBuf>,

    /// Compare RUN with the earlier result in DIR, and exit with 1 on any regression.
    ///
    /// The exit code is 3 if something has not passed that cannot be compared.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["events", "github"])]
    compare: Option<PathBuf>,

    /// Pack a run into one .tar.zst file.
    ///
    /// You can pass the bundle to `replay` or `report`.
    #[arg(long, value_name = "FILE")]
    bundle: Option<PathBuf>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,

    #[command(flatten)]
    reports: ReportFlags,

    #[command(flatten)]
    lms: LmsArgs,
}

/// Runs `splitbrain report`.
pub(crate) fn run(
    args: &ReportArgs,
    output: &Output,
    settings: &Settings,
) -> Result<Exit, FatalError> {
    let has_files =
        args.bundle.is_some() || args.reports.has_report_files() || !args.lms.outputs().is_empty();
    let results = if args.results.is_empty() {
        vec![latest_result("report")?]
    } else {
        args.results.clone()
    };
    if has_files && (results.len() > 1 || args.compare.is_some()) {
        let error = "cannot write several results to one report file: specify a single result";
        return Err(FatalError::usage(error));
    }

    if let Some(before) = &args.compare {
        let [after] = &results[..] else {
            let error = "--compare requires exactly two results: splitbrain report --compare A B";
            return Err(FatalError::usage(error));
        };
        return compare(&open(before)?, &open(after)?, args.format, output);
    }

    for path in &results {
        let mut outcome = open(path)?;
        own_command::restore(&mut outcome, settings);
        if let ResultDocument::Run(_) | ResultDocument::Campaign(..) = outcome.document {
            args.reports.refuse_scores()?;
        }
        if !matches!(outcome.document, ResultDocument::Class(_)) {
            args.lms.refuse()?;
        }
        if args.format == Format::Human {
            outcome.add_sequences();
        }
        if !has_files {
            save_missing_pages(&outcome, settings)?;
            save_html(&outcome, settings)?;
        }
        match args.format {
            Format::Json => output.print(&outcome.to_json()?)?,
            Format::Human if has_files => {}
            Format::Human => {
                output.print(&format!("{}\n", outcome.dir.join(REPORT_FILE).display()))?;
            }
        }
        args.reports
            .write_reports(&outcome, args.format, output, settings)?;
        args.lms.write(&outcome, output, settings)?;
        if let Some(file) = &args.bundle {
            write_bundle(&outcome, file)?;
        }
        // The reports have the remaining runs, but a script must not take them for all.
        if let ResultDocument::Campaign(_, records) = &outcome.document {
            refuse_damage(&outcome.dir, records)?;
        }
    }
    Ok(Exit::Valid)
}

/// Writes the pages that a result links to, but lacks.
fn save_missing_pages(outcome: &CommandOutcome, settings: &Settings) -> Result<(), RunDirError> {
    match &outcome.document {
        ResultDocument::Run(_) => {}
        // `grade` has left out those of the runs that passed.
        ResultDocument::Grade(grade) => {
            for run in grade.runs() {
                missing_pages::save_for_run(run.run_dir.as_ref(), settings)?;
            }
        }
        ResultDocument::Class(class) => {
            for submission in &class.submissions {
                missing_pages::save_for_submission(&outcome.dir, submission, settings)?;
            }
        }
        ResultDocument::Campaign(_, records) => {
            missing_pages::save_for_campaign(&outcome.dir, records, settings)?;
        }
    }
    Ok(())
}

/// Opens a result directory or a bundle.
fn open(path: &Path) -> Result<CommandOutcome, FatalError> {
    let dir = unpack_if_bundle(path)?;
    Ok(CommandOutcome::open(&dir)?)
}

/// Prints the differences between two results.
fn compare(
    before: &CommandOutcome,
    after: &CommandOutcome,
    format: Format,
    output: &Output,
) -> Result<Exit, FatalError> {
    let comparison = ReportComparison::new(before, after);
    let text = match format {
        Format::Json => results::json::to_text(&comparison)?,
        Format::Human => comparison.to_text(output.style()),
    };
    output.print(&text)?;
    Ok(comparison.exit())
}

fn write_bundle(outcome: &CommandOutcome, file: &Path) -> Result<(), FatalError> {
    let ResultDocument::Run(_) = &outcome.document else {
        return Err(FatalError::usage(
            "--bundle requires a single run (see `splitbrain list runs`)",
        ));
    };
    let run_dir = RunDir::open(&outcome.dir)?;
    let bundle = Export::Bundle.create(file)?;
    store::pack(run_dir.path(), &mut bundle.file()).map_err(|error| cannot_create(file, &error))?;
    Ok(bundle.commit()?)
}
