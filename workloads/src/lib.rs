//! Workloads define the requests that clients send, how responses become operations in the history,
//! and which checks apply.
//!
//! A [`Workload`] describes the messages and guarantees of a system, and [`built_in_workloads`]
//! lists the built-in ones. Each module imports only from those listed before it.
//!
//! - [`random`]: independent, labeled random streams derived from one seed.
//! - [`language`]: the table of the languages in which programs are written.
//! - [`fault`]: the definition of each fault, and the forms that it takes in plans and journals.
//! - [`options`]: [`RunOptions`], the settings of a run, from command-line flags or a suite.
//! - [`event`]: the [`Event`] stream that feeds the checks, the journal and the progress display,
//!   and the catalog of protocol violations.
//! - [`timeline`]: the faults of a run over time, which decide what the checks excuse.
//! - [`syntax`]: TOML parsing with located errors, and JSON message patterns.
//! - `client`: the [`Generator`] of operations, and the [`OpRecorder`] for their outcomes.
//! - `monitor`: [`Monitor`], which checks events outside the history, such as messages and faults.
//! - `rules`: invariants over messages, declared in workload files.
//! - `workload`: [`Workload`], the [`Scenario`] of a run, and the [`Variant`] catalog for
//!   mutation testing of suites.
//! - [`checks`]: runs all checks and computes the statistics of a run.
//! - [`builtin`]: generators and monitors that a workload file cannot express.
//! - [`loader`]: parses workload files, and finds workloads and scenarios by name.
//! - [`suite`]: grading suites, with their transcripts.
//! - [`campaign`]: campaign files, which describe many runs.

pub mod builtin;
pub mod campaign;
pub mod checks;
mod client;
pub mod event;
pub mod fault;
pub mod language;
pub mod loader;
mod monitor;
pub mod options;
pub mod random;
mod rules;
pub mod suite;
pub mod syntax;
pub mod timeline;
mod workload;

pub use checks::launcher::{LaunchError, Launcher};
pub use checks::script::FIRST_VIOLATION_STAT;
pub use checks::side_channel::SIDE_CHANNEL;
pub use client::conflict::{Conflict, MAX_COMPETITORS};
pub use client::generator::{
    ClientContext, GeneratedOp, Generator, OpOutcome, RunSetup, ScriptError,
};
pub use client::http;
pub use client::operations::{RequiredOp, RpcExample};
pub use client::recorder::OpRecorder;
pub use event::Event;
pub use loader::registry::{
    built_in_bug_names, built_in_workloads, canonical_workload_name, load_workload,
    workload_by_name, workload_names,
};
pub use loader::scenarios::{
    LoadError, extend_scenario, load_scenario, resolve_built_in, resolve_scenario,
    resolve_workload, scenario_by_name, scenario_of,
};
pub use monitor::Monitor;
pub use options::RunOptions;
pub use rules::Script;
pub use workload::scenario;
pub use workload::scenario::Scenario;
pub use workload::variant::{UnknownVariantError, Variant, VariantTable, VariantTables};
pub use workload::{
    AvailabilityRule, Bug, CheckDef, CustomModelSpec, GuaranteeSpec, Requirement, Workload,
};
