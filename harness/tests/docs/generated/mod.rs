//! Checks that the generated documentation is up to date. With `UPDATE_DOCS` set (`make docs`),
//! rewrites it instead.

mod anomalies;
mod clusters;
mod markdown;
mod options;
mod protocol;
mod suite_mutation;
mod workload;
mod zoo;

use std::fs;
use std::path::{Path, PathBuf};

use workloads::suite::{BUILT_IN, Suite};

use super::language_table::Measurements;

fn docs_dir() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs")
}

/// Returns every fully generated page except the zoo as (path relative to `docs/`, contents).
fn generated_pages(suites: &[Suite]) -> Vec<(String, String)> {
    let mut pages = vec![
        (
            "reference/anomalies.md".to_owned(),
            anomalies::render_page(),
        ),
        ("reference/languages.md".to_owned(), languages_page()),
        ("reference/options.md".to_owned(), options::render_page()),
        (
            "reference/suite-mutation.md".to_owned(),
            suite_mutation::render_page(),
        ),
        (
            "reference/workloads.md".to_owned(),
            workload::render_index(),
        ),
    ];
    for workload in workloads::built_in_workloads() {
        let name = format!("reference/workloads/{}.md", workload.name);
        pages.push((name, workload::render_page(workload, suites)));
    }
    pages
}

/// Renders the page with the measurements from `make nightly JOB=determinism`.
fn languages_page() -> String {
    let data = include_str!("../../fixtures/measurements/languages.json");
    let measurements: Measurements = serde_json::from_str(data).expect("invalid languages.json");
    measurements.to_markdown()
}

/// A generated section of a handwritten page.
struct Section {
    /// The path of the page, relative to `docs/`.
    page: &'static str,
    /// The name in the comments that enclose the section.
    marker: &'static str,
    text: String,
}

/// Returns every generated section of a handwritten page.
fn generated_sections(suites: &[Suite]) -> Vec<Section> {
    vec![
        Section {
            page: "reference/exercises.md",
            marker: "requirements",
            text: clusters::render_requirements(suites),
        },
        Section {
            page: "reference/formats.md",
            marker: "exit-codes",
            text: protocol::render_exit_codes(),
        },
        Section {
            page: "reference/protocol.md",
            marker: "error-codes",
            text: protocol::render_error_codes(),
        },
        Section {
            page: "reference/protocol.md",
            marker: "problems",
            text: protocol::render_problems(),
        },
    ]
}

fn should_update() -> bool {
    std::env::var_os("UPDATE_DOCS").is_some()
}

/// Compares a page with `expected`. If they differ, rewrites the page in update mode and returns an
/// error message otherwise.
fn check_or_update(path: &str, expected: &str) -> Result<(), String> {
    let file = docs_dir().join(path);
    if fs::read_to_string(&file).is_ok_and(|text| text == expected) {
        return Ok(());
    }
    if !should_update() {
        return Err(format!("docs/{path} is not up to date: run `make docs`"));
    }

    fs::create_dir_all(file.parent().expect("the page is in docs/")).expect("mkdir failed");
    fs::write(&file, expected).expect("failed to write the page");
    Ok(())
}

/// Returns the page of `section`, with the section's text between its markers.
fn replace_section(section: &Section) -> String {
    let page = fs::read_to_string(docs_dir().join(section.page)).expect(section.page);
    let begin = format!("<!-- {} -->\n", section.marker);
    let end = format!("<!-- /{} -->\n", section.marker);

    let (before, rest) = page
        .split_once(&begin)
        .expect("the start marker is missing");
    let (_, after) = rest.split_once(&end).expect("the end marker is missing");
    format!("{before}{begin}\n{}\n{end}{after}", section.text)
}

#[test]
fn generated_documents_are_up_to_date() {
    let suites: Vec<Suite> = BUILT_IN
        .iter()
        .map(|suite| suite.parse().expect("a suite"))
        .collect();

    let mut failures = Vec::new();
    for (path, text) in generated_pages(&suites) {
        if let Err(failure) = check_or_update(&path, &text) {
            failures.push(failure);
        }
    }

    for section in generated_sections(&suites) {
        let text = replace_section(&section);
        if let Err(failure) = check_or_update(section.page, &text) {
            failures.push(failure);
        }
    }

    assert!(failures.is_empty(), "\n{}\n", failures.join("\n"));
}

/// The page counts how many simulated runs detect each bug.
#[test]
#[ignore = "slow"]
fn zoo_page_is_up_to_date() {
    let page = zoo::render_page();

    assert_eq!(check_or_update("reference/zoo.md", &page), Ok(()));
}

#[test]
fn no_stale_workload_pages() {
    for entry in fs::read_dir(docs_dir().join("reference/workloads")).expect("a directory") {
        let file_name = entry.expect("an entry").file_name();
        let name = file_name.to_str().expect("a name");

        let has_workload =
            workloads::workload_names().any(|workload| name == format!("{workload}.md"));
        assert!(has_workload, "docs/reference/workloads/{name} is stale");
    }
}
