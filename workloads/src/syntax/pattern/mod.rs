//! Message patterns, as used in workload files, rules, transcripts and scenarios.
//!
//! A [`Pattern`] is JSON with variables. When a message is sent, `"{name}"` is replaced by the
//! variable's value. When a message is matched, it captures the value at that position. A variable
//! that is already bound only matches its current value. Fields that the pattern does not mention
//! are ignored. See `docs/reference/workload-files.md` for the syntax.
//!
//! - `syntax` and `variable` parse patterns, and `raw` reads them from TOML files.
//! - `fill` uses patterns as templates, and `matching` unifies them with values.
//! - `compare` matches responses and reports the fields that differ, which `describe` words.

mod bindings;
mod compare;
mod describe;
mod error;
mod fill;
mod matching;
pub(crate) mod raw;
mod syntax;
#[cfg(test)]
mod tests;
mod variable;

pub(crate) use bindings::{Bindings, OwnedBindings, VarName, compare_values, to_plain_string};
pub(crate) use compare::FieldComparison;
pub(crate) use error::PatternError;
pub(crate) use matching::match_all;
pub(crate) use syntax::Pattern;
