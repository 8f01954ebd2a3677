//! Prepares the directories and programs of a scenario.
//!
//! Every host works in a *root* directory. Hosts whose processes have a `dir` share a copy of the
//! project. Any other host has an empty directory of its own, and may read the project.
//!
//! - `steps`, `build`: pass the `build` and `[[prepare]]` commands of a root to the builder.
//! - `inputs`: the fingerprints that decide whether a result can be reused.
//! - `programs`: turns the commands of the scenario into programs.
//! - `bytecode`: compiles Python files in advance.
//! - `go`: builds the program of `go run` in advance.
//! - `checkout`, `layers`, `downloads`, `git_config`: what a project's own test command sees.
//! - `test_build`: builds the tests of Go and Cargo in advance.
//! - `packages`: finds installed programs.
//! - `shipped`: the read-only files that the scenario brings for its own processes.
//! - `staging`: copies the project, and writes the scenario's input files.
//! - `staged`: tells which of those files a run has changed.

mod build;
mod bytecode;
mod checkout;
mod downloads;
mod git_config;
mod go;
mod inputs;
mod layers;
mod packages;
mod programs;
mod shipped;
mod staged;
mod staging;
mod steps;
mod test_build;

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use engine::Setup;
use results::document::StopReason;
use sandbox::lookup;
use vtime::Layer;
use workloads::Scenario;
use workloads::event::{Problem, Symptom};
use workloads::scenario::Layout;

use crate::prepare::copy_tree;
use crate::program::settings::ProjectFact;
use crate::program::{Grant, Program, Settings};
use crate::supervisor::ClockMode;
use crate::supervisor::cancellation::Cancellation;
use build::{BuildError, BuiltTree, FailedStep};
use bytecode::Bytecode;
pub(crate) use go::has_go_build;
pub(crate) use inputs::add_scenario;
pub use packages::{MissingPackages, check_packages};
pub(crate) use packages::{named_programs, package_versions};
use programs::{Programs, Version};
pub(crate) use staged::StagedFiles;
pub(crate) use test_build::TESTS_DIR;

/// Nominal length of a run over TCP including its builds, in seconds. The CPU and wall-clock limits
/// are derived from it.
pub(crate) const NOMINAL_DURATION_S: f64 = 600.0;

/// The directory for the files that a scenario ships, next to the directories of the nodes.
const SHIPPED_DIR: &str = ".files";

/// A directory in which hosts work. The project comes last, because its entry may stay locked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Root {
    /// The directory of this host.
    Own(usize),
    /// The copy of the project.
    Project,
}

impl Root {
    fn of_host(layout: &Layout, host: usize) -> Self {
        if layout.is_in_project(host) {
            Self::Project
        } else {
            Self::Own(host)
        }
    }

    fn hosts(self, layout: &Layout) -> impl Iterator<Item = usize> {
        layout
            .hosts()
            .filter(move |host| Self::of_host(layout, *host) == self)
    }
}

