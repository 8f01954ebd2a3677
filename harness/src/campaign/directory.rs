//! Finds, loads, merges and finalizes campaign directories.

use std::path::{Path, PathBuf};

use results::Exit;
use results::campaign::{CampaignDir, MANIFEST_FILE, Manifest, Memory, Records, Shard};
use results::outcome::{CommandOutcome, ResultDocument};
use results::run_dir::{DirLock, OwnFiles, ResultKind, link_tree, remove_run};
use results::writing::{Inputs, keep_previous};
use sandbox::lookup;
use workloads::random::Seed;

use super::continuation::recall;
use crate::error::FatalError;
use crate::program::fingerprint::installed::{InstalledFiles, describe_changes};
use crate::run::store::{claim_dir, result_dir, stored_results};
use crate::workers::Reporter;

/// The directories that the user chose for a campaign.
pub(crate) struct CampaignPaths {
    /// The directory of the results. The default is one in the store.
    pub(crate) out: Option<PathBuf>,
    /// The earlier results to continue and compare with. The default is the latest comparable
    /// campaign.
    pub(crate) compare: Option<PathBuf>,
}

/// Combines the results in `shards`, which must not be empty. The files of all runs are linked into
/// the output directory. Also returns the lock on that directory.
pub(crate) fn merge(
    shards: &[PathBuf],
    mut paths: CampaignPaths,
    reporter: &dyn Reporter,
) -> Result<(CommandOutcome, DirLock), FatalError> {
    let manifest = Manifest {
        shard: Shard::WHOLE,
        ..CampaignDir(&shards[0]).read_manifest()?
    };
    let mut merged = Records::new(manifest.clone());
    let mut runs = Vec::new();
    for shard_path in shards {
        let shard = CampaignDir(shard_path).read()?;
        refuse_damage(shard_path, &shard)?;
        for run in shard.runs.values() {
            runs.push((CampaignDir(shard_path), run.clone()));
        }
        merged = merged
            .merge(shard)
            .ok_or_else(|| plan_mismatch_error(shard_path, &shards[0].display().to_string()))?;
    }

    let path = result_dir(paths.out, &format!("campaign-{}", manifest.name), Seed(0))?;
    paths.out = Some(path.clone());
    let dir = CampaignDir(&path);
    let lock = claim_dir(&path, ResultKind::Campaign)?;
    let existing = load_existing_records(dir, &manifest, reporter)?;
    dir.write(&existing)?;
    merge_inputs(shards, &path)?;

    for (shard_dir, run) in runs {
        let key = (run.cell, run.number);
        let is_merged = merged.runs.get(&key) == Some(&run);
        let outranks_existing = existing
            .runs
            .get(&key)
            .is_none_or(|earlier| run.outranks(earlier));
        if is_merged && outranks_existing {
            let shrunk_id = format!("{}-shrunk", run.id);
            link_run_files(&shard_dir.run_path(&run.id), &dir.run_path(&run.id))?;
            link_run_files(&shard_dir.run_path(&shrunk_id), &dir.run_path(&shrunk_id))?;
        }
    }

    let merged = merged
        .merge(existing)
        .ok_or_else(|| plan_mismatch_error(&path, "the shards"))?;
    let previous = recall(&merged.manifest, &paths)?;
    let outcome = finish(dir, merged, previous.as_ref(), reporter)?;
    Ok((outcome, lock))
}

/// Adds the installed files that the runs of `shards` have read to the inputs in `dir`.
fn merge_inputs(shards: &[PathBuf], dir: &Path) -> Result<(), FatalError> {
    let mut inputs = Inputs::read(dir)?;
    for shard in shards {
        for (path, fingerprint) in Inputs::read(shard)?.installed {
            inputs.installed.entry(path).or_insert(fingerprint);
        }
    }
    Ok(inputs.write(dir)?)
}

