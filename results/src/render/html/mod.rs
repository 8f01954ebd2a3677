//! HTML reports. Each is a single self-contained file.
//!
//! - `page`, `layout`, `blocks`, `table`, `chart`: the elements that all pages share.
//! - `run`, `history`, `grade`, `class`, `campaign`, `comparison`: one module per kind of report.
//! - `dashboard`: the pages of `splitbrain serve` that list results.
//! - `performance`: the latency and throughput plots.
//! - `viewer`, `data`, `script/`: the interactive viewer for messages and operations. The trace is
//!   passed to the script as base64, so it cannot close an HTML element.

mod blocks;
mod campaign;
mod chart;
mod class;
mod comparison;
mod cycle;
mod dashboard;
mod data;
mod grade;
mod history;
mod layout;
mod log_paths;
mod page;
mod performance;
mod run;
mod sequence;
mod smallest;
mod table;
mod viewer;

pub use campaign::{campaign_page, running_campaign_page};
pub use class::{class_page, running_class_page};
pub use comparison::comparison_page;
pub use dashboard::{Dashboard, DashboardQuery};
pub use grade::{staff_grade_page, student_grade_page};
pub use history::history_page;
pub use layout::LinkBase;
pub use page::{HtmlPage, Navigation};
pub use run::run_page;
pub use smallest::SmallestRun;