/// The reason why the programs of a scenario cannot be installed.
#[derive(Debug, thiserror::Error)]
pub enum InstallError {
    /// The programs cannot be copied.
    #[error("cannot copy the programs in {}: {source}", dir.display())]
    Copy {
        /// The directory of the programs.
        dir: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A server or its driver is not installed.
    #[error(transparent)]
    Packages(#[from] MissingPackages),
    /// The node directories cannot be created.
    #[error("cannot create the node directories: {0}")]
    Nodes(#[from] io::Error),
}

/// The directories and addresses that a run gives to its programs.
pub(crate) trait Machine {
    /// Returns the working directory of a host.
    fn work_dir(&self, host: usize) -> &Path;

    /// Returns the ports on which a process must listen.
    fn ports(&self, layout: &Layout, node: usize) -> Vec<u16>;

    /// Returns the address at which a process reaches `peer`.
    fn address(&self, layout: &Layout, node: usize, peer: usize) -> SocketAddr;
}

/// The programs of a scenario, in the directories of one run.
pub(crate) struct Installation {
    pub(crate) host_dirs: Vec<PathBuf>,
    /// The program of each process. Empty for a scenario without a network.
    pub(crate) programs: Vec<Program>,
    /// The second program of each process that has one.
    pub(crate) upgrades: BTreeMap<usize, Program>,
    pub(crate) setup: Setup,
    pub(crate) staged: StagedFiles,
    /// The views that a test command has in place of a copy.
    pub(crate) layers: Vec<Layer>,
}

/// The result of everything that a scenario does before its processes start.
pub(crate) struct Preparation<'a> {
    programs: Programs<'a>,
    /// Each root, with the result of its steps if it has any.
    roots: BTreeMap<Root, Option<BuiltTree>>,
    failed_step: Option<FailedStep>,
    bytecode: Bytecode,
    /// The fingerprint of the project, if a step depends on it.
    project_hash: Option<String>,
}

impl<'a> Preparation<'a> {
    /// Runs the `build` and `[[prepare]]` commands whose results are not in the cache.
    ///
    /// # Errors
    ///
    /// Fails if a package is missing or files cannot be copied. A step that fails is reported by
    /// the run.
    pub(crate) async fn run(
        scenario: &'a Scenario,
        layout: &'a Layout,
        program: &Program,
        clock: ClockMode,
        detects_races: bool,
        stop: &mut Cancellation,
        settings: &'a Settings,
    ) -> Result<Self, InstallError> {
        check_packages(scenario, settings)?;
        let given = program.to_absolute(&std::env::current_dir()?, settings);
        let mut programs = Programs::new(scenario, layout, given, settings);
        programs.detects_races = detects_races;
        programs
            .scan_checkout(clock)
            .map_err(|source| programs.copy_error(source))?;
        let mut roots: BTreeMap<_, _> = layout
            .hosts()
            .map(|host| (Root::of_host(layout, host), None))
            .collect();

        let project_hash = match settings.sources.shared::<String>(ProjectFact::Hash) {
            Some(hash) => OnceCell::from(hash),
            None => OnceCell::new(),
        };
        let mut failed_step = None;
        for (root, tree) in &mut roots {
            let result = build::build(&programs, *root, clock, &project_hash, stop).await;
            *tree = result.map_err(|source| programs.copy_error(source))?;
            if let Some(tree) = tree
                && tree.failed_step.is_some()
            {
                failed_step = tree.failed_step.take();
                break;
            }
        }

        let mut bytecode = Bytecode::default();
        if let Some(shared) = settings.sources.shared(ProjectFact::Bytecode) {
            bytecode = shared;
        } else if let Some(project) = programs.project()
            && failed_step.is_none()
            && clock != ClockMode::Real
        {
            tokio::select! {
                biased;
                result = Bytecode::prepare(project, settings) => bytecode = result?,
                reason = stop.cancelled() => {
                    let error = BuildError::Stopped(reason);
                    failed_step = Some(FailedStep { process: 0, error });
                }
            }
        }

        Ok(Self {
            programs,
            roots,
            bytecode,
            failed_step,
            project_hash: project_hash.into_inner(),
        })
    }

    /// Lets further seeds of a test command reuse what it took a walk of the project to find out.
    pub(crate) fn share_facts(&self) {
        let is_built = self.roots.values().flatten().all(|tree| tree.is_complete);
        if !is_built || self.failed_step.is_some() {
            return;
        }

        let sources = &self.programs.settings.sources;
        if let Some(checkout) = &self.programs.checkout {
            sources.share(ProjectFact::Checkout, checkout);
        }
        if let Some(hash) = &self.project_hash {
            sources.share(ProjectFact::Hash, hash);
        }
        sources.share(ProjectFact::Bytecode, &self.bytecode);
    }

    /// Returns whether a step has reported an error, even if the machine may be its cause.
    pub(crate) fn has_failed(&self) -> bool {
        self.failed_step.as_ref().is_some_and(|step| {
            matches!(
                step.error,
                BuildError::Failed(_) | BuildError::Stopped(StopReason::HostOrProgram(_))
            )
        })
    }

    /// Returns the reason why a step was stopped, if one was.
    pub(crate) fn stop_reason(&self) -> Option<StopReason> {
        match &self.failed_step.as_ref()?.error {
            BuildError::Stopped(reason) => Some(reason.clone()),
            BuildError::Failed(_) => None,
        }
    }

    /// Returns the reasons why the steps may have another result on another machine.
    pub(crate) fn determinism_reasons(&self) -> BTreeSet<String> {
        self.roots
            .values()
            .flatten()
            .flat_map(|tree| tree.determinism_reasons.lines())
            .map(str::to_owned)
            .collect()
    }

    /// Fills the directories in which `machine` runs the programs.
    pub(crate) fn install(
        self,
        machine: &dyn Machine,
        nodes_dir: &Path,
    ) -> Result<Installation, InstallError> {
        let layout = self.programs.layout;
        let host_dirs: Vec<_> = layout
            .hosts()
            .map(|host| machine.work_dir(host).to_owned())
            .collect();

        let mut staged = StagedFiles::default();
        let mut linked_dirs = Vec::new();
        let mut layers = Vec::new();
        let copy_error = |source| self.programs.copy_error(source);
        for (root, tree) in &self.roots {
            let first_host = root.hosts(layout).next().expect("a root has a host");
            let dir = &host_dirs[first_host];
            let output = tree.as_ref().map(|tree| &tree.output);
            if self.programs.has_layers {
                layers = staging::stage_layers(&self.programs, output, dir, &mut staged)
                    .map_err(copy_error)?;
            } else {
                let links = staging::stage(&self.programs, *root, output, dir, &mut staged);
                linked_dirs.extend(links.map_err(copy_error)?);
            }

            if let Some(tree) = tree {
                copy_tree(&tree.logs_dir, nodes_dir)?;
            }
        }

        let mut installation = Installation {
            host_dirs,
            programs: Vec::new(),
            upgrades: BTreeMap::new(),
            setup: Setup::Ready,
            staged,
            layers,
        };
        if layout.has_network {
            self.install_programs(&mut installation, machine, &linked_dirs)?;
        }
        installation.setup = self.into_setup(&installation.host_dirs);
        Ok(installation)
    }

    /// Adds the program of each process. All of them may read `linked_dirs`.
    fn install_programs(
        &self,
        installation: &mut Installation,
        machine: &dyn Machine,
        linked_dirs: &[PathBuf],
    ) -> io::Result<()> {
        let layout = self.programs.layout;
        let shipped_dir = machine.work_dir(0).with_file_name(SHIPPED_DIR);

        for (index, process) in layout.processes.iter().enumerate() {
            let shipped = self.programs.ship_files(index, &shipped_dir)?;
            let root_dir = &installation.host_dirs[process.host];

            let mut grants = Vec::from_iter(linked_dirs.iter().cloned().map(Grant::Read));
            // Build output may refer to the directory in which it was built.
            if let Some(tree) = &self.roots[&Root::of_host(layout, process.host)]
                && process.dir.is_some()
                && !self.programs.is_replaced(index)
            {
                let to_grant = match self.programs.checkout {
                    Some(_) => Grant::Original,
                    None => Grant::Read,
                };
                grants.insert(0, to_grant(tree.output.dir.clone()));
            }

            let to_program = |version| {
                let mut program =
                    self.programs
                        .for_process(index, version, root_dir, machine, shipped.as_ref());
                program.grants.extend_from_slice(&grants);
                // Code from the project must not replace the modules of a shipped checker.
                if shipped.is_none() {
                    self.bytecode.apply_to(&mut program);
                }
                program
            };
            installation.programs.push(to_program(Version::Original));
            if process.has_upgrade {
                installation
                    .upgrades
                    .insert(index, to_program(Version::Upgrade));
            }
        }
        Ok(())
    }

    /// Returns whether the programs can be started in these directories.
    fn into_setup(self, host_dirs: &[PathBuf]) -> Setup {
        let mut failures = Vec::new();
        for (index, process) in self.programs.layout.processes.iter().enumerate() {
            let root = match &self.programs.checkout {
                Some(checkout) if self.programs.has_layers => &checkout.top,
                _ => &host_dirs[process.host],
            };
            if let Some(dir) = &process.dir
                && !lookup::is_dir(root.join(dir))
            {
                failures.push((index, Problem::NoProgram, Symptom::NoDirectory(dir.clone())));
            }
        }

        if let Some(step) = self.failed_step {
            match step.error {
                BuildError::Stopped(_) => return Setup::Stopped,
                BuildError::Failed(symptom) => {
                    failures.push((step.process, Problem::BuildFailed, *symptom));
                }
            }
        }

        if failures.is_empty() {
            Setup::Ready
        } else {
            Setup::Failed(failures)
        }
    }
}
