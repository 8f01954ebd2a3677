//! Turns the commands of a scenario into programs: expands their variables, and finds their files.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use results::run_dir::PROGRAMS_DIR;
use workloads::Scenario;
use workloads::scenario::{FILES_VARIABLE, Layout, Process, Role, Variables};

use super::packages::find_command;
use super::shipped::ShippedFiles;
use super::{Root, go};
use crate::program::{Grant, Program};
use crate::run::RunError;
use crate::run::host::Host;
use crate::sandbox_policy::Trust;

/// The programs of one run of a scenario.
pub(super) struct Programs<'a> {
    pub(super) scenario: &'a Scenario,
    pub(super) layout: &'a Layout,
    /// The program of `--bin` and the project directory, with absolute paths.
    given: Program,
}

impl<'a> Programs<'a> {
    pub(super) fn new(scenario: &'a Scenario, layout: &'a Layout, given: Program) -> Self {
        Self {
            scenario,
            layout,
            given,
        }
    }

    /// Returns the project directory. A built-in scenario for an installed server has none.
    pub(super) fn project(&self) -> Option<&Path> {
        self.given.cluster_dir.as_deref()
    }

    /// Returns the directory of which `root` is a copy, if any.
    pub(super) fn source_of(&self, root: Root) -> Option<&Path> {
        match root {
            Root::Project => self.project(),
            Root::Own(_) => None,
        }
    }

    /// Returns whether `--bin` replaces a process.
    pub(super) fn is_replaced(&self, process: usize) -> bool {
        self.given.has_bin() && self.table(process).is_some_and(|it| it.is_background)
    }

