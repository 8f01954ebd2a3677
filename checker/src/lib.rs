//! Checks histories of concurrent operations for linearizability and weaker consistency models.
//!
//! # Checking a history
//!
//! [`read`] parses and validates a history in JSON Lines or Jepsen's EDN format. [`ModelKind`]
//! lists the built-in models, such as registers, queues, sets and locks. The checker partitions the
//! history by object. Each object is checked by a near-linear fast path if one applies, and by an
//! exhaustive search otherwise.
//!
//! ```
//! use splitbrain_checker::{Budget, ModelKind, Settings, Verdict, read};
//!
//! let file = br#"
//! {"process":0,"type":"invoke","f":"write","value":1}
//! {"process":0,"type":"ok","f":"write","value":1}
//! {"process":0,"type":"invoke","f":"write","value":2}
//! {"process":0,"type":"ok","f":"write","value":2}
//! {"process":1,"type":"invoke","f":"read","value":null}
//! {"process":1,"type":"ok","f":"read","value":1}
//! "#;
//! let (history, error) = read(&file[..])?;
//! assert_eq!(error, None);
//! let report = ModelKind::Register.check(&Settings::default(), &history, &Budget::DEFAULT)?;
//! assert_eq!(report.verdict(), Verdict::Invalid);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The verdict is `valid`, `invalid` or `unknown`. An `invalid` report has a witness, which is a
//! small set of operations that is not linearizable, and a step-by-step explanation. If the
//! [`Budget`] runs out, the verdict is `unknown` and the report says how far the check got.
//!
//! In tests and documentation, you can write a history as an ASCII timeline:
//!
//! ```
//! use splitbrain_checker::history::read_diagram;
//! use splitbrain_checker::report::AnomalyKind;
//! use splitbrain_checker::{Budget, ModelKind, Settings};
//!
//! let (history, _) = read_diagram("
//!     0: |-- write 1 --|   |-- read 2 --|   |-- read 1 --|
//!     1:      |-- write 2 --...
//! ");
//! let report = ModelKind::Register.check(&Settings::default(), &history, &Budget::DEFAULT)?;
//! let violation = &report.violations[0];
//! assert_eq!(violation.kind, AnomalyKind::StaleRead);
//! assert!(violation.summary.starts_with("Stale read: op 2 read 1"));
//! for step in &violation.steps {
//!     println!("- {}", step.text);
//! }
//! # Ok::<(), splitbrain_checker::report::UnsupportedOp>(())
//! ```
//!
//! Registers that are not linearizable may satisfy a weaker consistency level: see [`consistency`].
//! A [`Guarantee`] checks a model at any [`Level`] that it supports, including eventual
//! consistency.
//!
//! # Online checking
//!
//! [`OnlineChecker`] consumes events as they occur and reports a violation as soon as it is
//! certain.
//!
//! ```
//! use splitbrain_checker::history::{Event, HistoryBuilder, Origin, Val};
//! use splitbrain_checker::report::AnomalyKind;
//! use splitbrain_checker::{Budget, EventKind, ModelKind, Settings};
//!
//! let mut events = HistoryBuilder::default();
//! let mut online = ModelKind::Register.online_checker(&Settings::default());
//! let seven = Val::from_integer(7).expect("a small integer");
//! for (line, kind, value) in [(1, EventKind::Invoke, Val::NULL), (2, EventKind::Ok, seven)] {
//!     let (process, key, time_ns) = (Val::NULL, Val::NULL, None);
//!     let (function, origin) = ("read", Origin::default());
//!     events.push(&Event { line, process, kind, function, key, value, time_ns, origin })?;
//!     online.advance(events.history(), &Budget::DEFAULT)?;
//! }
//! // Check the operations that `advance` has deferred.
//! let violation = online.flush(events.history(), &Budget::DEFAULT).expect("nobody wrote 7");
//! assert_eq!(violation.kind, AnomalyKind::ThinAirRead);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Custom models
//!
//! Implement [`Model`] for any sequential specification, deterministic or not.
//! [`search`](linearizability::search::search()) looks for a linearization, and
//! [`verify`](linearizability::search::verify) checks a given linearization against the definition.
//!
//! ```
//! use splitbrain_checker::linearizability::search::{SearchResult, search, verify};
//! use splitbrain_checker::{Budget, Model, TimedOp};
//!
//! /// A register that may lose writes.
//! struct Cache;
//!
//! impl Model for Cache {
//!     type Op = (&'static str, u8);
//!     type State = u8;
//!     type Next = Vec<u8>; // all possible states
//!
//!     fn initial(&self) -> u8 {
//!         0
//!     }
//!
//!     fn step(&self, state: &u8, (function, value): &(&str, u8)) -> Vec<u8> {
//!         match *function {
//!             "write" => vec![*state, *value],
//!             _ if value == state => vec![*state],
//!             _ => vec![],
//!         }
//!     }
//! }
//!
//! let op = |call, ret, op| TimedOp { call, ret, op };
//! let lost = [op(0, 1, ("write", 1)), op(2, 3, ("write", 2)), op(4, 5, ("read", 1))];
//! let SearchResult::Linearizable(order) = search(&Cache, &lost, &Budget::DEFAULT, true) else {
//!     panic!("the history is linearizable");
//! };
//! assert!(verify(&Cache, &lost, &order).is_ok());
//! let stale = [op(0, 1, ("write", 1)), op(2, 3, ("read", 1)), op(4, 5, ("read", 0))];
//! let result = search(&Cache, &stale, &Budget::DEFAULT, false);
//! assert!(matches!(result, SearchResult::NotLinearizable { .. }));
//! ```
//!
//! An [`Object`](linearizability::Object) parses the operations of recorded histories for a model
//! and describes them in reports.
//!
//! # Modules
//!
//! Each module imports only from those listed before it.
//!
//! - [`formatting`], `budget`, `delta_debug`: text helpers, resource limits and minimization.
//! - `level`: consistency and isolation levels.
//! - [`history`]: histories and their file formats.
//! - [`report`]: verdicts, anomalies, the catalogue of their kinds, and statistics.
//! - [`linearizability`]: the search, and the parts of a check that all models share.
//! - `eventual`: the parts of an eventual consistency check that all models share.
//! - [`models`]: the built-in data types.
//! - [`consistency`]: weaker consistency levels for registers.
//! - `txn`: multi-key transactions.
//! - `guarantee`: selects the checker for a model and a level.
//! - [`testing`]: hand-written histories for tests.
//!
//! This crate does not start processes, use the network or read a clock.

mod budget;
pub mod consistency;
mod delta_debug;
mod eventual;
pub mod formatting;
mod guarantee;
pub mod history;
mod level;
pub mod linearizability;
pub mod models;
pub mod report;
pub mod testing;
mod txn;

pub use budget::{Budget, Exhausted};
pub use delta_debug::delta_debug;
pub use guarantee::Guarantee;
pub use history::{
    EventKind, History, NEVER, TimedOp, assign_positions, canonical_json, json_integer, read,
};
pub use level::Level;
pub use linearizability::{Model, OnlineChecker};
pub use models::{ModelKind, Settings};
pub use report::{Report, Verdict};
