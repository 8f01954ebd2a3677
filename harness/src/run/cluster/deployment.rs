//! Prepares the directories and commands of a server scenario.
//!
//! Each host runs in a directory of its own, like an ordinary node. The directory of the scenario
//! is not copied. Programs may read it, and an argument that names a file in it refers to that
//! file.

use std::path::{Path, PathBuf};
use std::{fs, io};

use results::run_dir::PROGRAMS_DIR;
use workloads::event::Problem;
use workloads::scenario::deployment::{Deployment, Variables};

use super::build::{BuildError, COMPLETE_FILE};
use super::packages::{check_packages, find_command};
use super::{NOMINAL_DURATION_S, to_program};
use crate::driver::cancellation::Cancellation;
use crate::driver::{RunSpec, WorkDirs};
use crate::engine::Setup;
use crate::plan::{Plan, ipv4_address};
use crate::run::RunError;
use crate::supervisor::prepare::CacheEntry;
use crate::supervisor::{Program, StopReason, copy_tree, run_to_completion};

/// The prepared directories of a server scenario, before they are copied for a run.
pub(in crate::run) struct PreparedServers {
    deployment: &'static Deployment,
    /// The absolute path of the scenario's directory. A built-in scenario has none.
    source: Option<PathBuf>,
    /// The variables of each node.
    variables: Vec<Variables>,
    /// The result of the `[[prepare]]` steps of each node that has any.
    cached: Vec<Option<PathBuf>>,
    /// The step that did not succeed, with its node.
    error: Option<(usize, BuildError)>,
}

impl PreparedServers {
    /// Runs the `[[prepare]]` steps whose results are not in the cache.
    ///
    /// # Errors
    ///
    /// Fails if a package is missing or the cache cannot be written. A step that fails is reported
    /// by the run.
    pub(in crate::run) async fn new(
        deployment: &'static Deployment,
        plan: &Plan,
        program: &Program,
        stop: &mut Cancellation,
    ) -> Result<Self, RunError> {
        check_packages(deployment)?;
        let nodes = 0..plan.options.node_count;
        let addresses = Vec::from_iter(nodes.clone().map(|it| ipv4_address(it).to_string()));
        let variables = |node| Variables::new(deployment, &addresses, node);
        let source = program.cluster_dir.as_deref().map(std::path::absolute);
        let mut this = Self {
            deployment,
            source: source.transpose()?,
            variables: nodes.clone().map(variables).collect(),
            cached: Vec::new(),
            error: None,
        };
        for node in nodes {
            match this.prepare(node, stop).await? {
                Ok(dir) => this.cached.push(dir),
                Err(error) => {
                    this.error = Some((node, error));
                    break;
                }
            }
        }
        Ok(this)
    }

    /// Returns the path and the contents of each file that a node starts with.
    fn files(&self, node: usize) -> Vec<(&str, String)> {
        let files = self.deployment.files.iter();
        let own = files.filter(|file| file.on.contains(node));
        own.map(|file| (file.path.as_str(), self.variables[node].expand(&file.text)))
            .collect()
    }

    /// Returns the prepared directory of a node, or `None` if it has no steps.
    async fn prepare(
        &self,
        node: usize,
        stop: &mut Cancellation,
    ) -> io::Result<Result<Option<PathBuf>, BuildError>> {
        let steps = self.deployment.prepare.iter();
        let steps = steps.filter(|step| step.on.contains(node));
        let steps: Vec<Program> = steps.map(|it| self.program(&it.command, node)).collect();
        if steps.is_empty() {
            return Ok(Ok(None));
        }
        let files = self.files(node);
        // An upgraded server or an edited script invalidates the entry.
        let words = steps.iter().flat_map(|step| {
            let args = step.args.iter().map(Path::new);
            args.chain([step.bin.as_path()])
        });
        let version = |path: &Path| {
            let metadata = path.metadata().ok().filter(fs::Metadata::is_file)?;
            Some((metadata.len(), metadata.modified().ok()?))
        };
        let versions: Vec<_> = words.filter(|it| it.is_absolute()).map(version).collect();
        let entry = CacheEntry::lock(&(&steps, &files, versions))?;
        let (dir, marker) = (entry.dir.join(PROGRAMS_DIR), entry.dir.join(COMPLETE_FILE));
        if fs::remove_file(&marker).is_err() {
            entry.clear()?;
            write_files(&dir, &files)?;
            for step in steps {
                let (mut step, name) = (in_directory(step, &dir), format!("n{node}.prepare"));
                step.is_unprivileged = true;
                let cpu_limit = stop.limits.cpu_limit(NOMINAL_DURATION_S);
                let command = crate::supervisor::program_argv(&step).join(" ");
                let result = tokio::select! {
                    result = run_to_completion(&step, &name, &entry.dir, cpu_limit) => result
                        .map_err(|error| BuildError::new(command, true, error)),
                    reason = stop.cancelled() => Err(BuildError::Stopped(reason)),
                };
                if let Err(error) = result {
                    return Ok(Err(error));
                }
            }
        }
        fs::write(marker, "")?;
        Ok(Ok(Some(dir)))
    }

