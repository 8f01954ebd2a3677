//! Reads a campaign file, and multiplies it out.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use checker::Verdict;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde_json::{Map, Value, json};

use super::controls::{reference, usual, zoo};
use super::plan::{Campaign, Cell, Subject};
use crate::options::{LEAST, RunOptions, unknown};
use crate::pattern::text_of;
use crate::pattern::written::several;
use crate::random::Seed;
use crate::toml_file::{At, FileErrors, TomlFile, schema_of};
use crate::workload_file::Find;

/// Maximum numbers of runs, of cells, and of combinations of one `[[run]]`.
const MAX_RUNS: u32 = 10_000_000;
const MAX_CELLS: usize = 100_000;
const MAX_VARIANTS: usize = 1000;
/// Number of seeds where no budget is named, and where it is only time.
const SEEDS: u32 = 10;
const TIMED_SEEDS: u32 = 100_000;
/// Maximum number of seeds of a control where time is the budget.
const TIMED_CONTROL_SEEDS: u32 = 20;
/// Options that are lists themselves, and so are not multiplied out.
const LISTS: [&str; 2] = ["nemesis", "without"];

#[derive(Deserialize, JsonSchema)]
#[schemars(title = "Splitbrain campaign")]
struct CampaignFile {
    campaign: Head,
    #[serde(default)]
    program: Vec<Subject>,
    run: Vec<Runs>,
}

#[derive(Deserialize, JsonSchema)]
struct Head {
    /// The campaign's name, used in tables and directory names.
    #[schemars(example = &"nightly")]
    name: String,
    /// Number of seeds for each combination of program and options.
    #[schemars(range(min = 1, max = MAX_RUNS))]
    seeds: Option<u32>,
    /// Total number of runs, divided evenly among the combinations.
    #[schemars(range(min = 1, max = MAX_RUNS))]
    runs: Option<u32>,
    /// Time budget in minutes. No new run starts after it expires.
    #[schemars(range(min = LEAST, max = 1_000_000))]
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
    /// Whether to also test every buggy node from the zoo.
    #[serde(default)]
    zoo: bool,
    /// The known-bad program for the self-check. Defaults to a buggy node from the zoo.
    must_fail: Option<String>,
    /// The known-good program for the self-check. Defaults to the reference node.
    must_pass: Option<String>,
}

/// The options of `test`, each of which may be a list.
#[derive(Deserialize)]
struct Runs(BTreeMap<String, Value>);

impl JsonSchema for Runs {
    fn schema_name() -> Cow<'static, str> {
        "Runs".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        let mut options = schema_of::<RunOptions>()["properties"].take();
        let all = options.as_object_mut().into_iter().flatten();
        for (_, one) in all.filter(|(key, _)| !LISTS.contains(&key.as_str())) {
            let list = json!({"type": "array", "minItems": 1});
            *one = json!({"description": one["description"], "anyOf": [one, list], "items": one});
        }
        schemars::json_schema!({"type": "object", "properties": options, "required": ["workload"]})
    }
}

/// The JSON Schema of campaign files, for editors.
#[must_use]
pub fn schema() -> Value {
    schema_of::<CampaignFile>()
}

impl Campaign {
    /// Reads a campaign. `find` gives the workload of a name or a file.
    ///
    /// # Errors
    /// Everything that is wrong with the file, in the order of its lines.
    pub fn parse(text: &str, seed: Seed, find: Find<'_>) -> Result<Self, FileErrors> {
        TomlFile::read(text, |file, written: CampaignFile| {
            let runs = written.run.iter().enumerate();
            let variants =
                runs.flat_map(|(at, runs)| runs.variants(&mut file.at(&format!("run.{at}")), find));
            let variants = labelled(variants.collect());
            written.check_names(file, &variants);
            let (mut cells, head) = (written.cells(&variants), &written.campaign);
            head.budget(&mut file.at("campaign"), &mut cells);
            add_controls(&mut cells);
            Self {
                name: head.name.clone(),
                seed,
                minutes: head.minutes,
                shrinks: head.shrink,
                cells,
            }
        })
    }
}

impl Runs {
    /// The product of all lists.
    fn variants(&self, at: &mut At<'_, '_>, find: Find<'_>) -> Vec<RunOptions> {
        let mut product = vec![Map::new()];
        for (key, value) in &self.0 {
            let choices = if LISTS.contains(&key.as_str()) {
                std::slice::from_ref(value)
            } else {
                several(value)
            };
            if product.len() * choices.len() > MAX_VARIANTS {
                at.error(
                    key,
                    format!("the lists expand to more than {MAX_VARIANTS} combinations"),
                );
                return Vec::new();
            }
            let with = |(start, choice): (&Map<_, _>, &Value)| {
                start
                    .clone()
                    .into_iter()
                    .chain([(key.clone(), choice.clone())])
                    .collect()
            };
            product = product
                .iter()
                .flat_map(|start| std::iter::repeat(start).zip(choices))
                .map(with)
                .collect();
        }
        let read = product.into_iter().filter_map(|fields| {
            let given = serde_json::from_value::<RunOptions>(fields.into());
            let given = given
                .map_err(|error| at.error("", error.to_string()))
                .ok()?;
            let workload = find(&given.workload)
                .map_err(|error| at.error("workload", error))
                .ok()?;
            if workload.is_http() {
                at.error(
                    "workload",
                    "campaigns do not support HTTP cluster workloads",
                );
            }
            workload
                .has_checks(&given.without)
                .unwrap_or_else(|error| at.error("without", error));
            Some(given.read(at, &workload.options))
        });
        read.collect()
    }
}

