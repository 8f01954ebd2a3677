//! Parses a campaign file and expands its matrix into cells.

use std::collections::BTreeSet;

use checker::Verdict;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::Value;

use super::controls::{add_controls, reference_bugs, reference_program};
use super::matrix::{RunMatrix, Variant, label_variants, reject_ignored_options};
use super::plan::{Campaign, MatrixCell, ProgramSpec};
use super::{Timing, swarm};
use crate::loader::registry::{canonical_workload_name, workload_by_name};
use crate::loader::scenarios::{ScenarioResolver, resolve_scenario, scenario_of};
use crate::options::{MIN_POSITIVE, RunOptions, unknown_name_message};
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
    /// Time budget in minutes. No new run starts after it expires.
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
    /// the time scale of the program. Defaults to true if `minutes` is set.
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

impl Campaign {
    /// Parses a campaign file. `find` resolves a scenario or a workload by name or path.
    ///
    /// # Errors
    ///
    /// Returns all errors in the file, ordered by line.
    pub fn parse(text: &str, seed: Seed, find: ScenarioResolver<'_>) -> Result<Self, FileErrors> {
        TomlFile::parse(text, |file, mut raw: CampaignFile| {
            // `quorum-kv` names both a workload, and a scenario for a directory of programs.
            let has_only_bins =
                !raw.program.is_empty() && raw.program.iter().all(|it| it.dir.is_none());
            let find = &|name: &str| match workload_by_name(name) {
                Ok(workload) if has_only_bins => Ok(scenario_of(workload)),
                _ => find(name),
            };
            let runs = raw.run.iter().enumerate();
            let variants = runs.flat_map(|(at, runs)| {
                let at = &mut file.cursor(&format!("run.{at}"));
                let expanded = runs.expand(at, find).into_iter();
                let variants = Vec::from_iter(expanded.map(|it| raw.campaign.to_variant(it, runs)));
                reject_ignored_options(at, &variants);
                variants
            });
            let variants = label_variants(variants.collect());
            raw.validate_names(file, &variants);
            // If there are only scenarios, a `bin` can only be meant to replace their commands.
            for program in &mut raw.program {
                if !variants
                    .iter()
                    .any(|it| runs_workload(program, &it.options))
                {
                    program.workloads = variants
                        .iter()
                        .map(|it| it.options.workload.clone())
                        .collect();
                }
            }
            let (mut cells, section) = (raw.build_cells(&variants), &raw.campaign);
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
    fn validate_names(&self, file: &mut TomlFile<'_>, variants: &[Variant]) {
        let (section, mut names) = (&self.campaign, BTreeSet::new());
        let workloads: BTreeSet<&str> = variants
            .iter()
            .map(|it| it.options.workload.as_str())
            .collect();
        for (number, program) in self.program.iter().enumerate() {
            let at = &mut file.cursor(&format!("program.{number}"));
            if program.bin.is_empty() && program.dir.is_none() {
                at.error(
                    "",
                    "missing key `bin`, or `dir` for the programs of a scenario",
                );
            }
            if program.bin.is_empty() {
                at.reject_keys(&["args"], "a program without `bin`");
            }
            if !names.insert(program.name.as_str()) {
                at.error("name", format!("duplicate program name `{}`", program.name));
            }
            for name in program
                .workloads
                .iter()
                .filter(|name| !workloads.contains(canonical_workload_name(name)))
            {
                at.error(
                    "workloads",
                    unknown_name_message("[[run]] workload", name, workloads.iter().copied()),
                );
            }
        }
        for (key, name) in [
            ("must_fail", &section.must_fail),
            ("must_pass", &section.must_pass),
        ] {
            match name.as_deref() {
                Some(name) if !names.contains(name) => file.cursor("campaign").error(
                    key,
                    unknown_name_message("program", name, names.iter().copied()),
                ),
                Some(_) if section.must_fail == section.must_pass => file.cursor("campaign").error(
                    "must_pass",
                    "`must_pass` and `must_fail` must name different programs",
                ),
                _ => {}
            }
        }
    }

    /// Reports the parts of the campaign that would never run.
    fn validate_cells(&self, file: &mut TomlFile<'_>, variants: &[Variant], cells: &[MatrixCell]) {
        let at = &mut file.cursor("campaign");
        if self.campaign.zoo
            && variants
                .iter()
                .all(|it| reference_bugs(&it.options).count() == 0)
        {
            at.error(
                "zoo",
                "`zoo` has no effect, because no workload has buggy nodes",
            );
        }
        let mut untested = BTreeSet::from_iter(variants.iter().map(|it| &it.options.workload));
        for cell in cells.iter().filter(|it| it.control.is_none()) {
            untested.remove(&cell.options.workload);
        }
        for name in untested {
            at.error(
                "",
                format!("no [[program]] is tested with the [[run]] of {name}"),
            );
        }
    }

    fn build_cells(&self, variants: &[Variant]) -> Vec<MatrixCell> {
        let section = &self.campaign;
        let cell = |(mut program, variant): (ProgramSpec, &Variant)| {
            let control = section.expected_verdict(&program);
            program.max_failure_rate = program.max_failure_rate.or(section.max_failure_rate);
            MatrixCell {
                program,
                options: variant.options.clone(),
                variant: variant.label.clone(),
                fixed_options: variant.fixed_options.clone(),
                timing: Timing::default(),
                control,
                swarm_testing: section.swarm != Some(false),
                planned_runs: 0,
            }
        };
        let own = self
            .program
            .iter()
            .flat_map(|program| std::iter::repeat(program.clone()).zip(variants));
        let own = own.filter(|(program, variant)| runs_workload(program, &variant.options));
        let servers = variants.iter().filter_map(|variant| {
            let server = server_program(&variant.options)?;
            let mut subjects = self
                .program
                .iter()
                .filter(|it| section.expected_verdict(it).is_none());
            (!subjects.any(|it| runs_workload(it, &variant.options))).then_some((server, variant))
        });
        let buggy_nodes = variants.iter().filter(|_| section.zoo).flat_map(|variant| {
            reference_bugs(&variant.options)
                .map(move |bug| (reference_program(&bug.node, Some(&bug.name)), variant))
        });
        let mut cells: Vec<MatrixCell> = own
            .chain(servers)
            .chain(buggy_nodes)
            .take(MAX_CELLS + 1)
            .map(cell)
            .collect();
        cells.sort_by_key(|cell| cell.control.is_some());
        cells
    }
}

impl CampaignSection {
    /// Returns the verdict that `program` must get, if it is a control.
    fn expected_verdict(&self, program: &ProgramSpec) -> Option<Verdict> {
        let mut controls = [
            (&self.must_fail, Verdict::Invalid),
            (&self.must_pass, Verdict::Valid),
        ]
        .into_iter();
        controls
            .find(|(name, _)| name.as_ref() == Some(&program.name))
            .map(|(_, expected)| expected)
    }

    /// Decides whether the runs with these options, from the table `matrix`, draw the others.
    fn to_variant(&self, mut options: RunOptions, matrix: &RunMatrix) -> Variant {
        let by_default = self.minutes.is_some() && self.swarm != Some(false);
        let fixed_options = self.vary.unwrap_or(by_default).then(|| {
            let scenario = resolve_scenario(&options).expect("the matrix has loaded it");
            let in_files = scenario.option_keys().into_iter();
            let keys = BTreeSet::from_iter(in_files.chain(matrix.0.keys().cloned()));
            if !keys.contains("nemesis") && options.nemesis.is_empty() {
                options.nemesis = swarm::default_faults(scenario, options.node_count);
            }
            if !matrix.0.contains_key("time_limit") {
                swarm::amortize_boot(&mut options);
            }
            keys
        });
        Variant {
            options,
            fixed_options,
            label: String::new(),
        }
    }

    /// Sets the number of runs of each cell according to the campaign's budget.
    fn allocate_runs(&self, at: &mut TableCursor<'_, '_>, cells: &mut [MatrixCell]) {
        let count = cells.iter().filter(|cell| cell.control.is_none()).count() as u32;
        if count == 0 {
            return at.error_if_first(
                "nothing to test: add a [[program]] that is not used for the \
                                      self-check",
            );
        }
        let per_cell = match (self.seeds, self.minutes) {
            (Some(seeds), _) => seeds,
            (None, Some(_)) => MAX_TIMED_SEEDS.min(MAX_RUNS / count),
            (None, None) => DEFAULT_SEEDS,
        };
        if per_cell.saturating_mul(count) > MAX_RUNS || cells.len() > MAX_CELLS {
            at.error(
                "seeds",
                format!("a campaign is limited to {MAX_CELLS} combinations and {MAX_RUNS} runs"),
            );
        }
        for cell in cells {
            cell.planned_runs = match cell.control.and(self.minutes) {
                Some(_) => per_cell.min(MAX_TIMED_CONTROL_SEEDS),
                None => per_cell,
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
            .any(|it| canonical_workload_name(it) == options.workload),
    }
}

/// Returns the program of a scenario that names its own commands, and therefore needs no
/// `[[program]]`.
fn server_program(options: &RunOptions) -> Option<ProgramSpec> {
    let scenario = resolve_scenario(options)
        .ok()
        .filter(|it| !it.needs_bin())?;
    Some(ProgramSpec {
        name: match scenario.transport {
            Some(_) => scenario.processes[0].name.clone(),
            None => scenario.name.clone(),
        },
        ..ProgramSpec::default()
    })
}
