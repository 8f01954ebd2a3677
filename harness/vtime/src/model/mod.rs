//! The tracer's decision logic, as pure state machines without processes, real time or I/O.

pub(crate) mod addresses;
pub(crate) mod aio;
pub(crate) mod burst;
pub(crate) mod clock;
pub(crate) mod determinism;
pub(crate) mod disk;
pub(crate) mod entropy;
pub(crate) mod event_names;
pub(crate) mod files;
pub(crate) mod footprint;
pub(crate) mod futex;
pub(crate) mod go_heap;
pub(crate) mod go_monitor;
pub(crate) mod ids;
pub(crate) mod interfaces;
pub(crate) mod late_work;
pub(crate) mod load;
pub(crate) mod paths;
pub(crate) mod poll_backoff;
pub(crate) mod runtimes;
pub(crate) mod scheduler;
pub(crate) mod signals;
pub(crate) mod stagger;
pub(crate) mod stall_lengths;
pub(crate) mod switch_log;
pub(crate) mod timers;
