//! Prepares the programs of a scenario. The engine runs them like any other nodes.
//!
//! - `build`: runs the build steps, once for each version of the sources.
//! - `deployment`, `packages`: the same for a server scenario, whose programs are installed.
//! - `staging`: copies the programs, and writes the scenario's input files.

mod build;
mod deployment;
mod packages;
mod staging;

use std::io;
use std::path::{Path, PathBuf};

use results::run_dir::PROGRAMS_DIR;
use workloads::event::{Problem, Symptom};
use workloads::scenario::{PeerAddress, Process, Scenario};

use super::RunError;
use super::host::Host;
use crate::driver::RunSpec;
use crate::driver::cancellation::Cancellation;
use crate::engine::Setup;
use crate::plan::Plan;
use crate::supervisor::{Program, StopReason};
use build::{BuildError, BuiltTree};
use deployment::PreparedServers;
pub(super) use packages::program_files;
pub use packages::{MissingPackages, check_packages};

/// Nominal length of a cluster run including its builds, in seconds. The CPU and wall-clock limits
/// are derived from it.
pub(super) const NOMINAL_DURATION_S: f64 = 600.0;

/// The result of everything that a scenario does before its processes start.
pub(super) enum Preparation {
    /// The user's programs, built.
    Programs(Box<ClusterBuild>),
    /// The directories of installed servers.
    Servers(PreparedServers),
}

impl Preparation {
    /// Runs the build steps or the `[[prepare]]` steps of `scenario`.
    pub(super) async fn run(
        scenario: &'static Scenario,
        plan: &Plan,
        program: &Program,
        stop: &mut Cancellation,
    ) -> Result<Self, RunError> {
        Ok(match &scenario.deployment {
            Some(it) => Self::Servers(PreparedServers::new(it, plan, program, stop).await?),
            None => Self::Programs(Box::new(ClusterBuild::run(scenario, program, stop).await?)),
        })
    }

    /// Returns the reason why a step was stopped, if one was.
    pub(super) fn stop_reason(&self) -> Option<StopReason> {
        match self {
            Self::Programs(build) => build.stop_reason(),
            Self::Servers(servers) => servers.stop_reason(),
        }
    }

    /// Copies the files to the place where `host` runs the programs, and enters those in `spec`.
    pub(super) fn install(self, spec: &mut RunSpec<'_>, host: &Host) -> Result<(), RunError> {
        match (self, host) {
            (Self::Programs(build), _) => build.install(spec, host),
            (Self::Servers(servers), Host::Virtual(_, dirs)) => Ok(servers.install(spec, dirs)?),
            (Self::Servers(_), Host::Real(..)) => unreachable!("servers require virtual time"),
        }
    }
}

/// The built programs of a scenario, before they are copied for a run.
pub(super) struct ClusterBuild {
    scenario: &'static Scenario,
    /// The user's programs, with absolute paths.
    program: Program,
    /// The result of the build steps, if there are any.
    built: Option<BuiltTree>,
}

impl ClusterBuild {
    /// Runs the build steps of the processes that `program` does not replace.
    ///
    /// # Errors
    ///
    /// Fails if the programs cannot be copied. A failed build is reported by the run.
    pub(super) async fn run(
        scenario: &'static Scenario,
        program: &Program,
        stop: &mut Cancellation,
    ) -> Result<Self, RunError> {
        let mut this = Self {
            scenario,
            program: program.to_absolute(&std::env::current_dir()?),
            built: None,
        };
        if let Some(dir) = &this.program.cluster_dir {
            let own = scenario
                .processes
                .iter()
                .enumerate()
                .filter(|(_, it)| !this.is_replaced(it));
            let built = build::build_all(scenario, own, dir, stop).await;
            this.built = built.map_err(|source| this.copy_error(source))?;
        }
        Ok(this)
    }

    fn is_replaced(&self, process: &Process) -> bool {
        process.is_background && self.program.has_bin()
    }

    fn copy_error(&self, source: io::Error) -> RunError {
        let dir = self.program.cluster_dir.clone();
        let dir = dir.unwrap_or_else(|| PROGRAMS_DIR.into());
        RunError::Copy { dir, source }
    }

