//! Tracing features that the host supports.

/// The tracing features available on this host. A run is fully deterministic only if all of the
/// `can_*` fields are true.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct HostCapabilities {
    /// Whether ASLR can be disabled, so that addresses are the same in every run.
    pub can_disable_aslr: bool,
    /// Whether the CPU's timestamp counter can be hidden from tracees.
    pub can_trap_tsc: bool,
    /// Whether the CPU's hardware random number generator can be hidden from tracees.
    pub can_hide_hardware_rng: bool,
    /// Whether the tracer can inspect a tracee's descriptors through `pidfd_getfd`, which is faster
    /// than running system calls in the tracee.
    pub has_pidfd_getfd: bool,
}

impl Default for HostCapabilities {
    fn default() -> Self {
        Self {
            can_disable_aslr: true,
            can_trap_tsc: true,
            can_hide_hardware_rng: true,
            has_pidfd_getfd: true,
        }
    }
}
