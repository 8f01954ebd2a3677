//! `splitbrain report`: generates HTML and other reports from saved results, or compares two
//! results.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use checker::formatting::pluralize;
use clap::Args;
use results::outcome::{CommandOutcome, ResultDocument};
use results::render::{self, ReportCase, TestReport};
use results::run_dir::REPORT_FILE;
use results::{Exit, RunDir, store};
use serde_json::json;

use crate::cli::CliError;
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
    #[arg(long, value_name = "DIR")]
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
pub(crate) fn run(args: &ReportArgs, output: &Output) -> Result<Exit, CliError> {
    let open = |path: &PathBuf| Ok::<_, CliError>(CommandOutcome::open(&unpack_if_bundle(path)?)?);
    let has_files = args.bundle.is_some() || args.reports.has_report_files();
    let results = match args.results.is_empty() {
        true => vec![latest_result("report")?],
        false => args.results.clone(),
    };
    if has_files && (results.len() > 1 || args.compare.is_some()) {
        let error = "cannot write several results to one report file: specify a single result";
        return Err(CliError::usage(error));
    }
    if let Some(before) = &args.compare {
        let [after] = &results[..] else {
            let error = "--compare requires exactly two results: splitbrain report --compare A B";
            return Err(CliError::usage(error));
        };
        let reports = [open(before)?, open(after)?].map(|it| TestReport::from_outcome(&it));
        return compare(reports, args.format, output);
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

fn write_bundle(outcome: &CommandOutcome, file: &Path) -> Result<(), CliError> {
    let ResultDocument::Run(_) = &outcome.document else {
        return Err(CliError::usage(
            "--bundle requires a single run (see `splitbrain list runs`)",
        ));
    };
    store::pack(RunDir::open(&outcome.dir)?.path(), file)
        .map_err(|error| CliError::new(Exit::CannotCreate, format!("{}: {error}", file.display())))
}

/// Prints the cases whose verdict, points or failure differ between two reports. Returns
/// `Exit::Invalid` if any case got worse.
fn compare(reports: [TestReport; 2], format: Format, output: &Output) -> Result<Exit, CliError> {
    let [before, after] = reports.map(|report| {
        report
            .cases
            .into_iter()
            .map(|case| (case.name.clone(), case))
            .collect::<BTreeMap<_, _>>()
    });
    let names: BTreeSet<&String> = before.keys().chain(after.keys()).collect();
    let rank = |case: &ReportCase| (case.max_points.saturating_sub(case.points), case.verdict);
    let changes = names.iter().filter_map(|name| {
        let (old, new) = (before.get(*name), after.get(*name));
        let change = match (old, new) {
            (_, None) => "gone",
            (_, Some(new)) if rank(new) > old.map(rank).unwrap_or_default() => "worse",
            (None, _) => "new",
            (Some(old), Some(new)) if rank(new) < rank(old) => "better",
            (Some(old), Some(new)) if rank(new).0 > 0 && old.note != new.note => "other",
            _ => return None,
        };
        Some((*name, change, old, new))
    });
    let changes: Vec<_> = changes.collect();
    let result = |case: &Option<&ReportCase>| {
        case.map_or(String::new(), |case| match case.max_points {
            1 => case.verdict.label().to_owned(),
            max_points => format!("{} / {max_points}", case.points),
        })
    };
    let rows = changes.iter().map(|(name, change, old, new)| {
        vec![
            (*name).clone(),
            (*change).to_owned(),
            result(old),
            result(new),
            new.map(|case| case.note.clone()).unwrap_or_default(),
        ]
    });
    let worse = changes.iter().filter(|change| change.1 == "worse").count();
    let total = pluralize(names.len(), "result");
    output.print(&match format {
        Format::Json => {
            let all = changes.iter().map(|(name, change, old, new)| json!({"name": name, "change": change, "before": old, "after": new}));
            render::to_json(&json!({"schema": "splitbrain/comparison/1", "changes": all.collect::<Vec<_>>()}))?
        }
        Format::Human if changes.is_empty() => format!("No differences in {total}.\n"),
        Format::Human => {
            let table = output.render_table(&["name", "change", "before", "after", "note"], &rows.collect::<Vec<_>>());
            format!("{table}\n{} of {total} changed ({worse} worse).\n", changes.len())
        }
    })?;
    Ok(if worse > 0 {
        Exit::Invalid
    } else {
        Exit::Valid
    })
}
