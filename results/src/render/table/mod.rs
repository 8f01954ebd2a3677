//! Reports for terminals.

mod anomaly;
mod check;
mod grade;
mod grid;
mod http;
mod list;
mod nodes;
mod run;
mod stats;
mod suite_check;

pub(super) use anomaly::evidence_of;
pub use check::history_report;
pub use grade::{full_grade_report, grade_report};
pub use list::list;
pub(super) use run::failure_report;
pub use run::run_report;
pub use suite_check::suite_check_report;

#[cfg(test)]
mod tests;
