//! Sets resource limits and drops privileges.

use std::io;

use crate::namespaces::while_dumpable;
use crate::{Layers, Policy};

/// Maximum number of processes and threads of a program.
pub(crate) const PROCESSES: u64 = 4096;
const OPEN_FILES: u64 = 4096;
const FILE_BYTES: u64 = 1 << 30;

/// Retained so that root can run other users' programs. Mounts and Landlock still restrict access.
const CAP_DAC_OVERRIDE: u32 = 1;
const CAPABILITY_VERSION: u32 = 0x2008_0522;

/// Pairs of an `RLIMIT_*` resource and its limit.
#[derive(Debug)]
pub(crate) struct Limits([(i64, u64); 5]);

impl Limits {
    pub(crate) fn new(policy: &Policy, layers: Layers) -> Self {
        // Outside a user namespace, `RLIMIT_NPROC` counts all of the user's threads.
        let others = if layers.namespaces {
            None
        } else {
            threads_of_machine()
        };
        let all = [
            // Not `RLIMIT_AS`: Go, Java and Node.js reserve far more address space than they use.
            (libc::RLIMIT_DATA, policy.memory_bytes),
            (
                libc::RLIMIT_NPROC,
                PROCESSES + others.unwrap_or(0).next_multiple_of(1024),
            ),
            (libc::RLIMIT_NOFILE, OPEN_FILES),
            (libc::RLIMIT_FSIZE, FILE_BYTES),
            (libc::RLIMIT_CORE, 0),
        ];
        Self(all.map(|(resource, most)| (resource.into(), most)))
    }

    /// Lowers the limits and makes this process the OOM killer's preferred victim.
    pub(crate) fn apply(&self) -> io::Result<()> {
        // `/proc` may be read-only.
        let _ = while_dumpable(|| crate::write(c"/proc/self/oom_score_adj", b"1000"));
        for (resource, most) in self.0 {
            let mut soft_and_hard = [0u64; 2];
            call!(SYS_prlimit64, 0, resource, 0, soft_and_hard.as_mut_ptr())?;
            let lowered = soft_and_hard.map(|limit| limit.min(most));
            call!(SYS_prlimit64, 0, resource, lowered.as_ptr(), 0)?;
        }
        Ok(())
    }
}

fn threads_of_machine() -> Option<u64> {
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
        .filter(|one| *one != CAP_DAC_OVERRIDE)
        .try_for_each(|one| {
            call!(SYS_prctl, libc::PR_CAPBSET_DROP, i64::from(one), 0, 0, 0).map(drop)
        });
    let (mut header, mut sets) = ([CAPABILITY_VERSION, 0], [0u32; 6]);
    call!(SYS_capget, header.as_mut_ptr(), sets.as_mut_ptr())?;
    let kept = sets[1] & (1 << CAP_DAC_OVERRIDE);
    sets = [kept, kept, 0, 0, 0, 0];
    call!(SYS_capset, header.as_mut_ptr(), sets.as_ptr()).map(drop)
}
