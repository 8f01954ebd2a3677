//! The Splitbrain test harness, which runs node programs under injected faults.
//!
//! Each module imports only from those listed after it.
//!
//! - [`cli`]: the command-line interface.
//! - `dashboard`: the web pages of `splitbrain serve`.
//! - [`grade`]: runs a suite against a program or a class, and scores it.
//! - `campaign`: runs a matrix of programs, options and seeds.
//! - [`rerun`]: replays, shrinks and debugs a recorded run.
//! - `workers`: runs work in this process or in worker processes, and handles signals.
//! - `error`: the error that ends a command.
//! - [`run`]: one run, from its plan to its run directory and verdict.
//! - [`driver`]: connects the engine to nodes, in virtual or real time.
//! - [`prepare`]: finds and builds programs.
//! - [`supervisor`]: starts, watches and stops processes.
//! - [`program`]: a program, with its files, its sandbox and the meaning of its output.
//! - [`os`]: the terminal, and the operations on processes that differ between platforms.

mod campaign;
pub mod cli;
mod dashboard;
pub mod driver;
mod error;
pub mod grade;
pub mod os;
pub mod prepare;
pub mod program;
pub mod rerun;
pub mod run;
pub mod supervisor;
mod workers;
