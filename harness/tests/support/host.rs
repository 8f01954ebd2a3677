//! Skips tests that need an optional feature of the host. `make restricted` runs the tests without
//! each of these features.

use vtime::HostCapabilities;

use super::skip;

/// Returns whether virtual time is available. If it is not, reports the test as skipped.
pub(crate) fn require_virtual_time() -> bool {
    probe().is_some()
}

/// Returns whether runs are fully deterministic, which a container may prevent. If they are not,
/// reports the test as skipped.
pub(crate) fn require_exact_replay() -> bool {
    probe().is_some_and(|host| {
        let is_exact = host.can_disable_aslr && host.can_trap_tsc;
        if !is_exact {
            skip::report("runs are not fully deterministic on this machine");
        }
        is_exact
    })
}

fn probe() -> Option<HostCapabilities> {
    let report = |error: &vtime::Error| skip::report(&error.to_string().replace('\n', " "));
    vtime::probe().inspect_err(report).ok()
}
