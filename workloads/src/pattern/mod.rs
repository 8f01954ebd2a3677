//! The notation of messages, in workload files, rules, transcripts and scenarios.
//!
//! A [`Pattern`] is JSON with variables. `"{name}"` is filled in where a message is sent, and takes
//! the value there where a message is matched. A variable that is bound already must have that
//! value. Fields that a pattern does not name are ignored.
//! `docs/reference/patterns.md` describes the syntax.
//!
//! - `syntax`, `variable`: what is written; `written`: patterns in TOML files.
//! - `fill`: patterns as templates; `matching`: unification with a value.
//! - `compare`: what an answer tells, and where it differs.

mod bindings;
mod compare;
mod fill;
mod matching;
mod syntax;
#[cfg(test)]
mod tests;
mod variable;
pub(crate) mod written;

pub(crate) use bindings::{Bindings, Known, Name, order, text_of};
pub(crate) use compare::Field;
pub(crate) use matching::match_all;
pub(crate) use syntax::Pattern;
