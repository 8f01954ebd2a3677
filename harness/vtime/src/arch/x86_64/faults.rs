//! `rdtsc` and `cpuid` fault in the tracer too, as they do in the programs that it traces.
//!
//! Whether they fault is a setting of the processor, which the kernel changes whenever it switches
//! between threads that differ in it. In a virtual machine each change is an exit to the host, and
//! the four of a stop cost four times as much as the rest of it. Where the tracer itself uses one
//! of these instructions, to read a clock for example, a signal handler allows them again.
#![expect(
    unsafe_code,
    reason = "prctl and signal handlers have no safe form in std"
)]

use std::cell::Cell;
use std::marker::PhantomData;
use std::sync::OnceLock;

use libc::{c_int, c_ulong};

/// `arch_prctl`: whether `cpuid` is allowed.
const GET_CPUID: u64 = 0x1011;
pub(super) const SET_CPUID: u64 = 0x1012;

thread_local! {
    /// Whether this thread has a [`Faults`], and whether the instructions fault now.
    static IS_WANTED: Cell<bool> = const { Cell::new(false) };
    static IS_ON: Cell<bool> = const { Cell::new(false) };
}

/// The action of `SIGSEGV` before ours.
static FORMER: OnceLock<libc::sigaction> = OnceLock::new();

/// While it lives, [`renew`] makes the instructions fault in this thread. A child process inherits
/// that but not the handler, so the thread must call [`allow`] before it starts one.
#[derive(Debug)]
pub(crate) struct Faults(PhantomData<*const ()>);

impl Faults {
    pub(crate) fn begin() -> Self {
        FORMER.get_or_init(|| {
            // SAFETY: zeroed structures are valid; the handler makes system calls only.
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

/// Makes the instructions fault, if this thread has a [`Faults`]. No system call if they do.
pub(crate) fn renew() {
    if IS_WANTED.get() && !IS_ON.replace(true) {
        set(libc::PR_TSC_SIGSEGV, 0);
    }
}

/// Allows the instructions until the next [`renew`].
pub(crate) fn allow() {
    if IS_ON.replace(false) {
        set(libc::PR_TSC_ENABLE, 1);
    }
}

/// What a machine refuses here it also refuses to the programs.
fn set(time_stamp: c_int, cpuid: u64) {
    // SAFETY: plain numbers.
    unsafe {
        libc::prctl(libc::PR_SET_TSC, time_stamp as c_ulong, 0, 0, 0);
        libc::syscall(libc::SYS_arch_prctl, SET_CPUID, cpuid);
    }
}

/// Asks the kernel, because a new thread inherits the setting but not [`IS_ON`].
fn do_fault() -> bool {
    let mut time_stamp = libc::PR_TSC_ENABLE;
    // SAFETY: room for an int, and plain numbers.
    unsafe {
        libc::prctl(libc::PR_GET_TSC, &raw mut time_stamp, 0, 0, 0);
        time_stamp != libc::PR_TSC_ENABLE || libc::syscall(libc::SYS_arch_prctl, GET_CPUID, 0) == 0
    }
}

/// The instruction is repeated when this returns. Any other fault comes a second time, and a third
/// time to the former handler.
extern "C" fn handle(_signal: c_int) {
    // SAFETY: the error number of this thread, and an action that the kernel has given.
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
