//! The faults that the nemesis can inject.
//!
//! A [`Fault`] is a kind of fault, and its [`FaultDefinition`] has the facts about it. Other
//! modules ask for these facts instead of listing kinds. A plan samples a [`FaultAction`] for each
//! occurrence, and the journal summarizes that as a [`FaultSpec`].
//!
//! The matches in this module have no wildcards, so that a new fault does not compile until it is
//! complete. `CONTRIBUTING.md` has the recipe.

#![warn(clippy::wildcard_enum_match_arm)]

mod action;
mod catalog;
mod definition;
mod link;
mod maintenance;
mod partition;
mod sample;
mod spec;

pub use action::{FaultAction, FaultParameters, NodeFault};
pub use catalog::Fault;
pub use definition::{
    DiskImpact, Drops, FaultDefinition, FaultScope, ProcessState, Recurrence, VirtualTimeNeed,
};
pub use link::{FailureMode, LinkEffect, LinkFault};
pub use partition::{Partition, PartitionShape};
pub use sample::{FaultSampler, SampledFault, sample_majority};
pub use spec::{FaultEffect, FaultSpec, Selection, TriggerMessage};
