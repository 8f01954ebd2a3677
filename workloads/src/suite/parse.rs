//! Parses a suite from TOML.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use super::{ClusterItem, Item, ItemKind, RunItem, Suite};
use crate::loader::WorkloadResolver;
use crate::loader::raw::RawRequirement;
use crate::loader::registry::{canonical_workload_name, load_workload, resolve_workload};
use crate::options::MAX_POINTS;
use crate::rules::RawRule;
use crate::suite::transcript::RawCase;
use crate::syntax::toml_file::{FileErrors, TableCursor, TomlFile, leak_single_line};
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
    /// The requirements that a cluster must meet, each with the item that enforces it.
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
    /// Extra TOML to append to the scenario of every cluster item, before the item's own `more`.
    more: Option<String>,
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
    Cluster(ClusterItem),
    Suite {
        /// The name of a built-in suite, or the path to a suite or workload file relative to this
        /// file.
        #[schemars(example = "lww-kv")]
        suite: String,
    },
}

#[derive(Deserialize, JsonSchema)]
struct RawRun {
    #[serde(flatten)]
    run: RunItem,
    /// Message rules to check in addition to the workload's rules.
    #[serde(default)]
    rule: BTreeMap<String, RawRule>,
}

/// Parses and validates a suite. `find` resolves the workloads that its items refer to.
pub(super) fn parse(text: &str, find: WorkloadResolver<'_>) -> Result<Suite, FileErrors> {
    TomlFile::parse(text, |file, raw: SuiteFile| {
        let header = raw.suite;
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
                RawItemKind::Run(raw_run) => {
                    for (name, rule) in &raw_run.rule {
                        rule.parse(&mut file.cursor(&format!("item.{i}.rule.{name}")), name);
                    }
                    let is_valid = !file.has_errors();
                    let at = &mut file.cursor(&format!("item.{i}"));
                    let rules = at.extract_toml("rule").filter(|_| is_valid);
                    ItemKind::Run(Box::new(resolve_run(at, raw_run.run, rules, find)))
                }
                RawItemKind::Cluster(mut cluster) => {
                    if let Some(more) = &header.more {
                        cluster.more = format!("{more}\n{}", cluster.more);
                    }
                    ItemKind::Cluster(cluster)
                }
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
            name: leak_single_line(name),
            text: leak_single_line(&table.text),
            check: leak_single_line(item),
            bug: table.bug.as_deref().map(|name| Bug {
                node: "",
                name: leak_single_line(name),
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
    let bugs: Vec<&str> = bugs.map(|bug| bug.name).collect();
    let ids: Vec<&str> = items.iter().map(|item| item.id.as_str()).collect();
    variant::resolve(file, tables, &bugs, &ids)
}

/// Validates the workload, skipped checks and options of a run item, and adds the item's own
/// `rules` to the workload. Omitted options take the workload's defaults.
fn resolve_run(
    at: &mut TableCursor<'_, '_>,
    mut run: RunItem,
    rules: Option<String>,
    find: WorkloadResolver<'_>,
) -> RunItem {
    run.options.workload = canonical_workload_name(&run.options.workload).to_owned();
    let mut workload = find(&run.options.workload)
        .map_err(|error| at.error("workload", error))
        .ok();
    if let (Some(base), Some(rules)) = (workload, rules) {
        // Merge the rules into the workload's source, so that the run directory records everything
        // that the run was checked against.
        let merged = load_workload(&base.options.workload, &format!("{}\n{rules}", base.text));
        workload = merged
            .map_err(|all| at.error("rule", all.errors[0].message.clone()))
            .ok();
    }
    if let Some(Err(error)) =
        workload.map(|workload| workload.validate_check_names(&run.options.without))
    {
        at.error("without", error);
    }
    if workload.is_some_and(|workload| workload.is_http()) {
        at.error(
            "workload",
            "this workload uses HTTP: set kind = \"cluster\" and use `scenario` instead of \
             `workload`",
        );
    }
    let defaults = workload.map(|workload| workload.options.clone());
    run.options = run.options.resolve(at, &defaults.unwrap_or_default());
    run
}
