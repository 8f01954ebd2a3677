//! The run store: `splitbrain list runs`, `splitbrain prune`, and runs that come as one file.

use std::path::{Path, PathBuf};

use checker::Verdict;
use clap::{ArgGroup, Args};
use results::campaign::MANIFEST;
use results::quote::shorten;
use results::run_dir::{Hold, PLAN, SCENARIO, remove_tree};
use results::store::{self, Entry, Filter, Retention};
use results::{Exit, RunDir, render};
use serde_json::json;
use workloads::random::Seed;

use super::args::Format;
use super::output::{Output, counted};
use super::{Failure, names, now};

/// Where directories of results are made when nothing else is said.
pub(super) const RUNS: &str = "runs";

/// A new directory in the store.
pub(super) fn directory(name: &str, seed: Seed) -> Result<PathBuf, Failure> {
    Ok(RunDir::create(
        Path::new(RUNS),
        name,
        &now(),
        &results::seed::display(&seed),
    )?
    .path()
    .to_owned())
}

/// Returns the target of `runs/latest`: a run, or the results of a command that has many runs.
pub(super) fn latest(command: &str) -> Result<PathBuf, Failure> {
    let link = Path::new(RUNS).join("latest");
    let target = link.read_link().map(|target| Path::new(RUNS).join(target));
    let found = Some(target.unwrap_or(link)).filter(|dir| dir.is_dir());
    found.ok_or_else(|| {
        let message = format!(
            "no run found at {RUNS}/latest. Run `splitbrain test` first, or specify a run \
             directory: splitbrain {command} DIR"
        );
        Failure::new(Exit::NoInput, message)
    })
}

/// Returns the given run, or else the latest one.
///
/// After `grade`, the latest run is the first one that did not pass. A campaign or a class has no
/// obvious candidate, so the user has to choose.
pub(super) fn run_or_latest(
    given: Option<&Path>,
    command: &str,
    output: &Output,
) -> Result<PathBuf, Failure> {
    if let Some(run) = given {
        return Ok(run.to_owned());
    }
    let dir = latest(command)?;
    if !dir.join(PLAN).exists() && !dir.join(SCENARIO).exists() {
        let kind = match dir.join(MANIFEST).exists() {
            true => "a campaign, not a single run",
            false => "not a single run",
        };
        return Err(Failure::usage(format!(
            "the latest result, {}, is {kind}. Choose a run from `splitbrain list runs --verdict \
             invalid`, then run `splitbrain {command} DIR`.",
            dir.display()
        )));
    }
    output.say(&format!("Using the latest run, {}", dir.display()));
    Ok(dir)
}

/// The directory of a run. One that is a single file is unpacked into the store.
pub(super) fn received(run: &Path) -> Result<PathBuf, Failure> {
    if !store::is_bundle(run) {
        return Ok(run.to_owned());
    }
    let dir = directory("received", Seed(0))?;
    if let Err(error) = store::unpack(run, &dir) {
        remove_tree(&dir)?;
        return Err(Failure::new(
            Exit::BadData,
            format!("{} is not a valid run bundle: {error}", run.display()),
        ));
    }
    Ok(dir)
}

/// The time so long ago, in seconds since 1970.
fn ago(text: &str) -> Result<i64, String> {
    let then = text
        .parse::<jiff::Span>()
        .and_then(|span| now().checked_sub(span.abs()));
    then.map(|then| then.timestamp().as_second())
        .map_err(|_| "expected a duration such as 90m, 12h or 30d".to_owned())
}

/// The filters of `splitbrain list runs`.
#[derive(Debug, Args)]
pub(crate) struct RunFilters {
    /// Include only runs of this workload.
    #[arg(short, long, value_name = "NAME")]
    workload: Option<String>,

    /// Include only runs whose command contains TEXT. For campaigns, TEXT is matched against the
    /// program name.
    #[arg(long, value_name = "TEXT")]
    program: Option<String>,

    /// Include only runs with this verdict.
    #[arg(long, value_parser = ["valid", "invalid", "unknown"])]
    verdict: Option<String>,

    /// Include only runs that failed with this anomaly.
    #[arg(long)]
    anomaly: Option<String>,

    /// Include only runs with this seed.
    #[arg(long)]
    seed: Option<Seed>,

    /// Include only runs newer than AGE, such as 12h or 30d.
    #[arg(long, value_name = "AGE", value_parser = ago)]
    since: Option<i64>,

