//! The end-to-end tests of `make test`. They need only a C compiler and Python.
//!
//! All modules share one executable, because linking takes longer than most of these tests run.
//!
//! Where a folder has tests of both tiers, this file lists the modules of this tier.

mod check;
mod cli {
    mod commands;
}
mod docs {
    mod generated;
    mod language_table;
}
mod simulator;
mod suites {
    mod original;
}
mod tidy;
mod zoo {
    mod simulated;
    pub(crate) mod trial;
}