/// Returns the inputs of the campaign in `dir`. If an installed file has changed since its runs,
/// sets them aside, and empties `records`.
pub(super) fn discard_stale_runs(
    dir: &Path,
    records: &mut Records,
    manifest: &Manifest,
    installed: &mut InstalledFiles,
    reporter: &dyn Reporter,
) -> Result<Inputs, FatalError> {
    let inputs = Inputs::read(dir)?;
    let changes = installed.changes(&inputs.installed);
    if changes.is_empty() {
        return Ok(inputs);
    }

    let previous = keep_previous(dir)?;
    OwnFiles::of_result(dir)?
        .except(&[MANIFEST_FILE])
        .remove()?;
    *records = Records::new(manifest.clone());
    reporter.info(&format!(
        "Starting again, because {}. The earlier runs are in {}.",
        describe_changes(&changes),
        previous.display()
    ));
    Ok(Inputs::default())
}

/// Fails if some `records` of the campaign in `dir` could not be read.
pub(crate) fn refuse_damage(dir: &Path, records: &Records) -> Result<(), FatalError> {
    let Some(damage) = records.describe_damage() else {
        return Ok(());
    };
    let dir = dir.display();
    let hint = format!("To repeat them, resume the campaign with --out {dir}.");
    Err(FatalError::new(Exit::BadData, format!("{dir}/{damage}")).with_hint(&hint))
}

/// Finds the directory of an unfinished campaign with the same plan that no other process has
/// locked.
pub(super) fn find_unfinished(manifest: &Manifest) -> Option<PathBuf> {
    let is_unfinished = |found: Manifest| {
        found.plan_hash == manifest.plan_hash
            && found.shard == manifest.shard
            && found.ended.is_empty()
    };
    stored_results().find(|dir| {
        CampaignDir(dir).read_manifest().is_ok_and(is_unfinished) && !DirLock::is_locked(dir)
    })
}

fn plan_mismatch_error(dir: &Path, other: &str) -> FatalError {
    let error = format!(
        "{} has a different plan from {other}: the campaign file, a program or a file in its \
         directory, an interpreter, a variable, the seed, the previous campaign, a limit or the \
         Splitbrain binary differs. No files were changed.",
        dir.display()
    );
    FatalError::new(Exit::BadData, error)
}

/// Replaces the directory `to` with the files of the run directory `from`.
fn link_run_files(from: &Path, to: &Path) -> std::io::Result<()> {
    remove_run(to)?;
    link_tree(from, to)
}

/// Loads the records already in `dir`, if any. Fails if the directory contains a different plan or
/// a different shard.
pub(super) fn load_existing_records(
    dir: CampaignDir<'_>,
    manifest: &Manifest,
    reporter: &dyn Reporter,
) -> Result<Records, FatalError> {
    let CampaignDir(path) = dir;
    if !lookup::exists(path.join(MANIFEST_FILE)) {
        return Ok(Records::new(manifest.clone()));
    }

    let mut records = dir.read()?;
    if records.manifest.plan_hash != manifest.plan_hash {
        return Err(plan_mismatch_error(path, "this campaign").with_hint("Choose another --out."));
    }
    if records.manifest.shard != manifest.shard {
        let message = format!(
            "{} already contains shard {}. Choose another --out.",
            path.display(),
            records.manifest.shard
        );
        return Err(FatalError::new(Exit::CannotCreate, message));
    }

    if let Some(damage) = records.describe_damage() {
        reporter.info(&format!("{}/{damage}", path.display()));
        records.damaged_lines.clear();
    }
    Ok(records)
}

/// Saves the records, the verdict and the changes since the `previous` campaign.
pub(super) fn finish(
    dir: CampaignDir<'_>,
    records: Records,
    previous: Option<&Memory>,
    reporter: &dyn Reporter,
) -> Result<CommandOutcome, FatalError> {
    let document = dir.write(&records)?;
    if let Some(previous) = previous
        && let Err(error) = dir.write_changes(&records, previous)
    {
        reporter.info(&format!(
            "Cannot compare with the previous campaign: {error}"
        ));
    }
    Ok(CommandOutcome {
        dir: dir.0.to_owned(),
        document: ResultDocument::Campaign(Box::new(document), records),
    })
}
