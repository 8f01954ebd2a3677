//! Tests files as people and other tools write them, and the limits on input.

mod encodings;
mod histories;
mod limits;
mod project_files;
mod tools;
