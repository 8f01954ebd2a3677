//! The subcommands, one module each, with their arguments.

mod autograder;
pub(super) mod campaign;
pub(super) mod check;
pub(super) mod check_suite;
pub(super) mod debug;
pub(super) mod doctor;
pub(super) mod explain;
pub(super) mod generate;
pub(super) mod grade;
mod grade_class;
mod grade_lms;
mod grade_progress;
pub(crate) mod grade_recall;
pub(super) mod list;
pub(super) mod log;
pub(super) mod new;
pub(super) mod node;
pub(super) mod replay;
pub(super) mod report;
pub(super) mod serve;
pub(super) mod shrink;
pub(super) mod test;
pub(super) mod worker;
