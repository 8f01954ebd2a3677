//! `splitbrain campaign`: many runs, several at a time, which can be resumed and sharded.

mod merge;
mod plan;

use std::path::{Path, PathBuf};
use std::time::Duration;

use checker::Verdict;
use clap::Args;
use results::campaign::{CampaignDir, MANIFEST, Manifest, RUNS, Records, RunRecord, Shard};
use results::run_dir::Hold;
use results::{Exit, store};
use workloads::campaign::Schedule;
use workloads::random::Seed;

use super::Failure;
use super::args::{Format, Time};
use super::interrupt::Interrupts;
use super::limit_flags::LimitFlags;
use super::output::{Output, counted};
use super::progress::Tally;
use super::report_flags::ReportFlags;
use super::strictness::Strictness;
use crate::batch::{Pool, shard_of_environment};
pub(super) use merge::{MergeArgs, merge};
use merge::{conclude, earlier_records};
use plan::Planned;

/// `splitbrain campaign`.
#[derive(Debug, Args)]
pub(crate) struct CampaignArgs {
    /// The campaign file (TOML).
    file: PathBuf,

    /// List the planned runs without running them.
    #[arg(long)]
    dry_run: bool,

    /// Number of parallel runs [default: one per CPU]
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=64))]
    jobs: Option<u16>,

    /// Run one shard, such as 2/8.
    ///
    /// `auto` reads the shard from the environment variables of a CI system or job scheduler.
    /// Combine the shards with `merge`.
    #[arg(long, value_name = "I/N")]
    shard: Option<String>,

    /// First seed (decimal, hex or a git hash). All shards must use the same seed.
    #[arg(long, default_value = "1")]
    seed: Seed,

    /// Write the results to DIR instead of under runs/.
    ///
    /// If DIR contains an unfinished campaign with the same plan, that campaign is resumed.
    #[arg(long, value_name = "DIR")]
    pub(super) out: Option<PathBuf>,

    /// Clock to use. Virtual time is deterministic and skips idle periods. `auto` selects virtual
    /// time if it is available.
    #[arg(long, value_enum, value_name = "CLOCK", default_value_t = Time::Auto)]
    time: Time,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,

    #[command(flatten)]
    pub(super) limits: LimitFlags,

    #[command(flatten)]
    reports: ReportFlags,

    #[command(flatten)]
    strictness: Strictness,
}

pub(super) fn run(args: &CampaignArgs, output: &Output) -> Result<Exit, Failure> {
    let shard = match args.shard.as_deref() {
        None => Shard::WHOLE,
        Some("auto") => {
            let found = shard_of_environment(|name| {
                std::env::var(name).ok().filter(|text| !text.is_empty())
            });
            let (shard, source) = found.map_err(|why| {
                Failure::usage(format!(
                    "--shard auto: {why}. Specify the shard, such as --shard 2/8"
                ))
            })?;
            output.say(&source);
            shard
        }
        Some(text) => text.parse().map_err(Failure::usage)?,
    };
    let mut plan = Planned::read(&args.file, args.seed, args.time.clock(), &args.limits)?;
    // Controls test the harness, so their options stay as they are.
    let cells = plan.campaign.cells.iter_mut();
    let cells = cells.filter(|cell| cell.control.is_none());
    args.strictness
        .apply_all(cells.map(|cell| &mut cell.options))?;
    let manifest = plan.manifest(shard);
    if args.dry_run {
        return output
            .print(&plan.listed(&manifest, args.format, output)?)
            .map(|()| Exit::Valid);
    }
    let fresh = || super::store::directory(&format!("campaign-{}", manifest.name), args.seed);
    let path = args
        .out
        .clone()
        .or_else(|| unfinished(&manifest))
        .map_or_else(fresh, Ok)?;
    let (dir, _hold) = (CampaignDir(&path), Hold::take(&path)?);
    let mut records = earlier_records(dir, &manifest)?;
    if !records.runs.is_empty() {
        output.say(&format!(
            "Resuming {} ({} already completed).",
            path.display(),
            counted(records.runs.len(), "run")
        ));
    }
    dir.write(&records)?;
    let signalled = super::runtime()?.block_on(work(args, &plan, dir, &mut records, output))?;
    records
        .manifest
        .ended
        .extend(signalled.is_none().then_some(shard));
    let exit = conclude(dir, records, &args.reports, args.format, output)?;
    Ok(signalled.unwrap_or(exit))
}

