//! The run store: `splitbrain list runs`, `splitbrain prune`, and unpacking of run bundles.

use std::path::{Path, PathBuf};

use checker::formatting::pluralize;
use clap::{ArgGroup, Args};
use results::Exit;
use results::campaign::MANIFEST_FILE;
use results::quote::escape_and_truncate_middle;
use results::run_dir::{
    DirLock, PLAN_FILE, ResultKind, RunDir, RunDirError, SHRUNK_DIR, disk_usage, remove_result,
    remove_tree,
};
use results::store::{self, IndexedRun, RetentionPolicy, RunFilter, StoreEntry};
use serde_json::json;
use workloads::options::duration::{DurationError, Seconds};
use workloads::random::Seed;

use super::FatalError;
use super::flags::format::Format;
use super::output::{DETAIL_INDENT, Output};
use crate::program::cache;
use crate::run::store::{DEFAULT_STORE_DIR, keep_from_pruning, now, result_dir};

/// The default of `list runs --limit`.
const DEFAULT_LIST_LIMIT: u32 = 50;
/// The maximum length of a listed path.
const MAX_PATH_CHARS: usize = 1000;

/// Returns the directory that `runs/latest` links to. `command` is the subcommand to suggest in the
/// error message if there is none.
pub(crate) fn latest_result(command: &str) -> Result<PathBuf, FatalError> {
    let store_dir = Path::new(DEFAULT_STORE_DIR);
    let link = store_dir.join("latest");
    let dir = match link.read_link() {
        Ok(target) => store_dir.join(target),
        Err(_) => link,
    };
    if dir.is_dir() {
        return Ok(dir);
    }

    let message = format!(
        "no run found at {DEFAULT_STORE_DIR}/latest. Run `splitbrain test` first, or specify a run \
         directory: splitbrain {command} DIR"
    );
    Err(FatalError::new(Exit::NoInput, message))
}

/// Returns the given run, or else the one that the latest report showed, which may be a shrunk one.
///
/// After `grade`, the latest run is the first one that did not pass. If the latest result is from a
/// campaign or from `grade --all`, returns a usage error that asks the user to choose a run.
pub(crate) fn run_or_latest(
    given: Option<&Path>,
    command: &str,
    output: &Output,
) -> Result<PathBuf, FatalError> {
    if let Some(run) = given {
        return Ok(run.to_owned());
    }

    let dir = latest_result(command)?;
    if !dir.join(PLAN_FILE).exists() {
        let kind = if dir.join(MANIFEST_FILE).exists() {
            "a campaign, not a single run"
        } else {
            "not a single run"
        };
        return Err(FatalError::usage(format!(
            "the latest result, {}, is {kind}. Choose a run from `splitbrain list runs --verdict \
             invalid`, then run `splitbrain {command} DIR`.",
            dir.display()
        )));
    }

    let shrunk = dir.join(SHRUNK_DIR);
    let is_shrunk = shrunk.join(PLAN_FILE).exists();
    let dir = if is_shrunk { shrunk } else { dir };
    output.info(&format!("Using the latest run, {}", dir.display()));
    Ok(dir)
}

/// Returns the directory of a run. If `run` is a bundle, it is first unpacked into the store.
pub(crate) fn unpack_if_bundle(run: &Path) -> Result<PathBuf, FatalError> {
    if !store::is_bundle(run) {
        return Ok(run.to_owned());
    }

    let dir = result_dir(None, "received", Seed(0))?;
    keep_from_pruning(&dir);
    if let Err(error) = store::unpack(run, &dir) {
        let opened = RunDir::open(&dir);
        remove_tree(&dir)?;
        // A later format may have further entries.
        if let Err(RunDirError::UnsupportedFormat {
            expected, format, ..
        }) = opened
        {
            let path = run.to_owned();
            return Err(RunDirError::UnsupportedFormat {
                path,
                expected,
                format,
            }
            .into());
        }
        return Err(FatalError::new(
            Exit::BadData,
            format!("{} is not a valid run bundle: {error}", run.display()),
        ));
    }
    Ok(dir)
}

/// Parses an age such as `12h`, and returns the Unix time that long ago, in seconds.
fn parse_age(text: &str) -> Result<i64, DurationError> {
    // Reading `--older-than 30` as seconds would delete nearly everything.
    if text.parse::<f64>().is_ok() {
        return Err(DurationError::Syntax(text.to_owned()));
    }
    Ok(now().timestamp().as_second() - Seconds::<u64>::parse(text)? as i64)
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
    command: Option<String>,

    /// Include only runs with this verdict.
    #[arg(long, value_parser = ["valid", "invalid", "unknown"])]
    verdict: Option<String>,

    /// Include only runs that failed with this anomaly.
    #[arg(long)]
    anomaly: Option<String>,

    /// Include only runs with this seed.
    #[arg(long)]
    seed: Option<Seed>,

    /// Include only runs newer than this, such as 12h or 30d.
    #[arg(long, value_name = "DURATION", value_parser = parse_age)]
    since: Option<i64>,

    /// Show at most the N newest runs [default: 50]
    #[arg(long, value_name = "N")]
    limit: Option<u32>,

    /// Results directory, for `list runs`.
    #[arg(value_name = "DIR", default_value = DEFAULT_STORE_DIR)]
    store: PathBuf,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    pub(crate) format: Format,
}

impl RunFilters {
    /// Returns whether any argument was given that selects runs.
    pub(crate) fn is_set(&self) -> bool {
        self.workload.is_some()
            || self.command.is_some()
            || self.verdict.is_some()
            || self.anomaly.is_some()
            || self.seed.is_some()
            || self.since.is_some()
            || self.limit.is_some()
            || self.store != Path::new(DEFAULT_STORE_DIR)
    }
}

