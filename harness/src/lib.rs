//! The Splitbrain test harness, which runs node programs under injected faults. Contains the
//! process supervisor, the engine, the drivers and the command-line interface.

pub mod batch;
pub mod cli;
pub mod cluster;
mod confine;
pub mod core;
pub mod drive;
pub mod environment;
pub mod grade;
pub mod links;
pub mod mutation;
pub mod plan;
pub mod replay;
pub mod report;
pub mod run;
pub mod shrink;
pub mod stop;
pub mod supervisor;
pub mod system;
pub mod transcript_run;
