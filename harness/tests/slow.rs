//! The end-to-end tests that `make test-all` adds: other languages, servers, the browser, the
//! documentation, and tests that grade many programs.

mod cluster;
mod exact;
mod exercises;
mod processes;
mod replay;
mod students;
mod support;
mod verdicts;
