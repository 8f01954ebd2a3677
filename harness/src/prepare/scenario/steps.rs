//! Lists the `build` and `[[prepare]]` commands of one root directory.

use std::collections::BTreeMap;
use std::path::Path;

use sandbox::lookup;
use workloads::random::Seed;
use workloads::scenario::Layout;

use super::programs::Programs;
use super::test_build::TestTool;
use super::{Root, go};
use crate::prepare::build::is_go_variable;
use crate::prepare::race_detector::cgo_variable;
use crate::program::Program;

/// One command of a root.
pub(super) struct Step {
    pub(super) process: usize,
    pub(super) kind: StepKind,
    /// The seed with which it runs in virtual time, or `None` for real time.
    pub(super) seed: Option<u64>,
    /// The command as the scenario gives it.
    pub(super) text: String,
    /// The program, whose `dir` is relative to the root.
    pub(super) program: Program,
}

/// The origin of a [`Step`].
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum StepKind {
    /// The `build` key of a process, unless it is `go build`.
    Build,
    /// `go build`, which reads only sources. It may be the first half of `go run`.
    GoBuild,
    /// The first half of `go test` or `cargo test`.
    Tests(TestTool),
    /// A `[[prepare]]` table.
    Prepare,
}

impl Step {
    /// Returns the start of the names of the step's logs.
    pub(super) fn log_name(&self, layout: &Layout) -> String {
        let id = &layout.ids[self.process];
        match self.kind {
            StepKind::Build | StepKind::GoBuild | StepKind::Tests(_) => format!("{id}.build"),
            StepKind::Prepare => format!("{id}.prepare"),
        }
    }
}

/// Returns the builds of the processes in `root`, followed by the `[[prepare]]` steps of its nodes.
pub(super) fn find_steps(programs: &Programs<'_>, root: Root) -> Vec<Step> {
    let layout = programs.layout;
    let mut steps = Vec::new();
    for host in root.hosts(layout) {
        for process in layout.processes_on(host) {
            if !programs.is_replaced(process) {
                steps.extend(build_steps(programs, process));
            }
        }
    }

    for host in root.hosts(layout) {
        if host < layout.node_count.max(1) {
            steps.extend(prepare_steps(programs, root, host));
        }
    }

    let mut distinct: Vec<Step> = Vec::new();
    for step in steps {
        let is_run_by_other_process = distinct
            .iter()
            .any(|earlier| earlier.program == step.program && earlier.process != step.process);
        if !is_run_by_other_process {
            distinct.push(step);
        }
    }

    // A missing directory is reported by the run.
    if let Some(source) = programs.source_of(root) {
        distinct.retain(|step| match &step.program.dir {
            Some(dir) => lookup::is_dir(source.join(dir)) || programs.scenario.replaces(dir, true),
            None => true,
        });
    }
    distinct
}

fn build_steps(programs: &Programs<'_>, process: usize) -> Vec<Step> {
    let Some(table) = programs.table(process) else {
        return Vec::new();
    };
    let given_command = if table.build.is_empty() {
        &table.command
    } else {
        &table.build
    };

    // Copies are made after the build.
    let spec = &programs.layout.processes[process];
    let mut dir = spec.dir.as_deref().map(Path::new);
    if let Some(copy) = &table.copy {
        dir = dir.map(|dir| dir.strip_prefix(copy).unwrap_or(dir));
    }

    let mut steps = Vec::new();
    for mut command in go::build_commands(&table.build, &table.command) {
        let kind = if go::is_build(&command) {
            StepKind::GoBuild
        } else {
            StepKind::Build
        };
        if kind == StepKind::GoBuild && programs.detects_races {
            command.insert(2, "-race".to_owned());
        }
        let mut program = programs.expand(process, &command, &table.env, None);
        program.dir = dir.map(Path::to_owned);
        if kind == StepKind::GoBuild {
            program.env.retain(|(name, _)| is_go_variable(name));
            program
                .env
                .extend(programs.detects_races.then(cgo_variable));
        }

        steps.push(Step {
            process,
            kind,
            seed: None,
            text: given_command.join(" "),
            program,
        });
    }

    if programs.checkout.is_some()
        && let Some(tool) = TestTool::of_command(&table.command)
    {
        let mut command = programs.expand(process, &table.command, &table.env, None);
        command.dir = dir.map(Path::to_owned);
        steps.push(Step {
            process,
            kind: StepKind::Tests(tool),
            seed: None,
            text: table.command.join(" "),
            program: tool.build_program(command),
        });
    }
    steps
}

/// Returns the `[[prepare]]` steps of a node that works in `root`.
fn prepare_steps(programs: &Programs<'_>, root: Root, node: usize) -> Vec<Step> {
    let mut steps = Vec::new();
    for table in &programs.scenario.prepare {
        if !table.on.contains(&programs.layout.ids[node]) {
            continue;
        }
        let mut program = programs.expand(node, &table.command, &BTreeMap::new(), None);
        program.is_unprivileged = root != Root::Project;

        steps.push(Step {
            process: node,
            kind: StepKind::Prepare,
            seed: None,
            text: table.command.join(" "),
            program,
        });
    }
    steps
}

/// Lets the `[[prepare]]` steps run in virtual time. Their seeds depend on the input `files`, but
/// not on the location of the project.
pub(super) fn assign_seeds(
    steps: &mut [Step],
    files: &BTreeMap<String, String>,
    project: Option<&Path>,
) {
    for (index, step) in steps.iter_mut().enumerate() {
        if step.kind != StepKind::Prepare {
            continue;
        }

        // Nodes that run different commands must not generate the same keys.
        let mut label = format!("{:?}", (index, step.program.all_args(), files));
        if let Some(project) = project {
            label = label.replace(&*project.to_string_lossy(), "");
        }
        step.seed = Some(Seed(0).stream(&label).next_u64());
    }
}
