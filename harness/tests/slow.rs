//! The end-to-end tests that `make test-all` adds: real processes, other languages, servers, the
//! browser and the documentation.

mod cluster;
mod exact;
mod exercises;
mod matrix;
mod processes;
mod replay;
#[cfg(target_os = "linux")]
mod security;
mod students;
mod support;
mod verdicts;
