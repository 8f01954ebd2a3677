//! Turns the commands of a scenario into programs: expands their variables, and finds their files.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};

use results::run_dir::PROGRAMS_DIR;
use sandbox::lookup;
use workloads::Scenario;
use workloads::scenario::{FILES_VARIABLE, Layout, Process, Role, Variables};

use super::checkout::Checkout;
use super::packages::{find_command, search_dirs};
use super::shipped::ShippedFiles;
use super::test_build::{self, TestTool};
use super::{InstallError, Machine, Root, go};
use crate::program::sandbox_policy::{COMMAND_DIRS, command_dir, is_shared};
use crate::program::settings::ProjectFact;
use crate::program::{Grant, Program, Settings};
use crate::supervisor::ClockMode;

/// One of the two commands of a process.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Version {
    Original,
    Upgrade,
}

/// The programs of one run of a scenario.
pub(super) struct Programs<'a> {
    pub(super) settings: &'a Settings,
    pub(super) scenario: &'a Scenario,
    pub(super) layout: &'a Layout,
    /// The program of `--bin` and the project directory, with absolute paths.
    given: Program,
    /// Whether `go build` gets `-race`.
    pub(super) detects_races: bool,
    /// The project, if the scenario is its own test command.
    pub(super) checkout: Option<Checkout>,
    /// Whether the command gets a view of `checkout` instead of a copy.
    pub(super) has_layers: bool,
}

impl<'a> Programs<'a> {
    pub(super) fn new(
        scenario: &'a Scenario,
        layout: &'a Layout,
        given: Program,
        settings: &'a Settings,
    ) -> Self {
        Self {
            settings,
            scenario,
            layout,
            given,
            detects_races: false,
            checkout: None,
            has_layers: false,
        }
    }

    /// Sets `checkout` and `has_layers`.
    pub(super) fn scan_checkout(&mut self, clock: ClockMode) -> io::Result<()> {
        let Some((process, project)) = self.scenario.test_command().zip(self.project()) else {
            return Ok(());
        };
        let files = Vec::from_iter(self.files(Root::Project).into_keys());
        let checkout = match self.settings.sources.shared(ProjectFact::Checkout) {
            Some(checkout) => checkout,
            None => Checkout::scan(
                project,
                &process.command,
                self.scenario,
                &files,
                self.settings,
            )?,
        };

        // A grade must not depend on a path, and a directory such as `/tmp` holds the run itself.
        self.has_layers = clock.is_virtual()
            && !self.settings.trust().is_graded()
            && !is_shared(&checkout.top)
            && files.is_empty();
        self.checkout = Some(checkout);
        Ok(())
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
        self.given.has_bin() && self.table(process).is_some_and(|table| table.is_background)
    }

