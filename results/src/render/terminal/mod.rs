//! Plain-text reports for the terminal.

mod blocks;
mod campaign;
mod check;
mod class;
mod escape;
mod grade;
mod grid;
mod list;
mod multi_run;
mod run;
mod sequence;
mod stats;
pub(crate) mod style;
mod suite_check;
pub(crate) mod text;
mod timeline;
mod wrap;

pub use blocks::render_stacks;
pub(super) use blocks::{render_account, to_plain_text};
pub use campaign::campaign_report;
pub use check::history_report;
pub use class::class_report;
pub use escape::escape_for_terminal;
pub use grade::{full_grade_report, grade_report};
pub use list::render_list;
pub use multi_run::multi_run_report;
pub(super) use run::failure_report;
pub use run::{full_run_report, run_report};
pub(super) use sequence::render_sequence;
pub use suite_check::suite_check_report;

#[cfg(test)]
mod tests;
