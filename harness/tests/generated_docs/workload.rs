//! One page for every workload, and their index.

use std::collections::BTreeSet;

use workloads::options::Fault;
use workloads::suite::{BUILT_IN, BuiltIn, ItemKind, Suite};
use workloads::{Workload, built_in_workloads};

use super::markdown::{NOTICE, block, code, paragraph, table};

pub(crate) fn index() -> String {
    let rows = built_in_workloads().map(|workload| {
        let link = format!("[{0}](workloads/{0}.md)", workload.name);
        vec![link, workload.title.to_owned()]
    });
    let workloads = table(&["workload", "what it tests"], rows);
    let every = paragraph(
        "Every run is also judged by the checks `protocol`, `crash` and `progress`, which are \
         described in [protocol.md](protocol.md), and by [`availability`](../concepts/availability.md). \
         The check `limits` joins them when an option sets a limit.",
    );
    let faults = Fault::ALL
        .iter()
        .map(|f| vec![code(f.word()), f.doc().to_owned()]);
    let faults = table(&["fault", "what it does"], faults);
    let act = paragraph(
        "Faults act between nodes. What clients send and receive is neither lost, nor delayed, \
         nor repeated. All faults end before the final reads.",
    );
    format!(
        "# Workloads\n\n{NOTICE}\n{workloads}\n{every}\n## Faults\n\n{}\n{faults}\n{act}",
        "For `--nemesis`, as a list with commas:\n"
    )
}

pub(crate) fn page(info: &Workload) -> String {
    let mut sections = vec![format!(
        "# {}: {}\n\n{NOTICE}\n{}",
        info.name,
        lower_first(info.title),
        paragraph(info.doc)
    )];
    sections.extend(requirements(info));
    sections.push(format!("## Requests\n\n{}", requests(info)));
    let checks = info.checks.iter().map(|c| {
        let messages = c
            .messages()
            .into_iter()
            .map(|one| format!("<br>{}", code(&one)));
        vec![
            code(c.name),
            c.doc.to_owned() + &messages.collect::<String>(),
        ]
    });
    sections.push(format!(
        "## Checks\n\n{}",
        table(&["check", "what it demands"], checks)
    ));
    sections.extend(suites_of(info.name).map(|(name, suite)| graded(name, &suite)));
    sections.push(format!("## Try it\n\n{}", try_it(info)));
    sections.join("\n")
}

/// Returns the table of requirements, if the workload has any.
fn requirements(info: &Workload) -> Option<String> {
    let row = |requirement: &workloads::Requirement| {
        let bug = requirement.bug.as_ref().map(|bug| {
            let command = code(&format!("{} --bug {}", bug.node, bug.name));
            format!("{command}: {}", bug.doc)
        });
        let text = requirement.text.to_owned();
        vec![text, code(requirement.check), bug.unwrap_or_default()]
    };
    let intro = paragraph(
        "The requirements hold under every fault that a run injects. Each has a check, and a \
         broken program that you can start with `splitbrain node`. As in every workload, nodes \
         must also [complete nearly all requests](../../concepts/availability.md) while no fault is active.",
    );
    let rows = info.requirements.iter().map(row);
    let rows = table(&["requirement", "check", "broken program"], rows);
    (!info.requirements.is_empty()).then(|| format!("## Requirements\n\n{intro}\n{rows}"))
}

fn lower_first(text: &str) -> String {
    let mut chars = text.chars();
    let first = chars.next().map(|c| c.to_lowercase().to_string());
    first.unwrap_or_default() + chars.as_str()
}

fn requests(info: &Workload) -> String {
    let request = |rpc: &workloads::Rpc| {
        let replies = rpc.replies.iter().map(|(_, reply)| format!("\n{reply}"));
        let example = block(
            "json",
            &(rpc.request.clone() + &replies.collect::<String>()),
        );
        format!("{}\n{example}", paragraph(&rpc.doc))
    };
    let requests: Vec<String> = info.rpcs().iter().map(request).collect();
    let required: Vec<String> = info.required().iter().map(|one| code(one.kind)).collect();
    let least = paragraph(&format!(
        "A run counts only if at least one operation of each of these kinds was answered: {}.",
        required.join(", ")
    ));
    requests.join("\n") + "\n" + &least
}

/// The built-in suites with runs of this workload and of no other.
fn suites_of(name: &str) -> impl Iterator<Item = (&'static str, Suite)> {
    // That all of them can be read is tested beside them.
    let read = |b: &'static BuiltIn| Some((b.name, b.suite().ok()?));
    BUILT_IN.iter().filter_map(read).filter(move |(_, suite)| {
        let workloads = suite.items.iter().filter_map(|item| match &item.kind {
            ItemKind::Run(run) => Some(run.options.workload.as_str()),
            _ => None,
        });
        workloads.collect::<BTreeSet<_>>() == [name].into()
    })
}

fn graded(name: &str, suite: &Suite) -> String {
    let row = |item: &workloads::suite::Item| {
        vec![code(&item.id), item.points.to_string(), item.title.clone()]
    };
    let items = table(
        &["item", "points", "what it demands"],
        suite.items.iter().map(row),
    );
    let notes = suite
        .notes
        .as_deref()
        .map(|notes| format!("\n{}", paragraph(notes)));
    let notes = notes.unwrap_or_default();
    format!("## Graded by the suite `{name}`\n\n{items}{notes}")
}

fn try_it(info: &Workload) -> String {
    let (name, bug) = (info.name, info.bugs.first());
    let mut lines = vec![
        format!("splitbrain new python {name}"),
        format!("splitbrain test -w {name} --bin {name}/node.py"),
        format!("splitbrain test -w {name} --bin splitbrain -- node {name}"),
    ];
    lines.extend(bug.map(|bug| {
        format!(
            "splitbrain test -w {name} --bin splitbrain -- node {name} --bug {}",
            bug.name
        )
    }));
    let says = paragraph(
        "A starter to fill in, a run of your node, a run of the reference node, and a run of one \
         that is broken on purpose:",
    );
    format!("{says}\n{}", block("sh", &lines.join("\n")))
}
