//! Pins the tracer thread to one CPU, which its tracees inherit.

use std::io;

use nix::sched::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};
use nix::unistd::Pid;

const CALLING_THREAD: Pid = Pid::from_raw(0);

/// Pins the calling thread to one CPU. Returns a guard that restores the previous affinity.
pub(crate) fn pin_to_one_cpu() -> io::Result<AffinityGuard> {
    let previous = sched_getaffinity(CALLING_THREAD)?;
    let is_allowed = |cpu: &usize| previous.is_set(*cpu) == Ok(true);

    // Prefer the current CPU if it is allowed, so that concurrent worlds stay spread out.
    let cpu = match sched_getcpu() {
        Ok(current) if is_allowed(&current) => current,
        _ => (0..CpuSet::count()).find(is_allowed).unwrap_or(0),
    };

    let mut pinned = CpuSet::new();
    pinned.set(cpu)?;
    sched_setaffinity(CALLING_THREAD, &pinned)?;
    Ok(AffinityGuard(previous))
}

/// A thread's previous CPU affinity, which is restored on drop.
pub(crate) struct AffinityGuard(CpuSet);

impl Drop for AffinityGuard {
    fn drop(&mut self) {
        let _result = sched_setaffinity(CALLING_THREAD, &self.0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thread_has_one_cpu_until_the_guard_is_dropped() {
        let cpu_count = || {
            let cpus = sched_getaffinity(CALLING_THREAD).unwrap();
            (0..CpuSet::count())
                .filter(|cpu| cpus.is_set(*cpu) == Ok(true))
                .count()
        };
        let original_count = cpu_count();

        let guard = pin_to_one_cpu().unwrap();
        assert_eq!(cpu_count(), 1);

        drop(guard);
        assert_eq!(cpu_count(), original_count);
    }
}
