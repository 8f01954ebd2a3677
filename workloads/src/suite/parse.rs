//! Parses a suite from TOML.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use super::run_item::{RawRun, find_workload};
use super::{Item, ItemKind, Suite};
use crate::loader::raw::RawRequirement;
use crate::loader::scenarios::{ScenarioResolver, resolve_workload};
use crate::options::MAX_POINTS;
use crate::suite::transcript::RawCase;
use crate::syntax::toml_file::{FileErrors, TomlFile, single_line};
use crate::workload::variant::VariantTables;
use crate::workload::{Bug, Requirement, variant};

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
    /// Notes that help readers interpret the score.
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
        let workload = header.workload.as_deref();
        let workload = workload.and_then(|it| find_workload(&mut file.cursor("suite"), it, find));
        let mut items: Vec<Item> = Vec::new();
        for (i, item) in raw.item.into_iter().enumerate() {
            let at = &mut file.cursor(&format!("item.{i}"));
            if items.iter().any(|other| other.id == item.id) {
                let message = format!("duplicate item id `{}`", item.id);
                at.error("id", message);
            }
            let kind = match item.kind {
                RawItemKind::Transcript(case) => ItemKind::Transcript(Box::new(case.resolve(at))),
                RawItemKind::Suite { suite } => ItemKind::Suite(suite),
                RawItemKind::Run(run) => ItemKind::Run(Box::new(run.resolve(
                    file,
                    &format!("item.{i}"),
                    workload.as_ref(),
                    find,
                ))),
            };
            items.push(Item {
                title: item.title.unwrap_or_else(|| item.id.clone()),
                id: item.id,
                points: item.points.unwrap_or(if let ItemKind::Suite(_) = kind {
                    100
                } else {
                    1
                }),
                program: item.program,
                visibility: item.visibility,
                kind,
            });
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

fn resolve_requirements(
    file: &mut TomlFile<'_>,
    tables: &BTreeMap<String, RawRequirement>,
    items: &[Item],
) -> Vec<Requirement> {
    let ids: Vec<_> = items.iter().map(|item| (&*item.id, &*item.id)).collect();
    let mut requirements = Vec::new();
    for (name, table) in file.tables_in_order("requirement", tables) {
        let at = &mut file.cursor(&format!("requirement.{name}"));
        let item = at.lookup("check", &table.check, &ids);
        requirements.extend(item.map(|item| Requirement {
            name: single_line(name),
            text: single_line(&table.text),
            check: single_line(item),
            bug: table.bug.as_deref().map(|name| Bug {
                node: String::new(),
                name: single_line(name),
                doc: String::new(),
                fails: None,
                anomalies: Vec::new(),
                nemesis: Vec::new(),
                node_count: 1,
                rare: false,
            }),
        }));
    }
    requirements
}

fn resolve_variants(
    file: &mut TomlFile<'_>,
    tables: VariantTables,
    items: &[Item],
) -> VariantTables {
    let workloads = items.iter().filter_map(|item| match &item.kind {
        ItemKind::Run(run) => resolve_workload(&run.options).ok(),
        _ => None,
    });
    let bugs = workloads.flat_map(|workload| &workload.bugs);
    let bugs: Vec<&str> = bugs.map(|bug| bug.name.as_str()).collect();
    let ids: Vec<&str> = items.iter().map(|item| item.id.as_str()).collect();
    variant::resolve(file, tables, &bugs, &ids)
}
