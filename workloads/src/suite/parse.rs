//! Parses a suite from TOML.

use std::collections::BTreeMap;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::Deserialize;

use super::run_item::{RawRun, find_workload};
use super::{Item, ItemKind, SUITE_POINTS, Suite};
use crate::loader::raw::RawRequirement;
use crate::loader::scenarios::{ScenarioResolver, resolve_workload};
use crate::options::MAX_POINTS;
use crate::suite::transcript::RawCase;
use crate::syntax::toml_file::{FileErrors, TomlFile, single_line};
use crate::workload::variant::VariantTables;
use crate::workload::{Bug, Requirement, Workload, variant};

/// A suite file: the items that a program is graded on.
#[derive(Deserialize, JsonSchema)]
#[schemars(title = "Splitbrain suite")]
pub(super) struct SuiteFile {
    suite: RawHeader,
    #[serde(default)]
    item: Vec<RawItem>,
    /// Exceptions and delays for `splitbrain check-suite`, keyed by variant or bug name.
    #[serde(default)]
    variant: VariantTables,
    /// The requirements that the programs must meet, each with the item that enforces it.
    #[serde(default)]
    requirement: BTreeMap<String, RawRequirement>,
}

#[derive(Deserialize, JsonSchema)]
struct RawHeader {
    /// The suite's name, used in tables and reports.
    #[schemars(example = "my-suite")]
    name: String,
    /// A one-line description, shown in listings.
    #[schemars(example = "A short description")]
    title: String,
    /// The rules of the exercise, for the HTML report and `splitbrain explain`.
    notes: Option<String>,
    /// Whether to measure the program's election timeout, and to stretch the times of all run items
    /// if it is not about 200 ms.
    #[serde(default)]
    calibrate: bool,
    /// The workload of every run item that does not set its own. It replaces that of a scenario.
    workload: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
struct RawItem {
    /// The item's ID, which must be unique in the suite. Use letters, digits, - and _. It is also
    /// the name of the item's output directory.
    #[schemars(
        regex(pattern = r"^[A-Za-z0-9_-][A-Za-z0-9_.-]*$"),
        example = "a-short-name"
    )]
    id: String,
    /// A one-line description of the item.
    title: Option<String>,
    /// Points for the item. Defaults to 1, or to 100 for a nested suite.
    #[schemars(range(min = 0, max = MAX_POINTS))]
    points: Option<u32>,
    /// The program to run for this item instead of --bin, as a path relative to --dir.
    program: Option<String>,
    /// The item's visibility to students in Gradescope.
    #[schemars(extend("enum" = ["visible", "hidden", "after_due_date", "after_published"]))]
    visibility: Option<String>,
    #[serde(flatten)]
    kind: RawItemKind,
}

#[derive(Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase")]
enum RawItemKind {
    Transcript(RawCase),
    Run(Box<RawRun>),
    Suite {
        /// The name of a built-in suite, or the path to a suite or workload file relative to this
        /// file.
        #[schemars(example = "lww-kv")]
        suite: String,
    },
}

/// Parses and validates a suite. `find` resolves the scenarios and workloads that its items refer
/// to.
pub(super) fn parse(text: &str, find: ScenarioResolver<'_>) -> Result<Suite, FileErrors> {
    TomlFile::parse(text, |file, raw: SuiteFile| {
        let header = raw.suite;
        let workload = match &header.workload {
            Some(name) => find_workload(&mut file.cursor("suite"), name, find),
            None => None,
        };

        let mut items: Vec<Item> = Vec::new();
        for (index, item) in raw.item.into_iter().enumerate() {
            let path = format!("item.{index}");
            for item in item.expand(file, &path, workload.as_ref(), find) {
                if items.iter().any(|other| other.id == item.id) {
                    let message = format!("duplicate item id `{}`", item.id);
                    file.cursor(&path).error("id", message);
                }
                items.push(item);
            }
        }

        Suite {
            name: header.name,
            title: header.title,
            notes: header.notes,
            calibrate: header.calibrate,
            challenges: super::Challenges::new(&items),
            requirements: resolve_requirements(file, &raw.requirement, &items),
            variants: resolve_variants(file, raw.variant, &items),
            items,
        }
    })
}

