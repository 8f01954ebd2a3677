//! Continues the previous campaign: runs its failures again, and then what it has not tried.

use std::collections::BTreeMap;
use std::path::Path;

use results::campaign::{CampaignDir, Manifest, Memory, Shard};
use workloads::campaign::{Guidance, PlannedRun};

use super::{CampaignPaths, CampaignPlan};
use crate::error::FatalError;
use crate::run::store::{keep_from_pruning, stored_results};

/// A failing plan of an earlier campaign.
pub(super) struct Retest {
    pub(super) run: PlannedRun,
    /// The number under which it was first drawn.
    pub(super) drawn_as: u32,
}

/// The plans to run again, by their cells and their numbers in this campaign.
pub(super) type Retests = BTreeMap<(usize, u32), Retest>;

/// Returns the state after the campaign to compare with. That is the one of `--compare`, or else
/// the one that `manifest` continues, or else the latest comparable one.
///
/// # Errors
///
/// Fails if `--compare` names neither a campaign nor an empty directory.
pub(super) fn recall(
    manifest: &Manifest,
    paths: &CampaignPaths,
) -> Result<Option<Memory>, FatalError> {
    let read = |dir: &Path| {
        keep_from_pruning(dir);
        CampaignDir(dir)
            .read()
            .map(|records| Memory::after(&records))
    };

    if let Some(given) = &paths.compare {
        // A job has nothing to restore on its first night.
        let is_empty = given
            .read_dir()
            .is_ok_and(|mut entries| entries.next().is_none());
        return Ok(if is_empty { None } else { Some(read(given)?) });
    }
    if manifest.memory.is_some() {
        return Ok(manifest.memory.clone());
    }
    let found =
        CampaignDir::find_previous(paths.out.as_deref(), manifest, stored_results().collect());
    Ok(found.and_then(|dir| read(&dir).ok()))
}

impl CampaignPlan {
    /// Makes the campaign of `manifest`, which has no runs yet, continue the `previous` one.
    pub(super) fn attach(
        &self,
        previous: Option<&Memory>,
        manifest: &mut Manifest,
        paths: &CampaignPaths,
    ) {
        // Each shard might find another campaign, and their results could then not be merged.
        let is_shared = manifest.shard == Shard::WHOLE || paths.compare.is_some();
        manifest.memory = previous.filter(|_| is_shared).cloned();

        manifest.seed = self.campaign.seed;
        if let Some(memory) = &mut manifest.memory {
            if self.has_own_seed {
                memory.restart_at(self.campaign.seed);
            }
            manifest.seed = memory.next_seed;
        }
    }

    /// Adopts the seed and the knowledge in `manifest`, and plans the retests.
    pub(super) fn follow(&mut self, manifest: &mut Manifest) {
        self.campaign.seed = manifest.seed;
        let mut retests = Retests::new();
        for index in 0..manifest.cells.len() {
            self.campaign.cells[index].guidance = guidance(manifest, index);
            manifest.cells[index].planned = self.plan_retests(manifest, index, &mut retests);
        }
        manifest.retests = retests
            .values()
            .map(|retest| retest.run.plan_hash())
            .collect();
        self.retests = retests;
    }

    /// Adds the failing plans of a cell that can still be drawn, and returns its number of runs.
    /// A plan replaces the run that has its number and its seed, or else follows all others.
    fn plan_retests(&self, manifest: &Manifest, cell: usize, retests: &mut Retests) -> u32 {
        let own_runs = self.campaign.cells[cell].planned_runs;
        let mut run_count = own_runs;
        let earlier = manifest.memory_of(&manifest.cells[cell]);
        let findings = earlier.into_iter().flat_map(|known| &known.findings);

        for record in findings.flat_map(|open| &open.examples) {
            let Some(Ok(basis)) = record.basis.as_deref().map(serde_json::from_str) else {
                continue;
            };
            let drawn_as = record.drawn_as.unwrap_or(record.number);
            let mut run = self.campaign.plan_run_again(cell, drawn_as, &basis);
            if run.plan_hash() != record.plan_hash {
                continue;
            }

            let mut number = drawn_as;
            let is_own = number < own_runs && run.seed == self.campaign.seed.nth(number.into());
            if !is_own || retests.contains_key(&(cell, number)) {
                number = run_count;
                run_count += 1;
                // Another run may have the same seed.
                run.id += &format!("{:x}", number - own_runs);
            }
            retests.insert((cell, number), Retest { run, drawn_as });
        }
        run_count
    }

    /// Plans the runs as [`super::run`] would in a new directory, for `--dry-run`.
    pub(crate) fn preview(
        &mut self,
        manifest: &mut Manifest,
        paths: &CampaignPaths,
    ) -> Result<(), FatalError> {
        self.attach(recall(manifest, paths)?.as_ref(), manifest, paths);
        self.follow(manifest);
        Ok(())
    }
}

fn guidance(manifest: &Manifest, index: usize) -> Guidance {
    let cell = &manifest.cells[index];
    let accepted = manifest.accepted_in(cell).into_iter();
    let mut guidance = Guidance {
        accepted: accepted.map(|entry| entry.faults).collect(),
        ..Guidance::default()
    };
    if let Some(known) = manifest.memory_of(cell) {
        let tested = known.table.iter().map(|(injection, _)| injection.clone());
        guidance.tested = tested.collect();
        guidance.tried_pairs.clone_from(&known.pairs);
    }
    guidance
}
