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
//! use checker::{Budget, ModelKind, Settings, Verdict, read};
//!
//! let file = br#"
//! {"process":0,"type":"invoke","f":"write","value":1}
//! {"process":0,"type":"ok","f":"write","value":1}
//! {"process":0,"type":"invoke","f":"write","value":2}
//! {"process":0,"type":"ok","f":"write","value":2}
//! {"process":1,"type":"invoke","f":"read","value":null}
//! {"process":1,"type":"ok","f":"read","value":1}
//! "#;
//! let (history, mistake) = read(&file[..])?;
//! assert_eq!(mistake, None);
//! let judgement = ModelKind::Register.judge(&Settings::default(), &history, &Budget::AMPLE)?;
//! assert_eq!(judgement.verdict(), Verdict::Invalid);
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
//! use checker::recorded::read_notation;
//! use checker::{Budget, ModelKind, Settings};
//!
//! let (history, _) = read_notation("
//!     0: |-- write 1 --|   |-- read 2 --|   |-- read 1 --|
//!     1:      |-- write 2 --...
//! ");
//! let judgement = ModelKind::Register.judge(&Settings::default(), &history, &Budget::AMPLE)?;
//! let violation = &judgement.violations[0];
//! assert_eq!(violation.kind, "stale-read");
//! assert!(violation.summary.starts_with("Stale read: op 2 read 1"));
//! for step in &violation.steps {
//!     println!("- {step}");
//! }
//! # Ok::<(), checker::judge::UnsupportedOp>(())
//! ```
//!
//! Registers that are not linearizable may satisfy a weaker consistency level: see [`levels`] and
//! [`judge::level_report`](judge::level_report()).
//!
//! # Online checking
//!
//! [`OnlineChecker`] consumes events as they occur and reports a violation as soon as it is
//! certain.
//!
//! ```
//! use checker::recorded::{Event, HistoryBuilder, Origin, Val};
//! use checker::{Budget, EventKind, ModelKind, Settings};
//!
//! let mut events = HistoryBuilder::default();
//! let mut online = ModelKind::Register.online(&Settings::default());
//! let seven = Val::small(7).expect("a small integer");
//! for (line, kind, value) in [(1, EventKind::Invoke, Val::NULL), (2, EventKind::Ok, seven)] {
//!     let (process, key, time_ns) = (Val::NULL, Val::NULL, None);
//!     let (function, origin) = ("read", Origin::default());
//!     events.take(&Event { line, process, kind, function, key, value, time_ns, origin })?;
//!     online.advance(events.so_far(), &Budget::AMPLE)?;
//! }
//! // The history pauses: judge what is left.
//! let violation = online.settle(events.so_far(), &Budget::AMPLE).expect("nobody wrote 7");
//! assert_eq!(violation.kind, "thin-air-read");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Custom models
//!
//! Implement [`Model`] for any sequential specification, deterministic or not.
//! [`search`](search::search()) looks for a linearization, and [`verify`](search::verify) checks a
//! given linearization against the definition.
//!
//! ```
//! use checker::search::{Found, search, verify};
//! use checker::{Budget, Model, Timed};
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
//!     fn step(&self, held: &u8, (function, value): &(&str, u8)) -> Vec<u8> {
//!         match *function {
//!             "write" => vec![*held, *value],
//!             _ if value == held => vec![*held],
//!             _ => vec![],
//!         }
//!     }
//! }
//!
//! let did = |call, ret, op| Timed { call, ret, op };
//! let lost = [did(0, 1, ("write", 1)), did(2, 3, ("write", 2)), did(4, 5, ("read", 1))];
//! let Found::Linearizable(order) = search(&Cache, &lost, &Budget::AMPLE, true) else {
//!     panic!("there is an order");
//! };
//! assert!(verify(&Cache, &lost, &order).is_ok());
//! let back = [did(0, 1, ("write", 1)), did(2, 3, ("read", 1)), did(4, 5, ("read", 0))];
//! let found = search(&Cache, &back, &Budget::AMPLE, false);
//! assert!(matches!(found, Found::Impossible { .. }));
//! ```
//!
//! A [`judge::Object`] parses the operations of recorded histories for a model and describes them
//! in reports.
//!
//! # Replicated objects
//!
//! [`run`] checks the guarantees of replicated objects that are not linearizable.
//!
//! This crate does not start processes, use the network or read a clock.

mod budget;
mod canonical;
mod delta_debug;
mod distinct;
mod event_kind;
pub mod judge;
pub mod levels;
pub mod model;
#[cfg(test)]
mod oracle;
pub mod recorded;
mod rules;
pub mod run;
pub mod search;
mod timed;
mod verdict;
mod words;

pub use budget::Budget;
pub use canonical::{canonical_json, json_integer};
pub use delta_debug::delta_debug;
pub use event_kind::EventKind;
pub use judge::{Guarantee, ModelKind, OnlineChecker, Report, Settings};
pub use levels::{Isolation, Level};
pub use model::Model;
pub use recorded::{History, read};
pub use timed::{NEVER, TimedOp, assign_positions};
pub use verdict::Verdict;
pub use words::format_list;