    /// Show at most the N newest runs.
    #[arg(long, value_name = "N", default_value_t = 50)]
    limit: u32,

    /// Results directory.
    #[arg(long, value_name = "DIR", default_value = RUNS)]
    store: PathBuf,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(super) format: Format,
}

pub(super) fn list(args: &RunFilters, output: &Output) -> Result<Exit, Failure> {
    let filter = Filter {
        since_s: args.since.unwrap_or(i64::MIN),
        workload: args
            .workload
            .as_deref()
            .map(names::workload)
            .map(str::to_owned),
        program: args.program.clone(),
        verdict: args.verdict.clone(),
        cause: args.anomaly.clone(),
        seed: args.seed.map(|seed| seed.to_string()),
        limit: args.limit,
    };
    let (mut runs, count) = store::list(&args.store, &filter)
        .map_err(|error| Failure::new(Exit::Io, error.to_string()))?;
    for run in &mut runs {
        run.path = args.store.join(&run.path).display().to_string();
    }
    // A path is to be copied, so it is never wrapped.
    let lines = runs.iter().map(|run| {
        let facts = [&run.workload, &run.program, &run.cause].map(String::as_str);
        let facts: Vec<&str> = facts.into_iter().filter(|fact| !fact.is_empty()).collect();
        let what = if facts.is_empty() {
            run.summary.clone()
        } else {
            facts.join(", ")
        };
        format!(
            "{:7}  {}\n{:9}{}\n",
            label(&run.verdict),
            shorten(&run.path, 1000),
            "",
            shorten(&what, output.width - 9)
        )
    });
    output.print(&match args.format {
        Format::Json => {
            render::to_json(&json!({"schema": "splitbrain/runs/1", "count": count, "runs": runs}))?
        }
        Format::Human => lines.collect(),
    })?;
    match count {
        0 => output.say("No runs found."),
        _ if count > args.limit => output.say(&format!(
            "Showing the newest {} of {count} runs. Use --limit to see more.",
            args.limit
        )),
        _ => {}
    }
    Ok(Exit::Valid)
}

/// Converts a stored verdict such as `invalid` to its label, `FAIL`.
fn label(word: &str) -> &str {
    let all = [Verdict::Valid, Verdict::Invalid, Verdict::Unknown];
    let found = all.into_iter().find(|verdict| verdict.word() == word);
    found.map_or(word, |verdict| verdict.label())
}

/// `splitbrain prune`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("retention").required(true).multiple(true)))]
#[command(override_usage = "splitbrain prune <--older-than AGE|--keep N|--max-size MB> [DIR]")]
pub(crate) struct PruneArgs {
    /// Results directory.
    #[arg(value_name = "DIR", default_value = RUNS)]
    store: PathBuf,

    /// Delete results older than AGE, such as 12h or 30d.
    #[arg(long, value_name = "AGE", value_parser = ago, group = "retention")]
    older_than: Option<i64>,

    /// Keep the N newest results.
    ///
    /// A `grade` or `campaign` result counts as a single result, however many runs it contains.
    #[arg(long, value_name = "N", group = "retention")]
    keep: Option<usize>,

    /// Keep the newest results that fit in MB megabytes.
    #[arg(long, value_name = "MB", group = "retention")]
    max_size: Option<u32>,

    /// List the results that would be deleted, without deleting them.
    #[arg(long)]
    dry_run: bool,
}

pub(super) fn prune(args: &PruneArgs, output: &Output) -> Result<Exit, Failure> {
    let retention = Retention {
        since_s: args.older_than,
        count: args.keep,
        bytes: args.max_size.map(|mb| u64::from(mb) << 20),
    };
    let (all, mut removed) = (store::entries(&args.store), 0);
    for Entry { path, .. } in retention.expired(&all, Entry::bytes) {
        // What is still being written stays.
        let Ok(_hold) = Hold::take(path) else {
            continue;
        };
        if !args.dry_run {
            remove_tree(path)?;
        }
        output.print(&format!("{}\n", path.display()))?;
        removed += 1;
    }
    output.say(&format!(
        "{} {removed} of {}.",
        if args.dry_run {
            "Would delete"
        } else {
            "Deleted"
        },
        counted(all.len(), "result")
    ));
    Ok(Exit::Valid)
}
