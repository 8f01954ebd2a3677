//! The client side of a workload: generating operations and recording their outcomes.

pub(crate) mod conflict;
pub(crate) mod generator;
pub mod http;
pub(crate) mod key_pool;
pub(crate) mod operations;
pub(crate) mod recorder;
pub(crate) mod steps;
pub(crate) mod values;
