//! Skips tests that need an optional feature of the host. `make restricted` runs the tests without
//! each of these features.

use vtime::HostCapabilities;

use crate::skip;

/// Returns whether virtual time is available. If it is not, reports the test as skipped.
pub fn require_virtual_time() -> bool {
    require(|_| true, "")
}

/// Returns whether runs are fully deterministic, which a container may prevent. If they are not,
/// reports the test as skipped.
pub fn require_exact_replay() -> bool {
    require(
        |host| host.can_disable_aslr && host.can_trap_tsc,
        "runs are not fully deterministic on this machine",
    )
}

/// Returns whether virtual time is available and the host has a feature. If not, reports the test
/// as skipped, with `reason` if only the feature is missing.
pub fn require(has_feature: fn(HostCapabilities) -> bool, reason: &str) -> bool {
    match vtime::probe() {
        Ok(host) if has_feature(host) => return true,
        Ok(_) => skip::report(reason),
        Err(error) => skip::report(&error.to_string()),
    }
    false
}
