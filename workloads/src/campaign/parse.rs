//! Parses a campaign file and expands its matrix into cells.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::controls::{add_controls, reference_bugs, reference_program};
use super::plan::{Campaign, MatrixCell, ProgramSpec};
use super::{Timing, swarm};
use crate::loader::registry::{canonical_workload_name, workload_by_name};
use crate::loader::scenarios::{ScenarioResolver, resolve_scenario, scenario_of};
use crate::options::{MIN_POSITIVE, RunOptions, unknown_name_message};
use crate::random::Seed;
use crate::syntax::pattern::raw::one_or_many;
use crate::syntax::pattern::to_plain_string;
use crate::syntax::toml_file::{FileErrors, TableCursor, TomlFile, strict_schema};
use crate::workload::scenario::IgnoredOption;

/// Maximum number of runs in a campaign.
const MAX_RUNS: u32 = 10_000_000;
const MAX_CELLS: usize = 100_000;
/// Maximum number of option combinations that one `[[run]]` table may expand to.
const MAX_VARIANTS: usize = 1000;
/// Number of seeds per cell if the campaign sets no budget.
const DEFAULT_SEEDS: u32 = 10;
/// Maximum number of seeds per cell if the campaign sets only a time budget.
const MAX_TIMED_SEEDS: u32 = 100_000;
/// Maximum number of seeds per control if the campaign has a time budget.
const MAX_TIMED_CONTROL_SEEDS: u32 = 20;
/// Options whose value is itself a list. They are not expanded into combinations.
const LIST_OPTIONS: [&str; 3] = ["nemesis", "nemesis_target", "without"];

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

/// A `[[run]]` table. It takes the options of `splitbrain test`, each of which may be a list of
/// values to try.
#[derive(Deserialize)]
struct RunMatrix(BTreeMap<String, Value>);

impl JsonSchema for RunMatrix {
    fn schema_name() -> Cow<'static, str> {
        "Runs".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let mut options = strict_schema::<RunOptions>()["properties"].take();
        let all = options.as_object_mut().into_iter().flatten();
        for (_, property) in all.filter(|(key, _)| !LIST_OPTIONS.contains(&key.as_str())) {
            let list = json!({"type": "array", "minItems": 1});
            *property = json!({"description": property["description"], "anyOf": [property, list], "items": property});
        }
        schemars::json_schema!({"type": "object", "properties": options, "required": ["workload"]})
    }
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

impl RunMatrix {
    /// Returns the options for every combination in the Cartesian product of the lists.
    fn expand(&self, at: &mut TableCursor<'_, '_>, find: ScenarioResolver<'_>) -> Vec<RunOptions> {
        let mut product = vec![Map::new()];
        for (key, value) in &self.0 {
            let choices = if LIST_OPTIONS.contains(&key.as_str()) {
                std::slice::from_ref(value)
            } else {
                one_or_many(value)
            };
            if product.len() * choices.len() > MAX_VARIANTS {
                at.error(
                    key,
                    format!("the lists expand to more than {MAX_VARIANTS} combinations"),
                );
                return Vec::new();
            }
            let add_choice = |(prefix, choice): (&Map<_, _>, &Value)| {
                prefix
                    .clone()
                    .into_iter()
                    .chain([(key.clone(), choice.clone())])
                    .collect()
            };
            product = product
                .iter()
                .flat_map(|prefix| std::iter::repeat(prefix).zip(choices))
                .map(add_choice)
                .collect();
        }
        let parsed = product.into_iter().filter_map(|fields| {
            let given = serde_json::from_value::<RunOptions>(fields.into());
            let mut given = given
                .map_err(|error| at.error("", error.to_string()))
                .ok()?;
            given.workload = canonical_workload_name(&given.workload).to_owned();
            let scenario = find(&given.workload)
                .map_err(|error| at.error("workload", error.to_string()))
                .ok()?;
            (scenario.workload)
                .validate_check_names(&given.without)
                .unwrap_or_else(|error| at.error("without", error.to_string()));
            Some(given.resolve(at, &scenario.run_options()))
        });
        parsed.collect()
    }
}

/// One combination of the options of a `[[run]]` table.
struct Variant {
    options: RunOptions,
    /// See [`MatrixCell::fixed_options`].
    fixed_options: Option<BTreeSet<String>>,
    label: String,
}

/// Reports the keys of a `[[run]]` table that have no effect on any of its combinations.
fn reject_ignored_options(at: &mut TableCursor<'_, '_>, variants: &[Variant]) {
    let find = |variant: &Variant| {
        let scenario = resolve_scenario(&variant.options).expect("the matrix has loaded it");
        let draws_latency = variant.fixed_options.is_some() && swarm::accepts_any_load(scenario);
        let is_given =
            |key: &str| at.contains_key(key) && !(draws_latency && key == "latency_dist");
        scenario.ignored_options(&variant.options, is_given)
    };
    for ignored in IgnoredOption::common_to(variants.iter().map(find)) {
        at.error(&ignored.key, ignored.to_string());
    }
}

/// Removes duplicates, and labels each set of options with the values that distinguish it from
/// others with the same workload.
fn label_variants(mut all: Vec<Variant>) -> Vec<Variant> {
    let mut seen = BTreeSet::new();
    all.retain(|it| seen.insert(json!([it.options, it.fixed_options]).to_string()));
    let fields: Vec<Value> = all.iter().map(|it| json!(it.options)).collect();
    let label = |own: &Value| {
        let siblings: Vec<&Value> = fields
            .iter()
            .filter(|other| other["workload"] == own["workload"])
            .collect();
        let differing = own
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(key, value)| siblings.iter().any(|other| other[key] != **value));
        let assignments = differing.map(|(key, value)| {
            let values: Vec<String> = one_or_many(value).iter().map(to_plain_string).collect();
            format!("{key}={}", values.join(",").trim_end_matches(".0"))
        });
        assignments.collect::<Vec<_>>().join(" ")
    };
    let labelled = all.into_iter().zip(fields.iter().map(label));
    labelled
        .map(|(variant, label)| Variant { label, ..variant })
        .collect()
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
