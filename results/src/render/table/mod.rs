//! Reports for terminals.

mod anomaly;
mod campaign;
mod check;
mod class;
mod grade;
mod grid;
mod http;
mod list;
mod nodes;
mod run;
mod stats;
mod suite_check;

pub(super) use anomaly::evidence_of;
pub use campaign::campaign_report;
pub use check::history_report;
pub use class::class_report;
pub(super) use grade::{causes_of, item_details};
pub use grade::{full_grade_report, grade_report};
pub use list::list;
pub(super) use run::failure_report;
pub use run::{full_run_report, run_report};
pub use suite_check::suite_check_report;

#[cfg(test)]
mod tests;
