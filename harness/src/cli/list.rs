//! `splitbrain list`: what there is, as two columns.

use nodes::quorum;
use results::Exit;
use workloads::options::Fault;
use workloads::{built_in_workloads, scenario};

use super::Failure;
use super::args::{Format, ListWhat};
use super::output::{Output, Row};
use super::store::{self, RunFilters};

pub(super) fn run(what: ListWhat, filters: &RunFilters, output: &Output) -> Result<Exit, Failure> {
    let (head, rows) = match what {
        ListWhat::Workloads => (["workload", "what it tests"], workloads()),
        ListWhat::Faults => (["fault", "what it does"], faults()),
        ListWhat::Suites => (["suite", "what it grades"], suites()?),
        ListWhat::Scenarios => (["scenario", "what it demands"], scenarios()?),
        ListWhat::Nodes => (["node", "what it does"], nodes()),
        ListWhat::Bugs => (["bug", "what is wrong"], bugs()),
        ListWhat::Errors => (["error", "when to answer it"], errors()),
        ListWhat::Anomalies => (["anomaly", "what it means"], super::explain::all()),
        ListWhat::Runs => return store::list(filters, output),
    };
    if filters.format == Format::Json {
        return Err(Failure::usage("only `list runs` has a JSON document"));
    }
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
        .chain(in_python.map(|w| row(w.name, format!("{} (needs python3)", w.title))))
        .chain([row(
            super::node::YES_MAN,
            "Acknowledges every request and does nothing",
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
