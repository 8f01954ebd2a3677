//! Generates the mutation testing page for the built-in suites from the results of
//! `.ci/suite-mutation`.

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
    suites.map(|suite| (suite, load_rows(suite))).collect()
}

/// Reads the results file of `suite`, if it has one.
fn load_rows(suite: &str) -> Vec<Row> {
    let path = support::fixtures_dir().join(format!("measurements/suite_mutation/{suite}.jsonl"));
    let text = std::fs::read_to_string(path).unwrap_or_default();
    text.lines()
        .map(|line| serde_json::from_str(line).expect("a row"))
        .collect()
}

/// Renders `reference/suite-mutation.md`.
pub(crate) fn render_page() -> String {
    let intro = paragraph(
        "This page shows how well the built-in suites distinguish correct programs from broken \
         ones. [`check-suite`](suites.md#mutation-testing) derives the variants below from each \
         suite's correct program. `.ci/suite-mutation` grades the variants with seed \
         1 and updates this page. To run only specific suites, pass a list such as \
         `SUITES=\"counter raft\"`. In the tables, \"n/a\" means that the variant cannot differ \
         from the correct program, and an empty cell means that the variant was not graded.",
    );
    let results = load_results();
    let broken = paragraph(
        "A broken variant must lose points. Each cell shows the first item that the variant fails.",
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
    let mut variants = Variant::ALL.to_vec();
    variants.retain(|variant| variant.is_correct() == is_correct);

    let mut legend = Vec::new();
    let mut header = vec!["Suite"];
    for variant in &variants {
        legend.push(vec![
            inline_code(variant.as_str()),
            variant.doc().to_owned(),
        ]);
        header.push(variant.as_str());
    }

    let mut matrix = Vec::new();
    for (suite, rows) in results {
        let mut cells = vec![inline_code(suite)];
        for variant in &variants {
            let row = rows.iter().find(|row| row.name == variant.as_str());
            cells.push(row.map(format_cell).unwrap_or_default());
        }
        matrix.push(cells);
    }

    format!(
        "{}\n{}",
        table(&["Variant", "Behavior"], legend),
        table(&header, matrix)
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
    let mut exceptions = Vec::new();
    for (suite, rows) in results {
        for row in rows {
            if matches!(row.outcome.as_str(), "allowed" | "forbidden") {
                exceptions.push(vec![
                    inline_code(suite),
                    inline_code(&row.name),
                    row.reason.clone(),
                ]);
            }
        }
    }
    table(&["Suite", "Variant", "Reason"], exceptions)
}

fn render_delays() -> String {
    let intro = paragraph("These workloads override a [default delay](suites.md#exceptions).");

    let mut rows = Vec::new();
    for workload in built_in_workloads() {
        for (name, variant) in &workload.variants {
            if let Some(delay_ms) = variant.delay_ms {
                let delay = format!("{delay_ms} ms");
                rows.push(vec![inline_code(&workload.name), inline_code(name), delay]);
            }
        }
    }

    let delays = table(&["Workload", "Variant", "Delay"], rows);
    format!("{intro}\n{delays}")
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
        "run `.ci/suite-mutation`: {problems:#?}"
    );
}
