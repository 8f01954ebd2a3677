//! Plain-text reports for the terminal.

mod anomaly;
mod blocks;
mod campaign;
mod check;
mod class;
mod escape;
mod faults;
mod grade;
mod grid;
mod list;
mod multi_run;
mod nodes;
mod run;
mod sequence;
mod stats;
mod stuck;
pub(crate) mod style;
mod suite_check;
mod switches;
pub(crate) mod text;
mod timeline;
mod wrap;

pub(super) use anomaly::{evidence_rows, render_evidence};
pub use campaign::campaign_report;
pub use check::history_report;
pub use class::class_report;
pub use escape::escape_for_terminal;
pub use grade::{full_grade_report, grade_report};
pub(super) use grade::{item_details, stderr_title};
pub use list::render_list;
pub use multi_run::multi_run_report;
pub(super) use nodes::{last_lines, trace_excerpt};
pub(super) use run::failure_report;
pub use run::{full_run_report, run_report};
pub(super) use stuck::render_node_state;
pub use stuck::render_stacks;
pub use suite_check::suite_check_report;

#[cfg(test)]
mod tests;
