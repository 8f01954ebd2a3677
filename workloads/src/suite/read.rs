//! Reading a suite from TOML.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Deserialize;

use super::{ClusterItem, Item, ItemKind, RunItem, Suite};
use crate::options::MOST_POINTS;
use crate::registry::{load_workload, workload_of};
use crate::rules::WrittenRule;
use crate::toml_file::{At, FileErrors, TomlFile, prose};
use crate::transcript::WrittenCase;
use crate::variant::{self, VariantTables};
use crate::workload::{Bug, Requirement};
use crate::workload_file::Find;
use crate::workload_file::written::WrittenRequirement;

/// A suite file: the items that a program is graded on.
#[derive(Deserialize, JsonSchema)]
#[schemars(title = "Splitbrain suite")]
pub(super) struct SuiteFile {
    suite: Head,
    #[serde(default)]
    item: Vec<WrittenItem>,
    /// Exceptions and delays for `splitbrain check-suite`, keyed by variant or bug name.
    #[serde(default)]
    variant: VariantTables,
    /// The requirements that a cluster must meet, each with the item that enforces it.
    #[serde(default)]
    requirement: BTreeMap<String, WrittenRequirement>,
}

#[derive(Deserialize, JsonSchema)]
struct Head {
    /// The suite's name, used in tables and reports.
    #[schemars(example = "my-suite")]
    name: String,
    /// A one-line description, shown in listings.
    #[schemars(example = "A short description")]
    title: String,
    /// Notes that help readers interpret the score.
    notes: Option<String>,
    /// Extra TOML to append to the scenario of every cluster item, before the item's own `more`.
    more: Option<String>,
}

#[derive(Deserialize, JsonSchema)]
struct WrittenItem {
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
    #[schemars(range(min = 0, max = MOST_POINTS))]
    points: Option<u32>,
    /// The program to run for this item instead of --bin, as a path relative to --dir.
    program: Option<String>,
    /// The item's visibility to students in Gradescope.
    #[schemars(extend("enum" = ["visible", "hidden", "after_due_date", "after_published"]))]
    visibility: Option<String>,
    #[serde(flatten)]
    kind: Kind,
}

#[derive(Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "lowercase")]
enum Kind {
    Transcript(WrittenCase),
    Run(Box<WrittenRun>),
    Cluster(ClusterItem),
    Suite {
        /// The name of a built-in suite, or the path to a suite or workload file relative to this
        /// file.
        #[schemars(example = "lww-kv")]
        suite: String,
    },
}

#[derive(Deserialize, JsonSchema)]
struct WrittenRun {
    #[serde(flatten)]
    run: RunItem,
    /// Message rules to check in addition to the workload's rules.
    #[serde(default)]
    rule: BTreeMap<String, WrittenRule>,
}

/// Reads a suite whose runs use the workloads that can be found.
pub(super) fn read(text: &str, find: Find<'_>) -> Result<Suite, FileErrors> {
    TomlFile::read(text, |file, written: SuiteFile| {
        let head = written.suite;
        let mut items: Vec<Item> = Vec::new();
        for (i, item) in written.item.into_iter().enumerate() {
            let at = &mut file.at(&format!("item.{i}"));
            if items.iter().any(|other| other.id == item.id) {
                let message = format!("duplicate item id `{}`", item.id);
                at.error("id", message);
            }
            let kind = match item.kind {
                Kind::Transcript(written) => ItemKind::Transcript(Box::new(written.read(at))),
                Kind::Suite { suite } => ItemKind::Suite(suite),
                Kind::Run(written) => {
                    for (name, rule) in &written.rule {
                        rule.read(&mut file.at(&format!("item.{i}.rule.{name}")), name);
                    }
                    let is_sound = !file.has_errors();
                    let at = &mut file.at(&format!("item.{i}"));
                    let rules = at.excerpt("rule").filter(|_| is_sound);
                    ItemKind::Run(Box::new(whole_run(at, written.run, rules, find)))
                }
                Kind::Cluster(mut cluster) => {
                    if let Some(more) = &head.more {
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
            name: head.name,
            title: head.title,
            notes: head.notes,
            requirements: read_requirements(file, &written.requirement, &items),
            variants: read_variants(file, written.variant, &items),
            items,
        }
    })
}

fn read_requirements(
    file: &mut TomlFile<'_>,
    tables: &BTreeMap<String, WrittenRequirement>,
    items: &[Item],
) -> Vec<Requirement> {
    let ids: Vec<_> = items.iter().map(|item| (&*item.id, &*item.id)).collect();
    let mut requirements = Vec::new();
    for (name, table) in file.in_order("requirement", tables) {
        let at = &mut file.at(&format!("requirement.{name}"));
        let item = at.choose("check", &table.check, &ids);
        requirements.extend(item.map(|item| Requirement {
            name: prose(name),
            text: prose(&table.text),
            check: prose(item),
            bug: table.bug.as_deref().map(|name| Bug {
                node: "",
                name: prose(name),
                doc: String::new(),
                fails: None,
                anomalies: Vec::new(),
                nemesis: Vec::new(),
                node_count: 1,
            }),
        }));
    }
    requirements
}

fn read_variants(file: &mut TomlFile<'_>, tables: VariantTables, items: &[Item]) -> VariantTables {
    let workloads = items.iter().filter_map(|item| match &item.kind {
        ItemKind::Run(run) => workload_of(&run.options).ok(),
        _ => None,
    });
    let bugs = workloads.flat_map(|workload| &workload.bugs);
    let bugs: Vec<&str> = bugs.map(|bug| bug.name).collect();
    let ids: Vec<&str> = items.iter().map(|item| item.id.as_str()).collect();
    variant::read(file, tables, &bugs, &ids)
}

/// A run needs a workload that exists, with the checks that it leaves out, and possible numbers.
/// What it does not say is as the file of the workload says.
fn whole_run(
    at: &mut At<'_, '_>,
    mut run: RunItem,
    rules: Option<String>,
    find: Find<'_>,
) -> RunItem {
    let mut workload = find(&run.options.workload)
        .map_err(|error| at.error("workload", error))
        .ok();
    if let (Some(base), Some(rules)) = (workload, rules) {
        // As a file of its own, so that a run directory has all that it was judged by.
        let whole = load_workload(&base.options.workload, &format!("{}\n{rules}", base.text));
        workload = whole
            .map_err(|all| at.error("rule", all.errors[0].message.clone()))
            .ok();
    }
    if let Some(Err(error)) = workload.map(|workload| workload.has_checks(&run.options.without)) {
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
    run.options = run.options.read(at, &defaults.unwrap_or_default());
    run
}