    /// Returns the `[[process]]` table of a process. An adapter has none.
    pub(super) fn table(&self, process: usize) -> Option<&'a Process> {
        let (index, _) = self.layout.processes[process].table.as_ref()?;
        Some(&self.scenario.processes[*index])
    }

    pub(super) fn copy_error(&self, source: io::Error) -> InstallError {
        let dir = self.project().unwrap_or(Path::new(PROGRAMS_DIR)).to_owned();
        InstallError::Copy { dir, source }
    }

    /// Returns the contents of the files that the scenario writes to `root`, by path.
    pub(super) fn files(&self, root: Root) -> BTreeMap<String, String> {
        let project = self.project_text();
        let mut files = BTreeMap::new();
        for host in root.hosts(self.layout) {
            let is_adapter = self.layout.client_of(host).is_some();
            if is_adapter || !self.layout.has_adapters() {
                files.extend(self.scenario.embedded_files.clone());
            }
            if !is_adapter {
                files.extend(self.scenario.files_on(self.layout, host, &project));
            }
        }
        files
    }

    /// Returns the value of the variable `project`.
    fn project_text(&self) -> Cow<'_, str> {
        self.project().unwrap_or(Path::new("")).to_string_lossy()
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
        let user = self
            .scenario
            .file_users()
            .into_iter()
            .find(|user| user.table == table && user.files.is_some());
        let Some(user) = user else {
            return Ok(None);
        };

        let node = self.layout.node_of(process);
        let files = self
            .scenario
            .files_of(&user, self.layout, node, &self.project_text());
        let dir = top.join(&self.layout.ids[process]);
        ShippedFiles::write(user, &files, &dir).map(Some)
    }

    /// Returns the program that runs `command` for a process. `dir` is only the value of `{dir}`.
    ///
    /// A word that names a `shipped` file refers to that file. Outside the copy of the project, so
    /// does a word that names a file of the project, unless the process runs shipped code.
    pub(super) fn expand(
        &self,
        process: usize,
        command: &[String],
        env: &BTreeMap<String, String>,
        dir: &Path,
        shipped: Option<&ShippedFiles<'_>>,
    ) -> Program {
        let shipped_dir = shipped.map_or(Path::new(""), |files| &files.dir);
        let variables = self
            .variables(process, &self.project_text(), shipped_dir)
            .with_dir(&dir.to_string_lossy());
        let resolver = self.file_resolver(process, shipped);

        let (name, args) = command.split_first().expect("a command is not empty");
        let name = variables.expand(name);
        // A file of the project cannot replace an installed program, such as `python3`.
        let bin = match find_command(name.as_ref(), self.scenario, self.settings) {
            Some(installed_program) => installed_program,
            None => resolver.resolve(name, self.settings).into(),
        };
        let args = args
            .iter()
            .map(|word| resolver.resolve(variables.expand(word), self.settings))
            .collect();
        let mut program = Program::with_derived_args(bin, args);
        program.search_dirs = search_dirs(self.scenario).collect();
        for (name, value) in env {
            program.env.push((name.clone(), variables.expand(value)));
        }

        let reads_project =
            resolver.project.is_some() || self.scenario.uses_variable(|name| name == "project");
        if reads_project && let Some(project) = self.project() {
            program.grants.push(Grant::Read(project.to_owned()));
        }

        // The real directories can have names from a submission in their paths.
        let trusted_variables = self.variables(process, ".", Path::new("."));
        for word in command {
            let user_word = trusted_variables.expand(word);
            program.grants.extend(Grant::from_user_word(&user_word));
        }

        if let Some(shipped) = shipped {
            shipped.apply_to(&mut program, self.settings);
        }
        program
    }

    /// Returns the variables of a process, given the two directories among them.
    fn variables(&self, process: usize, project: &str, shipped_dir: &Path) -> Variables {
        let node = self.layout.node_of(process);
        Variables::new(self.scenario, self.layout, node, project)
            .with(FILES_VARIABLE, &shipped_dir.to_string_lossy())
    }

    /// Returns the resolver for the commands of a process.
    fn file_resolver<'r>(
        &'r self,
        process: usize,
        shipped: Option<&'r ShippedFiles<'r>>,
    ) -> FileResolver<'r> {
        let mut resolver = FileResolver {
            shipped,
            project: None,
            input_files: BTreeMap::new(),
        };

        let spec = &self.layout.processes[process];
        let runs_shipped_code = shipped.is_some_and(ShippedFiles::has_code);
        if self.project().is_some() && spec.dir.is_none() && !runs_shipped_code {
            resolver.project = self.project();
            resolver.input_files = self.files(Root::of_host(self.layout, spec.host));
        }
        resolver
    }

    /// Returns the program of a process whose host works in `root`, before or after an upgrade.
    pub(super) fn for_process(
        &self,
        process: usize,
        version: Version,
        root: &Path,
        machine: &dyn Machine,
        shipped: Option<&ShippedFiles<'_>>,
    ) -> Program {
        let layout = self.layout;
        let spec = &layout.processes[process];
        let dir = match &spec.dir {
            Some(dir) => root.join(dir),
            None => root.to_owned(),
        };
        let mut program = match (self.table(process), &self.scenario.adapter) {
            (Some(table), _) if self.is_replaced(process) && version == Version::Original => {
                self.replacement(process, table, &dir, shipped)
            }
            (Some(table), _) => {
                let command = match version {
                    Version::Original => go::run_command(&table.command),
                    Version::Upgrade => table.upgrade.clone(),
                };
                Program {
                    // Installed servers often refuse to run as root.
                    is_unprivileged: spec.role == Role::Server && !layout.is_in_project(spec.host),
                    ..self.expand(process, &command, &table.env, &dir, shipped)
                }
            }
            (None, Some(adapter)) => {
                self.expand(process, &adapter.command, &adapter.env, &dir, shipped)
            }
            (None, None) => unreachable!("only an adapter has no [[process]]"),
        };
        if self.detects_races && self.settings.trust().is_graded() {
            program
                .env
                .push(("GORACE".to_owned(), "halt_on_error=1".to_owned()));
        }

        if let Some(checkout) = &self.checkout
            && let Some(table) = self.table(process)
        {
            let tool = TestTool::of_command(&table.command);
            program = test_build::run_program(program, tool, table.test.as_deref(), root);
            checkout.expose_to(&mut program, self.has_layers);
            if self.has_layers {
                checkout
                    .configure_wrappers(&mut program, spec.dir.as_deref().unwrap_or(".").as_ref());
            }
            for (variable, name) in COMMAND_DIRS {
                let dir = command_dir(root, name).display().to_string();
                program.env.insert(0, (variable.to_owned(), dir));
            }
        }

        let ports = machine.ports(layout, process);
        let address_of = |peer| machine.address(layout, process, peer);
        Program {
            env: layout.environment(process, program.env.iter().cloned(), &ports, address_of),
            dir: Some(dir),
            folder: Some(root.to_owned()),
            ..program
        }
    }

    /// Returns the program of `--bin`, with the environment of the process that it replaces.
    fn replacement(
        &self,
        process: usize,
        table: &Process,
        dir: &Path,
        shipped: Option<&ShippedFiles<'_>>,
    ) -> Program {
        let mut program = Program {
            source: None,
            cluster_dir: None,
            grants: self.given.all_grants(),
            ..self.given.clone()
        };
        let placeholder = self.expand(process, &["-".into()], &table.env, dir, shipped);
        program.env.extend(placeholder.env);
        program.search_dirs = placeholder.search_dirs;

        if let Some(folder) = program.folder.take() {
            program.grants.push(Grant::Read(folder));
        }
        if let Some(shipped) = shipped {
            program.grants.push(Grant::Read(shipped.dir.clone()));
        }
        program
    }
}

