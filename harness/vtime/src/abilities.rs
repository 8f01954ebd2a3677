//! Tracing features that the host supports.

/// The features available on this host. `exact` runs depend on the first three.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Abilities {
    /// Whether ASLR can be disabled, so that addresses are the same in every run.
    pub fixed_addresses: bool,
    /// Whether the CPU's timestamp counter can be hidden from tracees.
    pub hides_time_stamp: bool,
    /// Whether the CPU's hardware random number generator can be hidden from tracees.
    pub hides_random_numbers: bool,
    /// Whether the tracer can inspect a tracee's descriptors through `pidfd_getfd`, which is faster
    /// than running system calls in the tracee.
    pub looks_from_outside: bool,
}

impl Default for Abilities {
    fn default() -> Self {
        Self {
            fixed_addresses: true,
            hides_time_stamp: true,
            hides_random_numbers: true,
            looks_from_outside: true,
        }
    }
}