    fn build_errors(&self) -> impl Iterator<Item = &(usize, BuildError)> {
        self.built.iter().flat_map(|built| &built.errors)
    }

    /// Returns the reason why a build was stopped, if one was.
    pub(super) fn stop_reason(&self) -> Option<StopReason> {
        self.build_errors().find_map(|(_, error)| match error {
            BuildError::Stopped(reason) => Some(reason.clone()),
            BuildError::Failed(_) => None,
        })
    }

    /// Copies the programs to the place where `host` runs them, and enters them in `spec`.
    pub(super) fn install(self, spec: &mut RunSpec<'_>, host: &Host) -> Result<(), RunError> {
        let root = match host.work_dir() {
            Some(dir) => dir.to_owned(),
            None => std::path::absolute(spec.nodes_dir.with_file_name(PROGRAMS_DIR))?,
        };
        let source = self.built.as_ref().map(BuiltTree::programs_dir);
        let source = source.or_else(|| self.program.cluster_dir.clone());
        let staged = staging::stage_programs(
            source.as_deref(),
            &root,
            self.scenario,
            self.program.has_bin(),
        );
        staged.map_err(|source| self.copy_error(source))?;
        if let Some(built) = &self.built {
            built.copy_logs(spec.nodes_dir)?;
        }
        let processes = self.scenario.processes.iter().enumerate();
        let programs = processes.map(|(node, process)| {
            let ports = host.ports(spec.plan, node);
            let peers = self.peers(process, |peer| host.address(spec.plan, node, peer));
            self.program_of(process, &root, process.environment(&ports, &peers))
        });
        spec.programs = programs.collect();
        spec.cluster = Some((root.clone(), self.setup(&root)));
        Ok(())
    }

    /// Returns the peers of a process, under the names that it uses for them.
    fn peers(
        &self,
        process: &Process,
        address: impl Fn(usize) -> std::net::SocketAddr,
    ) -> Vec<PeerAddress> {
        let all = &self.scenario.processes;
        let others = all
            .iter()
            .filter(|it| it.name != process.name && it.ports > 0);
        let others = others.filter(|_| self.scenario.is_fully_connected());
        let resolve = |name: &String| {
            let address = address(
                all.iter()
                    .position(|it| it.name == process.resolve_peer(name))?,
            );
            Some(PeerAddress {
                name: name.clone(),
                host: address.ip().to_string(),
                port: address.port(),
            })
        };
        process
            .needs
            .iter()
            .chain(others.map(|it| &it.name))
            .filter_map(resolve)
            .collect()
    }

    fn program_of(&self, process: &Process, root: &Path, env: Vec<(String, String)>) -> Program {
        let (base, readable_dir) = match self.is_replaced(process) {
            true => (self.program.clone(), self.program.folder.clone()),
            // Build output may refer to the directory in which it was built.
            false => (
                to_program(&build::run_command(process)),
                self.built.as_ref().map(BuiltTree::programs_dir),
            ),
        };
        Program {
            env: [base.env, env].concat(),
            dir: Some(root.join(&process.dir)),
            folder: Some(root.to_owned()),
            readable_dirs: Vec::from_iter(readable_dir),
            ..Program::new(base.bin, &base.args)
        }
    }

    /// Returns whether the programs in `root` can be started.
    fn setup(&self, root: &Path) -> Setup {
        let mut failures = Vec::new();
        for (node, process) in self.scenario.processes.iter().enumerate() {
            if !root.join(&process.dir).is_dir() {
                let symptom = Symptom::NoDirectory(process.dir.clone());
                failures.push((node, Problem::NoProgram, symptom));
            }
        }
        for (node, error) in self.build_errors() {
            match error {
                BuildError::Failed(symptom) => {
                    failures.push((*node, Problem::BuildFailed, (**symptom).clone()));
                }
                BuildError::Stopped(_) => return Setup::Stopped,
            }
        }
        if failures.is_empty() {
            Setup::Ready
        } else {
            Setup::Failed(failures)
        }
    }
}

fn to_program(command: &[String]) -> Program {
    let (bin, args) = command.split_first().unzip();
    Program::new(
        bin.map(PathBuf::from).unwrap_or_default(),
        args.unwrap_or_default(),
    )
}
