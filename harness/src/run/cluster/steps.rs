//! Lists the `build` and `[[prepare]]` commands of one root directory.

use std::collections::BTreeMap;
use std::path::Path;

use super::programs::Programs;
use super::{Root, go};
use crate::program::Program;

/// One command of a root.
pub(super) struct Step {
    pub(super) process: usize,
    /// Whether it comes from a `[[prepare]]` table, rather than from `build` or `go run`.
    pub(super) is_prepare: bool,
    /// Whether it is `go build`, which reads only sources.
    pub(super) is_go_build: bool,
    /// The seed with which it runs in virtual time, or `None` for real time.
    pub(super) seed: Option<u64>,
    /// The command as the scenario gives it.
    pub(super) text: String,
    /// The program, whose `dir` is relative to the root.
    pub(super) program: Program,
}

/// Returns the builds of the processes in `root`, followed by the `[[prepare]]` steps of its nodes.
pub(super) fn find_steps(programs: &Programs<'_>, root: Root) -> Vec<Step> {
    let (layout, mut all) = (programs.layout, Vec::new());
    let processes = root
        .hosts(layout)
        .flat_map(|host| layout.processes_on(host));
    for process in processes.filter(|it| !programs.is_replaced(*it)) {
        all.extend(build_steps(programs, process));
    }
    for node in root
        .hosts(layout)
        .filter(|host| *host < layout.node_count.max(1))
    {
        let steps = programs.scenario.prepare.iter();
        all.extend(
            steps
                .filter(|it| it.on.contains(&layout.ids[node]))
                .map(|step| Step {
                    process: node,
                    is_prepare: true,
                    is_go_build: false,
                    seed: None,
                    text: step.command.join(" "),
                    program: Program {
                        is_unprivileged: root != Root::Project,
                        ..programs.expand(node, &step.command, &BTreeMap::new(), None)
                    },
                }),
        );
    }
    let mut distinct: Vec<Step> = Vec::new();
    for step in all {
        if distinct
            .iter()
            .all(|it| it.program != step.program || it.process == step.process)
        {
            distinct.push(step);
        }
    }
    distinct
}

fn build_steps(programs: &Programs<'_>, process: usize) -> Vec<Step> {
    let Some(table) = programs.table(process) else {
        return Vec::new();
    };
    // Copies are made after the build.
    let dir = programs.layout.processes[process]
        .dir
        .as_deref()
        .map(|dir| {
            let original = table
                .copy
                .as_ref()
                .and_then(|copy| Path::new(dir).strip_prefix(copy).ok());
            original.unwrap_or(Path::new(dir)).to_owned()
        });
    let step = |command: Vec<String>| {
        let mut program = programs.expand(process, &command, &table.env, None);
        program.dir.clone_from(&dir);
        if go::is_build(&command) {
            program
                .env
                .retain(|(name, _)| name.starts_with("GO") || name.starts_with("CGO"));
        }
        let written = if table.build.is_empty() {
            &table.command
        } else {
            &table.build
        };
        Step {
            process,
            is_prepare: false,
            is_go_build: go::is_build(&command),
            seed: None,
            text: written.join(" "),
            program,
        }
    };
    let commands = go::build_commands(&table.build, &table.command);
    commands.into_iter().map(step).collect()
}
