//! The runs of a campaign. Each run is computed on demand from its cell and its index.

use std::collections::BTreeSet;

use checker::Verdict;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::search::{Draw, Search};
use super::{Guidance, Injection, Profile, Timing, swarm};
use crate::fault::Fault;
use crate::loader::scenarios::resolve_scenario;
use crate::options::RunOptions;
use crate::random::Seed;

/// Number of hexadecimal digits in a run ID.
const ID_DIGITS: usize = 16;

/// A campaign whose matrix of programs and options has been expanded into cells.
#[derive(Debug, Clone)]
pub struct Campaign {
    /// The name of the campaign.
    pub name: String,
    /// The seed of the first run of each cell.
    pub seed: Seed,
    /// The time limit. After it, only the controls (known-good and known-bad nodes) still run.
    pub time_limit_minutes: Option<f64>,
    /// Whether failing runs are shrunk.
    pub shrink_failures: bool,
    /// One cell per combination of program and options, followed by the controls.
    pub cells: Vec<MatrixCell>,
}

/// A program under test.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ProgramSpec {
    /// The program's name, used in tables.
    #[schemars(example = &"mine")]
    pub name: String,
    /// A path relative to this file, or a command in `PATH`. "splitbrain" refers to the running
    /// binary.
    #[schemars(example = "./node.py")]
    #[serde(default)]
    pub bin: String,
    /// The directory of the programs that a scenario runs, relative to this file.
    pub dir: Option<String>,
    /// The program's command-line arguments.
    #[serde(default)]
    pub args: Vec<String>,
    /// The workloads to run the program with. Defaults to all workloads in the campaign. If some
    /// of them need a `bin`, the default excludes the scenarios that have their own commands.
    #[serde(default)]
    pub workloads: Vec<String>,
    /// Fraction of the program's runs that may fail. Overrides the campaign's `max_failure_rate`.
    #[schemars(range(min = 0, max = 1))]
    pub max_failure_rate: Option<f64>,
}

/// A cell of the campaign matrix: one program with one set of options.
#[derive(Debug, Clone)]
pub struct MatrixCell {
    /// The program to run.
    pub program: ProgramSpec,
    /// The run options. They list every fault that a run of this cell may enable.
    pub options: RunOptions,
    /// The options that distinguish this cell from others with the same workload, such as
    /// `node_count=3`.
    pub variant: String,
    /// The expected verdict, if this cell is a control.
    pub control: Option<Verdict>,
    /// Whether to use swarm testing, in which each run enables a random subset of the faults.
    pub swarm_testing: bool,
    /// If runs also draw their other options: the keys of those that the user has set.
    pub fixed_options: Option<BTreeSet<String>>,
    /// Whether the campaign or one of its files sets `recovery`.
    pub has_own_recovery: bool,
    /// The program's timing, to which the drawn options are adapted.
    pub timing: Timing,
    /// The events and timeouts at which faults are aimed, once they have been measured.
    pub profile: Option<Profile>,
    /// The results of earlier campaigns, and the accepted findings.
    pub guidance: Guidance,
    /// Number of runs.
    pub planned_runs: u32,
}

/// The inputs other than the campaign file that determine a cell's runs.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RunBasis {
    seed: Seed,
    timing: Timing,
    profile: Option<Profile>,
    #[serde(default, skip_serializing_if = "Guidance::is_empty")]
    guidance: Guidance,
}

/// The parameters of one run in a campaign.
#[derive(Debug, Clone, PartialEq)]
pub struct PlannedRun {
    /// A hash of the program's name, the cell's options and the seed. It does not depend on the
    /// other cells.
    pub id: String,
    /// The seed of the run.
    pub seed: Seed,
    /// The run options, which list only the faults that are enabled for this run.
    pub options: RunOptions,
    /// The only fault and its role, if the run belongs to the table of roles and faults.
    pub injection: Option<Injection>,
    /// Whether no earlier run has that injection.
    pub is_first: bool,
    /// The inputs with which [`Campaign::plan_run_again`] draws the same run.
    pub basis: RunBasis,
}

