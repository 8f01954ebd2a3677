//! Results for other systems. Every outcome is first a [`Report`] of cases, so that each format is
//! written once.

mod github;
mod json;
mod report;
#[cfg(test)]
mod tests;
mod text;

pub use github::without_commands;
pub use report::{Case, Report};
