//! What clients ask of a node, how answers become operations, and which checks judge them.
//!
//! - [`Workload`]: a struct of data, one file each: its messages and what the system guarantees.
//!   [`built_in_workloads`] lists them.
//! - [`Monitor`]: judges what a history does not have, such as messages and faults.
//! - [`RunOptions`]: everything that can be said about a run, by flags or in a suite.
//! - [`Event`]: everything that happens in a run, for checks, journals and progress alike.
//! - [`run_checks`]: judges a whole run: every check, and statistics.
//! - [`anomaly`]: what anomalies mean, as data.
//! - [`problem`]: what a node can do wrong on the wire, as data.
//! - [`quorum_kv`]: clients of a replicated store over HTTP, and how consistent it was.
//! - [`scenario`]: clusters of programs that talk over TCP, read from TOML.
//! - [`suite`]: what a program is graded by, read from TOML.
//! - [`toml_file`]: files that people write, and what is wrong with them.
//! - [`workload_file`]: workloads that are read from TOML.
//! - [`transcript`]: lines in, lines expected out, and what differs.
//! - [`variant`]: the catalogue for mutation testing of suites.
//! - [`random`]: independent random streams, each with a label, from one seed.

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
pub use generator::{Answer, ClientView, Generator, Op, Setup};
pub use maelstrom::PASSES as MAELSTROM_PASSES;
pub use monitor::Monitor;
pub use operations::{Required, Rpc};
pub use options::RunOptions;
pub use recorder::OpRecorder;
pub use registry::{
    built_in_workloads, load_workload, workload_by_name, workload_names, workload_of,
};
pub use side_channel::SIDE_CHANNEL;
pub use workload::{AvailabilityRule, Bug, CheckDef, Guaranteed, Requirement, Workload};