impl PlannedRun {
    /// Returns a hash that is equal for runs with the same seed, options and faults. It ignores the
    /// programs and their scenario, in which a bug may have been fixed.
    #[must_use]
    pub fn plan_hash(&self) -> String {
        let plan = json!([
            self.seed,
            self.options.to_fields(),
            self.injection,
            self.basis
        ]);
        blake3::hash(plan.to_string().as_bytes()).to_hex()[..ID_DIGITS].to_owned()
    }

    /// Returns the kinds of fault that the campaign has chosen.
    #[must_use]
    pub fn faults(&self) -> Vec<Fault> {
        match &self.injection {
            Some(injection) => vec![injection.fault],
            None => self.options.nemesis.clone(),
        }
    }
}

impl MatrixCell {
    /// Returns a key that is equal for cells that produce the same runs.
    #[must_use]
    pub fn identity_key(&self) -> String {
        let text = self.options.workload_text.as_deref();
        let mut key = vec![
            json!(self.program.name),
            json!(self.options.to_fields()),
            json!(text),
            json!(self.control),
            json!(self.swarm_testing),
        ];
        if let Some(fixed_options) = &self.fixed_options {
            key.push(json!(fixed_options));
        }
        json!(key).to_string()
    }

    /// Returns a hash that is equal for cells with the same options.
    #[must_use]
    pub fn options_hash(&self) -> String {
        let options = json!(self.options.to_fields()).to_string();
        blake3::hash(options.as_bytes()).to_hex()[..ID_DIGITS].to_owned()
    }

    /// Returns whether the runs follow a baseline, which gives a [`Profile`].
    #[must_use]
    pub fn needs_profile(&self) -> bool {
        let scenario = resolve_scenario(&self.options).expect("the campaign has loaded it");
        let keeps_nodes = self.is_fixed("node_count") || !swarm::accepts_any_load(scenario);
        let is_single_node = self.options.node_count == 1 && keeps_nodes;
        let is_searched = self.fixed_options.is_some();
        let has_use = if is_searched {
            scenario.has_network() || is_single_node
        } else {
            !scenario.needs_bin() && self.control.is_none()
        };
        has_use && !self.options.nemesis.is_empty()
    }

    /// Returns the options without any random faults.
    pub(super) fn options_without_faults(&self) -> RunOptions {
        RunOptions {
            nemesis: Vec::new(),
            rounds: None,
            nemesis_target: Vec::new(),
            nemesis_after: None,
            nemesis_duration: None,
            ..self.options.clone()
        }
    }

    /// Returns whether the user has listed the faults.
    pub(super) fn has_own_faults(&self) -> bool {
        self.fixed_options
            .as_ref()
            .is_none_or(|keys| keys.contains("nemesis"))
    }

    /// Returns the usual faults that the runs leave out, because the workload rules them out.
    #[must_use]
    pub fn excluded_faults(&self) -> Vec<Fault> {
        let scenario = resolve_scenario(&self.options).expect("the campaign has loaded it");
        if self.has_own_faults() {
            return Vec::new();
        }
        let mut faults = scenario.excluded_faults(self.options.node_count);
        faults.retain(|fault| !self.options.nemesis.contains(fault));
        faults
    }

    /// Returns the run with this `number`, in a campaign with the seed `first_seed`.
    fn to_run(&self, first_seed: Seed, number: u32, draw: Draw) -> PlannedRun {
        let seed = first_seed.nth(number.into());
        let hash = blake3::hash(format!("{} {seed}", self.identity_key()).as_bytes());
        PlannedRun {
            id: hash.to_hex()[..ID_DIGITS].to_owned(),
            seed,
            options: draw.options,
            injection: draw.injection,
            is_first: draw.is_first,
            basis: RunBasis {
                seed: first_seed,
                timing: self.timing,
                profile: self.profile.clone(),
                guidance: self.guidance.clone(),
            },
        }
    }

    /// Returns whether the user has set an option, so that runs do not draw it.
    pub(super) fn is_fixed(&self, key: &str) -> bool {
        // `nemesis` lists the faults to choose from.
        let is_choice = key == "nemesis" && self.swarm_testing;
        !is_choice
            && self
                .fixed_options
                .as_ref()
                .is_none_or(|keys| keys.contains(key))
    }

