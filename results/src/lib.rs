//! The results of a run: documents, run directory and reports.
//!
//! - [`document`]: the verdict of a run and the grade of a suite, as published documents.
//! - [`run_dir`]: the directory of a run: plan, history, journal, verdict.
//! - [`campaign`]: the records of many runs, their union, and their table.
//! - [`outcome`]: any of these results; [`store`]: all of them, with an index.
//! - [`trace`]: the messages and operations of a run, for pages and other viewers.
//! - [`render`]: tables and pages for people, and the formats of other systems.
//! - [`exit`]: the exit codes, as data.
//! - [`quote`]: shortening and escaping of untrusted text.
//!
//! This crate does not depend on how runs are executed.

pub mod campaign;
pub mod document;
pub mod exit;
pub mod outcome;
pub mod quote;
pub mod render;
pub mod run_dir;
pub mod seed;
pub mod store;
pub mod trace;

pub use document::{EnvironmentDocument, GradeDocument, VerdictDocument};
pub use exit::Exit;
pub use run_dir::RunDir;
