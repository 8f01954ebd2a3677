//! The tracer's decision logic, as pure state machines without processes, real time or I/O.

pub(crate) mod clock;
pub(crate) mod entropy;
pub(crate) mod files;
pub(crate) mod futex;
pub(crate) mod ids;
pub(crate) mod level;
pub(crate) mod looks;
pub(crate) mod paths;
pub(crate) mod runtimes;
pub(crate) mod schedule;
pub(crate) mod signals;
pub(crate) mod stagger;
pub(crate) mod timers;
