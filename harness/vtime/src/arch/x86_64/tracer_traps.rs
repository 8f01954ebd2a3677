//! Makes `rdtsc` and `cpuid` fault in the tracer too, to match its tracees.
//!
//! Faulting is a CPU setting that the kernel rewrites on every context switch between threads that
//! differ in it. In a virtual machine each write causes a VM exit, and the four writes per ptrace
//! stop cost four times as much as the rest of the stop. If the tracer itself executes one of these
//! instructions, for example to read a clock, a `SIGSEGV` handler turns faulting off.
#![expect(
    unsafe_code,
    reason = "std has no safe API for prctl or signal handlers"
)]

use std::cell::Cell;
use std::marker::PhantomData;
use std::sync::OnceLock;

use libc::{c_int, c_ulong};

/// `arch_prctl` codes that get and set whether `cpuid` is enabled.
const ARCH_GET_CPUID: u64 = 0x1011;
pub(super) const ARCH_SET_CPUID: u64 = 0x1012;

thread_local! {
    /// Whether this thread holds a [`TrapGuard`].
    static IS_WANTED: Cell<bool> = const { Cell::new(false) };
    /// Whether faulting is currently on in this thread.
    static IS_ON: Cell<bool> = const { Cell::new(false) };
}

/// The previous `SIGSEGV` action.
static PREVIOUS_ACTION: OnceLock<libc::sigaction> = OnceLock::new();

/// A guard that lets [`enable`] turn faulting on in this thread. A spawned program inherits the
/// setting but not the handler, so the thread must call [`disable`] before it spawns one.
#[derive(Debug)]
pub(crate) struct TrapGuard(PhantomData<*const ()>);

impl TrapGuard {
    /// Creates the guard. The first call in the process installs the `SIGSEGV` handler.
    pub(crate) fn new() -> Self {
        PREVIOUS_ACTION.get_or_init(|| {
            // SAFETY: a zeroed `sigaction` is valid, and both pointers refer to live locals.
            // `on_sigsegv` is async-signal-safe: it only makes system calls, sets a thread-local
            // `Cell` and reads a `OnceLock`.
            unsafe {
                let mut action: libc::sigaction = std::mem::zeroed();
                let mut previous = action;
                action.sa_sigaction = on_sigsegv as *const () as usize;
                action.sa_flags = libc::SA_ONSTACK;
                libc::sigaction(libc::SIGSEGV, &raw const action, &raw mut previous);
                previous
            }
        });
        IS_WANTED.set(true);
        Self(PhantomData)
    }
}

impl Drop for TrapGuard {
    fn drop(&mut self) {
        IS_WANTED.set(false);
        disable();
    }
}

/// Turns faulting on if this thread holds a [`TrapGuard`]. Makes no system call if it is already
/// on.
pub(crate) fn enable() {
    if IS_WANTED.get() && !IS_ON.get() {
        IS_ON.set(true);
        set_trap_modes(libc::PR_TSC_SIGSEGV, 0);
    }
}

/// Turns faulting off until the next [`enable`].
pub(crate) fn disable() {
    if IS_ON.get() {
        IS_ON.set(false);
        set_trap_modes(libc::PR_TSC_ENABLE, 1);
    }
}

/// Sets the `PR_SET_TSC` mode and whether `cpuid` is enabled. Errors are ignored, because the same
/// calls then fail in the tracees too.
fn set_trap_modes(tsc_mode: c_int, cpuid_enabled: u64) {
    // SAFETY: all arguments are integers.
    unsafe {
        libc::prctl(libc::PR_SET_TSC, tsc_mode as c_ulong, 0, 0, 0);
        libc::syscall(libc::SYS_arch_prctl, ARCH_SET_CPUID, cpuid_enabled);
    }
}

/// Returns whether faulting is on. Queries the kernel, because a new thread inherits the setting
/// but not [`IS_ON`].
fn is_faulting_enabled() -> bool {
    let mut tsc_mode = libc::PR_TSC_ENABLE;
    // SAFETY: `tsc_mode` is a writable `c_int`, and the other arguments are integers.
    unsafe {
        libc::prctl(libc::PR_GET_TSC, &raw mut tsc_mode, 0, 0, 0);
        tsc_mode != libc::PR_TSC_ENABLE
            || libc::syscall(libc::SYS_arch_prctl, ARCH_GET_CPUID, 0) == 0
    }
}

/// Handles `SIGSEGV` by turning faulting off, after which the instruction is retried.
///
/// If faulting is already off, the fault has another cause. The previous handler is then restored,
/// and receives the signal when the instruction faults again.
extern "C" fn on_sigsegv(_signal: c_int) {
    // SAFETY: the `errno` pointer is valid for this thread, and `previous` came from the kernel.
    unsafe {
        let errno = *libc::__errno_location();
        if is_faulting_enabled() {
            IS_ON.set(false);
            set_trap_modes(libc::PR_TSC_ENABLE, 1);
        } else if let Some(previous) = PREVIOUS_ACTION.get() {
            libc::sigaction(libc::SIGSEGV, previous, std::ptr::null_mut());
        }
        *libc::__errno_location() = errno;
    }
}

#[cfg(test)]
mod tests {
    use support::host::{self, Feature};

    use super::*;
    use crate::host_time::host_time_ns;

    #[test]
    fn tracer_threads_can_still_execute_trapped_instructions() {
        let vendor = || std::arch::x86_64::__cpuid(0).ebx;
        let can_trap_tsc = host::has(Feature::TscFaulting);
        let expected = vendor();
        let guard = TrapGuard::new();

        enable();
        assert!(is_faulting_enabled() || !can_trap_tsc);
        assert!(host_time_ns() > 0);

        enable();
        assert_eq!(vendor(), expected);

        // A new thread inherits the setting.
        enable();
        let thread = std::thread::spawn(move || {
            assert!(host_time_ns() > 0);
            assert_eq!(vendor(), expected);
        });
        thread.join().unwrap();

        enable();
        drop(guard);
        enable();
        assert!(!is_faulting_enabled());
    }
}