impl RawItem {
    /// Like [`Self::resolve`], but returns an item for each of `tests`, if there are any.
    fn expand(
        self,
        file: &mut TomlFile<'_>,
        path: &str,
        default_workload: Option<&Arc<Workload>>,
        find: ScenarioResolver<'_>,
    ) -> Vec<Item> {
        let raw = match &self.kind {
            RawItemKind::Run(raw) if !raw.tests.is_empty() => raw,
            _ => return vec![self.resolve(file, path, default_workload, find)],
        };

        let mut names = Vec::from_iter(raw.tests.keys().map(String::as_str));
        file.sort_names(&format!("{path}.tests"), &mut names);

        let mut items = Vec::new();
        for name in names {
            let run = raw.resolve(Some(name), file, path, default_workload, find);
            let is_separator =
                |character: char| !character.is_ascii_alphanumeric() && character != '_';
            let words = Vec::from_iter(name.split(is_separator).filter(|word| !word.is_empty()));
            items.push(Item {
                id: format!("{}-{}", self.id, words.join(".")),
                title: match &self.title {
                    Some(title) => format!("{title}: {name}"),
                    None => name.to_owned(),
                },
                points: raw.tests[name].into(),
                program: None,
                visibility: self.visibility.clone(),
                kind: ItemKind::Run(Box::new(run)),
            });
            // The other tests would repeat the errors.
            if file.has_errors() {
                break;
            }
        }
        items
    }

    /// Validates the item at `path`. `default_workload` is the one in `[suite]`.
    fn resolve(
        self,
        file: &mut TomlFile<'_>,
        path: &str,
        default_workload: Option<&Arc<Workload>>,
        find: ScenarioResolver<'_>,
    ) -> Item {
        let kind = match self.kind {
            RawItemKind::Transcript(raw) => {
                let case = raw.resolve(&mut file.cursor(path));
                ItemKind::Transcript(Box::new(case))
            }
            RawItemKind::Run(raw) => {
                let run = raw.resolve(None, file, path, default_workload, find);
                ItemKind::Run(Box::new(run))
            }
            RawItemKind::Suite { suite } => ItemKind::Suite(suite),
        };
        let default_points = match kind {
            ItemKind::Suite(_) => SUITE_POINTS,
            ItemKind::Transcript(_) | ItemKind::Run(_) => 1,
        };

        Item {
            title: self.title.unwrap_or_else(|| self.id.clone()),
            id: self.id,
            points: self.points.unwrap_or(default_points),
            program: self.program,
            visibility: self.visibility,
            kind,
        }
    }
}

fn resolve_requirements(
    file: &mut TomlFile<'_>,
    tables: &BTreeMap<String, RawRequirement>,
    items: &[Item],
) -> Vec<Requirement> {
    let ids: Vec<_> = items.iter().map(|item| (item.id.as_str(), item)).collect();

    let mut requirements = Vec::new();
    for (name, table) in file.tables_in_order("requirement", tables) {
        let cursor = &mut file.cursor(&format!("requirement.{name}"));
        if let Some(item) = cursor.lookup("check", &table.check, &ids) {
            requirements.push(Requirement {
                name: single_line(name),
                text: single_line(&table.text),
                check: single_line(&item.id),
                bug: table.bug.as_deref().map(bug_named),
            });
        }
    }
    requirements
}

/// Returns a bug of which only the name is known.
fn bug_named(name: &str) -> Bug {
    Bug {
        node: String::new(),
        name: single_line(name),
        doc: String::new(),
        fails: None,
        anomalies: Vec::new(),
        nemesis: Vec::new(),
        node_count: 1,
        rare: false,
    }
}

fn resolve_variants(
    file: &mut TomlFile<'_>,
    tables: VariantTables,
    items: &[Item],
) -> VariantTables {
    let mut bugs = Vec::new();
    for item in items {
        if let ItemKind::Run(run) = &item.kind
            && let Ok(workload) = resolve_workload(&run.options)
        {
            bugs.extend(workload.bugs.iter().map(|bug| bug.name.as_str()));
        }
    }

    let ids: Vec<&str> = items.iter().map(|item| item.id.as_str()).collect();
    variant::resolve(file, tables, &bugs, &ids)
}
