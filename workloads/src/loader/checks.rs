//! Builds the checks of a workload file: guarantees, built-in monitors and message rules.

use std::sync::Arc;

use checker::{Guarantee, Level, ModelKind};

use super::raw::WorkloadFile;
use crate::builtin::{MONITORS, raft};
use crate::client::operations::Operations;
use crate::options::unknown_name_message;
use crate::rules::parse_allowlist_rule;
use crate::syntax::toml_file::{TableCursor, TomlFile, single_line};
use crate::workload::{CheckDef, CheckKind, CustomModelSpec, GuaranteeSpec, Workload};

/// Returns a guarantee check for each model of the operations, followed by the monitors of the
/// `[check.NAME]` tables.
pub(super) fn build_checks(
    file: &mut TomlFile<'_>,
    raw: &WorkloadFile,
    operations: &Operations,
) -> Vec<CheckDef> {
    let (header, mut checks) = (&raw.workload, Vec::new());
    if let Some(path) = &operations.custom_model {
        if header
            .level
            .as_ref()
            .is_some_and(|level| level != Level::Linearizable.as_str())
        {
            let error = "a custom model is always checked for linearizability: remove `level`";
            file.cursor("workload").error("level", error);
        }
        let ops = operations.ops.iter().filter(|op| op.is_custom);
        checks.push(CheckDef {
            name: "model".to_owned(),
            doc: "The history is linearizable with respect to the workload's model.".to_owned(),
            kind: CheckKind::CustomModel(CustomModelSpec {
                path: path.clone(),
                functions: ops.map(|op| (op.f.to_string(), op.f.to_string())).collect(),
            }),
        });
    } else if header.level.is_some() && operations.models().is_empty() && !file.has_errors() {
        let error = "`level` requires a model, such as model = \"kv\"";
        file.cursor("workload").error("level", error);
    }
    let lacks = |has: fn(ModelKind) -> bool| !operations.models().into_iter().any(has);
    if !header.initial.is_null() && lacks(ModelKind::has_initial_value) && !file.has_errors() {
        let error = "`initial` applies only to registers and banks: remove it";
        file.cursor("workload").error("initial", error);
    }
    if header.permits.is_some() && lacks(ModelKind::has_permits) && !file.has_errors() {
        let error = "`permits` applies only to semaphores: for other limits, use a rule with \
                     `at_most`";
        file.cursor("workload").error("permits", error);
    }
    for model in operations.models() {
        let level = parse_level(&mut file.cursor("workload"), header.level.as_deref(), model);
        let ops = operations.ops.iter().filter(|op| op.model == Some(model));
        checks.push(CheckDef {
            name: model.as_str().to_owned(),
            doc: format!("The {} is {}.", model.as_str(), level.adjective()),
            kind: CheckKind::Guarantee(GuaranteeSpec {
                guarantee: Guarantee { model, level },
                functions: ops
                    .filter_map(|op| {
                        let checker_name = op.function?.checker_name(&op.f);
                        Some((op.f.to_string(), checker_name.to_owned()))
                    })
                    .collect(),
                initial: header.initial.clone(),
                permits: header.permits.unwrap_or(1),
            }),
        });
    }
    apply_check_tables(file, raw, &mut checks);
    checks
}

/// Applies the `[check.NAME]` tables, each of which adds a monitor or renames the check of a model.
pub(super) fn apply_check_tables(
    file: &mut TomlFile<'_>,
    raw: &WorkloadFile,
    checks: &mut Vec<CheckDef>,
) {
    let original_names: Vec<String> = checks.iter().map(|check| check.name.clone()).collect();
    let models: Vec<(&str, usize)> = original_names.iter().map(String::as_str).zip(0..).collect();

    for (name, check) in file.tables_in_order("check", &raw.check) {
        let at = &mut file.cursor(&format!("check.{name}"));
        let name = single_line(name);
        let doc = single_line(&check.doc);
        match (&check.model, &check.monitor) {
            (Some(model), None) => {
                if let Some(index) = at.lookup("model", model, &models) {
                    checks[index].name = name;
                    checks[index].doc = doc;
                }
            }
            (None, Some(monitor)) => {
                let kind = at
                    .lookup("monitor", monitor, &MONITORS.concat())
                    .map(CheckKind::Monitor);
                checks.extend(kind.map(|kind| CheckDef { name, doc, kind }));
            }
            _ => at.error(
                "",
                "a check needs either `model` or `monitor`: to check messages, use [rule.NAME]",
            ),
        }
    }
}

/// Applies the `[raft]` table to the check of that name. Removes the inherited `leader` rule, which
/// only knows the built-in message names. The monitor checks the same property.
pub(super) fn apply_raft_table(
    file: &mut TomlFile<'_>,
    raw: &WorkloadFile,
    workload: &mut Workload,
) {
    let Some(table) = &raw.raft else { return };
    let at = &mut file.cursor("raft");
    let table = Arc::new(table.parse(at));
    let checks = &mut workload.checks;
    match checks.iter_mut().find(|check| check.name == raft::NAME) {
        Some(check) => check.kind = CheckKind::ConfiguredMonitor(table),
        None => {
            at.error_if_first("[raft] has no effect here: set extends = \"raft\" in [workload]");
        }
    }
    checks.retain(|check| check.name != "leader");
    for requirement in &mut workload.requirements {
        if requirement.check == "leader" {
            requirement.check = raft::NAME.to_owned();
        }
    }
}

/// Parses the consistency level for `model`. Reports an error and returns the default level if it
/// is missing or unsupported.
fn parse_level(at: &mut TableCursor<'_, '_>, name: Option<&str>, model: ModelKind) -> Level {
    let known = match model {
        // Nodes choose the version of each write, but a linearizability check would need to know it
        // at the invocation.
        ModelKind::LwwRegister | ModelKind::MvRegister => &[Level::Eventual][..],
        _ => Guarantee::supported_levels(model),
    };
    let (names, model) = (known.iter().map(|level| level.as_str()), model.as_str());
    match (
        name,
        known.iter().find(|level| Some(level.as_str()) == name),
    ) {
        (_, Some(level)) => return *level,
        (Some(name), _) => at.error(
            "level",
            unknown_name_message(&format!("{model} consistency level"), name, names),
        ),
        (None, _) => {
            let error = format!(
                "missing key `level`: set it to the weakest consistency level that a correct \
                 {model} must provide ({})",
                names.collect::<Vec<_>>().join(", ")
            );
            at.error("model", error);
        }
    }
    Level::default()
}

/// Adds a check for `between_nodes` and for each `[rule.NAME]` table.
pub(super) fn add_rules(file: &mut TomlFile<'_>, raw: &WorkloadFile, checks: &mut Vec<CheckDef>) {
    if let Some(messages) = &raw.workload.between_nodes {
        let rule = parse_allowlist_rule(&mut file.cursor("workload"), "between_nodes", messages);
        checks.push(CheckDef::from_rule("messages", rule));
    }
    CheckDef::add_rules(file, &raw.rule, checks);
}
