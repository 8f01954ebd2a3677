//! Tests the explanations of failures, and the reports in HTML and JSON.

mod explanations;
pub(crate) mod html;
mod json_schema;
