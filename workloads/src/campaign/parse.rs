//! Parses a campaign file and expands its matrix into cells.

use std::collections::BTreeSet;

use checker::Verdict;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Map, Value};
use toml::Table;

use super::controls::{add_controls, reference_bugs, reference_program};
use super::matrix::{RunMatrix, Variant, label_variants, reject_ignored_options};
use super::plan::{Campaign, MatrixCell, ProgramSpec};
use super::{Guidance, Timing, swarm};
use crate::loader::registry::{canonical_workload_name, workload_by_name};
use crate::loader::scenarios::{ScenarioResolver, resolve_scenario, scenario_of};
use crate::options::duration::Minutes;
use crate::options::{Liveness, MIN_POSITIVE, RunOptions, unknown_name_message};
use crate::random::Seed;
use crate::syntax::toml_file::{FileErrors, TableCursor, TomlFile, strict_schema};

/// Maximum number of runs in a campaign.
const MAX_RUNS: u32 = 10_000_000;
const MAX_CELLS: usize = 100_000;
/// Number of seeds per cell if the campaign sets no budget.
const DEFAULT_SEEDS: u32 = 10;
/// Maximum number of seeds per cell if the campaign sets only a time budget.
const MAX_TIMED_SEEDS: u32 = 100_000;
/// Maximum number of seeds per control if the campaign has a time budget.
const MAX_TIMED_CONTROL_SEEDS: u32 = 20;

#[derive(Deserialize, JsonSchema)]
#[schemars(title = "Splitbrain campaign")]
struct CampaignFile {
    campaign: CampaignSection,
    #[serde(default)]
    program: Vec<ProgramSpec>,
    run: Vec<RunMatrix>,
}

#[derive(Deserialize, JsonSchema)]
struct CampaignSection {
    /// The campaign's name, used in tables and directory names.
    #[schemars(example = &"nightly")]
    name: String,
    /// Number of seeds for each combination of program and options.
    #[schemars(range(min = 1, max = MAX_RUNS))]
    seeds: Option<u32>,
    /// Time budget in minutes. Only the runs that are expected to fit into it start.
    #[serde(default, rename = "time_budget", with = "Minutes::<Option<f64>>")]
    #[schemars(range(min = MIN_POSITIVE, max = 1_000_000))]
    minutes: Option<f64>,
    /// Fraction of runs that may fail for each combination of program and options.
    #[schemars(range(min = 0, max = 1))]
    max_failure_rate: Option<f64>,
    /// Whether to shrink failing runs.
    #[serde(default)]
    shrink: bool,
    /// Whether each run enables a random subset of the faults in `nemesis` (swarm testing).
    /// Defaults to true. If false, every run uses all of them.
    swarm: Option<bool>,
    /// Whether each run also draws the options that its `[[run]]` omits, including the faults, on
    /// the time scale of the program. Defaults to true if `time_budget` is set.
    vary: Option<bool>,
    /// Whether to also test every buggy node from the zoo.
    #[serde(default)]
    zoo: bool,
    /// The known-bad program for the self-check. Defaults to a buggy node from the zoo.
    must_fail: Option<String>,
    /// The known-good program for the self-check. Defaults to the reference node.
    must_pass: Option<String>,
}

/// Returns the JSON Schema of campaign files, for use in editors.
#[must_use]
pub fn schema() -> Value {
    strict_schema::<CampaignFile>()
}

/// Returns the text of the campaign file with one `[[run]]` table, and with `program` unless the
/// scenario has its own.
///
/// # Errors
///
/// Fails if a field has a value that TOML lacks, such as null.
pub fn write_file(
    name: &str,
    budget_minutes: f64,
    program: Option<&ProgramSpec>,
    run: Map<String, Value>,
) -> Result<String, toml::ser::Error> {
    let mut file = toml::toml! {
        [campaign]
        name = name
        time_budget = budget_minutes
    };
    if let Some(program) = program {
        let mut table = Table::try_from(program)?;
        table.retain(|_, value| {
            value.as_str() != Some("") && value.as_array().is_none_or(|items| !items.is_empty())
        });
        file.insert("program".to_owned(), vec![table].into());
    }

    // JSON numbers may have arbitrary precision, which only their text preserves.
    let mut text = format!("{file}\n[[run]]\n");
    for (key, value) in RunMatrix::from_fields(run).0 {
        text += &format!("{key} = {value}\n");
    }
    Ok(text)
}

