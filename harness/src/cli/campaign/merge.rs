//! `splitbrain merge`: the shards of a campaign as one; and how every campaign begins and ends.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use checker::Verdict;
use clap::Args;
use results::campaign::{CampaignDir, MANIFEST, Manifest, Records, Shard};
use results::outcome::{Document, Outcome};
use results::run_dir::{Hold, NODES, remove_tree};
use results::{Exit, render};
use workloads::random::Seed;

use crate::cli::Failure;
use crate::cli::args::Format;
use crate::cli::output::Output;
use crate::cli::report_flags::ReportFlags;
use crate::cli::store::directory;

/// `splitbrain merge`.
#[derive(Debug, Args)]
pub(crate) struct MergeArgs {
    /// Directories of shards or earlier merges, in any order.
    #[arg(required = true, value_name = "DIR")]
    shards: Vec<PathBuf>,

    /// Write the results to DIR instead of under runs/.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,

    /// Output format.
    #[arg(long, value_enum, default_value_t = Format::Human)]
    format: Format,

    #[command(flatten)]
    reports: ReportFlags,
}

pub(in crate::cli) fn merge(args: &MergeArgs, output: &Output) -> Result<Exit, Failure> {
    let whole = Manifest {
        shard: Shard::WHOLE,
        ..CampaignDir(&args.shards[0]).manifest()?
    };
    let mut merged = Records {
        manifest: whole.clone(),
        runs: BTreeMap::new(),
    };
    let mut failures = Vec::new();
    for path in &args.shards {
        let shard = CampaignDir(path).read()?;
        failures.extend(
            shard
                .runs
                .values()
                .filter(|run| run.verdict != Verdict::Valid)
                .map(|run| (path, run.clone())),
        );
        merged = merged
            .merge(shard)
            .ok_or_else(|| another_plan(path, &args.shards[0].display().to_string()))?;
    }
    let path = args.out.clone().map_or_else(
        || directory(&format!("campaign-{}", whole.name), Seed(0)),
        Ok,
    )?;
    let (dir, _hold) = (CampaignDir(&path), Hold::take(&path)?);
    let earlier = earlier_records(dir, &whole)?;
    dir.write(&earlier)?;
    for (shard, run) in failures {
        let (key, shrunk) = ((run.cell, run.number), format!("{}-shrunk", run.id));
        if merged.runs.get(&key) == Some(&run) && earlier.runs.get(&key) < Some(&run) {
            [&run.id, &shrunk]
                .iter()
                .try_for_each(|id| link(&CampaignDir(shard).run(id), &dir.run(id)))?;
        }
    }
    let merged = merged
        .merge(earlier)
        .ok_or_else(|| another_plan(&path, "the shards"))?;
    conclude(dir, merged, &args.reports, args.format, output)
}

fn another_plan(dir: &Path, than: &str) -> Failure {
    let error = format!(
        "{} has a different plan from {than}: the campaign file, a program, the seed, a limit or \
         the Splitbrain version differs. No files were changed.",
        dir.display()
    );
    Failure::new(Exit::BadData, error)
}

/// Gives the records and logs of a run a second place, without copying them where that is possible.
fn link(from: &Path, to: &Path) -> std::io::Result<()> {
    remove_tree(to)?;
    for below in ["", NODES] {
        let dir = from.join(below);
        let (Ok(entries), false) = (dir.read_dir(), from.is_symlink() || dir.is_symlink()) else {
            break;
        };
        fs::create_dir_all(to.join(below))?;
        for file in entries
            .flatten()
            .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file()))
        {
            let (from, to) = (file.path(), to.join(below).join(file.file_name()));
            fs::hard_link(&from, &to).or_else(|_| fs::copy(&from, &to).map(drop))?;
        }
    }
    Ok(())
}

/// What a directory has of a plan. It must have nothing else.
pub(super) fn earlier_records(dir: CampaignDir<'_>, own: &Manifest) -> Result<Records, Failure> {
    let refused = |what: String| {
        Err(Failure::new(
            Exit::CannotCreate,
            format!("{} {what}. Choose another --out.", dir.0.display()),
        ))
    };
    if !dir.0.join(MANIFEST).exists() {
        // A kill may have left the temporary file of the manifest.
        return match dir
            .0
            .read_dir()?
            .flatten()
            .all(|entry| entry.file_name().to_string_lossy().starts_with('.'))
        {
            true => Ok(Records {
                manifest: own.clone(),
                runs: BTreeMap::new(),
            }),
            false => refused("is not empty and does not contain a campaign".to_owned()),
        };
    }
    match dir.read()? {
        found if found.manifest.plan_hash != own.plan_hash => {
            Err(another_plan(dir.0, "this campaign").and("Choose another --out."))
        }
        found if found.manifest.shard != own.shard => {
            refused(format!("already contains shard {}", found.manifest.shard))
        }
        found => Ok(found),
    }
}

/// Writes and shows the result.
pub(super) fn conclude(
    dir: CampaignDir<'_>,
    records: Records,
    reports: &ReportFlags,
    format: Format,
    output: &Output,
) -> Result<Exit, Failure> {
    let document = dir.write(&records)?;
    let (table, exit) = (
        render::campaign_report(&document, dir, output.style()),
        Exit::from_verdict(document.verdict),
    );
    let outcome = Outcome {
        dir: dir.0.to_owned(),
        document: Document::Campaign(Box::new(document), records),
    };
    reports
        .conclude(&outcome, &table, format, output)
        .map(|()| exit)
}
