//! The parameters of a cluster run, and the errors that prevent it from starting.

use std::path::PathBuf;

use results::run_dir::RunDirError;
use workloads::random::Seed;
use workloads::scenario::Scenario;

use crate::run::RunLocation;
use crate::supervisor::Program;

/// The parameters of a cluster run.
#[derive(Debug)]
pub struct ClusterRequest<'a> {
    /// The scenario to run.
    pub scenario: &'a Scenario,
    /// The name or path of the scenario, as given on the command line.
    pub scenario_file: String,
    /// The directory of the programs. May be `None` if `program` replaces all of them.
    pub dir: Option<PathBuf>,
    /// The program that replaces all background processes, as given on the command line. The
    /// replacement has already been applied to `scenario`.
    pub program: Option<Program>,
    /// The seed for connection loss on links and for the operations of clients.
    pub seed: Seed,
    /// The location of the run directory.
    pub location: RunLocation,
}

/// An error that prevents a cluster run from starting.
#[derive(Debug, thiserror::Error)]
pub enum ClusterError {
    /// The run directory cannot be created or written.
    #[error(transparent)]
    Directory(#[from] RunDirError),
    /// The programs cannot be copied.
    #[error("cannot copy the programs in {}: {source}", dir.display())]
    Copy {
        /// The directory of the programs.
        dir: PathBuf,
        /// The underlying I/O error.
        source: std::io::Error,
    },
    /// The ports, links or process supervisors cannot be set up.
    #[error("cannot set up the links between the programs: {0}")]
    Links(std::io::Error),
}