impl Campaign {
    /// Parses a campaign file. `find` resolves a scenario or a workload by name or path.
    ///
    /// # Errors
    ///
    /// Returns all errors in the file, ordered by line.
    pub fn parse(text: &str, seed: Seed, find: ScenarioResolver<'_>) -> Result<Self, FileErrors> {
        TomlFile::parse(text, |file, mut raw: CampaignFile| {
            let variants = raw.expand_runs(file, find);
            raw.validate_programs(file, &variants);
            raw.validate_controls(&mut file.cursor("campaign"));
            raw.assign_idle_programs(&variants);

            let section = &raw.campaign;
            let mut cells = raw.build_cells(&variants);
            section.allocate_runs(&mut file.cursor("campaign"), &mut cells);
            if !file.has_errors() {
                raw.validate_cells(file, &variants, &cells);
            }
            add_controls(&mut cells);

            Self {
                name: section.name.clone(),
                seed,
                time_limit_minutes: section.minutes,
                shrink_failures: section.shrink,
                cells,
            }
        })
    }
}

impl CampaignFile {
    /// Returns the distinct combinations of options in all `[[run]]` tables.
    fn expand_runs(&self, file: &mut TomlFile<'_>, find: ScenarioResolver<'_>) -> Vec<Variant> {
        // `quorum-kv` names both a workload, and a scenario for a directory of programs.
        let has_only_bins =
            !self.program.is_empty() && self.program.iter().all(|program| program.dir.is_none());
        let find_scenario = |name: &str| match workload_by_name(name) {
            Ok(workload) if has_only_bins => Ok(scenario_of(workload)),
            _ => find(name),
        };

        let mut all_variants = Vec::new();
        for (index, matrix) in self.run.iter().enumerate() {
            let cursor = &mut file.cursor(&format!("run.{index}"));
            let mut variants = Vec::new();
            for options in matrix.expand(cursor, &find_scenario) {
                variants.push(self.campaign.to_variant(options, matrix));
            }
            reject_ignored_options(cursor, &variants);
            all_variants.extend(variants);
        }
        label_variants(all_variants)
    }

    /// Reports the mistakes in the `[[program]]` tables.
    fn validate_programs(&self, file: &mut TomlFile<'_>, variants: &[Variant]) {
        let workloads = workloads_of(variants);
        let mut names = BTreeSet::new();
        for (index, program) in self.program.iter().enumerate() {
            let cursor = &mut file.cursor(&format!("program.{index}"));
            if program.bin.is_empty() {
                if program.dir.is_none() {
                    let message = "missing key `bin`, or `dir` for the programs of a scenario";
                    cursor.error("", message);
                }
                cursor.reject_keys(&["args"], "a program without `bin`");
            }

            let is_unique = names.insert(program.name.as_str());
            if !is_unique {
                cursor.error("name", format!("duplicate program name `{}`", program.name));
            }

            for name in &program.workloads {
                if !workloads.contains(canonical_workload_name(name)) {
                    let known = workloads.iter().copied();
                    let message = unknown_name_message("[[run]] workload", name, known);
                    cursor.error("workloads", message);
                }
            }
        }
    }

    /// Checks that `must_fail` and `must_pass` name different programs of the file.
    fn validate_controls(&self, cursor: &mut TableCursor<'_, '_>) {
        let section = &self.campaign;
        let names: BTreeSet<&str> = self
            .program
            .iter()
            .map(|program| program.name.as_str())
            .collect();

        for (key, name) in [
            ("must_fail", section.must_fail.as_deref()),
            ("must_pass", section.must_pass.as_deref()),
        ] {
            let Some(name) = name else { continue };
            if !names.contains(name) {
                let message = unknown_name_message("program", name, names.iter().copied());
                cursor.error(key, message);
            } else if section.must_fail == section.must_pass {
                let message = "`must_pass` and `must_fail` must name different programs";
                cursor.error("must_pass", message);
            }
        }
    }

