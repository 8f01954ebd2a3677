//! Declarative rules about messages, checked under the happened-before relation.
//!
//! Rules are specification patterns extended with data. See Dwyer, Avrunin and Corbett, *Patterns
//! in Property Specifications for Finite-State Verification* (1999).
//!
//! Rules check the behavior of nodes, not of the network. A message counts when a node sends it,
//! and its causal past is everything that the node could have learned by then.
//!
//! - `parse` and `rule` read and represent rules.
//! - `monitor` and `index` parse each message once and dispatch it to the rules for its type.
//! - `message`, `context` and `happened_before` provide the inputs to a rule.
//! - `property` defines the state of a rule. `values`, `bounds`, `precedence` and `response`
//!   implement the conditions, and `rule_check` selects one.
//! - `field_coverage` finds misspelled field names, and `unreadable` the messages that cannot be
//!   matched.

mod bounds;
mod context;
mod field_coverage;
mod happened_before;
mod index;
mod message;
mod monitor;
mod parse;
mod precedence;
mod property;
mod recent;
mod response;
mod rule;
mod rule_check;
mod script;
#[cfg(test)]
mod tests;
mod unreadable;
mod values;

pub(crate) use field_coverage::is_typo_of;
pub(crate) use message::{RawFields, parse_id};
pub(crate) use monitor::RulesMonitor;
pub(crate) use parse::{RawRule, parse_allowlist_rule};
pub(crate) use recent::BoundedMap;
pub(crate) use rule::Rule;
pub use script::Script;
pub(crate) use script::ScriptRule;
