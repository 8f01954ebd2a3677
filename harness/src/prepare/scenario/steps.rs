//! Lists the `build` and `[[prepare]]` commands of one root directory.

use std::collections::BTreeMap;
use std::path::Path;

use sandbox::lookup;
use workloads::random::Seed;
use workloads::scenario::Layout;

use super::programs::Programs;
use super::test_build::TestTool;
use super::{Root, go};
use crate::prepare::build::{self, Blame, Dependencies, is_go_variable, shell_program};
use crate::prepare::race_detector::{EXEMPTIONS_SCRIPT, cgo_variable};
use crate::prepare::recipe::{GO_MODULE_SCRIPT, POINTS_REMEDY, tools_in};
use crate::program::{Grant, Program};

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
    /// The preparation of a submission for `go build`, as in the recipe of Go.
    GoSetup,
    /// `go build`, which reads only sources. It may be the first half of `go run`.
    GoBuild,
    /// The first half of `go test` or `cargo test`.
    Tests(TestTool),
    /// A `[[prepare]]` table.
    Prepare,
}

impl Step {
    /// Returns the start of the names of the step's logs.
    fn log_name(&self, layout: &Layout) -> String {
        let id = &layout.ids[self.process];
        match self.kind {
            StepKind::Prepare => format!("{id}.prepare"),
            _ => format!("{id}.build"),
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

    let mut steps = Vec::new();
    for step in distinct {
        if step.kind == StepKind::GoBuild && is_submission(programs) {
            steps.push(go_setup(&step, programs.detects_races));
        }
        steps.push(step);
    }
    steps
}

/// Returns whether the programs are graded, or solve the exercise of a built-in scenario.
fn is_submission(programs: &Programs<'_>) -> bool {
    let name = &programs.scenario.options.workload;
    programs.settings.trust().is_graded() || workloads::scenario::built_in(name).is_some()
}

fn go_setup(go_build: &Step, detects_races: bool) -> Step {
    let mut script = GO_MODULE_SCRIPT.to_owned();
    if detects_races {
        script += "cd \"$TOP\" || exit\n";
        script += EXEMPTIONS_SCRIPT;
    }
    Step {
        kind: StepKind::GoSetup,
        text: go_build.text.clone(),
        program: Program {
            dir: go_build.program.dir.clone(),
            ..shell_program(&script, Vec::new())
        },
        ..*go_build
    }
}

/// Returns the form of `step` that runs in the copy at `root`.
pub(super) fn plan_step(programs: &Programs<'_>, step: &Step, root: &Path) -> build::Step {
    let dir = match &step.program.dir {
        Some(dir) => root.join(dir),
        None => root.to_owned(),
    };
    let dependencies = match step.kind {
        StepKind::GoSetup => None,
        StepKind::GoBuild => Some(Dependencies::Go(dir.clone())),
        StepKind::Tests(tool) => Some(tool.dependencies(&dir)),
        StepKind::Build | StepKind::Prepare => Some(Dependencies::Declared),
    };

    let mut program = Program {
        dir: Some(dir),
        folder: Some(root.to_owned()),
        ..step.program.clone()
    };
    if step.kind == StepKind::GoSetup {
        program.grants.push(Grant::Write(root.to_owned()));
        program.env.push(top_variable(root));
    } else if let Some(checkout) = &programs.checkout
        && matches!(step.kind, StepKind::Tests(_))
    {
        checkout.expose_to(&mut program, false);
        program.env.push(top_variable(root));
    }

    // In a grade, the command is the teacher's.
    let is_graded = programs.settings.trust().is_graded();
    let blame = match step.kind {
        StepKind::GoSetup => Blame::Never,
        _ if is_graded => Blame::SourceLine,
        _ => Blame::Always,
    };
    build::Step {
        log_name: step.log_name(programs.layout),
        dependencies,
        tools: tools_in(&step.text),
        remedy: if is_graded { POINTS_REMEDY } else { "" }.to_owned(),
        seed: step.seed,
        ..build::Step::new(program, blame)
    }
}

/// Returns the variable by which scripts find the top of the copy.
fn top_variable(root: &Path) -> (String, String) {
    let real_root = root.canonicalize().unwrap_or_else(|_| root.to_owned());
    ("TOP".to_owned(), real_root.display().to_string())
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
        let mut program = programs.expand(process, &command, &table.env, ".".as_ref(), None);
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
        let mut command = programs.expand(process, &table.command, &table.env, ".".as_ref(), None);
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
        let mut program =
            programs.expand(node, &table.command, &BTreeMap::new(), ".".as_ref(), None);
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
