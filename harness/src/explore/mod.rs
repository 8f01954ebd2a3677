//! Reruns of a recorded plan: exact replay, shrinking to a minimal failing plan, and crash-point
//! sweeps.

pub mod crash_points;
pub mod replay;
pub mod shrink;
