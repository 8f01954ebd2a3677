//! Reruns of a recorded plan: exact replay, and shrinking to a minimal failing plan.

pub mod replay;
pub mod shrink;
