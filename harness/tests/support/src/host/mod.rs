//! The prerequisites that tests pass to [`require!`](crate::require): optional features of the
//! host, and installed programs. `.ci/restricted` runs the tests without each of the features.
//!
//! This module asks the kernel, and never Splitbrain. If Splitbrain cannot use a feature that the
//! host has, the tests must fail.

#[cfg(all(target_os = "linux", not(feature = "portable")))]
mod linux;

use std::env::consts::ARCH;
use std::path::Path;
use std::process::Command;
use std::sync::OnceLock;

#[cfg(all(target_os = "linux", not(feature = "portable")))]
pub use linux::has;

use crate::Skip;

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
    /// `cpuid` can be trapped, which hides the CPU's random number generator.
    CpuidFaulting,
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
pub fn root() -> Result<(), Skip> {
    Skip::unless(is_root(), "it needs root")
}

/// Requires a single feature.
pub fn feature(feature: Feature) -> Result<(), Skip> {
    let reason = match feature {
        Feature::Ptrace => "ptrace is unavailable",
        Feature::Seccomp => "seccomp is unavailable",
        Feature::AslrControl => "address randomization cannot be disabled",
        Feature::TscFaulting => "the timestamp counter cannot be trapped",
        Feature::CpuidFaulting => "cpuid cannot be trapped",
        Feature::PidfdGetfd => "pidfd_getfd is unavailable",
        Feature::Namespaces => "namespaces are unavailable",
        Feature::UnprivilegedNamespaces => "ordinary users cannot create namespaces",
        Feature::LandlockForFiles => "Landlock is unavailable",
        Feature::LandlockForSignals => "it needs Linux 6.12",
        Feature::NamespacedPidMax => "it needs Linux 6.14",
    };
    Skip::unless(has(feature), reason)
}

/// Requires the features that virtual time needs.
pub fn virtual_time() -> Result<(), Skip> {
    let is_supported_cpu = matches!(ARCH, "x86_64" | "aarch64");
    Skip::unless(is_supported_cpu, "virtual time does not support this CPU")?;
    feature(Feature::Ptrace)?;
    feature(Feature::Seccomp)
}

/// Requires the features that make runs fully deterministic.
pub fn exact_replay() -> Result<(), Skip> {
    virtual_time()?;
    feature(Feature::AslrControl)?;
    feature(Feature::TscFaulting)
}

/// Requires the features of a full sandbox for the current user.
pub fn full_sandbox() -> Result<(), Skip> {
    feature(Feature::Seccomp)?;
    feature(Feature::Namespaces)?;
    if is_root() {
        feature(Feature::NamespacedPidMax)?;
    }
    Ok(())
}

/// Requires the features of a full sandbox for a user other than root.
pub fn unprivileged_sandbox() -> Result<(), Skip> {
    feature(Feature::Seccomp)?;
    feature(Feature::UnprivilegedNamespaces)
}

/// Requires that `/proc` is mounted.
pub fn procfs() -> Result<(), Skip> {
    Skip::unless(Path::new("/proc/self").exists(), "there is no /proc")
}

/// Requires a program, given as an absolute path or as a name on `PATH`. Returns a command for it.
pub fn program(name: &str) -> Result<Command, Skip> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    if std::env::split_paths(&path).any(|dir| dir.join(name).is_file()) {
        Ok(Command::new(name))
    } else {
        Err(Skip::not_installed(name))
    }
}

/// Requires Python, and returns the path of the interpreter.
///
/// The path bypasses `python3` on `PATH`, which may be a wrapper that is slow to start.
pub fn python() -> Result<&'static str, Skip> {
    static INTERPRETER: OnceLock<Option<String>> = OnceLock::new();
    let interpreter = INTERPRETER.get_or_init(find_python).as_deref();
    interpreter.ok_or_else(|| Skip::not_installed("python3"))
}

/// Asks `python3` for the path of its executable.
fn find_python() -> Option<String> {
    let output = Command::new("python3")
        .args(["-c", "import sys; print(sys.executable)"])
        .output()
        .ok()?;

    let stdout = String::from_utf8(output.stdout).ok()?;
    let path = stdout.trim();
    if path.is_empty() {
        return None;
    }
    Some(path.to_owned())
}
