//! Turns the commands of a scenario into programs: expands their variables, and finds their files.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use results::run_dir::PROGRAMS_DIR;
use workloads::Scenario;
use workloads::scenario::{Layout, Process, Role, Variables};

use super::packages::find_command;
use super::{Root, go};
use crate::run::RunError;
use crate::run::host::Host;
use crate::supervisor::{Grant, Program};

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

    /// Returns the program that runs `command` for a process, without its working directory.
    ///
    /// Outside the copy of the project, a word that names a file of the project refers to that
    /// file.
    pub(super) fn expand(
        &self,
        process: usize,
        command: &[String],
        env: &BTreeMap<String, String>,
    ) -> Program {
        let host = self.layout.processes[process].host;
        let project = self.project().unwrap_or(Path::new("")).to_string_lossy();
        let variables = Variables::new(
            self.scenario,
            self.layout,
            self.layout.node_of(process),
            &project,
        );
        let root = Root::of_host(self.layout, host);
        let outside = self
            .project()
            .filter(|_| self.layout.processes[process].dir.is_none());
        let own_files = outside.map(|_| self.files(root)).unwrap_or_default();
        let mut words = command.iter().map(|word| {
            let word = variables.expand(word);
            let is_own = own_files.contains_key(word.trim_start_matches("./"));
            let file = outside
                .map(|dir| dir.join(&word))
                .filter(|it| it.is_file() && !is_own);
            file.map_or(word, |file| file.to_string_lossy().into_owned())
        });
        let bin = PathBuf::from(words.next().expect("a command is not empty"));
        let is_named = || self.scenario.uses_variable(|name| name == "project");
        let readable = self.project().filter(|_| outside.is_some() || is_named());
        let mut grants = Vec::from_iter(readable.map(|dir| Grant::Read(dir.to_owned())));
        // The path of the project can contain names from a submission, so it is left out here.
        let own_words = Variables::new(
            self.scenario,
            self.layout,
            self.layout.node_of(process),
            ".",
        );
        for word in command {
            grants.extend(Grant::from_user_word(&own_words.expand(word)));
        }
        Program {
            env: env
                .iter()
                .map(|(name, value)| (name.clone(), variables.expand(value)))
                .collect(),
            grants,
            ..Program::with_derived_args(
                find_command(&bin, self.scenario).unwrap_or(bin),
                words.collect(),
            )
        }
    }

    /// Returns the program of a process whose host works in `root`.
    pub(super) fn for_process(&self, process: usize, root: &Path, machine: &Host) -> Program {
        let (layout, spec) = (self.layout, &self.layout.processes[process]);
        let own = match (self.table(process), &self.scenario.adapter) {
            (Some(table), _) if self.is_replaced(process) => Program {
                env: [
                    self.given.env.clone(),
                    self.expand(process, &["-".into()], &table.env).env,
                ]
                .concat(),
                grants: self
                    .given
                    .folder
                    .clone()
                    .map(Grant::Read)
                    .into_iter()
                    .chain(self.given.grants.clone())
                    .collect(),
                derived_args: self.given.derived_args.clone(),
                ..Program::new(&self.given.bin, &self.given.args)
            },
            (Some(table), _) => Program {
                // Installed servers often refuse to run as root.
                is_unprivileged: spec.role == Role::Server && !layout.is_in_project(spec.host),
                ..self.expand(process, &go::run_command(&table.command), &table.env)
            },
            (None, Some(adapter)) => self.expand(process, &adapter.command, &adapter.env),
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
