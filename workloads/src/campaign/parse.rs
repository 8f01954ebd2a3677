//! Parses a campaign file and expands its matrix into cells.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::controls::{default_control, reference_bugs, reference_program};
use super::plan::{Campaign, MatrixCell, ProgramSpec};
use super::{Timing, swarm};
use crate::loader::registry::canonical_workload_name;
use crate::loader::scenarios::{ScenarioResolver, resolve_scenario};
use crate::options::{MIN_POSITIVE, RunOptions, unknown_name_message};
use crate::random::Seed;
use crate::syntax::pattern::raw::one_or_many;
use crate::syntax::pattern::to_plain_string;
use crate::syntax::toml_file::{FileErrors, TableCursor, TomlFile, strict_schema};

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
        TomlFile::parse(text, |file, raw: CampaignFile| {
            let runs = raw.run.iter().enumerate();
            let variants = runs.flat_map(|(at, runs)| {
                let expanded = runs.expand(&mut file.cursor(&format!("run.{at}")), find);
                expanded
                    .into_iter()
                    .map(|options| raw.campaign.to_variant(options, runs))
            });
            let variants = label_variants(variants.collect());
            raw.validate_names(file, &variants);
            let (mut cells, section) = (raw.build_cells(&variants), &raw.campaign);
            section.allocate_runs(&mut file.cursor("campaign"), &mut cells);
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
                .map_err(|error| at.error("workload", error))
                .ok()?;
            (scenario.workload)
                .validate_check_names(&given.without)
                .unwrap_or_else(|error| at.error("without", error));
            Some(given.resolve(at, &scenario.options))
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

    fn build_cells(&self, variants: &[Variant]) -> Vec<MatrixCell> {
        let section = &self.campaign;
        let cell = |(mut program, variant): (ProgramSpec, &Variant)| {
            let mut controls = [
                (&section.must_fail, Verdict::Invalid),
                (&section.must_pass, Verdict::Valid),
            ]
            .into_iter();
            let control = controls
                .find(|(name, _)| name.as_ref() == Some(&program.name))
                .map(|(_, expected)| expected);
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
        let own = own.filter(|(program, Variant { options, .. })| {
            let is_listed = |name: &String| canonical_workload_name(name) == options.workload;
            let is_listed = program.workloads.is_empty() || program.workloads.iter().any(is_listed);
            is_listed && (program.bin.is_empty() || server_program(options).is_none())
        });
        let servers = variants.iter().filter_map(|variant| {
            let has_dir = self.program.iter().any(|program| program.bin.is_empty());
            Some((
                server_program(&variant.options).filter(|_| !has_dir)?,
                variant,
            ))
        });
        let buggy_nodes = variants.iter().filter(|_| section.zoo).flat_map(|variant| {
            reference_bugs(&variant.options)
                .map(move |bug| (reference_program(bug.node, Some(bug.name)), variant))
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
    /// Decides whether the runs with these options, from the table `matrix`, draw the others.
    fn to_variant(&self, mut options: RunOptions, matrix: &RunMatrix) -> Variant {
        let by_default = self.minutes.is_some() && self.swarm != Some(false);
        let fixed_options = self.vary.unwrap_or(by_default).then(|| {
            let scenario = resolve_scenario(&options).expect("the matrix has loaded it");
            let files = [
                &options.workload_text,
                &scenario.workload.options.workload_text,
            ];
            let in_files = files.into_iter().flatten().flat_map(|it| option_keys(it));
            let keys = BTreeSet::from_iter(in_files.chain(matrix.0.keys().cloned()));
            if !keys.contains("nemesis") && options.nemesis.is_empty() {
                options.nemesis = swarm::default_faults(scenario, options.node_count);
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

/// Returns the keys in the `[options]` table of a workload or scenario file.
fn option_keys(text: &str) -> Vec<String> {
    let file: toml::Table = text.parse().expect("the file has been loaded");
    let options = file.get("options").and_then(toml::Value::as_table);
    Vec::from_iter(options.into_iter().flat_map(|it| it.keys().cloned()))
}

/// Returns the program of a scenario that names its own commands, and therefore needs no
/// `[[program]]`.
fn server_program(options: &RunOptions) -> Option<ProgramSpec> {
    let scenario = resolve_scenario(options)
        .ok()
        .filter(|it| !it.needs_bin())?;
    Some(ProgramSpec {
        name: scenario.processes[0].name.clone(),
        ..ProgramSpec::default()
    })
}

/// Adds a default known-bad and known-good control for each workload that lacks one.
fn add_controls(cells: &mut Vec<MatrixCell>) {
    let mut existing: BTreeSet<_> = cells
        .iter()
        .map(|cell| (cell.options.workload.clone(), cell.control))
        .collect();
    for index in 0..cells.len() {
        for expected in [Verdict::Invalid, Verdict::Valid] {
            let given = &cells[index].control_options();
            let mut is_new =
                |options: &RunOptions| existing.insert((options.workload.clone(), Some(expected)));
            let control = is_new(given)
                .then(|| default_control(given, expected))
                .flatten();
            let control = control
                .filter(|own| own.options.workload == given.workload || is_new(&own.options));
            cells.extend(control);
        }
    }
}
