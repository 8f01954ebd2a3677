//! Workloads define the requests that clients send, how responses become operations in the history,
//! and which checks apply.
//!
//! - [`Workload`]: the messages and guarantees of a system. [`built_in_workloads`] lists the
//!   built-in ones.
//! - [`Monitor`]: checks events that are not part of the history, such as messages and faults.
//! - [`RunOptions`]: the settings of a run, from command-line flags or a suite.
//! - [`Event`]: the event stream that feeds the checks, the journal and the progress display.
//! - [`run_checks`]: runs all checks and computes the statistics of a run.
//! - [`anomaly`]: the catalogue of anomalies.
//! - [`problem`]: the catalogue of protocol violations.
//! - [`quorum_kv`]: HTTP clients and consistency checks for a replicated key-value store.
//! - [`scenario`]: TOML definitions of clusters whose programs communicate over TCP.
//! - [`suite`]: TOML definitions of grading suites.
//! - [`toml_file`]: parsing and diagnostics for hand-written TOML files.
//! - [`workload_file`]: custom workloads defined in TOML.
//! - [`transcript`]: tests that send fixed input lines and compare the output with the expected
//!   lines.
//! - [`variant`]: the catalogue for mutation testing of suites.
//! - [`random`]: independent, labelled random streams derived from one seed.

pub mod anomaly;
mod anti_entropy;
pub mod campaign;
mod cas;
mod echo;
pub mod event;
mod exercises;
mod generator;
mod kafka;
mod key_pool;
mod lin_tso;
mod lww_kv;
mod maelstrom;
mod monitor;
mod operations;
pub mod options;
mod pattern;
pub mod problem;
pub mod quorum_kv;
mod raft;
pub mod random;
mod recorder;
mod registry;
mod rounds;
mod rules;
pub mod run_checks;
pub mod scenario;
mod side_channel;
pub mod suite;
pub mod toml_file;
mod topology;
pub mod transcript;
mod txn;
mod unique_ids;
mod values;
pub mod variant;
mod vector_kv;
mod words;
mod workload;
pub mod workload_file;

pub use event::Event;
pub use generator::{ClientContext, GeneratedOp, Generator, OpOutcome, RunSetup};
pub use maelstrom::PASS_REASON_KEY as MAELSTROM_PASSES;
pub use monitor::Monitor;
pub use operations::{RequiredOp, RpcExample};
pub use options::RunOptions;
pub use recorder::OpRecorder;
pub use registry::{
    built_in_workloads, load_workload, resolve_workload, workload_by_name, workload_names,
};
pub use side_channel::SIDE_CHANNEL;
pub use workload::{AvailabilityRule, Bug, CheckDef, GuaranteeSpec, Requirement, Workload};
