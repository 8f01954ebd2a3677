//! Generates a reference page for each workload, and their index.

use std::collections::BTreeSet;

use workloads::fault::Fault;
use workloads::suite::{BUILT_IN, BuiltInSuite, ItemKind, Suite};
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
         and the [`availability`](../concepts/availability.md) check. The `limits` check runs if \
         you set a limit on messages or latency.",
    );
    let faults = Fault::ALL
        .iter()
        .map(|f| vec![inline_code(f.as_str()), f.doc().to_owned()]);
    let faults = table(&["Fault", "Effect"], faults);
    let fault_notes = paragraph(
        "Network faults affect only messages between nodes. Messages to and from clients are \
         never dropped, delayed or duplicated. All faults are healed before the final reads. See \
         [Faults](../concepts/faults.md) for details.",
    );
    format!(
        "# Workloads\n\n{GENERATED_NOTICE}\n{workloads}\n{common_checks}\n## Faults\n\n{}\n{faults}\n{fault_notes}",
        "Pass a comma-separated list of these faults to `--nemesis`:\n"
    )
}

/// Renders the reference page of one workload.
pub(crate) fn render_page(info: &Workload) -> String {
    let mut sections = vec![format!(
        "# {}: {}\n\n{GENERATED_NOTICE}\n{}",
        info.name,
        lowercase_first(&info.title),
        paragraph(&info.doc)
    )];
    sections.extend(requirements_section(info));
    sections.push(format!("## Requests\n\n{}", requests_section(info)));
    let checks = info.checks.iter().map(|c| {
        let messages = c
            .message_patterns()
            .into_iter()
            .map(|message| format!("<br>{}", inline_code(&message)));
        vec![
            inline_code(&c.name),
            c.doc.to_owned() + &messages.collect::<String>(),
        ]
    });
    sections.push(format!(
        "## Checks\n\n{}",
        table(&["Check", "Description"], checks)
    ));
    sections
        .extend(suites_for_workload(&info.name).map(|(name, suite)| suite_section(name, &suite)));
    sections.push(format!("## Try it\n\n{}", try_it_section(info)));
    sections.join("\n")
}

/// Returns the table of requirements, if the workload has any.
fn requirements_section(info: &Workload) -> Option<String> {
    let row = |requirement: &workloads::Requirement| {
        let bug = requirement.bug.as_ref().map(|bug| {
            let command = inline_code(&format!("{} --bug {}", bug.node, bug.name));
            format!("{command}: {}", bug.doc)
        });
        let text = requirement.text.to_owned();
        vec![
            text,
            inline_code(&requirement.check),
            bug.unwrap_or_default(),
        ]
    };
    let intro = paragraph(
        "These requirements apply under every fault that a run injects. For each requirement, the \
         table lists the check that enforces it and a buggy node that violates it. You can run \
         the buggy nodes with `splitbrain node`. As in every workload, nodes must also [complete \
         nearly all requests](../../concepts/availability.md) while no fault is active.",
    );
    let rows = info.requirements.iter().map(row);
    let rows = table(&["Requirement", "Check", "Bug that violates it"], rows);
    (!info.requirements.is_empty()).then(|| format!("## Requirements\n\n{intro}\n{rows}"))
}

fn lowercase_first(text: &str) -> String {
    let mut chars = text.chars();
    let first = chars.next().map(|c| c.to_lowercase().to_string());
    first.unwrap_or_default() + chars.as_str()
}

fn requests_section(info: &Workload) -> String {
    let request = |rpc: &workloads::RpcExample| {
        let replies = rpc.replies.iter().map(|(_, reply)| format!("\n{reply}"));
        let example = code_block(
            "json",
            &(rpc.request.clone() + &replies.collect::<String>()),
        );
        format!("{}\n{example}", paragraph(&rpc.doc))
    };
    let requests: Vec<String> = info.rpcs().iter().map(request).collect();
    let mut required: Vec<String> = info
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

/// Returns the built-in suites whose runs all use the workload `name`.
fn suites_for_workload(name: &str) -> impl Iterator<Item = (&'static str, Suite)> {
    // Parse errors are ignored here, because the `workloads` crate tests that every suite parses.
    let read = |b: &'static BuiltInSuite| Some((b.name, b.parse().ok()?));
    BUILT_IN.iter().filter_map(read).filter(move |(_, suite)| {
        let workloads = suite.items.iter().filter_map(|item| match &item.kind {
            ItemKind::Run(run) => Some(run.options.workload.as_str()),
            _ => None,
        });
        workloads.collect::<BTreeSet<_>>() == [name].into()
    })
}

fn suite_section(name: &str, suite: &Suite) -> String {
    let row = |item: &workloads::suite::Item| {
        vec![
            inline_code(&item.id),
            item.points.to_string(),
            item.title.clone(),
        ]
    };
    let items = table(
        &["Item", "Points", "Description"],
        suite.items.iter().map(row),
    );
    let notes = suite
        .notes
        .as_deref()
        .map(|notes| format!("\n{}", paragraph(notes)));
    let notes = notes.unwrap_or_default();
    format!("## Grading suite `{name}`\n\n{items}{notes}")
}

fn try_it_section(info: &Workload) -> String {
    let name = info.name.as_str();
    let bug = info.bugs.first();
    let mut lines = vec![
        format!("splitbrain new python {name}"),
        format!("splitbrain test -w {name} --bin {name}/node.py"),
        format!("splitbrain test -w {name} --bin splitbrain -- node {name}"),
    ];
    // The starters use stdin and stdout.
    let (skipped, start) = match info.is_http() {
        true => (2, "Test"),
        false => (
            0,
            "Create a starter node and test it, then compare the result with",
        ),
    };
    lines.drain(..skipped);
    lines.extend(bug.map(|bug| {
        format!(
            "splitbrain test -w {name} --bin splitbrain -- node {name} --bug {}",
            bug.name
        )
    }));
    let intro = paragraph(&format!(
        "{start} the reference node and a deliberately buggy one:"
    ));
    format!("{intro}\n{}", code_block("sh", &lines.join("\n")))
}
