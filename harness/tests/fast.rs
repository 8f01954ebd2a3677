//! The end-to-end tests of `make test`. They need only a C compiler and Python.
//!
//! All modules share one executable, because linking takes longer than most of these tests run.

mod check;
mod commands;
mod generated_docs;
mod support;
mod tidy;
mod zoo;
