//! `splitbrain campaign`: executes many runs in parallel, with support for resuming and sharding.

mod calibrate;
mod merge;
mod plan;

use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::Verdict;
use checker::formatting::pluralize;
use clap::Args;
use results::campaign::{
    CAMPAIGN_FILE, CampaignDir, CampaignDocument, MANIFEST_FILE, Manifest, RUNS_DIR, Records,
    RunRecord, Shard,
};
use results::run_dir::{DirLock, read_json};
use results::{Exit, store};
use workloads::campaign::CampaignScheduler;
use workloads::random::Seed;

use crate::batch::{WorkerPool, detect_shard};
use crate::cli::CliError;
use crate::cli::flags::clock_choice::ClockChoice;
use crate::cli::flags::format::Format;
use crate::cli::flags::limit_flags::LimitFlags;
use crate::cli::flags::report_flags::ReportFlags;
use crate::cli::flags::strictness::Strictness;
use crate::cli::interrupt::InterruptListener;
use crate::cli::output::Output;
use crate::cli::output::progress::BatchProgress;
use merge::{choose_previous, finish_campaign, load_existing_records};
use plan::CampaignPlan;

/// The arguments that have no meaning with `--merge`.
const RUN_ONLY_ARGS: [&str; 10] = [
    "file",
    "dry_run",
    "fail_fast",
    "jobs",
    "shard",
    "seed",
    "time",
    "wall_limit",
    "cpu_limit",
    "Strictness",
];

/// Arguments for `splitbrain campaign`.
#[derive(Debug, Args)]
pub(crate) struct CampaignArgs {
    /// The campaign file (TOML).
    #[arg(required_unless_present = "merge")]
    file: Option<PathBuf>,

    /// Combine the results of shards instead of running a campaign.
    ///
    /// Each DIR is the result of a shard or of an earlier merge. The order does not matter.
    #[arg(long, value_name = "DIR", num_args = 1.., conflicts_with_all = RUN_ONLY_ARGS)]
    pub(crate) merge: Vec<PathBuf>,

    /// List the planned runs without running them.
    #[arg(long)]
    dry_run: bool,

    /// Start no more runs after the first failure.
    #[arg(long)]
    fail_fast: bool,

    /// Number of parallel runs [default: one per CPU]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    jobs: Option<u16>,

    /// Run one shard, such as 2/8.
    ///
    /// `auto` reads the shard from the environment variables of a CI system or job scheduler.
    /// Combine the shards with --merge.
    #[arg(long, value_name = "I/N")]
    shard: Option<String>,

    /// First seed (decimal, hex or a git hash). All shards must use the same seed.
    #[arg(long, default_value = "1")]
    seed: Seed,

    /// Write the results to DIR instead of under runs/.
    ///
    /// If DIR contains an unfinished campaign with the same plan, that campaign is resumed.
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,

    /// Clock to use. Virtual time is deterministic and skips idle periods. `auto` selects virtual
    /// time if it is available.
    #[arg(long, value_enum, value_name = "CLOCK", default_value_t = ClockChoice::Auto)]
    time: ClockChoice,

    /// Compare with the campaign results in DIR [default: the latest of the same name, in runs/ or
    /// next to the output directory]
    #[arg(long, value_name = "DIR")]
    compare: Option<PathBuf>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,

    #[command(flatten)]
    pub(crate) limits: LimitFlags,

    #[command(flatten)]
    reports: ReportFlags,

    #[command(flatten)]
    strictness: Strictness,
}

/// Runs `splitbrain campaign`, resuming an unfinished campaign with the same plan if there is one.
pub(crate) fn run(args: &CampaignArgs, output: &Output) -> Result<Exit, CliError> {
    let Some(file) = &args.file else {
        return merge::merge(args, output);
    };
    let shard = resolve_shard(args.shard.as_deref(), output)?;
    let mut plan = CampaignPlan::load(file, args.seed, args.time.to_clock_mode(), &args.limits)?;
    // Control runs test the harness itself, so the strictness flags do not apply to them.
    let cells = plan.campaign.cells.iter_mut();
    let cells = cells.filter(|cell| cell.control.is_none());
    args.strictness
        .apply_all(cells.map(|cell| &mut cell.options))?;
    let manifest = plan.to_manifest(shard);
    if args.dry_run {
        return output
            .print(&plan.format_runs(&manifest, args.format, output)?)
            .map(|()| Exit::Valid);
    }
    plan.build_programs()?;
    let new_dir =
        || crate::cli::store::create_result_dir(&format!("campaign-{}", manifest.name), args.seed);
    let path = args
        .out
        .clone()
        .or_else(|| find_unfinished(&manifest))
        .map_or_else(new_dir, Ok)?;
    let (dir, _lock) = (CampaignDir(&path), DirLock::acquire(&path)?);
    let mut records = load_existing_records(dir, &manifest)?;
    if !records.runs.is_empty() {
        output.info(&format!(
            "Resuming {} ({} already completed).",
            path.display(),
            pluralize(records.runs.len(), "run")
        ));
    }
    let previous = choose_previous(dir, &records.manifest, args.compare.as_deref())?;
    dir.write(&records)?;
    let schedule = build_schedule(&plan, previous.as_deref(), &records);
    let signal_exit = crate::cli::build_runtime()?.block_on(run_remaining(
        args,
        (&mut plan, schedule),
        dir,
        &mut records,
        output,
    ))?;
    records
        .manifest
        .ended
        .extend(signal_exit.is_none().then_some(shard));
    let exit = finish_campaign(
        dir,
        records,
        previous.as_deref(),
        &args.reports,
        args.format,
        output,
    )?;
    Ok(signal_exit.unwrap_or(exit))
}

