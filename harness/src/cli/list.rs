//! `splitbrain list`: what there is, as two columns.

use checker::judge::{Guarantee, ModelKind};
use nodes::quorum;
use results::Exit;
use workloads::options::Fault;
use workloads::{built_in_workloads, scenario};

use super::args::{Format, ListWhat};
use super::output::{Output, Row};
use super::store::{self, RunFilters};
use super::{Failure, concepts};

pub(super) fn run(what: ListWhat, filters: &RunFilters, output: &Output) -> Result<Exit, Failure> {
    if filters.format == Format::Json && what != ListWhat::Runs {
        return Err(Failure::usage(
            "--format json is only supported by `list runs`",
        ));
    }
    let (head, rows) = match what {
        ListWhat::Workloads => (["workload", "description"], workloads()),
        ListWhat::Faults => (["fault", "description"], faults()),
        ListWhat::Suites => (["suite", "description"], suites()?),
        ListWhat::Scenarios => (["scenario", "description"], scenarios()?),
        ListWhat::Nodes => (["node", "description"], nodes()),
        ListWhat::Bugs => (["bug", "description"], bugs()),
        ListWhat::Errors => (["error", "description"], errors()),
        ListWhat::Anomalies => (["anomaly", "description"], super::explain::all()),
        ListWhat::Models => return output.print(&models(output)).map(|()| Exit::Valid),
        ListWhat::Runs => return store::list(filters, output),
    };
    output.print(&output.list(head, &rows))?;
    Ok(Exit::Valid)
}

fn row(name: impl Into<String>, text: impl Into<String>) -> Row {
    (name.into(), text.into())
}

fn workloads() -> Vec<Row> {
    built_in_workloads().map(|w| row(w.name, w.title)).collect()
}

fn faults() -> Vec<Row> {
    Fault::ALL.iter().map(|f| row(f.word(), f.doc())).collect()
}

/// The table of models. The two long lists of levels follow it, to keep its rows short.
fn models(output: &Output) -> String {
    let levels = |model| concepts::level_names(Guarantee::levels(model).iter().copied());
    let rows = ModelKind::ALL.map(|model| {
        let levels = match model {
            _ if model.has_levels() => "all register levels".to_owned(),
            _ if model.is_transactional() => "all isolation levels".to_owned(),
            _ => levels(model),
        };
        vec![model.word().to_owned(), levels, model.meaning().to_owned()]
    });
    let footnote = |name, model| output.paragraph(&format!("{name} levels: {}", levels(model)));
    [
        output.table(&["model", "consistency levels", "description"], &rows),
        footnote("Register", ModelKind::Register),
        footnote("Isolation", ModelKind::ListAppend),
        "Run `splitbrain explain NAME` for details on a model or a consistency level.\n".to_owned(),
    ]
    .join("\n")
}

fn scenarios() -> Result<Vec<Row>, Failure> {
    let title = |built_in: &scenario::BuiltIn| {
        let scenario = built_in.scenario();
        scenario.map(|scenario| row(built_in.name, scenario.title))
    };
    let rows: Result<Vec<Row>, _> = scenario::BUILT_IN.iter().map(title).collect();
    rows.map_err(|errors| Failure::new(Exit::Internal, errors.to_string()))
}

fn suites() -> Result<Vec<Row>, Failure> {
    let title = |name| {
        let suite = super::suite::load(name)?;
        let title = format!("{} ({} points)", suite.title, suite.max_points());
        Ok(row(name, title))
    };
    super::suite::names().map(title).collect()
}

fn nodes() -> Vec<Row> {
    let stdio = nodes::NODES.iter().map(|n| row(n.name, n.title));
    let in_python = built_in_workloads().filter(|w| nodes::exercise_program(w.name).is_some());
    stdio
        .chain(in_python.map(|w| row(w.name, format!("{} (requires python3)", w.title))))
        .chain([row(
            super::node::YES_MAN,
            "Acknowledges every request without acting on it",
        )])
        .chain(quorum::PROGRAMS.map(|(name, title)| row(name, title)))
        .collect()
}

fn bugs() -> Vec<Row> {
    let stdio = built_in_workloads()
        .flat_map(|w| &w.bugs)
        .map(|b| (b.node, b.name, b.doc.as_str()));
    let quorum = quorum::QUORUM_BUGS
        .iter()
        .map(|b| (quorum::QUORUM_KV, b.name, b.what));
    stdio
        .chain(quorum)
        .map(|(node, name, what)| row(format!("{node} --bug {name}"), what))
        .collect()
}

fn errors() -> Vec<Row> {
    let sure = |definite: bool| if definite { "definite" } else { "indefinite" };
    protocol::ERRORS
        .iter()
        .map(|e| {
            row(
                format!("{} {}", e.code, e.name),
                format!("{} ({})", e.doc, sure(e.definite)),
            )
        })
        .collect()
}
