//! Tests how `splitbrain grade` finds, builds and scores the submissions of a class.

#[cfg(target_os = "linux")]
mod bounds;
mod class;
mod cost;
pub(crate) mod course;
mod feedback;
mod gradebook;
#[cfg(target_os = "linux")]
pub(crate) mod homework;
#[cfg(target_os = "linux")]
mod isolation;
#[cfg(target_os = "linux")]
mod kept_builds;
mod kept_runs;
mod names;
mod one_path;
mod repositories;
mod shards;
pub(crate) mod submissions;
#[cfg(target_os = "linux")]
mod toolchains;
#[cfg(target_os = "linux")]
mod zeros;