/// Runs `splitbrain list runs`.
pub(crate) fn list(args: &RunFilters, output: &Output) -> Result<Exit, FatalError> {
    let filter = RunFilter {
        since_s: args.since.unwrap_or(i64::MIN),
        workload: args
            .workload
            .as_deref()
            .map(workloads::canonical_workload_name)
            .map(str::to_owned),
        program: args.command.clone(),
        verdict: args.verdict.clone(),
        cause: args.anomaly.clone(),
        seed: args.seed.map(|seed| seed.to_string()),
        limit: args.limit.unwrap_or(DEFAULT_LIST_LIMIT),
        ..RunFilter::default()
    };

    let cache_dir = cache::guarded_cache_dir(&[store::INDEX_CACHE]);
    let (mut runs, count) = store::list_runs(&args.store, cache_dir.as_deref(), &filter)
        .map_err(|error| FatalError::new(Exit::Io, error.to_string()))?;
    for run in &mut runs {
        run.path = args.store.join(&run.path).display().to_string();
    }

    let text = match args.format {
        Format::Json => results::json::to_text(
            &json!({"schema": "splitbrain/runs/1", "count": count, "runs": runs}),
        )?,
        Format::Human => runs
            .iter()
            .map(|run| format_run(run, output.width))
            .collect(),
    };
    output.print(&text)?;

    if count == 0 {
        output.info("No runs found.");
    } else if count > u64::from(filter.limit) {
        output.info(&format!(
            "Showing the newest {} of {count} runs. Use --limit to see more.",
            filter.limit
        ));
    }
    Ok(Exit::Valid)
}

/// Formats a run as two lines: its verdict and path, and a description that fits in `width`.
fn format_run(run: &IndexedRun, width: usize) -> String {
    let mut facts: Vec<&str> = vec![&run.workload, &run.program, &run.cause];
    facts.retain(|fact| !fact.is_empty());
    let description = if facts.is_empty() {
        run.summary.clone()
    } else {
        facts.join(", ")
    };

    // Paths are never wrapped, so that they can be copied.
    let path = escape_and_truncate_middle(&run.path, MAX_PATH_CHARS);
    let detail = escape_and_truncate_middle(&description, width - DETAIL_INDENT.len());
    let verdict = run.status();
    format!("{verdict:7}  {path}\n{DETAIL_INDENT}{detail}\n")
}

/// Arguments of `splitbrain prune`.
#[derive(Debug, Args)]
#[command(group(ArgGroup::new("retention").required(true).multiple(true)))]
#[command(override_usage = "splitbrain prune <--older-than DURATION|--keep N|--max-size MB> [DIR]")]
pub(crate) struct PruneArgs {
    /// Results directory.
    #[arg(value_name = "DIR", default_value = DEFAULT_STORE_DIR)]
    store: PathBuf,

    /// Delete results older than this, such as 12h or 30d.
    ///
    /// Also deletes whatever has been unused in the caches for that long.
    #[arg(long, value_name = "DURATION", value_parser = parse_age, group = "retention")]
    older_than: Option<i64>,

    /// Keep the N newest results.
    ///
    /// A `grade` or `campaign` result counts as a single result, however many runs it contains.
    /// The caches keep the N builds that were used last.
    #[arg(long, value_name = "N", group = "retention")]
    keep: Option<usize>,

    /// Keep the newest results that fit in MB megabytes.
    ///
    /// The caches may take the same amount again.
    #[arg(long, value_name = "MB", group = "retention")]
    max_size: Option<u32>,

    /// List the results that would be deleted, without deleting them.
    #[arg(long)]
    dry_run: bool,
}

/// Returns whether `dir` holds a result, or is empty because its command was killed at once.
fn is_result(dir: &Path) -> std::io::Result<bool> {
    let is_empty = || {
        dir.read_dir()
            .is_ok_and(|mut entries| entries.next().is_none())
    };
    Ok(ResultKind::find(dir)?.is_some() || is_empty())
}

/// Runs `splitbrain prune`, which deletes the results and cache entries that its flags do not keep.
pub(crate) fn prune(args: &PruneArgs, output: &Output) -> Result<Exit, FatalError> {
    let retention = RetentionPolicy {
        since_s: args.older_than,
        max_count: args.keep,
        max_bytes: args.max_size.map(|mb| u64::from(mb) << 20),
    };
    let mut entries = Vec::new();
    for entry in store::list_entries(&args.store) {
        if is_result(&entry.path)? {
            entries.push(entry);
        }
    }
    let expired_entries = retention.expired_entries(&entries, |entry| disk_usage(&entry.path));

    let mut removed_count = 0;
    for StoreEntry { path, .. } in expired_entries {
        // Skip results that a command is reading or writing.
        if path.parent().is_some_and(DirLock::is_in_use) {
            continue;
        }
        let Ok(_lock) = DirLock::acquire(path) else {
            continue;
        };
        if !args.dry_run {
            remove_result(path)?;
            if path.exists() {
                let dir = path.display();
                output.info(&format!(
                    "Kept the files in {dir} that Splitbrain did not write."
                ));
            }
        }
        output.print(&format!("{}\n", path.display()))?;
        removed_count += 1;
    }

    let action = if args.dry_run {
        "Would delete"
    } else {
        "Deleted"
    };
    let total = pluralize(entries.len(), "result");
    let cache_mb = cache::prune(retention, args.dry_run).div_ceil(1 << 20);
    output.info(&format!(
        "{action} {removed_count} of {total}, and {cache_mb} MB of caches."
    ));
    Ok(Exit::Valid)
}
