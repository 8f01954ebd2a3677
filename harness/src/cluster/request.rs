//! What shall be run, and why it cannot be.

use std::path::PathBuf;

use results::run_dir::RunDirError;
use workloads::random::Seed;
use workloads::scenario::Scenario;

use crate::run::Place;
use crate::supervisor::Program;

/// What shall be run.
#[derive(Debug)]
pub struct ClusterRequest<'a> {
    /// The scenario.
    pub scenario: &'a Scenario,
    /// How it is called on the command line.
    pub scenario_file: String,
    /// Where the programs are; nowhere if one program is run in the place of all.
    pub dir: Option<PathBuf>,
    /// What is run in the place of everything in the background, as the command line says it. The
    /// scenario says so already.
    pub program: Option<Program>,
    /// Decides which connections a link loses.
    pub seed: Seed,
    /// Where the run directory shall be.
    pub place: Place,
}

/// Why there is no verdict at all.
#[derive(Debug, thiserror::Error)]
pub enum ClusterError {
    /// The run directory cannot be made or written.
    #[error(transparent)]
    Directory(#[from] RunDirError),
    /// The programs cannot be copied.
    #[error("cannot copy the programs in {}: {source}", dir.display())]
    Copy {
        /// Where they are.
        dir: PathBuf,
        /// What went wrong.
        source: std::io::Error,
    },
    /// There are no ports, or no links.
    #[error("cannot set up the links between the programs: {0}")]
    Links(std::io::Error),
}