    /// Gives all workloads to each program that would otherwise run none. If there are only
    /// scenarios, a `bin` can only be meant to replace their commands.
    fn assign_idle_programs(&mut self, variants: &[Variant]) {
        for program in &mut self.program {
            let has_runs = variants
                .iter()
                .any(|variant| runs_workload(program, &variant.options));
            if !has_runs {
                program.workloads = variants
                    .iter()
                    .map(|variant| variant.options.workload.clone())
                    .collect();
            }
        }
    }

    /// Reports the parts of the campaign that would never run.
    fn validate_cells(&self, file: &mut TomlFile<'_>, variants: &[Variant], cells: &[MatrixCell]) {
        let cursor = &mut file.cursor("campaign");
        let has_bugs = |variant: &Variant| reference_bugs(&variant.options).next().is_some();
        if self.campaign.zoo && !variants.iter().any(has_bugs) {
            let message = "`zoo` has no effect, because no workload has buggy nodes";
            cursor.error("zoo", message);
        }

        let mut untested = workloads_of(variants);
        for cell in cells.iter().filter(|cell| cell.control.is_none()) {
            untested.remove(cell.options.workload.as_str());
        }
        for name in untested {
            let message = format!("no [[program]] is tested with the [[run]] of {name}");
            cursor.error("", message);
        }
    }

    /// Returns a cell for each program and each variant that it runs, with the controls last.
    fn build_cells(&self, variants: &[Variant]) -> Vec<MatrixCell> {
        let mut cells = Vec::new();
        let mut add_cell = |program: &ProgramSpec, variant: &Variant| {
            // One cell too many is enough for `allocate_runs` to report the limit.
            if cells.len() <= MAX_CELLS {
                cells.push(self.campaign.to_cell(program.clone(), variant));
            }
        };

        for program in &self.program {
            for variant in variants {
                if runs_workload(program, &variant.options) {
                    add_cell(program, variant);
                }
            }
        }
        for variant in variants {
            if let Some(server) = server_program(&variant.options)
                && !self.has_program_under_test(variant)
            {
                add_cell(&server, variant);
            }
        }
        if self.campaign.zoo {
            for variant in variants {
                for bug in reference_bugs(&variant.options) {
                    add_cell(&reference_program(&bug.node, Some(&bug.name)), variant);
                }
            }
        }

        let (mut ordered, controls): (Vec<_>, Vec<_>) =
            cells.into_iter().partition(|cell| cell.control.is_none());
        ordered.extend(controls);
        ordered
    }

    /// Returns whether a `[[program]]` other than a control runs `variant`.
    fn has_program_under_test(&self, variant: &Variant) -> bool {
        self.program
            .iter()
            .filter(|program| self.campaign.expected_verdict(program).is_none())
            .any(|program| runs_workload(program, &variant.options))
    }
}

impl CampaignSection {
    /// Returns the verdict that `program` must get, if it is a control.
    fn expected_verdict(&self, program: &ProgramSpec) -> Option<Verdict> {
        if self.must_fail.as_ref() == Some(&program.name) {
            Some(Verdict::Invalid)
        } else if self.must_pass.as_ref() == Some(&program.name) {
            Some(Verdict::Valid)
        } else {
            None
        }
    }

    /// Returns the cell in which `program` runs `variant`. It has no runs yet.
    fn to_cell(&self, mut program: ProgramSpec, variant: &Variant) -> MatrixCell {
        let control = self.expected_verdict(&program);
        program.max_failure_rate = program.max_failure_rate.or(self.max_failure_rate);
        MatrixCell {
            program,
            options: variant.options.clone(),
            variant: variant.label.clone(),
            fixed_options: variant.fixed_options.clone(),
            timing: Timing::default(),
            profile: None,
            guidance: Guidance::default(),
            has_own_recovery: variant.has_own_recovery,
            control,
            swarm_testing: self.swarm.unwrap_or(true),
            planned_runs: 0,
        }
    }

