//! Rules over messages: specification patterns (Dwyer, Avrunin and Corbett, *Patterns in property
//! specifications for finite-state verification*, 1999) with data, judged by happened-before.
//!
//! What programs say is judged, not what the network does: a message counts when a node sends it,
//! and what happened before is what the node can have heard of by then.
//!
//! - `read`, `rule`: what a file says.
//! - `monitor`, `index`: reads each message once, and passes it to the rules about its type.
//! - `message`, `context`, `happened_before`: what a rule is judged by.
//! - `property`: the state of one rule, by verb in `values`, `bounds`, `precedence` and `response`.

mod bounds;
mod context;
mod happened_before;
mod index;
mod message;
mod monitor;
mod precedence;
mod property;
mod read;
mod recent;
mod response;
mod rule;
#[cfg(test)]
mod tests;
mod values;

pub(crate) use message::RawFields;
pub(crate) use monitor::RulesMonitor;
pub(crate) use read::{WrittenRule, allowed};
pub(crate) use recent::Recent;
pub(crate) use rule::Rule;
