//! Sets resource limits and drops privileges.

use std::io;

use crate::namespaces::with_dumpable;
use crate::{Layers, Policy};

/// Maximum number of processes and threads of a program.
pub(crate) const MAX_PROCESSES: u64 = 4096;
const MAX_OPEN_FILES: u64 = 4096;
const MAX_FILE_SIZE_BYTES: u64 = 1 << 30;

/// Retained so that root can run other users' programs. Mounts and Landlock still restrict access.
const CAP_DAC_OVERRIDE: u32 = 1;
const LINUX_CAPABILITY_VERSION_3: u32 = 0x2008_0522;

/// Pairs of an `RLIMIT_*` resource and its limit.
#[derive(Debug)]
pub(crate) struct ResourceLimits([(i64, u64); 5]);

impl ResourceLimits {
    pub(crate) fn new(policy: &Policy, layers: Layers) -> Self {
        // Outside a user namespace, `RLIMIT_NPROC` counts all of the user's threads.
        let existing_threads = if layers.namespaces {
            None
        } else {
            host_thread_count()
        };
        let all = [
            // Not `RLIMIT_AS`: Go, Java and Node.js reserve far more address space than they use.
            (libc::RLIMIT_DATA, policy.max_memory_bytes),
            (
                libc::RLIMIT_NPROC,
                MAX_PROCESSES + existing_threads.unwrap_or(0).next_multiple_of(1024),
            ),
            (libc::RLIMIT_NOFILE, MAX_OPEN_FILES),
            (libc::RLIMIT_FSIZE, MAX_FILE_SIZE_BYTES),
            (libc::RLIMIT_CORE, 0),
        ];
        Self(all.map(|(resource, max)| (resource.into(), max)))
    }

    /// Lowers the limits and makes this process the OOM killer's preferred victim.
    pub(crate) fn apply(&self) -> io::Result<()> {
        // `/proc` may be read-only.
        let _ = with_dumpable(|| crate::write_kernel_file(c"/proc/self/oom_score_adj", b"1000"));
        for (resource, max) in self.0 {
            let mut soft_and_hard = [0u64; 2];
            call!(SYS_prlimit64, 0, resource, 0, soft_and_hard.as_mut_ptr())?;
            let lowered = soft_and_hard.map(|limit| limit.min(max));
            call!(SYS_prlimit64, 0, resource, lowered.as_ptr(), 0)?;
        }
        Ok(())
    }
}

fn host_thread_count() -> Option<u64> {
    let load = std::fs::read_to_string("/proc/loadavg").ok()?;
    load.split(['/', ' ']).nth(4)?.parse().ok()
}

/// Drops capabilities, sets `no_new_privs`, and marks all descriptors above 2 close-on-exec.
pub(crate) fn drop_privileges() -> io::Result<()> {
    call!(SYS_prctl, libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)?;
    if call!(SYS_close_range, 3, i32::MAX, libc::CLOSE_RANGE_CLOEXEC).is_err() {
        for descriptor in 3..1024 {
            let _ = call!(SYS_fcntl, descriptor, libc::F_SETFD, libc::FD_CLOEXEC);
        }
    }
    // Drop the bounding set. Otherwise root gains capabilities on exec, which re-enables ASLR. The
    // loop ends after the last capability, or immediately in an unprivileged process.
    let _ = (0..64)
        .filter(|cap| *cap != CAP_DAC_OVERRIDE)
        .try_for_each(|cap| {
            call!(SYS_prctl, libc::PR_CAPBSET_DROP, i64::from(cap), 0, 0, 0).map(drop)
        });
    let (mut header, mut sets) = ([LINUX_CAPABILITY_VERSION_3, 0], [0u32; 6]);
    call!(SYS_capget, header.as_mut_ptr(), sets.as_mut_ptr())?;
    let kept = sets[1] & (1 << CAP_DAC_OVERRIDE);
    sets = [kept, kept, 0, 0, 0, 0];
    call!(SYS_capset, header.as_mut_ptr(), sets.as_ptr()).map(drop)
}