/// Parses the value of `--shard`.
fn resolve_shard(flag: Option<&str>, output: &Output) -> Result<Shard, CliError> {
    match flag {
        None => Ok(Shard::WHOLE),
        Some("auto") => {
            let found =
                detect_shard(|name| std::env::var(name).ok().filter(|text| !text.is_empty()));
            let (shard, source) = found.map_err(|error| {
                CliError::usage(format!(
                    "--shard auto: {error}. Specify the shard, such as --shard 2/8"
                ))
            })?;
            output.info(&source);
            Ok(shard)
        }
        Some(text) => text.parse().map_err(CliError::usage),
    }
}

/// Finds the directory of an unfinished campaign with the same plan that no other process has
/// locked.
fn find_unfinished(manifest: &Manifest) -> Option<PathBuf> {
    let all = store::list_entries(Path::new(crate::cli::store::DEFAULT_STORE_DIR))
        .into_iter()
        .map(|entry| entry.path);
    let mut campaigns =
        all.filter(|dir| dir.join(MANIFEST_FILE).exists() && !DirLock::is_locked(dir));
    campaigns.find(|dir| {
        CampaignDir(dir).read_manifest().is_ok_and(|found| {
            (&found.plan_hash, found.shard) == (&manifest.plan_hash, manifest.shard)
                && found.ended.is_empty()
        })
    })
}

/// Schedules the runs of this shard that have no record yet. Cells of the campaign matrix that had
/// a failing run in the previous campaign get priority.
fn build_schedule(
    plan: &CampaignPlan,
    previous: Option<&Path>,
    records: &Records,
) -> CampaignScheduler {
    let manifest = &records.manifest;
    let previous = previous.and_then(|dir| read_json(&dir.join(CAMPAIGN_FILE)).ok());
    let mut failed = previous.map_or_else(Vec::new, |it: CampaignDocument| it.cells);
    failed.retain(|result| result.invalid > 0);
    let is_due = |cell, number| {
        manifest.shard.contains(cell, number) && !records.runs.contains_key(&(cell, number))
    };
    CampaignScheduler::new(&plan.campaign, is_due, |cell| {
        failed
            .iter()
            .any(|result| result.cell == manifest.cells[cell])
    })
}

/// Executes the runs that have no record yet. If a signal interrupts the campaign, returns the
/// corresponding exit code.
async fn run_remaining(
    args: &CampaignArgs,
    (plan, mut schedule): (&mut CampaignPlan, CampaignScheduler),
    dir: CampaignDir<'_>,
    records: &mut Records,
    output: &Output,
) -> Result<Option<Exit>, CliError> {
    let manifest = &records.manifest.clone();
    let runs_dir = dir.0.join(RUNS_DIR);
    let mut pool: WorkerPool<(RunRecord, Duration), RunRecord> =
        WorkerPool::new(&runs_dir, args.jobs)?;
    let mut interrupts = InterruptListener::install(args.limits.to_run_limits())?;
    calibrate::calibrate(plan, &runs_dir, args.jobs, &mut interrupts, output).await?;
    let mut has_found_failure = false;
    let budget = plan
        .campaign
        .time_limit_minutes
        .map(|minutes| Duration::from_secs_f64(minutes * 60.0));
    let mut progress = BatchProgress::new(output, "runs", schedule.remaining(), budget);
    loop {
        let is_past_deadline = budget.is_some_and(|budget| progress.elapsed() >= budget)
            || args.fail_fast && has_found_failure;
        while let Some((cell, number)) = pool
            .has_capacity()
            .then(|| schedule.start_next(is_past_deadline))
            .flatten()
        {
            let (record, job) = plan.create_job(cell, number, dir);
            pool.spawn((record, progress.elapsed()), &job)?;
        }
        let Some(((planned, started_at), result)) = interrupts.wait_for_job(&mut pool).await else {
            return Ok(interrupts.exit_code());
        };
        let (cell, number) = (planned.cell, planned.number);
        let has_failed = matches!(&result, Ok(run) if run.verdict == Verdict::Invalid);
        let elapsed_ms = progress.elapsed().saturating_sub(started_at).as_millis() as u64;
        schedule.finish_run(cell, has_failed, elapsed_ms);
        let manifest_cell = &manifest.cells[cell];
        has_found_failure |= has_failed && manifest_cell.control.is_none();
        let seed_text = results::seed::display(&planned.seed);
        let name = format!(
            "{}, {}, seed {seed_text}",
            manifest_cell.program,
            manifest_cell.label()
        );
        match result {
            // An interrupted run gets no record, so it is retried when the campaign resumes.
            Err(_) if interrupts.exit_code().is_some() => {}
            Err(error) => progress.println(&format!("Could not run {name}: {error}")),
            Ok(completed) => {
                let record = RunRecord {
                    cell,
                    number,
                    id: planned.id,
                    seed: planned.seed,
                    faults: planned.faults,
                    ..completed
                };
                dir.append(&record)?;
                args.reports.log_event(
                    "run",
                    &serde_json::json!({"cell": manifest_cell, "run": record}),
                )?;
                let verdict = manifest_cell
                    .control
                    .map_or(record.verdict, |_| Verdict::Valid);
                progress.on_job_finished(&name, verdict);
                records.insert(record);
            }
        }
    }
}
