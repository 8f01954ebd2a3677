//! Generates the mutation testing page for the built-in suites from the results of
//! `make nightly JOB=suite-mutation`.

use serde::Deserialize;
use workloads::suite::{BUILT_IN, built_in};
use workloads::{Variant, built_in_workloads, workload_names};

use super::markdown::{GENERATED_NOTICE, inline_code, paragraph, table};

/// The recorded result of one variant in one suite.
#[derive(Deserialize)]
struct Row {
    name: String,
    outcome: String,
    items: Vec<String>,
    #[serde(default)]
    reason: String,
}

/// Returns the name and the recorded rows of every built-in suite. A suite without a results file
/// has no rows.
fn load_results() -> Vec<(&'static str, Vec<Row>)> {
    let workloads = workload_names().filter(|name| built_in(name).is_none());
    let suites = BUILT_IN.iter().map(|suite| suite.name).chain(workloads);
    let read = |suite| {
        let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/measurements");
        let text = std::fs::read_to_string(format!("{dir}/suite_mutation/{suite}.jsonl"));
        let text = text.unwrap_or_default();
        let rows = text.lines().map(serde_json::from_str);
        (suite, rows.map(|row| row.expect("a row")).collect())
    };
    suites.map(read).collect()
}

/// Renders `reference/suite-mutation.md`.
pub(crate) fn render_page() -> String {
    let intro = paragraph(
        "This page shows how well the built-in suites distinguish correct programs from broken \
         ones. [`check-suite`](suites.md#mutation-testing) derives the variants below from each \
         suite's correct program. `make nightly JOB=suite-mutation` grades the variants with seed 1 and \
         updates this page. To run only specific suites, pass a list such as `SUITES=\"counter \
         raft\"`. In the tables, \"n/a\" means that the variant cannot differ from the correct \
         program, and an empty cell means that the variant was not graded.",
    );
    let results = load_results();
    let broken = paragraph(
        "A broken variant must lose points. Each cell shows the first item \
                            that the variant fails.",
    );
    let correct = paragraph("A correct variant must earn full points.");
    format!(
        "# Mutation testing results for suites\n\n{GENERATED_NOTICE}\n{intro}\n\
         ## Broken variants\n\n{broken}\n{}\n## Correct variants\n\n{correct}\n{}\n\
         ## Exceptions\n\n{}\n## Delays\n\n{}",
        render_matrix(&results, false),
        render_matrix(&results, true),
        render_exceptions(&results),
        render_delays(),
    )
}

fn render_matrix(results: &[(&str, Vec<Row>)], is_correct: bool) -> String {
    let variants = || {
        Variant::ALL
            .iter()
            .filter(move |variant| variant.is_correct() == is_correct)
    };
    let legend =
        variants().map(|variant| vec![inline_code(variant.as_str()), variant.doc().to_owned()]);
    let header: Vec<&str> = ["Suite"]
        .into_iter()
        .chain(variants().map(|variant| variant.as_str()))
        .collect();
    let rows = results.iter().map(|(suite, rows)| {
        let find_row = |variant: &Variant| rows.iter().find(|row| row.name == variant.as_str());
        let cells = variants().map(|variant| find_row(variant).map_or(String::new(), format_cell));
        [inline_code(suite)].into_iter().chain(cells).collect()
    });
    format!(
        "{}\n{}",
        table(&["Variant", "Behavior"], legend),
        table(&header, rows)
    )
}

fn format_cell(row: &Row) -> String {
    match row.outcome.as_str() {
        "caught" => inline_code(&row.items[0]),
        "not-applicable" => "n/a".to_owned(),
        "allowed" | "forbidden" => format!("[{}](#exceptions)", row.outcome),
        "passed" => "passed".to_owned(),
        other => format!("**{}**", other.to_uppercase()),
    }
}

fn render_exceptions(results: &[(&str, Vec<Row>)]) -> String {
    let rows = results.iter().flat_map(|(suite, rows)| {
        let is_exception = |row: &&Row| matches!(row.outcome.as_str(), "allowed" | "forbidden");
        let cells = |row: &Row| {
            vec![
                inline_code(suite),
                inline_code(&row.name),
                row.reason.clone(),
            ]
        };
        rows.iter().filter(is_exception).map(cells)
    });
    table(&["Suite", "Variant", "Reason"], rows)
}

fn render_delays() -> String {
    let intro = paragraph("These workloads override a [default delay](suites.md#exceptions).");
    let rows = built_in_workloads().flat_map(|workload| {
        workload.variants.iter().filter_map(|(name, table)| {
            let delay = format!("{} ms", table.delay_ms?);
            Some(vec![inline_code(&workload.name), inline_code(name), delay])
        })
    });
    format!(
        "{intro}\n{}",
        table(&["Workload", "Variant", "Delay"], rows)
    )
}

#[test]
fn every_suite_has_only_expected_mutation_results() {
    let mut problems = Vec::new();
    for (suite, rows) in load_results() {
        if rows.is_empty() {
            problems.push(format!("{suite}: no results"));
        }
        for row in rows {
            if matches!(row.outcome.as_str(), "survived" | "failed" | "unknown") {
                problems.push(format!("{suite}: {} {}", row.name, row.outcome));
            }
        }
    }
    assert!(
        problems.is_empty(),
        "run `make nightly JOB=suite-mutation`: {problems:#?}"
    );
}
