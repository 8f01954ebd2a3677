//! Runs build commands, and caches their results.

mod cache;
mod download;
mod error;
mod excuse;
mod real_time;
#[cfg(test)]
mod tests;
pub(crate) mod virtual_time;

pub(crate) use cache::{CacheEntry, private_cache};
pub(crate) use download::{Builder, Dependencies, GoCaches, shell_program};
pub(crate) use error::{CommandError, CommandFailure};
pub(crate) use excuse::find_excuse;
pub(crate) use real_time::wall_limit_of_command;
