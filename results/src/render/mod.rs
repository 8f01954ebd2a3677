//! Renderers that convert result documents to text.
//!
//! - `blocks`: the tables and findings that several formats print.
//! - `terminal`: tables, timelines and plain-text reports.
//! - `html`: self-contained HTML reports.
//! - `export`: formats for other tools, such as JUnit XML.
//! - `comparison`: the differences between two results.
//! - `json`: the documents themselves.
//! - `messages`: wording that several formats share.

mod blocks;
mod comparison;
mod export;
mod html;
mod messages;
mod terminal;

pub use comparison::ReportComparison;
pub use export::junit::{grade_to_junit, multi_run_to_junit, report_to_junit, run_to_junit};
pub use export::{ReportCase, TestReport, escape_workflow_commands, grade_to_gradescope};
pub use html::{
    Dashboard, DashboardQuery, HtmlPage, LinkBase, Navigation, SmallestRun, campaign_page,
    class_page, comparison_page, history_page, run_page, running_campaign_page, running_class_page,
    staff_grade_page, student_grade_page,
};
pub use quick_junit::SerializeError;
pub use terminal::style::Style;
pub use terminal::text::wrap_to_terminal;
pub use terminal::{
    campaign_report, class_report, escape_for_terminal, full_grade_report, full_run_report,
    grade_report, history_report, multi_run_report, render_list, render_stacks, run_report,
    suite_check_report,
};
