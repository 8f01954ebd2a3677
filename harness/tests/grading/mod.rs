//! Tests how `splitbrain grade` finds, builds and scores the submissions of a class.

mod class;
mod gradebook;
mod repositories;
pub(crate) mod submissions;
