//! `splitbrain list`: prints tables of built-in workloads, faults, suites and other items.

use checker::Guarantee;
use checker::models::ModelKind;
use clap::ValueEnum;
use nodes::quorum;
use results::Exit;
use workloads::fault::Fault;
use workloads::{built_in_workloads, scenario};

use super::explain::concepts;
use crate::cli::flags::format::Format;
use crate::cli::flags::model_name::JEPSEN_CHECKERS;
use crate::cli::output::{Output, Row};
use crate::cli::store::RunFilters;
use crate::cli::{FatalError, store, suite};
use crate::grade::mutation::reference::ACK_ONLY_NODE;
use crate::program::Settings;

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
    settings: &Settings,
) -> Result<Exit, FatalError> {
    if (filters.is_set() || filters.format == Format::Json) && kind != ListKind::Runs {
        return Err(FatalError::usage(
            "filters and --format json are only supported by `list runs`",
        ));
    }

    let (noun, rows) = match kind {
        ListKind::Workloads => ("workload", workload_rows()),
        ListKind::Faults => ("fault", fault_rows()),
        ListKind::Suites => ("suite", suite_rows(settings)?),
        ListKind::Scenarios => ("scenario", scenario_rows()?),
        ListKind::Nodes => ("node", node_rows()),
        ListKind::Bugs => ("bug", bug_rows()),
        ListKind::Errors => ("error", error_rows()),
        ListKind::Anomalies => ("anomaly", super::explain::anomaly_rows()),
        ListKind::Models => {
            output.print(&render_models(output))?;
            return Ok(Exit::Valid);
        }
        ListKind::Runs => return store::list(filters, output),
    };
    output.print(&output.render_list([noun, "description"], &rows))?;
    Ok(Exit::Valid)
}

fn row(name: &str, text: &str) -> Row {
    (name.to_owned(), text.to_owned())
}

fn workload_rows() -> Vec<Row> {
    built_in_workloads()
        .map(|workload| row(&workload.name, &workload.title))
        .collect()
}

fn fault_rows() -> Vec<Row> {
    Fault::ALL
        .iter()
        .map(|fault| row(fault.as_str(), fault.doc()))
        .collect()
}

/// Renders the table of models. The two long lists of levels go in footnotes, to keep the rows
/// short.
fn render_models(output: &Output) -> String {
    let rows: Vec<_> = ModelKind::ALL.iter().copied().map(model_row).collect();
    let jepsen = JEPSEN_CHECKERS
        .map(|(name, model, level)| format!("{name} ({} at {})", model.as_str(), level.as_str()));
    let footnote =
        |name, model| output.wrap(&format!("{name} levels: {}", supported_levels(model)));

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

fn model_row(model: ModelKind) -> Vec<String> {
    let levels = if model.is_plain_register() {
        "all register levels".to_owned()
    } else if model.is_transactional() {
        "all isolation levels".to_owned()
    } else {
        supported_levels(model)
    };

    vec![
        model.as_str().to_owned(),
        levels,
        model.description().to_owned(),
    ]
}

fn supported_levels(model: ModelKind) -> String {
    concepts::format_levels(Guarantee::supported_levels(model).iter().copied())
}

fn scenario_rows() -> Result<Vec<Row>, FatalError> {
    let mut rows = Vec::new();
    for built_in in scenario::BUILT_IN {
        let scenario = workloads::scenario_by_name(built_in.name)?;
        rows.push(row(built_in.name, &scenario.title));
    }
    Ok(rows)
}

fn suite_rows(settings: &Settings) -> Result<Vec<Row>, FatalError> {
    let mut rows = Vec::new();
    for name in suite::names() {
        let suite = suite::load(name, settings)?;
        let title = format!("{} ({} points)", suite.title, suite.max_points());
        rows.push(row(name, &title));
    }
    Ok(rows)
}

fn node_rows() -> Vec<Row> {
    let mut rows = Vec::new();
    for node in nodes::NODES.iter().chain(nodes::RAFT_VARIANTS) {
        rows.push(row(node.name, node.title));
    }

    for workload in built_in_workloads() {
        if nodes::exercise_program(&workload.name).is_some() {
            let title = format!("{} (requires python3)", workload.title);
            rows.push(row(&workload.name, &title));
        }
    }

    rows.push(row(
        ACK_ONLY_NODE,
        "Acknowledges every request without acting on it",
    ));
    for (name, title) in quorum::PROGRAMS {
        rows.push(row(name, title));
    }
    rows
}

fn bug_rows() -> Vec<Row> {
    built_in_workloads()
        .flat_map(|workload| &workload.bugs)
        .map(|bug| row(&format!("{} --bug {}", bug.node, bug.name), &bug.doc))
        .collect()
}

fn error_rows() -> Vec<Row> {
    let mut rows = Vec::new();
    for error in protocol::ERROR_CODES {
        let definiteness = if error.definite {
            "definite"
        } else {
            "indefinite"
        };
        let name = format!("{} {}", error.code, error.name);
        let description = format!("{} ({definiteness})", error.doc);
        rows.push((name, description));
    }
    rows
}
