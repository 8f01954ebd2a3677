//! The end-to-end tests that `make test-all` adds: other languages, servers, the browser, the
//! documentation, and tests that grade many programs.

mod cluster;
mod exact;
mod exercises;
mod support;
mod verdicts;
