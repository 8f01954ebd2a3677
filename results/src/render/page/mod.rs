//! HTML pages: one self-contained file each.
//!
//! - `frame`: what all pages share. `run`, `history`, `grade`, `campaign`, `store`: one each.
//! - `viewer`, `data`, `script/`: messages and operations to explore. Only `data` crosses from Rust
//!   to the script, as base64, which cannot end an element.

mod campaign;
mod data;
mod frame;
mod grade;
mod history;
mod run;
mod store;
mod viewer;

pub use campaign::campaign_page;
pub use frame::Links;
pub use grade::{class_page, grade_page};
pub use history::history_page;
pub use run::run_page;
pub use store::store_page;
