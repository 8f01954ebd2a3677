//! The end-to-end tests that `make test-all` adds: real processes, other languages, servers, the
//! browser and the documentation.
//!
//! Where a folder has tests of both tiers, this file lists the modules of this tier.

mod applications;
mod authors;
mod caches;
mod campaigns;
mod cli {
    #[cfg(target_os = "linux")]
    mod job_signals;
    mod logging;
    mod node;
    mod programs;
    mod signals;
    mod usage;
}
mod commands;
mod docs {
    mod guides;
    pub(crate) mod language_table;
}
mod evidence;
mod faults;
mod grading;
mod inputs;
mod limits;
mod matrix;
mod protocol;
mod races;
mod replay;
mod reports;
mod rounds;
mod scenarios;
#[cfg(target_os = "linux")]
mod security;
mod simulation;
mod simulator;
mod stored;
mod suites {
    mod basic;
    mod clusters;
    mod files;
    mod items;
    mod mutation;
    mod points;
    mod quorum_kv;
    mod quorum_kv_http;
    mod requirements;
    #[cfg(target_os = "linux")]
    mod scores;
    mod static_files_and_gossip;
}
mod virtual_time;
mod workloads;
mod zoo {
    mod exercises;
    mod processes;
    #[expect(dead_code, reason = "the fast tests use the rest")]
    pub(crate) mod trial;
}
