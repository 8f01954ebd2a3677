//! HTML reports. Each is a single self-contained file.
//!
//! - `layout`: the elements that all pages share.
//! - `run`, `history`, `grade`, `campaign`, `store`: one module per kind of page.
//! - `viewer`, `data`, `script/`: the interactive viewer for messages and operations. The trace is
//!   passed to the script as base64, so it cannot close an HTML element.

mod campaign;
mod data;
mod grade;
mod history;
mod layout;
mod run;
mod store;
mod viewer;

pub use campaign::campaign_page;
pub use grade::{class_page, grade_page};
pub use history::history_page;
pub use layout::LinkBase;
pub use run::run_page;
pub use store::store_page;
