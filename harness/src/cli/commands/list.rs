//! `splitbrain list`: prints tables of built-in workloads, faults, suites and other items.

use checker::Guarantee;
use checker::models::ModelKind;
use clap::ValueEnum;
use nodes::quorum;
use results::Exit;
use workloads::built_in_workloads;
use workloads::fault::Fault;
use workloads::scenario;

use super::explain::concepts;
use crate::cli::flags::format::Format;
use crate::cli::flags::model_name::JEPSEN_CHECKERS;
use crate::cli::output::{Output, Row};
use crate::cli::store::RunFilters;
use crate::cli::{FatalError, store};

/// The kind of item that `splitbrain list` prints.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum ListKind {
    /// Workloads for `test -w`.
    Workloads,
    /// Faults for `test --nemesis`.
    Faults,
    /// Suites for `grade`.
    Suites,
    /// Scenarios for `test`.
    Scenarios,
    /// Models for `check --model`, with their consistency levels.
    Models,
    /// Reference nodes for `node`.
    Nodes,
    /// Bugs for `node --bug`.
    Bugs,
    /// Protocol error codes.
    Errors,
    /// Anomalies that checks can report.
    Anomalies,
    /// Past runs under runs/.
    Runs,
}

/// Runs `splitbrain list`.
pub(crate) fn run(
    kind: ListKind,
    filters: &RunFilters,
    output: &Output,
) -> Result<Exit, FatalError> {
    if (filters.is_set() || filters.format == Format::Json) && kind != ListKind::Runs {
        return Err(FatalError::usage(
            "filters and --format json are only supported by `list runs`",
        ));
    }
    let (header, rows) = match kind {
        ListKind::Workloads => (["workload", "description"], workload_rows()),
        ListKind::Faults => (["fault", "description"], fault_rows()),
        ListKind::Suites => (["suite", "description"], suite_rows()?),
        ListKind::Scenarios => (["scenario", "description"], scenario_rows()?),
        ListKind::Nodes => (["node", "description"], node_rows()),
        ListKind::Bugs => (["bug", "description"], bug_rows()),
        ListKind::Errors => (["error", "description"], error_rows()),
        ListKind::Anomalies => (["anomaly", "description"], super::explain::anomaly_rows()),
        ListKind::Models => return output.print(&render_models(output)).map(|()| Exit::Valid),
        ListKind::Runs => return store::list(filters, output),
    };
    output.print(&output.render_list(header, &rows))?;
    Ok(Exit::Valid)
}

fn row(name: impl Into<String>, text: impl Into<String>) -> Row {
    (name.into(), text.into())
}

fn workload_rows() -> Vec<Row> {
    built_in_workloads()
        .map(|workload| row(&workload.name, &workload.title))
        .collect()
}

fn fault_rows() -> Vec<Row> {
    Fault::ALL
        .iter()
        .map(|f| row(f.as_str(), f.doc()))
        .collect()
}

/// Renders the table of models. The two long lists of levels go in footnotes, to keep the rows
/// short.
fn render_models(output: &Output) -> String {
    let levels =
        |model| concepts::format_levels(Guarantee::supported_levels(model).iter().copied());
    let rows = ModelKind::ALL.iter().map(|&model| {
        let levels = match model {
            _ if model.is_plain_register() => "all register levels".to_owned(),
            _ if model.is_transactional() => "all isolation levels".to_owned(),
            _ => levels(model),
        };
        vec![
            model.as_str().to_owned(),
            levels,
            model.description().to_owned(),
        ]
    });
    let rows: Vec<_> = rows.collect();
    let jepsen = JEPSEN_CHECKERS
        .map(|(name, model, level)| format!("{name} ({} at {})", model.as_str(), level.as_str()));
    let footnote = |name, model| output.wrap(&format!("{name} levels: {}", levels(model)));
    [
        output.render_table(&["model", "consistency levels", "description"], &rows),
        footnote("Register", ModelKind::Register),
        footnote("Isolation", ModelKind::ListAppend),
        output.wrap(&format!(
            "Jepsen's names also work as models: {}.",
            jepsen.join(", ")
        )),
        "Run `splitbrain explain NAME` for details on a model or a consistency level.\n".to_owned(),
    ]
    .join("\n")
}

fn scenario_rows() -> Result<Vec<Row>, FatalError> {
    let title = |built_in: &scenario::BuiltInScenario| {
        let loaded = workloads::scenario_by_name(built_in.name)?;
        Ok(row(built_in.name, &loaded.title))
    };
    scenario::BUILT_IN.iter().map(title).collect()
}

fn suite_rows() -> Result<Vec<Row>, FatalError> {
    let title = |name| {
        let suite = crate::cli::suite::load(name)?;
        let title = format!("{} ({} points)", suite.title, suite.max_points());
        Ok(row(name, title))
    };
    crate::cli::suite::names().map(title).collect()
}

fn node_rows() -> Vec<Row> {
    let stdio = nodes::NODES.iter().chain(nodes::RAFT_VARIANTS);
    let stdio = stdio.map(|n| row(n.name, n.title));
    let in_python = built_in_workloads().filter(|w| nodes::exercise_program(&w.name).is_some());
    stdio
        .chain(in_python.map(|w| row(&w.name, format!("{} (requires python3)", w.title))))
        .chain([row(
            crate::batch::mutation::reference::ACK_ONLY_NODE,
            "Acknowledges every request without acting on it",
        )])
        .chain(quorum::PROGRAMS.map(|(name, title)| row(name, title)))
        .collect()
}

fn bug_rows() -> Vec<Row> {
    let bugs = built_in_workloads().flat_map(|workload| &workload.bugs);
    bugs.map(|bug| row(format!("{} --bug {}", bug.node, bug.name), &bug.doc))
        .collect()
}

fn error_rows() -> Vec<Row> {
    let definiteness = |definite: bool| if definite { "definite" } else { "indefinite" };
    protocol::ERROR_CODES
        .iter()
        .map(|e| {
            row(
                format!("{} {}", e.code, e.name),
                format!("{} ({})", e.doc, definiteness(e.definite)),
            )
        })
        .collect()
}