    /// Returns the `[[process]]` table of a process. An adapter has none.
    pub(super) fn table(&self, process: usize) -> Option<&'a Process> {
        let (index, _) = self.layout.processes[process].table.as_ref()?;
        Some(&self.scenario.processes[*index])
    }

    pub(super) fn copy_error(&self, source: io::Error) -> RunError {
        let dir = self.project().unwrap_or(Path::new(PROGRAMS_DIR)).to_owned();
        RunError::Copy { dir, source }
    }

    /// Returns the contents of the files that the scenario writes to `root`, by path.
    pub(super) fn files(&self, root: Root) -> BTreeMap<String, String> {
        let project = self.project().unwrap_or(Path::new("")).to_string_lossy();
        let files = root
            .hosts(self.layout)
            .flat_map(|host| match self.layout.client_of(host) {
                Some(_) => self.scenario.embedded_files.clone().into_iter().collect(),
                None => self.scenario.files_on(self.layout, host, &project),
            });
        files.collect()
    }

    /// Writes the files that the scenario ships for a process below `top`, if it lists any.
    pub(super) fn ship_files(
        &self,
        process: usize,
        top: &Path,
    ) -> io::Result<Option<ShippedFiles<'a>>> {
        let table = self.layout.processes[process]
            .table
            .as_ref()
            .map(|(index, _)| *index);
        let mut users = self.scenario.file_users().into_iter();
        let Some(user) = users.find(|user| user.table == table && user.files.is_some()) else {
            return Ok(None);
        };
        let project = self.project().unwrap_or(Path::new("")).to_string_lossy();
        let files =
            self.scenario
                .files_of(&user, self.layout, self.layout.node_of(process), &project);
        ShippedFiles::write(user, &files, &top.join(&self.layout.ids[process])).map(Some)
    }

    /// Returns the program that runs `command` for a process, without its working directory.
    ///
    /// A word that names a `shipped` file refers to that file. Outside the copy of the project, so
    /// does a word that names a file of the project, unless the process runs shipped code.
    pub(super) fn expand(
        &self,
        process: usize,
        command: &[String],
        env: &BTreeMap<String, String>,
        shipped: Option<&ShippedFiles<'_>>,
    ) -> Program {
        let spec = &self.layout.processes[process];
        let variables_with = |project: &Path, files: &Path| {
            let node = self.layout.node_of(process);
            Variables::new(self.scenario, self.layout, node, &project.to_string_lossy())
                .with(FILES_VARIABLE, &files.to_string_lossy())
        };
        let variables = variables_with(
            self.project().unwrap_or(Path::new("")),
            shipped.map_or(Path::new(""), |files| &files.dir),
        );

        let runs_shipped_code = shipped.is_some_and(ShippedFiles::has_code);
        let outside = self
            .project()
            .filter(|_| spec.dir.is_none() && !runs_shipped_code);
        let root = Root::of_host(self.layout, spec.host);
        let own_files = outside.map(|_| self.files(root)).unwrap_or_default();
        let resolve = |word: String| {
            let is_own = own_files.contains_key(word.trim_start_matches("./"));
            let in_project = outside
                .filter(|_| !Trust::current().is_graded() || is_plain_path(&word))
                .map(|dir| dir.join(&word))
                .filter(|file| file.is_file() && !is_own);
            let file = shipped
                .and_then(|files| files.resolve(&word))
                .or(in_project);
            file.map_or(word, |file| file.to_string_lossy().into_owned())
        };
        let (name, args) = command.split_first().expect("a command is not empty");
        let name = variables.expand(name);
        // A file of the project cannot replace an installed program, such as `python3`.
        let bin =
            find_command(name.as_ref(), self.scenario).unwrap_or_else(|| resolve(name).into());
        let args = args.iter().map(|word| resolve(variables.expand(word)));
        let mut program = Program::with_derived_args(bin, args.collect());
        for (name, value) in env {
            program.env.push((name.clone(), variables.expand(value)));
        }

        if outside.is_some() || self.scenario.uses_variable(|name| name == "project") {
            program
                .grants
                .extend(self.project().map(|dir| Grant::Read(dir.to_owned())));
        }
        // The real directories can have names from a submission in their paths.
        let own_words = variables_with(Path::new("."), Path::new("."));
        for word in command {
            program
                .grants
                .extend(Grant::from_user_word(&own_words.expand(word)));
        }
        if let Some(shipped) = shipped {
            shipped.apply_to(&mut program);
        }
        program
    }

    /// Returns the program of a process whose host works in `root`.
    pub(super) fn for_process(
        &self,
        process: usize,
        root: &Path,
        machine: &Host,
        shipped: Option<&ShippedFiles<'_>>,
    ) -> Program {
        let (layout, spec) = (self.layout, &self.layout.processes[process]);
        let own = match (self.table(process), &self.scenario.adapter) {
            (Some(table), _) if self.is_replaced(process) => {
                let mut program = Program {
                    source: None,
                    cluster_dir: None,
                    ..self.given.clone()
                };
                program
                    .env
                    .extend(self.expand(process, &["-".into()], &table.env, shipped).env);
                program
                    .grants
                    .extend(program.folder.take().map(Grant::Read));
                program
                    .grants
                    .extend(shipped.map(|files| Grant::Read(files.dir.clone())));
                program
            }
            (Some(table), _) => Program {
                // Installed servers often refuse to run as root.
                is_unprivileged: spec.role == Role::Server && !layout.is_in_project(spec.host),
                ..self.expand(
                    process,
                    &go::run_command(&table.command),
                    &table.env,
                    shipped,
                )
            },
            (None, Some(adapter)) => self.expand(process, &adapter.command, &adapter.env, shipped),
            (None, None) => unreachable!("only an adapter has no [[process]]"),
        };
        let ports = machine.ports(layout, process);
        let address_of = |peer| machine.address(layout, process, peer);
        Program {
            env: layout.environment(process, own.env.iter().cloned(), &ports, address_of),
            dir: Some(
                spec.dir
                    .as_ref()
                    .map_or(root.to_owned(), |dir| root.join(dir)),
            ),
            folder: Some(root.to_owned()),
            ..own
        }
    }
}

/// Returns whether a word is written as the name of a file. A submission must not replace any other
/// word of a command, such as `-c` or `sh`, by having a file of that name.
fn is_plain_path(word: &str) -> bool {
    let is_plain = |character: char| character.is_alphanumeric() || "+-./_".contains(character);
    word.contains(['.', '/']) && !word.starts_with('-') && word.chars().all(is_plain)
}
