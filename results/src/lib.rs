//! Test results: JSON documents, run directories and reports.
//!
//! Each module imports only from those listed before it.
//!
//! - [`json`]: serialization of any document.
//! - [`quote`]: truncation and escaping of untrusted text.
//! - `message_body`: the compact form of a message.
//! - [`untrusted`]: access to directories that someone else has filled.
//! - [`seed`]: the notation of seeds in output.
//! - [`exit`]: process exit codes.
//! - [`document`]: the published JSON formats, such as a run's verdict and a suite's grade.
//! - [`run_dir`]: a run's directory, with its plan, history, journal and verdict.
//! - [`campaign`]: the records of many runs, and how they are merged and summarized.
//! - [`schema`]: the JSON Schemas of the published formats.
//! - [`outcome`]: the result of any command, such as a run, a grade or a campaign.
//! - [`store`]: the indexed directory of all results.
//! - [`writing`]: the rule for what a command may replace.
//! - [`timeline`]: a run's events and logs, in order of time.
//! - [`trace`]: a run's messages and operations, for HTML reports and other viewers.
//! - [`render`]: terminal tables, HTML reports and export formats.
//!
//! This crate does not depend on how runs are executed.

pub mod campaign;
pub mod document;
pub mod exit;
pub mod json;
mod message_body;
pub mod outcome;
pub mod progress;
pub mod quote;
pub mod render;
pub mod run_dir;
pub mod schema;
pub mod seed;
pub mod store;
pub mod timeline;
pub mod trace;
pub mod untrusted;
pub mod writing;

pub use document::{EnvironmentDocument, GradeDocument, VerdictDocument};
pub use exit::Exit;
pub use run_dir::RunDir;