/// Each set of options once, with those in which it differs from others of its workload.
fn labelled(mut all: Vec<RunOptions>) -> Vec<(RunOptions, String)> {
    let mut seen = BTreeSet::new();
    all.retain(|options| seen.insert(json!(options).to_string()));
    let fields: Vec<Value> = all.iter().map(|options| json!(options)).collect();
    let label = |own: &Value| {
        let rivals: Vec<&Value> = fields
            .iter()
            .filter(|other| other["workload"] == own["workload"])
            .collect();
        let differing = own
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(key, value)| rivals.iter().any(|other| other[key] != **value));
        let words = differing.map(|(key, value)| {
            let values: Vec<String> = several(value).iter().map(text_of).collect();
            format!("{key}={}", values.join(",").trim_end_matches(".0"))
        });
        words.collect::<Vec<_>>().join(" ")
    };
    all.into_iter().zip(fields.iter().map(label)).collect()
}

impl CampaignFile {
    fn check_names(&self, file: &mut TomlFile<'_>, variants: &[(RunOptions, String)]) {
        let (head, mut names) = (&self.campaign, BTreeSet::new());
        let workloads: BTreeSet<&str> = variants
            .iter()
            .map(|(options, _)| options.workload.as_str())
            .collect();
        for (number, program) in self.program.iter().enumerate() {
            let at = &mut file.at(&format!("program.{number}"));
            if !names.insert(program.name.as_str()) {
                at.error("name", format!("duplicate program name `{}`", program.name));
            }
            for name in program
                .workloads
                .iter()
                .filter(|name| !workloads.contains(name.as_str()))
            {
                at.error(
                    "workloads",
                    unknown("[[run]] workload", name, workloads.iter().copied()),
                );
            }
        }
        for (key, name) in [
            ("must_fail", &head.must_fail),
            ("must_pass", &head.must_pass),
        ] {
            match name.as_deref() {
                Some(name) if !names.contains(name) => file
                    .at("campaign")
                    .error(key, unknown("program", name, names.iter().copied())),
                Some(_) if head.must_fail == head.must_pass => file.at("campaign").error(
                    "must_pass",
                    "`must_pass` and `must_fail` must name different programs",
                ),
                _ => {}
            }
        }
    }

    fn cells(&self, variants: &[(RunOptions, String)]) -> Vec<Cell> {
        let head = &self.campaign;
        let cell = |(mut program, (options, variant)): (Subject, &(RunOptions, String))| {
            let mut controls = [
                (&head.must_fail, Verdict::Invalid),
                (&head.must_pass, Verdict::Valid),
            ]
            .into_iter();
            let control = controls
                .find(|(name, _)| name.as_ref() == Some(&program.name))
                .map(|(_, must)| must);
            program.max_failure_rate = program.max_failure_rate.or(head.max_failure_rate);
            Cell {
                program,
                options: options.clone(),
                variant: variant.clone(),
                control,
                swarms: head.swarm != Some(false),
                planned: 0,
            }
        };
        let own = self
            .program
            .iter()
            .flat_map(|program| std::iter::repeat(program.clone()).zip(variants));
        let own = own.filter(|(program, (options, _))| {
            program.workloads.is_empty() || program.workloads.contains(&options.workload)
        });
        let animals = variants.iter().filter(|_| head.zoo).flat_map(|variant| {
            zoo(&variant.0).map(move |bug| (reference(bug.node, Some(bug.name)), variant))
        });
        let mut cells: Vec<Cell> = own.chain(animals).take(MAX_CELLS + 1).map(cell).collect();
        cells.sort_by_key(|cell| cell.control.is_some());
        cells
    }
}

impl Head {
    /// Gives each cell its number of runs.
    fn budget(&self, at: &mut At<'_, '_>, cells: &mut [Cell]) {
        let count = cells.iter().filter(|cell| cell.control.is_none()).count() as u32;
        if count == 0 {
            return at.error_if_first(
                "nothing to test: add a [[program]] that is not used for the \
                                      self-check",
            );
        }
        let (each, rest) = match (self.seeds, self.runs, self.minutes) {
            (Some(_), Some(_), _) => {
                return at.error("runs", "`seeds` and `runs` cannot be used together");
            }
            (Some(seeds), ..) => (seeds, 0),
            (_, Some(runs), _) => (runs / count, runs % count),
            (.., Some(_)) => (TIMED_SEEDS.min(MAX_RUNS / count), 0),
            _ => (SEEDS, 0),
        };
        if each == 0 {
            at.error(
                "runs",
                format!(
                    "`runs` must be at least {count}, the number of combinations of programs \
                         and options"
                ),
            );
        } else if each.saturating_mul(count) > MAX_RUNS || cells.len() > MAX_CELLS {
            at.error(
                "seeds",
                format!("a campaign is limited to {MAX_CELLS} combinations and {MAX_RUNS} runs"),
            );
        }
        for (number, cell) in (0..).zip(cells) {
            cell.planned = match cell.control.and(self.minutes) {
                Some(_) => each.min(TIMED_CONTROL_SEEDS),
                None => each + u32::from(number < rest),
            };
        }
    }
}

/// Gives each workload the controls that it lacks.
fn add_controls(cells: &mut Vec<Cell>) {
    let mut have: BTreeSet<_> = cells
        .iter()
        .map(|cell| (cell.options.workload.clone(), cell.control))
        .collect();
    for at in 0..cells.len() {
        for must in [Verdict::Invalid, Verdict::Valid] {
            let given = &cells[at].options;
            let mut is_new =
                |options: &RunOptions| have.insert((options.workload.clone(), Some(must)));
            let control = is_new(given).then(|| usual(given, must)).flatten();
            let control = control
                .filter(|own| own.options.workload == given.workload || is_new(&own.options));
            cells.extend(control);
        }
    }
}