    /// Returns the options of the run with this seed.
    #[must_use]
    pub fn draw_options(&self, seed: Seed) -> RunOptions {
        let mut options = self.options.clone();
        if self.fixed_options.is_none() {
            if self.swarm_testing {
                options.nemesis = swarm::draw_subset(seed, &options.nemesis);
            }
            return options;
        }

        let is_fixed = |key: &str| self.is_fixed(key);
        let scenario = resolve_scenario(&self.options).expect("the campaign has loaded it");
        if !swarm::accepts_any_load(scenario) {
            let drawn = swarm::draw_faults(seed, &options, self.timing);
            return self.with_rounds(seed, options.overriding(&drawn, &is_fixed));
        }

        let drawn = swarm::draw_options(seed, &options);
        let nominal = options.overriding(&drawn, &is_fixed);
        let mut adapted = self.timing.apply(&nominal, is_fixed);
        if scenario.workload.linearizable_guarantee().is_none() {
            adapted.liveness = self.options.liveness;
        }
        if adapted.node_count <= 1 {
            adapted.nemesis.retain(|fault| fault.targets_nodes());
        }
        self.with_rounds(seed, adapted)
    }
}

impl Campaign {
    /// Returns the run with index `number` in the cell with index `cell`.
    ///
    /// All programs with the same timing get the same options for the same seed.
    ///
    /// # Panics
    ///
    /// Panics if `cell` is out of range.
    #[must_use]
    pub fn plan_run(&self, cell: usize, number: u32) -> PlannedRun {
        let cell = &self.cells[cell];
        let run = cell.to_run(self.seed, number, self.draw(cell, number));

        // The table of roles and faults must be complete, whatever is accepted.
        let is_untested = |injection| !cell.guidance.tested.contains(injection);
        if run.is_first && run.injection.as_ref().is_some_and(is_untested) {
            return run;
        }
        match cell.avoiding_accepted(run.seed, &run.faults()) {
            Some(other) => cell.to_run(self.seed, number, self.draw(&other, number)),
            None => run,
        }
    }

    fn draw(&self, cell: &MatrixCell, number: u32) -> Draw {
        if let Some(search) = Search::new(cell, self.seed) {
            return search.draw(number);
        }
        let mut options = cell.draw_options(self.seed.nth(number.into()));

        // The last run also gets the faults that no run has drawn.
        let is_last = number + 1 == cell.planned_runs;
        if is_last && cell.control.is_none() && cell.fixed_options.is_none() {
            for &fault in &cell.options.nemesis {
                if !self.draws_fault(cell, fault) {
                    options.nemesis.push(fault);
                }
            }
        }
        options.into()
    }

    /// Like [`Self::plan_run`], but with the seed and the measurements of an earlier campaign.
    #[must_use]
    pub fn plan_run_again(&self, cell: usize, number: u32, basis: &RunBasis) -> PlannedRun {
        let earlier = Self {
            name: String::new(),
            seed: basis.seed,
            cells: vec![MatrixCell {
                timing: basis.timing,
                profile: basis.profile.clone(),
                guidance: basis.guidance.clone(),
                ..self.cells[cell].clone()
            }],
            ..*self
        };
        earlier.plan_run(0, number)
    }

    /// Returns the run without random faults that precedes those of a cell. If it does not pass,
    /// it takes the place of the first one.
    #[must_use]
    pub fn plan_baseline(&self, cell: usize) -> PlannedRun {
        let cell = &self.cells[cell];
        let mut run = cell.to_run(self.seed, 0, cell.options_without_faults().into());
        // The first run has the same seed, and needs a directory of its own.
        run.id.insert(0, '0');
        run
    }

    /// Returns the entries of a cell's table of roles and faults.
    #[must_use]
    pub fn injections(&self, cell: usize) -> Vec<Injection> {
        Search::new(&self.cells[cell], self.seed)
            .map_or_else(Vec::new, |search| search.injections())
    }

    /// Returns the number of pairs of an event and a fault that the runs of a cell can try.
    #[must_use]
    pub fn pair_count(&self, cell: usize) -> usize {
        Search::new(&self.cells[cell], self.seed).map_or(0, |search| search.pair_count())
    }

    /// Returns whether any run of `cell` draws `fault`.
    fn draws_fault(&self, cell: &MatrixCell, fault: Fault) -> bool {
        (0..cell.planned_runs).any(|number| {
            let seed = self.seed.nth(number.into());
            cell.draw_options(seed).nemesis.contains(&fault)
        })
    }
}
