//! Reruns of a recorded plan: exact replay, shrinking to a minimal failing plan, the search for a
//! turning point, and crash-point sweeps.

pub mod blame;
pub mod crash_points;
pub mod replay;
pub mod shrink;