/// The directory in the store in which this plan was begun and has not ended.
fn unfinished(own: &Manifest) -> Option<PathBuf> {
    let all = store::entries(Path::new(super::store::RUNS))
        .into_iter()
        .map(|entry| entry.path);
    let mut campaigns = all.filter(|dir| dir.join(MANIFEST).exists() && !Hold::is_taken(dir));
    campaigns.find(|dir| CampaignDir(dir).manifest().is_ok_and(|found| found == *own))
}

/// The runs of the shard that have no record; what failed last time comes first.
fn schedule(plan: &Planned, dir: CampaignDir<'_>, records: &Records) -> Schedule {
    let manifest = &records.manifest;
    let mut failed = dir
        .previous(manifest)
        .map(|last| last.cells)
        .unwrap_or_default();
    failed.retain(|one| one.invalid > 0);
    let is_due = |cell, number| {
        manifest.shard.has(cell, number) && !records.runs.contains_key(&(cell, number))
    };
    Schedule::new(&plan.campaign, is_due, |cell| {
        failed.iter().any(|one| one.cell == manifest.cells[cell])
    })
}

/// Does the runs that have no record. Returns the exit code of a signal that ended it.
async fn work(
    args: &CampaignArgs,
    plan: &Planned,
    dir: CampaignDir<'_>,
    records: &mut Records,
    output: &Output,
) -> Result<Option<Exit>, Failure> {
    let manifest = &records.manifest.clone();
    let mut schedule = schedule(plan, dir, records);
    let mut pool: Pool<(RunRecord, Duration), RunRecord> = Pool::new(&dir.0.join(RUNS), args.jobs)?;
    let mut interrupts = Interrupts::listen(args.limits.budget())?;
    let budget = plan
        .campaign
        .minutes
        .map(|minutes| Duration::from_secs_f64(minutes * 60.0));
    let mut tally = Tally::new(output, "runs", schedule.left(), budget);
    loop {
        let is_time_over = budget.is_some_and(|budget| tally.elapsed() >= budget);
        while let Some((cell, number)) = pool
            .has_room()
            .then(|| schedule.begin(is_time_over))
            .flatten()
        {
            let (record, job) = plan.job(cell, number, dir);
            pool.start((record, tally.elapsed()), &job)?;
        }
        let Some(((planned, begun), result)) = interrupts.next_of(&mut pool).await else {
            return Ok(interrupts.exit());
        };
        let RunRecord {
            cell,
            number,
            id,
            seed,
            faults,
            ..
        } = planned;
        let has_failed = result
            .as_ref()
            .is_ok_and(|run| run.verdict == Verdict::Invalid);
        schedule.end(
            cell,
            has_failed,
            tally.elapsed().saturating_sub(begun).as_millis() as u64,
        );
        let own = &manifest.cells[cell];
        let shown = results::seed::display(&seed);
        let name = format!("{}, {}, seed {shown}", own.program, own.label());
        match result {
            // Without a record it is done again when the campaign is resumed.
            Err(_) if interrupts.exit().is_some() => {}
            Err(why) => tally.say(&format!("Could not run {name}: {why}")),
            Ok(ended) => {
                let record = RunRecord {
                    cell,
                    number,
                    id,
                    seed,
                    faults,
                    ..ended
                };
                dir.append(&record)?;
                args.reports
                    .event("run", &serde_json::json!({"cell": own, "run": record}))?;
                let verdict = own.control.map_or(record.verdict, |_| Verdict::Valid);
                tally.count(&name, verdict);
                records.add(record);
            }
        }
    }
}
