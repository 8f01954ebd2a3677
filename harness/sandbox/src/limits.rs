//! Sets resource limits and drops privileges.

use std::io;

use crate::namespaces::with_dumpable;
use crate::sys::CapabilitySets;
use crate::{HostIds, Layers, LowLimit, Policy, sys};

/// Maximum number of processes and threads of a program.
pub(crate) const MAX_PROCESSES: u64 = 4096;
const MAX_OPEN_FILES: u64 = 4096;
/// All programs of a user share a larger quota of queued signals, which none may use up.
const MAX_PENDING_SIGNALS: u64 = 2048;
/// The length that a file may always have. A sparse file takes less space.
const MIN_FILE_LIMIT_BYTES: u64 = 1 << 30;

/// The usual size of a main thread's stack.
const STACK_BYTES: u64 = 8 << 20;
/// The CPU time that a build may use by default.
const CPU_SECONDS: u64 = 600;

/// The only capability that the sandbox retains, so that root can run other users' programs. Mounts
/// and Landlock still restrict access.
const CAP_DAC_OVERRIDE: u32 = 1;

/// `CAP_CHOWN`, `CAP_DAC_OVERRIDE`, `CAP_FOWNER` and `CAP_KILL`.
const SUPERVISOR_CAPABILITIES: u32 = 0b10_1011;

/// Returns whether this process can clean up the files and the processes of another user.
pub(crate) fn can_supervise_users() -> bool {
    sys::capget().is_ok_and(|[low, _]| !low.effective & SUPERVISOR_CAPABILITIES == 0)
}

/// Pairs of an `RLIMIT_*` resource and its limit.
#[derive(Debug)]
pub(crate) struct ResourceLimits([(i64, u64); 6]);

impl ResourceLimits {
    pub(crate) fn new(policy: &Policy, layers: Layers) -> Self {
        // Outside a user namespace, `RLIMIT_NPROC` counts all of the user's threads.
        let existing_threads = if layers.namespaces {
            0
        } else {
            host_thread_count().unwrap_or(0)
        };
        let max_processes = MAX_PROCESSES + existing_threads.next_multiple_of(1024);

        let all = [
            // Not `RLIMIT_AS`: Go, Java and Node.js reserve far more address space than they use.
            (libc::RLIMIT_DATA, policy.max_memory_bytes),
            (libc::RLIMIT_NPROC, max_processes),
            (libc::RLIMIT_NOFILE, MAX_OPEN_FILES),
            (
                libc::RLIMIT_FSIZE,
                policy.max_file_bytes.max(MIN_FILE_LIMIT_BYTES),
            ),
            (libc::RLIMIT_SIGPENDING, MAX_PENDING_SIGNALS),
            (libc::RLIMIT_CORE, 0),
        ];
        Self(all.map(|(resource, max)| (resource.into(), max)))
    }

    /// Lowers the limits. The process may still hold so many descriptors of its parent that it
    /// cannot open another one afterwards.
    pub(crate) fn apply(&self) -> io::Result<()> {
        for (resource, max) in self.0 {
            let [soft, hard] = sys::getrlimit(resource)?;
            sys::setrlimit(resource, [soft.min(max), hard.min(max)])?;
        }
        Ok(())
    }
}

/// Returns an inherited limit that denies programs what their sandbox allows, given the limits of
/// [`Policy`] on memory and files. The quotas of processes and signals are left out, because they
/// depend on the size of the machine, and a refusal shows when they are reached.
#[must_use]
pub fn find_low_limit(max_memory_bytes: u64, max_file_bytes: u64) -> Option<LowLimit> {
    const KIB: u64 = 1 << 10;

    let file_bytes = max_file_bytes.max(MIN_FILE_LIMIT_BYTES);
    let promises = [
        (libc::RLIMIT_AS, 'v', max_memory_bytes, KIB),
        (libc::RLIMIT_DATA, 'd', max_memory_bytes, KIB),
        (libc::RLIMIT_FSIZE, 'f', file_bytes, KIB),
        (libc::RLIMIT_STACK, 's', STACK_BYTES, KIB),
        (libc::RLIMIT_NOFILE, 'n', MAX_OPEN_FILES, 1),
        (libc::RLIMIT_CPU, 't', CPU_SECONDS, 1),
    ];
    promises
        .into_iter()
        .find_map(|(resource, flag, expected, unit)| {
            let [soft, _] = sys::getrlimit(resource.into()).ok()?;
            (soft < expected).then_some(LowLimit {
                flag,
                actual: soft / unit,
                expected: expected / unit,
            })
        })
}

/// Makes this process the OOM killer's preferred victim.
pub(crate) fn raise_oom_score() {
    // `/proc` may be read-only.
    let _ = with_dumpable(|| crate::write_kernel_file(c"/proc/self/oom_score_adj", b"1000"));
}

fn host_thread_count() -> Option<u64> {
    let load = std::fs::read_to_string("/proc/loadavg").ok()?;
    // In `0.20 0.18 0.12 1/80 11206`, the number of threads is 80.
    load.split(['/', ' ']).nth(4)?.parse().ok()
}

/// Drops capabilities, sets `no_new_privs`, and marks all descriptors above 2 close-on-exec.
///
/// Also becomes `host_user`. Unless `ignores_modes` is true, the modes of files then apply.
pub(crate) fn drop_privileges(host_user: Option<HostIds>, ignores_modes: bool) -> io::Result<()> {
    sys::set_no_new_privs()?;
    sys::set_cloexec_from(3);
    // Drop the bounding set. Otherwise root gains capabilities on exec, which re-enables ASLR. The
    // loop ends after the last capability, or immediately in an unprivileged process.
    for capability in (0..64).filter(|capability| *capability != CAP_DAC_OVERRIDE) {
        let result = sys::drop_bounding_capability(capability);
        if result.is_err() {
            break;
        }
    }

    if let Some(user) = host_user {
        crate::account::become_user(user)?;
    }

    let [low, _high] = sys::capget()?;
    let kept = low.permitted & (u32::from(ignores_modes) << CAP_DAC_OVERRIDE);
    let inheritable = if host_user.is_some() { kept } else { 0 };
    let new_low = CapabilitySets {
        effective: kept,
        permitted: kept,
        inheritable,
    };
    sys::capset([new_low, CapabilitySets::default()])?;
    if inheritable != 0 {
        sys::raise_ambient_capability(CAP_DAC_OVERRIDE)?;
    }
    Ok(())
}