    /// Expands a command for `node`, and resolves the files that it names.
    fn program(&self, command: &[String], node: usize) -> Program {
        let is_own = |word: &str| {
            let word = word.trim_start_matches("./");
            self.deployment.embedded_files.contains_key(word)
                || self.deployment.files.iter().any(|file| file.path == word)
        };
        let resolve = |word: &String| {
            let word = self.variables[node].expand(word);
            let file = self.source.as_ref().map(|dir| dir.join(&word));
            let file = file.filter(|file| file.is_file() && !is_own(&word));
            file.map_or(word, |file| file.to_string_lossy().into_owned())
        };
        let mut program = to_program(&command.iter().map(resolve).collect::<Vec<_>>());
        if let Some(path) = find_command(&program.bin, self.deployment) {
            program.bin = path;
        }
        program.readable_dirs.extend(self.source.clone());
        program
    }

    /// Returns the reason why a step was stopped, if one was.
    pub(in crate::run) fn stop_reason(&self) -> Option<StopReason> {
        match &self.error {
            Some((_, BuildError::Stopped(reason))) => Some(reason.clone()),
            _ => None,
        }
    }

    /// Fills the working directories, and enters the programs in `spec`.
    pub(in crate::run) fn install(self, spec: &mut RunSpec<'_>, dirs: &WorkDirs) -> io::Result<()> {
        let plan = spec.plan;
        for (node, cached) in self.cached.iter().enumerate() {
            match cached {
                Some(cached) => copy_tree(cached, dirs.directory(node))?,
                None => write_files(dirs.directory(node), &self.files(node))?,
            }
        }
        let embedded = self.deployment.embedded_files.iter();
        let embedded = Vec::from_iter(embedded.map(|(name, text)| (name.as_str(), text.clone())));
        for (process, planned) in plan.processes.iter().enumerate() {
            let (node, dir) = (plan.node_of(process), dirs.directory(plan.host_of(process)));
            let mut servers = self.deployment.processes_on(node);
            let server = servers.find(|it| Some(&it.name) == planned.name.as_ref());
            let (command, env) = match server {
                Some(server) => (&server.command, &server.env),
                None => {
                    write_files(dir, &embedded)?;
                    (
                        &self.deployment.adapter.command,
                        &self.deployment.adapter.env,
                    )
                }
            };
            let expand = |(name, text): (&String, &String)| {
                (name.clone(), self.variables[node].expand(text))
            };
            spec.programs[process] = Program {
                env: env.iter().map(expand).collect(),
                is_unprivileged: server.is_some(),
                ..in_directory(self.program(command, node), dir)
            };
        }
        let setup = match self.error {
            None => Setup::Ready,
            Some((_, BuildError::Stopped(_))) => Setup::Stopped,
            Some((node, BuildError::Failed(symptom))) => {
                Setup::Failed(vec![(node, Problem::BuildFailed, *symptom)])
            }
        };
        spec.cluster = Some((dirs.directory(0).to_owned(), setup));
        Ok(())
    }
}

fn in_directory(program: Program, dir: &Path) -> Program {
    Program {
        dir: Some(dir.to_owned()),
        folder: Some(dir.to_owned()),
        ..program
    }
}

fn write_files(dir: &Path, files: &[(&str, String)]) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    files.iter().try_for_each(|(name, text)| {
        let path = dir.join(name);
        fs::create_dir_all(path.parent().unwrap_or(dir))?;
        fs::write(path, text)
    })
}
