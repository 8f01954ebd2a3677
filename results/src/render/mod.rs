//! Renderers, one file per format: pure functions from a document to text.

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

pub use export::{Case, Report, without_commands};
pub use json::to_json;
pub use junit::{grade_as_junit, report_as_junit, run_as_junit};
pub use page::{Links, campaign_page, class_page, grade_page, history_page, run_page, store_page};
pub use quick_junit::SerializeError;
pub use style::Style;
pub use table::{
    campaign_report, class_report, full_grade_report, full_run_report, grade_report,
    history_report, list, run_report, suite_check_report,
};
pub use text::wrapped;
