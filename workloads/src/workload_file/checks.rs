//! The checks of a workload file: guarantees, monitors in Rust, and rules.

use checker::{Guarantee, Level, ModelKind};

use super::written::WorkloadFile;
use crate::operations::Operations;
use crate::options::unknown;
use crate::rules::{Rule, allowed};
use crate::toml_file::{At, TomlFile, prose};
use crate::workload::{CheckDef, Guaranteed, Judge};
use crate::{anti_entropy, echo, kafka, lin_tso, lww_kv, unique_ids, vector_kv};

/// The checks that runs of every workload can have.
pub(super) const COMMON: [&str; 6] = [
    "protocol",
    "crash",
    "progress",
    crate::SIDE_CHANNEL,
    "availability",
    "limits",
];

/// A check for each model that the operations have, and those that `[check.NAME]` names.
pub(super) fn of_operations(
    file: &mut TomlFile<'_>,
    written: &WorkloadFile,
    operations: &Operations,
) -> Vec<CheckDef> {
    let (head, mut checks) = (&written.workload, Vec::new());
    if head.level.is_some() && operations.models().is_empty() && !file.has_errors() {
        let error = "`level` requires a model, such as model = \"kv\"";
        file.at("workload").error("level", error);
    }
    let counts =
        |model: &ModelKind| matches!(model, ModelKind::Semaphore | ModelKind::CountingSemaphore);
    if head.permits.is_some() && !operations.models().iter().any(counts) && !file.has_errors() {
        let error = "`permits` applies only to semaphores: for other limits, use a rule with \
                     `at_most`";
        file.at("workload").error("permits", error);
    }
    for model in operations.models() {
        let level = level(&mut file.at("workload"), head.level.as_deref(), model);
        let ops = operations.ops.iter().filter(|op| op.model == Some(model));
        checks.push(CheckDef {
            name: model.word(),
            doc: prose(&format!("The {} is {}.", model.word(), level.adjective())),
            judge: Judge::Guarantee(Guaranteed {
                guarantee: Guarantee { model, level },
                functions: ops
                    .filter_map(|op| Some((op.f, op.function?.judged_as(op.f))))
                    .collect(),
                initial: head.initial.clone(),
                permits: head.permits.unwrap_or(1),
            }),
        });
    }
    add_named(file, written, &mut checks);
    checks
}

/// Adds the monitors that `[check.NAME]` names, and renames the checks of models.
pub(super) fn add_named(
    file: &mut TomlFile<'_>,
    written: &WorkloadFile,
    checks: &mut Vec<CheckDef>,
) {
    let models: Vec<(&str, usize)> = checks.iter().map(|check| check.name).zip(0..).collect();
    let monitors = [
        echo::MONITORS,
        unique_ids::MONITORS,
        lin_tso::MONITORS,
        kafka::MONITORS,
        lww_kv::MONITORS,
        vector_kv::MONITORS,
        anti_entropy::MONITORS,
        crate::raft::MONITORS,
        crate::cas::MONITORS,
        crate::exercises::MONITORS,
    ];
    for (name, check) in file.in_order("check", &written.check) {
        let at = &mut file.at(&format!("check.{name}"));
        let (name, doc) = (prose(name), prose(&check.doc));
        match (&check.model, &check.monitor) {
            (Some(model), None) => {
                if let Some(number) = at.choose("model", model, &models) {
                    (checks[number].name, checks[number].doc) = (name, doc);
                }
            }
            (None, Some(monitor)) => {
                let judge = at
                    .choose("monitor", monitor, &monitors.concat())
                    .map(Judge::Monitor);
                checks.extend(judge.map(|judge| CheckDef { name, doc, judge }));
            }
            _ => at.error(
                "",
                "a check needs either `model` or `monitor`: to check messages, use [rule.NAME]",
            ),
        }
    }
}

/// The level that is promised of a model.
fn level(at: &mut At<'_, '_>, word: Option<&str>, model: ModelKind) -> Level {
    let known = match model {
        // Nodes choose the versions of writes, which a linearization needs at their invocations.
        ModelKind::LwwRegister | ModelKind::MvRegister => &[Level::Eventual][..],
        _ => Guarantee::levels(model),
    };
    let (words, model) = (known.iter().map(|level| level.word()), model.word());
    match (word, known.iter().find(|level| Some(level.word()) == word)) {
        (_, Some(level)) => return *level,
        (Some(word), _) => at.error(
            "level",
            unknown(&format!("{model} consistency level"), word, words),
        ),
        (None, _) => {
            let error = format!(
                "missing key `level`: set it to the weakest consistency level that a correct \
                 {model} must provide ({})",
                words.collect::<Vec<_>>().join(", ")
            );
            at.error("model", error);
        }
    }
    Level::default()
}

/// Adds the rules of a file.
pub(super) fn add_rules(
    file: &mut TomlFile<'_>,
    written: &WorkloadFile,
    checks: &mut Vec<CheckDef>,
) {
    let check = |name: &str, rule: Rule| CheckDef {
        name: prose(name),
        doc: prose(&format!("{}.", rule.title)),
        judge: Judge::Rule(Box::leak(Box::new(rule))),
    };
    if let Some(messages) = &written.workload.between_nodes {
        checks.push(check(
            "messages",
            allowed(&mut file.at("workload"), "between_nodes", messages),
        ));
    }
    for (name, rule) in file.in_order("rule", &written.rule) {
        let at = &mut file.at(&format!("rule.{name}"));
        if COMMON.contains(&name) || checks.iter().any(|check| check.name == name) {
            at.error(
                "",
                format!("a check named `{name}` already exists: rename this rule"),
            );
        }
        checks.extend(rule.read(at, name).map(|rule| check(name, rule)));
    }
}
