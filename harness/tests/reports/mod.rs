//! Tests the explanations of failures, and the reports in HTML and JSON.

mod accounts;
mod comparisons;
mod explanations;
pub(crate) mod html;
mod json_schema;
