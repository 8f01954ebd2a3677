//! The Splitbrain test harness, which runs node programs under injected faults.
//!
//! Each module imports only from those listed before it.
//!
//! - `terminal`: escapes and prints everything that goes to stdout and stderr.
//! - [`plan`]: the options, nodes and faults of a run, as data.
//! - [`engine`]: a run as a deterministic state machine without I/O.
//! - [`supervisor`]: real processes, their sandbox policy, and the diagnosis of crashes.
//! - [`driver`]: connects the engine to nodes, in virtual time, in real time or in process.
//! - [`run`]: one run, from its plan to its run directory and verdict.
//! - [`explore`]: replay and shrinking of recorded runs.
//! - [`batch`]: the executor, and grading, campaigns and searches on top of it.
//! - `dashboard`: the web pages of `splitbrain serve`.
//! - [`cli`]: the command-line interface.

pub mod batch;
pub mod cli;
mod dashboard;
pub mod driver;
pub mod engine;
pub mod explore;
pub mod plan;
pub mod run;
pub mod supervisor;
mod terminal;
