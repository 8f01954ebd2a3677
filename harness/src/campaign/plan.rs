//! The execution plan of a campaign: its cells, its plan hash and the runs of a shard.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use engine::plan::{Plan, PlanError};
use results::campaign::{Cell, Manifest, Origin, Shard};
use workloads::campaign::{AcceptedFinding, Campaign, MatrixCell, PlannedRun};
use workloads::resolve_scenario;

use super::continuation::Retests;
use crate::os::tool;
use crate::prepare::scenario::add_scenario;
use crate::prepare::{add_given_program, check_program};
use crate::program::fingerprint::Fingerprint;
use crate::program::{Program, Settings};
use crate::run::store::now;
use crate::supervisor::ClockMode;
use crate::workers::LimitFlags;

/// The number of runs of each cell that are listed for a campaign with a time limit.
const MAX_LISTED_TIMED_RUNS: usize = 20;

/// A parsed campaign file, with the settings needed to run it on this machine.
pub(crate) struct CampaignPlan {
    pub(crate) campaign: Campaign,
    /// The directory of the campaign file, against which relative paths are resolved.
    pub(crate) base_dir: PathBuf,
    pub(super) clock: ClockMode,
    /// Whether the user has chosen the seed, so that no earlier campaign changes the runs.
    pub(crate) has_own_seed: bool,
    /// The findings that do not fail the campaign.
    pub(crate) accepted: Vec<AcceptedFinding>,
    pub(super) retests: Retests,
}

/// A cell of a campaign whose runs cannot be planned.
#[derive(Debug, thiserror::Error)]
#[error("{workload}: {source}")]
pub(crate) struct InvalidCellError {
    workload: String,
    source: PlanError,
}

impl CampaignPlan {
    /// Adapts a campaign to the clock that its runs use.
    pub(crate) fn new(mut campaign: Campaign, base_dir: PathBuf, clock: ClockMode) -> Self {
        if clock.is_virtual() {
            campaign
                .cells
                .iter_mut()
                .for_each(MatrixCell::extend_deadlines);
        } else {
            // Power loss and exploration need virtual time, and rounds would take minutes.
            for cell in &mut campaign.cells {
                let Some(fixed_options) = &mut cell.fixed_options else {
                    continue;
                };
                fixed_options.extend(["explore", "rounds"].map(str::to_owned));
                if !fixed_options.contains("nemesis") {
                    cell.options.nemesis.retain(|fault| {
                        !fault.definition().is_campaign_default || !fault.needs_virtual_time()
                    });
                }
            }
        }
        Self {
            campaign,
            base_dir,
            clock,
            has_own_seed: false,
            accepted: Vec::new(),
            retests: Retests::new(),
        }
    }

    /// Returns the path of the file that lists the accepted findings, if it exists.
    pub(crate) fn accepted_file(&self) -> PathBuf {
        let file = self
            .base_dir
            .join(AcceptedFinding::file_name(&self.campaign.name));
        let cwd = std::env::current_dir().unwrap_or_default();
        file.strip_prefix(cwd).unwrap_or(&file).to_owned()
    }

    /// Returns an error if the options of a cell cannot take effect together. Its runs might not
    /// notice, because each draws only some of them.
    pub(crate) fn validate(&self) -> Result<(), InvalidCellError> {
        let is_virtual = self.clock.is_virtual();
        for cell in &self.campaign.cells {
            if cell.control.is_some() {
                continue;
            }

            let invalid_cell = |source| InvalidCellError {
                workload: cell.options.workload.clone(),
                source,
            };
            let plan = Plan::generate(Vec::new(), self.campaign.seed, cell.options.clone())
                .map_err(invalid_cell)?;
            if !is_virtual {
                let scenario = resolve_scenario(&plan.options).expect("the plan has loaded it");
                plan.validate_for_real_time(scenario, "virtual time is off or unavailable")
                    .map_err(invalid_cell)?;
            }
        }
        Ok(())
    }

