//! Makes `rdtsc` and `cpuid` fault in the tracer too, to match its tracees.
//!
//! Faulting is a CPU setting that the kernel rewrites on every context switch between threads that
//! differ in it. In a virtual machine each write causes a VM exit, and the four writes per ptrace
//! stop cost four times as much as the rest of the stop. If the tracer itself executes one of these
//! instructions, for example to read a clock, a `SIGSEGV` handler turns faulting off.
#![expect(
    unsafe_code,
    reason = "prctl and signal handlers have no safe form in std"
)]

use std::cell::Cell;
use std::marker::PhantomData;
use std::sync::OnceLock;

use libc::{c_int, c_ulong};

/// `arch_prctl` codes that get and set whether `cpuid` is enabled.
const GET_CPUID: u64 = 0x1011;
pub(super) const SET_CPUID: u64 = 0x1012;

thread_local! {
    /// Whether this thread holds a [`Faults`], and whether faulting is currently on.
    static IS_WANTED: Cell<bool> = const { Cell::new(false) };
    static IS_ON: Cell<bool> = const { Cell::new(false) };
}

/// The previous `SIGSEGV` action.
static FORMER: OnceLock<libc::sigaction> = OnceLock::new();

/// A guard that lets [`renew`] turn faulting on in this thread. A spawned program inherits the
/// setting but not the handler, so the thread must call [`allow`] before it spawns one.
#[derive(Debug)]
pub(crate) struct Faults(PhantomData<*const ()>);

impl Faults {
    pub(crate) fn begin() -> Self {
        FORMER.get_or_init(|| {
            // SAFETY: a zeroed `sigaction` is valid, and the handler only makes system calls.
            unsafe {
                let mut action: libc::sigaction = std::mem::zeroed();
                let mut former = action;
                action.sa_sigaction = handle as *const () as usize;
                action.sa_flags = libc::SA_ONSTACK;
                libc::sigaction(libc::SIGSEGV, &raw const action, &raw mut former);
                former
            }
        });
        IS_WANTED.set(true);
        Self(PhantomData)
    }
}

impl Drop for Faults {
    fn drop(&mut self) {
        IS_WANTED.set(false);
        allow();
    }
}

/// Turns faulting on if this thread holds a [`Faults`]. Makes no system call if it is already on.
pub(crate) fn renew() {
    if IS_WANTED.get() && !IS_ON.replace(true) {
        set(libc::PR_TSC_SIGSEGV, 0);
    }
}

/// Turns faulting off until the next [`renew`].
pub(crate) fn allow() {
    if IS_ON.replace(false) {
        set(libc::PR_TSC_ENABLE, 1);
    }
}

/// Applies both settings. Errors are ignored, because the same calls then fail in the tracees too.
fn set(time_stamp: c_int, cpuid: u64) {
    // SAFETY: all arguments are integers.
    unsafe {
        libc::prctl(libc::PR_SET_TSC, time_stamp as c_ulong, 0, 0, 0);
        libc::syscall(libc::SYS_arch_prctl, SET_CPUID, cpuid);
    }
}

/// Returns whether faulting is on. Queries the kernel, because a new thread inherits the setting
/// but not [`IS_ON`].
fn do_fault() -> bool {
    let mut time_stamp = libc::PR_TSC_ENABLE;
    // SAFETY: `time_stamp` is a writable `c_int`, and the other arguments are integers.
    unsafe {
        libc::prctl(libc::PR_GET_TSC, &raw mut time_stamp, 0, 0, 0);
        time_stamp != libc::PR_TSC_ENABLE || libc::syscall(libc::SYS_arch_prctl, GET_CPUID, 0) == 0
    }
}

/// Handles `SIGSEGV` by turning faulting off, after which the instruction is retried. An unrelated
/// fault recurs, which restores the previous handler. That handler receives the next occurrence.
extern "C" fn handle(_signal: c_int) {
    // SAFETY: the `errno` pointer is valid for this thread, and `former` came from the kernel.
    unsafe {
        let errno = *libc::__errno_location();
        if do_fault() {
            IS_ON.set(false);
            set(libc::PR_TSC_ENABLE, 1);
        } else if let Some(former) = FORMER.get() {
            libc::sigaction(libc::SIGSEGV, former, std::ptr::null_mut());
        }
        *libc::__errno_location() = errno;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::machine_time::machine_time_ns;

    #[test]
    fn the_tracer_and_its_new_threads_can_still_use_the_instructions() {
        let vendor = || std::arch::x86_64::__cpuid(0).ebx;
        let (known, faults) = (vendor(), Faults::begin());
        renew();
        assert!(do_fault() && machine_time_ns() > 0);
        renew();
        assert_eq!(vendor(), known);
        renew();
        let inherited = std::thread::spawn(move || (machine_time_ns() > 0, vendor()));
        assert_eq!(inherited.join().ok(), Some((true, known)));
        renew();
        drop(faults);
        renew();
        assert!(!do_fault());
    }
}
