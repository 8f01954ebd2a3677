//! Renderers that convert result documents to text, with one module per output format.

mod export;
mod json;
mod junit;
mod page;
mod sentences;
mod style;
mod table;
mod text;
mod timeline;
mod wrap;

pub use export::{ReportCase, TestReport, escape_workflow_commands};
pub use json::to_json;
pub use junit::{grade_to_junit, report_to_junit, run_to_junit};
pub use page::{
    LinkBase, campaign_page, class_page, grade_page, history_page, run_page, store_page,
};
pub use quick_junit::SerializeError;
pub use style::Style;
pub use table::{
    campaign_report, class_report, full_grade_report, full_run_report, grade_report,
    history_report, render_list, run_report, suite_check_report,
};
pub use text::wrap_to_terminal;
