//! Architecture-specific code. Each architecture's directory provides the same items:
//!
//! | name | description |
//! |---|---|
//! | [`Registers`] | registers of a stopped thread, by their role in the system call ABI |
//! | [`legacy`] | numbers of legacy system calls, negative if the architecture lacks them |
//! | [`AUDIT_ARCH`] | the architecture's identifier in seccomp filters |
//! | [`CHILD_TID_ARG`] | index of the `child_tid` argument of `clone` |
//! | [`SYSCALL_INSTRUCTION`] | the system call instruction, aligned to [`CODE_ALIGNMENT`] |
//! | [`IS_CODE_COHERENT`] | whether newly written code can run without a cache flush |
//! | [`BREAKPOINT`], [`GdbArch`] | the breakpoint instruction, and the registers for gdb |
//! | [`page`] | address and code of the clock page, and the vDSO redirection |
//! | [`sites`] | system calls handled in the tracee, and patches for their call sites |
//! | [`hide_cpu_entropy`], [`HIDDEN_HWCAPS`] | hide the CPU's counter and RNG after exec |
//! | [`InstructionEmulator`] | emulation of the trapped instructions |
//! | [`exploration`] | decodes instructions and preempts goroutines, where that is supported |
//! | [`tracer_traps`] | trap settings of the tracer itself, which make stops cheaper |
//! | [`cpuinfo`] | an entry of `/proc/cpuinfo` |
//! | `processor.h` | definitions for the conformance test programs |
//!
//! All supported architectures are 64-bit and little-endian. The `.bin` files are assembled from
//! the `.S` files. A test checks that they match, or regenerates them if `UPDATE_PAGE=1` is set.

#[cfg(target_arch = "aarch64")]
mod aarch64;
#[cfg(target_arch = "x86_64")]
mod x86_64;

#[cfg(target_arch = "aarch64")]
use aarch64 as this;
#[cfg(target_arch = "x86_64")]
use x86_64 as this;

pub(crate) use this::instructions::{HIDDEN_HWCAPS, InstructionEmulator, hide_cpu_entropy};
pub(crate) use this::registers::Registers;
pub(crate) use this::{
    AUDIT_ARCH, BREAKPOINT, BREAKPOINT_CODE, BREAKPOINT_PC_OFFSET, CHILD_TID_ARG, CODE_ALIGNMENT,
    GdbArch, IS_CODE_COHERENT, SYSCALL_INSTRUCTION, cpuinfo, exploration, legacy, page, sites,
    tracer_traps,
};

use crate::sys::trace::{Tid, poke, ptrace, write_memory};

/// The patch for one system call site, and its trampoline. See `image/sites.rs`.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct SitePatch {
    /// Address of the patched instruction.
    pub(crate) address: u64,
    /// The patched instruction, followed by the original bytes after it.
    pub(crate) code: [u8; 8],
    /// The trampoline, or `None` if the patch jumps to another site in the same function.
    pub(crate) trampoline: Option<Vec<u8>>,
}

/// An instruction that may synchronize threads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(
    target_arch = "aarch64",
    expect(dead_code, reason = "it has no decoder")
)]
pub(crate) enum Operation {
    /// An atomic read-modify-write.
    Atomic,
    /// A call or a tail call of this address.
    Call(u64),
    /// A call or a tail call through the pointer at this address.
    CallThrough(u64),
}

/// Returns the registers of a stopped tracee, or `None` if it has been killed.
pub(crate) fn get_registers(tid: Tid) -> Option<Registers> {
    Registers::read(tid).ok()
}

/// Returns the floating-point registers of a stopped tracee (`NT_PRFPREG`), padded with zeros.
#[expect(unsafe_code, reason = "calls ptrace")]
pub(crate) fn float_registers(tid: Tid) -> [u8; 528] {
    const NT_PRFPREG: usize = 2;

    let mut bytes = [0; 528];
    let mut iov = libc::iovec {
        iov_base: bytes.as_mut_ptr().cast(),
        iov_len: bytes.len(),
    };
    let iov_address = (&raw mut iov) as usize;
    // SAFETY: the kernel writes at most to the buffer that `iov` describes.
    let _result = unsafe { ptrace(libc::PTRACE_GETREGSET, tid, NT_PRFPREG, iov_address) };
    bytes
}

/// Sets the registers of a stopped tracee. Errors are ignored, because the tracee may have been
/// killed.
pub(crate) fn set_registers(tid: Tid, registers: &Registers) {
    let _result = registers.write(tid);
}

/// Writes machine code to writable tracee memory, and returns whether it succeeded. The length must
/// be a multiple of 8 bytes.
pub(crate) fn write_code(tid: Tid, address: u64, code: &[u8]) -> bool {
    if IS_CODE_COHERENT {
        write_memory(tid, address, code)
    } else {
        poke(tid, address, code)
    }
}

#[cfg(test)]
mod tests;
