//! Skips tests that need an optional feature of the host. `.ci/restricted` runs the tests without
//! each of these features.
//!
//! This module asks the kernel, and never Splitbrain. If Splitbrain cannot use a feature that the
//! host has, the tests must fail.
//!
//! Each `require_*` function returns whether the host qualifies. If it does not, the function
//! reports the test as skipped.

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;

use std::env::consts::ARCH;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub use linux::has;

use crate::skip;

/// An optional feature of the kernel.
#[derive(Clone, Copy)]
pub enum Feature {
    /// A process can be traced.
    Ptrace,
    /// A process can have a seccomp filter.
    Seccomp,
    /// Address space layout randomization can be disabled.
    AslrControl,
    /// Reads of the CPU's timestamp counter can be trapped.
    TscFaulting,
    /// `pidfd_getfd` is permitted.
    PidfdGetfd,
    /// The current user can create namespaces, and mount `/proc` in them.
    Namespaces,
    /// A user other than root can do so too.
    UnprivilegedNamespaces,
    /// Landlock restricts all access to files.
    LandlockForFiles,
    /// Landlock also restricts signals.
    LandlockForSignals,
    /// Each PID namespace has its own `pid_max`, the only process limit that applies to root.
    NamespacedPidMax,
}

/// Returns false, because a portable build uses no optional feature.
#[cfg(not(all(target_os = "linux", not(feature = "portable"))))]
pub fn has(_feature: Feature) -> bool {
    false
}

/// Returns whether the tests run as root.
pub fn is_root() -> bool {
    nix::unistd::geteuid().is_root()
}

/// Requires that the tests run as root.
pub fn require_root() -> bool {
    skip::unless(is_root(), "it needs root")
}

/// Requires a single feature.
pub fn require(feature: Feature) -> bool {
    let reason = match feature {
        Feature::Ptrace => "ptrace is unavailable",
        Feature::Seccomp => "seccomp is unavailable",
        Feature::AslrControl => "address randomization cannot be disabled",
        Feature::TscFaulting => "the timestamp counter cannot be trapped",
        Feature::PidfdGetfd => "pidfd_getfd is unavailable",
        Feature::Namespaces => "namespaces are unavailable",
        Feature::UnprivilegedNamespaces => "ordinary users cannot create namespaces",
        Feature::LandlockForFiles => "Landlock is unavailable",
        Feature::LandlockForSignals => "it needs Linux 6.12",
        Feature::NamespacedPidMax => "it needs Linux 6.14",
    };
    skip::unless(has(feature), reason)
}

/// Requires the features that virtual time needs.
pub fn require_virtual_time() -> bool {
    let is_supported_cpu = matches!(ARCH, "x86_64" | "aarch64");
    skip::unless(is_supported_cpu, "virtual time does not support this CPU")
        && require(Feature::Ptrace)
        && require(Feature::Seccomp)
}

/// Requires the features that make runs fully deterministic.
pub fn require_exact_replay() -> bool {
    require_virtual_time() && require(Feature::AslrControl) && require(Feature::TscFaulting)
}

/// Requires the features of a full sandbox for the current user.
pub fn require_full_sandbox() -> bool {
    require(Feature::Seccomp)
        && require(Feature::Namespaces)
        && (!is_root() || require(Feature::NamespacedPidMax))
}

/// Requires the features of a full sandbox for a user other than root.
pub fn require_unprivileged_sandbox() -> bool {
    require(Feature::Seccomp) && require(Feature::UnprivilegedNamespaces)
}
