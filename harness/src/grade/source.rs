//! The inputs from which a [`GradeRequest`] is built, in a form that can be sent to a worker.

use std::path::PathBuf;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use workloads::random::Seed;
use workloads::suite::Suite;

use super::{Deadline, GradeRequest};
use crate::error::FatalError;
use crate::prepare::BuildOptions;
use crate::program::{Program, Settings};
use crate::supervisor::ClockMode;

/// The programs to grade, and the settings to run them with.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GradeTarget {
    /// The program given by `--bin`.
    pub(crate) program: Option<Program>,
    /// The directory given by `--dir`. Contains the programs of a cluster, and any program that a
    /// suite item names in its `program` key.
    pub(crate) dir: Option<PathBuf>,
    /// Whether `program` takes the place of the background processes of scenarios.
    pub(crate) replaces_commands: bool,
    pub(crate) seed: Seed,
    pub(crate) clock: ClockMode,
    pub(crate) verify: bool,
    /// Whether failures are shrunk before they are reported.
    pub(crate) shrinks: bool,
    pub(crate) build: BuildOptions,
    pub(crate) deadline: Option<Deadline>,
}

/// A reference to a suite, which each process loads by itself.
pub(crate) trait SuiteSource: Clone + Serialize + DeserializeOwned {
    /// Returns the name or path of the suite.
    fn name(&self) -> &str;

    /// Loads the suite.
    fn load(&self, settings: &Settings) -> Result<Suite, FatalError>;

    /// Returns the same suite with all of its items, or `None` if none is left out.
    fn without_selection(&self) -> Option<Self>;

    /// Returns the command line that grades `target`.
    fn command(&self, target: &GradeTarget, settings: &Settings) -> String;

    /// Returns the arguments of `grade` that apply the suite and the checks of `target` to the
    /// current folder, on any machine.
    fn portable_args(&self, target: &GradeTarget) -> Vec<String>;

    /// Builds the request for grading `target` against the loaded `suite`. The caller must set its
    /// `dir`. Fails if the target lacks a program or directory that an item needs.
    fn request(
        &self,
        suite: &Suite,
        target: &GradeTarget,
        settings: &Settings,
    ) -> Result<GradeRequest, FatalError>;
}