    /// Builds the manifest for `shard`.
    pub(crate) fn to_manifest(&self, shard: Shard, inputs: Fingerprint) -> Manifest {
        let cells = self.campaign.cells.iter().map(|cell| Cell {
            program: cell.program.name.clone(),
            workload: cell.options.workload.clone(),
            variant: cell.variant.clone(),
            options_hash: cell.options_hash(),
            control: cell.control,
            planned: cell.planned_runs,
            max_failure_rate: cell.program.max_failure_rate.unwrap_or(0.0),
            faults: cell
                .options
                .nemesis
                .iter()
                .map(ToString::to_string)
                .collect(),
            excluded_faults: Vec::from_iter(cell.excluded_faults().iter().map(ToString::to_string)),
        });
        Manifest {
            name: self.campaign.name.clone(),
            plan_hash: inputs.finish(),
            is_timed: self.campaign.time_limit_minutes.is_some(),
            budget: None,
            cells: cells.collect(),
            injections: Vec::new(),
            seed: self.campaign.seed,
            accepted: self.accepted.clone(),
            accepted_file: self.accepted_file().display().to_string(),
            memory: None,
            retests: BTreeSet::new(),
            shard,
            ended: BTreeSet::new(),
            origin: current_origin(&self.base_dir),
        }
    }

    /// Returns the fingerprint of everything that the results depend on, so that those of different
    /// programs are never mixed. `programs` has the unbuilt program of each cell.
    pub(crate) fn fingerprint(
        &self,
        programs: &[Program],
        limits: &LimitFlags,
        settings: &Settings,
    ) -> Fingerprint {
        let campaign = &self.campaign;
        let mut fingerprint = Fingerprint::portable(settings);
        fingerprint.add_value(&(
            &campaign.name,
            self.has_own_seed.then_some(campaign.seed),
            &self.accepted,
            campaign.time_limit_minutes.is_some(),
            campaign.shrink_failures,
            self.clock.is_virtual(),
            limits,
        ));
        fingerprint.add_environment();
        check_program::add_approved(&mut fingerprint, settings);

        for cell in &campaign.cells {
            // A workload has the absolute path of its model, which differs between clones.
            let mut key = cell.identity_key();
            for (index, path) in settings.sources.models().iter().enumerate() {
                key = key.replace(path, &index.to_string());
            }
            fingerprint.add_value(&(key, &cell.program, cell.planned_runs));
        }

        let mut known_pairs = BTreeSet::new();
        for (cell, program) in campaign.cells.iter().zip(programs) {
            let spec = &cell.program;
            let is_new =
                known_pairs.insert((&spec.bin, &spec.args, &spec.dir, &cell.options.workload));
            if is_new {
                let scenario = resolve_scenario(&cell.options).expect("the campaign has loaded it");
                add_given_program(&mut fingerprint, program, &scenario.name, settings);
                add_scenario(&mut fingerprint, scenario, settings);
            }
        }
        fingerprint
    }

    /// Returns the run with this number, which may be a retest.
    pub(super) fn plan_run(&self, cell: usize, number: u32) -> PlannedRun {
        match self.retests.get(&(cell, number)) {
            Some(retest) => retest.run.clone(),
            None => self.campaign.plan_run(cell, number),
        }
    }

    /// Returns the runs of the manifest's shard, each with its cell. For a campaign with a time
    /// limit, returns only the first few of each cell.
    pub(crate) fn list_runs<'a>(&self, manifest: &'a Manifest) -> Vec<(&'a Cell, PlannedRun)> {
        let max_runs = if manifest.is_timed {
            MAX_LISTED_TIMED_RUNS
        } else {
            usize::MAX
        };

        let mut runs = Vec::new();
        for (index, cell) in manifest.cells.iter().enumerate() {
            let retests = self.retests.range((index, 0)..(index + 1, 0));
            let others = (0..cell.planned).filter(|run| !self.retests.contains_key(&(index, *run)));
            let numbers = retests
                .map(|((_, number), _)| *number)
                .chain(others)
                .filter(|number| manifest.shard.contains(index, *number))
                .take(max_runs);
            for number in numbers {
                runs.push((cell, self.plan_run(index, number)));
            }
        }
        runs
    }
}

/// Returns the current time and the git commit that is checked out in `dir`. CI systems that check
/// out without git name the commit in a variable.
fn current_origin(dir: &Path) -> Origin {
    let mut git = tool::command("git");
    git.args(["rev-parse", "--verify", "HEAD"]).current_dir(dir);
    let commit = tool::read_output(git).ok().or_else(|| {
        ["GITHUB_SHA", "CI_COMMIT_SHA"]
            .iter()
            .find_map(|variable| std::env::var(variable).ok())
    });
    Origin {
        date: format!("{:.3}", now().timestamp()),
        commit,
    }
}
