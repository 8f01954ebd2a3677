//! Work that consists of many runs.
//!
//! - `inputs`: the texts of the files that a suite was loaded from.
//! - `grade_worker`: grades each submission in a confined worker.
//! - `executor`: runs work in this process or in worker processes, and handles signals.
//! - [`grade`]: runs a suite against a program and scores it.
//! - [`mutation`]: mutation testing of suites.
//! - `class`: grades a directory of submissions.
//! - `rerun`: replays, shrinks and varies the plan of one run.
//! - `campaign`: runs a matrix of programs, options and seeds.
//! - `error`, `store`: the error that ends a command, and the default directory of results.

pub(crate) mod campaign;
pub(crate) mod class;
pub(crate) mod error;
pub(crate) mod executor;
pub mod grade;
pub(crate) mod grade_worker;
pub(crate) mod inputs;
pub mod mutation;
pub(crate) mod rerun;
pub(crate) mod store;

/// Maximum length of a summary or an error from a worker, in the results of a batch.
const MAX_SUMMARY_CHARS: usize = 400;

/// A function that records a machine-readable event, given its kind and a JSON object.
pub(crate) type EventLog<'a> = &'a dyn Fn(&str, serde_json::Value) -> Result<(), error::FatalError>;
