//! The Splitbrain test harness, which runs node programs under injected faults.
//!
//! Each module imports only from those listed before it.
//!
//! - `terminal`: escapes and prints everything that goes to stdout and stderr.
//! - [`os`]: the operations on processes that differ between platforms.
//! - `deadline`: announces the time limits of a worker to its parent.
//! - [`program`]: the description of a program, and the checks before it starts.
//! - `sandbox_policy`: the files, variables and resources that a program gets.
//! - `fingerprint`: hashes the inputs of a result, to decide whether it can be reused.
//! - [`diagnose`]: reads stack traces, assertions and the output of tests.
//! - [`supervisor`]: supervises processes in real time.
//! - `traced_process`: starts a process in virtual time.
//! - [`prepare`]: finds and builds programs.
//! - `custom_model`: runs the program that implements a custom model.
//! - [`driver`]: connects the engine to nodes, in virtual time, in real time or in process.
//! - [`run`]: one run, from its plan to its run directory and verdict.
//! - [`explore`]: replay and shrinking of recorded runs.
//! - [`batch`]: the executor, and grading, campaigns and searches on top of it.
//! - `dashboard`: the web pages of `splitbrain serve`.
//! - [`cli`]: the command-line interface.

pub mod batch;
pub mod cli;
mod custom_model;
mod dashboard;
mod deadline;
pub mod diagnose;
pub mod driver;
pub mod explore;
mod fingerprint;
pub mod os;
pub mod prepare;
pub mod program;
pub mod run;
mod sandbox_policy;
pub mod supervisor;
mod terminal;
mod traced_process;
