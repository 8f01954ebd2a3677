//! The inputs of a scenario and of its `build` and `[[prepare]]` commands.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::path::Path;

use workloads::Scenario;

use super::programs::Programs;
use super::steps::{Step, StepKind};
use super::{Root, named_programs};
use crate::program::fingerprint::{Fingerprint, Selection};
use crate::program::sandbox_policy::{builds_offline, format_flags};
use crate::program::{Settings, program_argv};

/// Adds the programs and files outside the project that a scenario names to `fingerprint`.
pub(crate) fn add_scenario(
    fingerprint: &mut Fingerprint,
    scenario: &Scenario,
    settings: &Settings,
) {
    for program in named_programs(scenario, settings) {
        fingerprint.add_program(&program);
    }

    let mut texts: Vec<_> = scenario.commands(false).flatten().collect();
    for process in &scenario.processes {
        texts.extend(&process.build);
        texts.extend(process.env.values());
    }
    if let Some(adapter) = &scenario.adapter {
        texts.extend(adapter.env.values());
    }
    for text in texts {
        fingerprint.add_command_text(text);
    }
}

/// Returns the fingerprint of everything that the result of `steps` depends on. Fills
/// `project_hash` if they can read the project.
pub(super) fn cache_key(
    programs: &Programs<'_>,
    root: Root,
    steps: &[Step],
    files: &BTreeMap<String, String>,
    project_hash: &OnceCell<String>,
) -> String {
    let mut fingerprint = Fingerprint::local(programs.settings);
    fingerprint.add_value(&(
        files,
        format_flags(programs.settings),
        root == Root::Project,
        programs.has_layers,
    ));
    fingerprint.add_environment();

    let mut texts = Vec::new();
    for step in steps {
        // Splitbrain's own scripts name no inputs.
        if let StepKind::GoSetup | StepKind::Tests(_) = step.kind {
            texts.push(step.text.clone());
            continue;
        }
        texts.extend(program_argv(&step.program));
        texts.extend(step.program.env.iter().map(|(_, value)| value.clone()));
    }

    if let Some(project) = programs.project() {
        // Outside the copy, a step can find the project only if it is given the path.
        let path = project.to_string_lossy();
        let is_named = texts
            .iter()
            .chain(files.values())
            .any(|text| text.contains(&*path));
        if root == Root::Project || is_named {
            fingerprint
                .add_value(project_hash.get_or_init(|| hash_project(project, root, programs)));
            fingerprint.exclude(project);
        }
        fingerprint.add_value(&builds_offline(project, programs.settings));
    }

    for step in steps {
        let tracer = step.seed.map(|seed| (seed, vtime::probe()));
        fingerprint.add_value(&(&step.program, tracer));
        fingerprint.add_program(&step.program);
    }
    for text in &texts {
        fingerprint.add_command_text(text);
    }

    // A tool such as `initdb` runs the server. Scenarios with different servers share Go's builds.
    if steps.iter().any(|step| step.kind == StepKind::Prepare) {
        add_scenario(&mut fingerprint, programs.scenario, programs.settings);
    }
    fingerprint.finish()
}

fn hash_project(project: &Path, root: Root, programs: &Programs<'_>) -> String {
    let mut fingerprint = Fingerprint::local(programs.settings);
    if let Some(checkout) = &programs.checkout {
        checkout.exclude_omitted(&mut fingerprint);
    }
    match root {
        Root::Project => fingerprint.add_tree(project, Selection::Readable),
        Root::Own(_) => fingerprint.add_project(project),
    }
    fingerprint.finish()
}