/// Finds the files that the words of a command name.
struct FileResolver<'a> {
    shipped: Option<&'a ShippedFiles<'a>>,
    /// The project, if a word may refer to one of its files.
    project: Option<&'a Path>,
    /// The scenario's files in the working directory, which take precedence over the project's.
    input_files: BTreeMap<String, String>,
}

impl FileResolver<'_> {
    /// Returns the path of the file that `word` names, or else `word` itself.
    fn resolve(&self, word: String, settings: &Settings) -> String {
        let shipped_file = self.shipped.and_then(|files| files.resolve(&word));
        match shipped_file.or_else(|| self.find_in_project(&word, settings)) {
            Some(file) => file.to_string_lossy().into_owned(),
            None => word,
        }
    }

    fn find_in_project(&self, word: &str, settings: &Settings) -> Option<PathBuf> {
        let file = self.project?.join(word);
        if settings.trust().is_graded() && !is_plain_path(word) {
            return None;
        }

        let is_input_file = self.input_files.contains_key(word.trim_start_matches("./"));
        (lookup::is_file(&file) && !is_input_file).then_some(file)
    }
}

/// Returns whether a word is written as the name of a file. A submission must not replace any other
/// word of a command, such as `-c` or `sh`, by having a file of that name.
fn is_plain_path(word: &str) -> bool {
    let is_plain = |character: char| character.is_alphanumeric() || "+-./_".contains(character);
    word.contains(['.', '/']) && !word.starts_with('-') && word.chars().all(is_plain)
}
