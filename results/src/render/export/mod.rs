//! Export formats for other tools. Every outcome is first converted to a [`TestReport`], so each
//! format is implemented only once.

mod github;
mod gradescope;
pub(crate) mod junit;
mod markdown;
mod mermaid;
mod report;
mod reproduction;
#[cfg(test)]
mod tests;
mod text;

pub use github::escape_workflow_commands;
pub use gradescope::grade_to_gradescope;
pub use report::{ReportCase, TestReport};
