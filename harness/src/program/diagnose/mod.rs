//! Explains the failure of a program from its output and its exit.
//!
//! - `stack_trace`, `stack_dump`: the error of a crash, and the stacks of all threads.
//! - `uncaught`: an error that has ended only one thread.
//! - `assertions`, `sanitizers`, `test_results`: what a program reports itself.
//! - `location`: the source locations in all of these.
//! - `messages`: the errors with which tools report that the machine lacks something.
//! - `error_kinds`: the errors for which a report can name a remedy.
//! - `stop_reason`: tells the limits of a program from the failures of the machine.

pub(crate) mod assertions;
mod error_kinds;
mod location;
mod messages;
mod sanitizers;
mod stack_dump;
mod stack_trace;
pub(crate) mod stop_reason;
mod test_results;
mod uncaught;

pub(crate) use error_kinds::{ErrorKind, find_known_error};
pub(crate) use location::{find_own_line, parse_source_lines};
pub(crate) use messages::Lack;
pub(crate) use sanitizers::SanitizerParser;
pub(crate) use stack_dump::{find_waiting_line, parse_stack_dump};
pub use stack_trace::{CrashInfo, summarize_exit};
pub(crate) use stop_reason::{is_kill, is_termination};
pub(crate) use test_results::{RunnerOutput, TestRecords, may_be_test_result};
pub(crate) use uncaught::UncaughtParser;
