//! The run store: `splitbrain list runs`, `splitbrain prune`, and runs that come as one file.

use std::path::{Path, PathBuf};

use clap::{ArgGroup, Args};
use results::quote::shorten;
use results::run_dir::{Hold, remove_tree};
use results::store::{self, Entry, Filter, Retention};
use results::{Exit, RunDir, render};
use serde_json::json;
use workloads::random::Seed;

use super::args::Format;
use super::output::Output;
use super::{Failure, now};

/// Where directories of results are made when nothing else is said.
pub(super) const RUNS: &str = "runs";

/// A new directory in the store.
pub(super) fn directory(name: &str, seed: Seed) -> Result<PathBuf, Failure> {
    Ok(
        RunDir::create(Path::new(RUNS), name, &now(), &seed.to_string())?
            .path()
            .to_owned(),
    )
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
            format!("{} is no run: {error}", run.display()),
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
        .map_err(|_| "expected a time such as 90m, 12h or 30d".to_owned())
}

/// The filters of `splitbrain list runs`.
#[derive(Debug, Args)]
#[command(next_help_heading = "For runs")]
pub(crate) struct RunFilters {
    /// Only those of this workload.
    #[arg(short, long)]
    workload: Option<String>,

    /// Only those whose program has this text in its command, or in its name in a campaign.
    #[arg(long, value_name = "TEXT")]
    program: Option<String>,

    /// Only those with this verdict.
    #[arg(long, value_parser = ["valid", "invalid", "unknown"])]
    verdict: Option<String>,

    /// Only those that failed by this anomaly.
    #[arg(long)]
    anomaly: Option<String>,

    /// Only those with this seed.
    #[arg(long)]
    seed: Option<Seed>,

    /// Only those of this last time: 12h, 30d.
    #[arg(long, value_name = "TIME", value_parser = ago)]
    since: Option<i64>,

    /// Maximum number of runs to show; the newest are chosen.
    #[arg(long, value_name = "N", default_value_t = 50)]
    limit: u32,

    /// The store.
    #[arg(long, value_name = "DIR", default_value = RUNS)]
    store: PathBuf,

    /// What to print on stdout.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(super) format: Format,
}

pub(super) fn list(args: &RunFilters, output: &Output) -> Result<Exit, Failure> {
    let filter = Filter {
        since_s: args.since.unwrap_or(i64::MIN),
        workload: args.workload.clone(),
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
            run.verdict,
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
        0 => output.say("There is nothing to list yet."),
        _ if count > args.limit => output.say(&format!(
            "These are the newest {} of {count}; --limit shows more.",
            args.limit
        )),
        _ => {}
    }
    Ok(Exit::Valid)
}

/// `splitbrain prune`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("retention").required(true).multiple(true)))]
pub(crate) struct PruneArgs {
    /// The store.
    #[arg(default_value = RUNS)]
    store: PathBuf,

    /// Remove what began longer ago than this: 12h, 30d.
    #[arg(long, value_name = "TIME", value_parser = ago, group = "retention")]
    older_than: Option<i64>,

    /// Number of newest results to keep; a grading or a campaign counts as one.
    #[arg(long, value_name = "N", group = "retention")]
    keep: Option<usize>,

    /// Maximum size of the store in megabytes; the newest results are kept.
    #[arg(long, value_name = "MB", group = "retention")]
    max_size: Option<u32>,

    /// Only say what would be removed.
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
        "{removed} of {} {} removed.",
        all.len(),
        if args.dry_run { "would be" } else { "were" }
    ));
    Ok(Exit::Valid)
}
