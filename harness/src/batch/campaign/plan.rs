//! The execution plan of a campaign: its cells, its plan hash and the runs of a shard.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use results::campaign::{Cell, Manifest, Origin, Shard};
use serde_json::json;
use workloads::campaign::{Campaign, PlannedRun, ProgramSpec};
use workloads::resolve_scenario;

use crate::batch::executor::LimitFlags;
use crate::batch::store::now;
use crate::plan::{Plan, PlanError};
use crate::prepare::hash_sources;
use crate::run::ClockMode;

/// The number of runs of each cell that are listed for a campaign with a time limit.
const MAX_LISTED_TIMED_RUNS: usize = 20;

/// A parsed campaign file, with the settings needed to run it on this machine.
pub(crate) struct CampaignPlan {
    pub(crate) campaign: Campaign,
    /// The directory of the campaign file, against which relative paths are resolved.
    pub(crate) base_dir: PathBuf,
    pub(super) clock: ClockMode,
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
        if !clock.is_virtual() {
            // Power loss and exploration need virtual time, so they are not drawn.
            for cell in &mut campaign.cells {
                if let Some(fixed) = &mut cell.fixed_options {
                    fixed.insert("explore".to_owned());
                    if !fixed.contains("nemesis") {
                        cell.options.nemesis.retain(|fault| {
                            !fault.definition().is_campaign_default || !fault.needs_virtual_time()
                        });
                    }
                }
            }
        }
        Self {
            campaign,
            base_dir,
            clock,
        }
    }

    /// Returns an error if the options of a cell cannot take effect together. Its runs might not
    /// notice, because each draws only some of them.
    pub(crate) fn validate(&self) -> Result<(), InvalidCellError> {
        let is_virtual = self.clock.is_virtual();
        for cell in self
            .campaign
            .cells
            .iter()
            .filter(|cell| cell.control.is_none())
        {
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
    ///
    /// The plan hash covers the files named in each program's command line, or the sources in its
    /// directory, so that results from different versions of a program are never mixed. It includes
    /// nothing else that is specific to this machine.
    pub(crate) fn to_manifest(&self, shard: Shard, limits: &LimitFlags) -> Manifest {
        let Campaign {
            name,
            seed,
            time_limit_minutes: minutes,
            cells,
            ..
        } = &self.campaign;
        let (mut hasher, mut files) = (blake3::Hasher::new(), BTreeMap::new());
        hasher.update(
            json!([
                env!("CARGO_PKG_VERSION"),
                name,
                seed,
                minutes.is_some(),
                self.clock,
                limits
            ])
            .to_string()
            .as_bytes(),
        );
        for cell in cells {
            let ProgramSpec {
                bin,
                args,
                max_failure_rate,
                ..
            } = &cell.program;
            self.hash_program_files(&cell.program, &mut files);
            hasher.update(
                json!([
                    cell.identity_key(),
                    bin,
                    args,
                    cell.planned_runs,
                    max_failure_rate
                ])
                .to_string()
                .as_bytes(),
            );
        }
        let cells = cells.iter().map(|cell| Cell {
            program: cell.program.name.clone(),
            workload: cell.options.workload.clone(),
            variant: cell.variant.clone(),
            control: cell.control,
            planned: cell.planned_runs,
            max_failure_rate: cell.program.max_failure_rate.unwrap_or(0.0),
            has_faults: !cell.options.nemesis.is_empty(),
        });
        Manifest {
            name: name.clone(),
            plan_hash: format!(
                "blake3:{}",
                hasher
                    .update(json!(files).to_string().as_bytes())
                    .finalize()
            ),
            is_timed: minutes.is_some(),
            cells: cells.collect(),
            shard,
            ended: [].into(),
            origin: current_origin(&self.base_dir),
        }
    }

    /// Adds the words of a program's command line to `files`, each with the hash of the file or
    /// directory that it names.
    fn hash_program_files<'a>(
        &self,
        spec: &'a ProgramSpec,
        files: &mut BTreeMap<&'a String, Option<String>>,
    ) {
        let has_files = !["", "splitbrain"].contains(&spec.bin.as_str());
        let words = spec.args.iter().chain([&spec.bin]).filter(|_| has_files);
        for word in words.chain(&spec.dir) {
            let path = self.base_dir.join(word);
            let (path, _) = crate::program::split_entry(&path);
            let is_program = path.is_file() || !spec.args.contains(word) && path.is_dir();
            files
                .entry(word)
                .or_insert_with(|| is_program.then(|| hash_sources(path)));
        }
    }

    /// Returns the runs of the manifest's shard, each with its cell. For a campaign with a time
    /// limit, returns only the first few of each cell.
    pub(crate) fn list_runs<'a>(&self, manifest: &'a Manifest) -> Vec<(&'a Cell, PlannedRun)> {
        let max_runs = match manifest.is_timed {
            true => MAX_LISTED_TIMED_RUNS,
            false => usize::MAX,
        };
        let runs = manifest.cells.iter().enumerate().flat_map(|(index, cell)| {
            let numbers =
                (0..cell.planned).filter(move |number| manifest.shard.contains(index, *number));
            numbers
                .take(max_runs)
                .map(move |number| (cell, self.campaign.plan_run(index, number)))
        });
        runs.collect()
    }
}

/// Returns the current time and the git commit that is checked out in `dir`. CI systems that check
/// out without git name the commit in a variable.
fn current_origin(dir: &Path) -> Origin {
    let mut git = std::process::Command::new("git");
    let output = git
        .args(["rev-parse", "--verify", "HEAD"])
        .current_dir(dir)
        .output();
    let head = output.ok().filter(|output| output.status.success());
    let head = head.map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned());
    let from_ci = || {
        ["GITHUB_SHA", "CI_COMMIT_SHA"]
            .iter()
            .find_map(|it| std::env::var(it).ok())
    };
    Origin {
        date: format!("{:.3}", now().timestamp()),
        commit: head.or_else(from_ci),
    }
}
