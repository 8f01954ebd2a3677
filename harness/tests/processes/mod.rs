//! End-to-end tests of the `splitbrain` binary with real node processes. They cover typical student
//! mistakes, signals and fault injection.

mod faults;
#[cfg(target_os = "linux")]
mod hostile;
mod json_schema;
mod limits;
mod logging;
pub(crate) mod proc;
mod program;
mod replicas;
mod restricted;
mod run;
mod signals;
mod skew;
mod skip_list;
mod tolerance;
mod zoo;
