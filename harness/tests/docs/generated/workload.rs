//! Generates a reference page for each workload, and their index.

use workloads::suite::{ItemKind, Suite};
use workloads::{Workload, built_in_workloads};

use super::markdown::{GENERATED_NOTICE, code_block, inline_code, paragraph, table};

/// Renders `reference/workloads.md`.
pub(crate) fn render_index() -> String {
    let rows = built_in_workloads().map(|workload| {
        let link = format!("[{0}](workloads/{0}.md)", workload.name);
        vec![link, workload.title.to_owned()]
    });
    let workloads = table(&["Workload", "Description"], rows);
    let common_checks = paragraph(
        "In addition to the workload's own checks, every run has the `protocol`, `crash` and \
         `progress` checks (see the [wire protocol](protocol.md#protocol-errors-and-warnings)) \
         and the [`availability`](how-it-works.md#the-availability-rule) check. \
         The `limits` check runs if \
         you set a limit on messages or latency.",
    );

    format!("# Workloads\n\n{GENERATED_NOTICE}\n{workloads}\n{common_checks}")
}

/// Renders the reference page of one workload, including those of the `suites` that grade it.
pub(crate) fn render_page(workload: &Workload, suites: &[Suite]) -> String {
    let mut sections = vec![format!(
        "# {}: {}\n\n{GENERATED_NOTICE}\n{}",
        workload.name,
        lowercase_first(&workload.title),
        paragraph(&workload.doc)
    )];
    if !workload.requirements.is_empty() {
        sections.push(requirements_section(workload));
    }
    sections.push(format!("## Requests\n\n{}", requests_section(workload)));
    sections.push(format!("## Checks\n\n{}", checks_section(workload)));

    for suite in suites {
        if runs_only(suite, &workload.name) {
            sections.push(suite_section(suite));
        }
    }

    sections.push(format!("## Try it\n\n{}", try_it_section(workload)));
    sections.join("\n")
}

/// Renders the table of checks.
fn checks_section(workload: &Workload) -> String {
    let mut rows = Vec::new();
    for check in &workload.checks {
        let mut description = check.doc.clone();
        for pattern in check.message_patterns() {
            description += &format!("<br>{}", inline_code(&pattern));
        }
        rows.push(vec![inline_code(&check.name), description]);
    }
    table(&["Check", "Description"], rows)
}

/// Renders the table of requirements, with its heading.
fn requirements_section(workload: &Workload) -> String {
    let intro = paragraph(
        "These requirements apply under every fault that a run injects. Nodes must also [complete \
         nearly all requests](../how-it-works.md#the-availability-rule) \
         while no fault is active. \
         `splitbrain node` runs the buggy nodes.",
    );

    let mut rows = Vec::new();
    for requirement in &workload.requirements {
        let bug = match &requirement.bug {
            Some(bug) => format!("`{} --bug {}`: {}", bug.node, bug.name, bug.doc),
            None => String::new(),
        };
        rows.push(vec![
            requirement.text.clone(),
            inline_code(&requirement.check),
            bug,
        ]);
    }

    let requirements = table(&["Requirement", "Check", "Bug that violates it"], rows);
    format!("## Requirements\n\n{intro}\n{requirements}")
}

fn lowercase_first(text: &str) -> String {
    let mut chars = text.chars();
    match chars.next() {
        Some(first) => format!("{}{}", first.to_lowercase(), chars.as_str()),
        None => String::new(),
    }
}

fn requests_section(workload: &Workload) -> String {
    let mut requests = Vec::new();
    for rpc in workload.rpcs() {
        let mut messages = rpc.request.clone();
        for (_, reply) in &rpc.replies {
            messages += &format!("\n{reply}");
        }
        let example = code_block("json", &messages);
        requests.push(format!("{}\n{example}", paragraph(&rpc.doc)));
    }

    let mut required: Vec<String> = workload
        .required_functions()
        .iter()
        .map(|op| inline_code(&op.kind))
        .collect();
    required.dedup();
    let required_note = paragraph(&format!(
        "A run can pass only if each required operation ({}) succeeds at least once.",
        required.join(", ")
    ));
    requests.join("\n") + "\n" + &required_note
}

/// Returns whether `suite` has runs, and all of them use `workload`.
fn runs_only(suite: &Suite, workload: &str) -> bool {
    let mut workloads = Vec::new();
    for item in &suite.items {
        if let ItemKind::Run(run) = &item.kind {
            workloads.push(run.options.workload.as_str());
        }
    }
    !workloads.is_empty() && workloads.iter().all(|name| *name == workload)
}

fn suite_section(suite: &Suite) -> String {
    let rows = suite.items.iter().map(|item| {
        vec![
            inline_code(&item.id),
            item.points.to_string(),
            item.title.clone(),
        ]
    });
    let items = table(&["Item", "Points", "Description"], rows);

    let notes = match &suite.notes {
        Some(notes) => format!("\n{}", paragraph(notes)),
        None => String::new(),
    };
    format!("## Grading suite `{}`\n\n{items}{notes}", suite.name)
}

fn try_it_section(workload: &Workload) -> String {
    let name = &workload.name;
    // The starters use stdin and stdout.
    let has_starter = !workload.is_http();
    let test_reference = format!("splitbrain test -w {name} --bin splitbrain -- node {name}");

    let mut lines = Vec::new();
    if has_starter {
        lines.push(format!("splitbrain new python {name}"));
        lines.push(format!("splitbrain test -w {name} --bin {name}/node.py"));
    }
    lines.push(test_reference.clone());
    if let Some(bug) = workload.bugs.first() {
        lines.push(format!("{test_reference} --bug {}", bug.name));
    }

    let start = if has_starter {
        "Create a starter node and test it, then compare the result with"
    } else {
        "Test"
    };
    let intro = paragraph(&format!(
        "{start} the reference node and a deliberately buggy one:"
    ));
    format!("{intro}\n{}", code_block("sh", &lines.join("\n")))
}
