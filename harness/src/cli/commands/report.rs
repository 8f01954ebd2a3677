//! `splitbrain report`: generates HTML and other reports from saved results, or compares two
//! results.

use std::path::{Path, PathBuf};

use clap::Args;
use results::outcome::{CommandOutcome, ResultDocument};
use results::render::{self, ReportComparison, TestReport};
use results::run_dir::REPORT_FILE;
use results::{Exit, RunDir, store};

use crate::cli::FatalError;
use crate::cli::flags::format::Format;
use crate::cli::flags::report_flags::ReportFlags;
use crate::cli::output::Output;
use crate::cli::store::{latest_result, unpack_if_bundle};
use crate::run::report::save_html;

/// Arguments for `splitbrain report`.
#[derive(Debug, Args)]
pub(crate) struct ReportArgs {
    /// Result directories or bundles [default: runs/latest]
    ///
    /// A result is the output of `test`, `grade` or `campaign`.
    #[arg(value_name = "RUN")]
    results: Vec<PathBuf>,

    /// Compare RUN with the earlier result in DIR, and exit with 1 on any regression.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["events", "github", "classroom"])]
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
}

/// Runs `splitbrain report`.
pub(crate) fn run(args: &ReportArgs, output: &Output) -> Result<Exit, FatalError> {
    let open =
        |path: &PathBuf| Ok::<_, FatalError>(CommandOutcome::open(&unpack_if_bundle(path)?)?);
    let has_files = args.bundle.is_some() || args.reports.has_report_files();
    let results = match args.results.is_empty() {
        true => vec![latest_result("report")?],
        false => args.results.clone(),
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
        let [before, after] = [open(before)?, open(after)?].map(|it| TestReport::from_outcome(&it));
        let comparison = ReportComparison::new(&before, &after);
        output.print(&match args.format {
            Format::Json => render::to_json(&comparison)?,
            Format::Human => comparison.to_table(output.style()),
        })?;
        return Ok(match comparison.regression_count() {
            0 => Exit::Valid,
            _ => Exit::Invalid,
        });
    }
    for path in &results {
        let outcome = open(path)?;
        if !has_files {
            save_html(&outcome)?;
        }
        match args.format {
            Format::Json => output.print(&outcome.to_json()?)?,
            Format::Human if has_files => {}
            Format::Human => {
                output.print(&format!("{}\n", outcome.dir.join(REPORT_FILE).display()))?;
            }
        }
        args.reports.write_reports(&outcome, args.format, output)?;
        if let Some(file) = &args.bundle {
            write_bundle(&outcome, file)?;
        }
    }
    Ok(Exit::Valid)
}

fn write_bundle(outcome: &CommandOutcome, file: &Path) -> Result<(), FatalError> {
    let ResultDocument::Run(_) = &outcome.document else {
        return Err(FatalError::usage(
            "--bundle requires a single run (see `splitbrain list runs`)",
        ));
    };
    store::pack(RunDir::open(&outcome.dir)?.path(), file).map_err(|error| {
        FatalError::new(Exit::CannotCreate, format!("{}: {error}", file.display()))
    })
}