    /// Decides whether the runs with these options, from the table `matrix`, draw the others.
    fn to_variant(&self, mut options: RunOptions, matrix: &RunMatrix) -> Variant {
        let scenario = resolve_scenario(&options).expect("the matrix has loaded it");
        let has_own_recovery = matrix.0.contains_key("recovery")
            || scenario.option_keys().iter().any(|key| key == "recovery");

        let generates_ops = scenario.transport.is_some() && !scenario.is_scripted();
        let varies_by_default = self.minutes.is_some() && self.swarm.unwrap_or(true);
        let mut fixed_options = None;
        if self.vary.unwrap_or(varies_by_default) {
            let mut keys = BTreeSet::new();
            keys.extend(scenario.option_keys());
            if scenario.has_network() || options.node_count == 1 {
                // Runs with long outages extend these.
                keys.retain(|key| key != "time_limit" && key != "recovery");
            }
            keys.extend(matrix.0.keys().cloned());

            if scenario.has_only_tasks() {
                // No fault has a target, so the runs differ only in their schedules.
                options.explore.get_or_insert(swarm::TASK_EXPLORE);
                keys.insert("explore".to_owned());
            } else if !keys.contains("nemesis") && options.nemesis.is_empty() {
                options.nemesis = scenario.default_faults(options.node_count);
            }
            if generates_ops {
                options.liveness.get_or_insert(Liveness::Any);
            }
            fixed_options = Some(keys);
        }

        Variant {
            options,
            fixed_options,
            has_own_recovery,
            label: String::new(),
        }
    }

    /// Sets the number of runs of each cell according to the campaign's budget.
    fn allocate_runs(&self, cursor: &mut TableCursor<'_, '_>, cells: &mut [MatrixCell]) {
        let count = cells.iter().filter(|cell| cell.control.is_none()).count() as u32;
        if count == 0 {
            let message = "nothing to test: add a [[program]] that is not used for the self-check";
            cursor.error_if_first(message);
            return;
        }

        let per_cell = match (self.seeds, self.minutes) {
            (Some(seeds), _) => seeds,
            (None, Some(_)) => MAX_TIMED_SEEDS.min(MAX_RUNS / count),
            (None, None) => DEFAULT_SEEDS,
        };
        if per_cell.saturating_mul(count) > MAX_RUNS || cells.len() > MAX_CELLS {
            cursor.error(
                "seeds",
                format!("a campaign is limited to {MAX_CELLS} combinations and {MAX_RUNS} runs"),
            );
        }

        for cell in cells {
            cell.planned_runs = if cell.control.is_some() && self.minutes.is_some() {
                per_cell.min(MAX_TIMED_CONTROL_SEEDS)
            } else {
                per_cell
            };
        }
    }
}

/// Returns whether `program` is tested with the workload of `options`. A `bin` replaces the own
/// commands of a scenario only if the program lists that scenario.
fn runs_workload(program: &ProgramSpec, options: &RunOptions) -> bool {
    match &program.workloads[..] {
        [] => program.bin.is_empty() || server_program(options).is_none(),
        names => names
            .iter()
            .any(|name| canonical_workload_name(name) == options.workload),
    }
}

/// Returns the program of a scenario that names its own commands, and therefore needs no
/// `[[program]]`.
fn server_program(options: &RunOptions) -> Option<ProgramSpec> {
    let scenario = resolve_scenario(options).ok()?;
    if scenario.needs_bin() {
        return None;
    }

    let name = match scenario.transport {
        Some(_) => scenario.processes[0].name.clone(),
        None => scenario.name.clone(),
    };
    Some(ProgramSpec {
        name,
        ..ProgramSpec::default()
    })
}

/// Returns the names of the workloads of `variants`.
fn workloads_of(variants: &[Variant]) -> BTreeSet<&str> {
    variants
        .iter()
        .map(|variant| variant.options.workload.as_str())
        .collect()
}
