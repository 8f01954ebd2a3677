//! All that differs between processors. Each has a folder with the same names in it:
//!
//! | name | what |
//! |---|---|
//! | [`Registers`] | those of a stopped thread, by their meaning in a system call |
//! | [`legacy`] | numbers of calls that newer processors lack; negative where they do |
//! | [`AUDIT_ARCH`] | the processor's name in a seccomp filter |
//! | [`CHILD_TID_ARG`] | the argument of `clone` that says where the child finds its id |
//! | [`SYSCALL`] | the instruction that makes a call, at multiples of [`CODE_ALIGNMENT`] |
//! | [`IS_CODE_COHERENT`] | whether code that was written as data can be executed at once |
//! | [`page`] | place and code of the clock page, and how the vDSO is led there |
//! | [`sites`] | which calls are answered in place, and how their code is changed |
//! | [`hide`], [`HIDDEN_HWCAPS`] | what keeps a new program from the processor's time and chance |
//! | [`Instructions`] | answers to the instructions that fault because of that |
//! | [`faults`] | what the tracer does to itself so that stops are cheap |
//! | [`cpuinfo`] | an entry of `/proc/cpuinfo` |
//! | `processor.h` | what the programs of the conformance tests need |
//!
//! Every processor is little-endian and has 64 bits. The `.bin` files are assembled from the `.S`
//! files; a test compares them, and writes them anew with `UPDATE_PAGE=1`.

#[cfg(target_arch = "aarch64")]
mod aarch64;
#[cfg(target_arch = "x86_64")]
mod x86_64;

#[cfg(target_arch = "aarch64")]
use aarch64 as this;
#[cfg(target_arch = "x86_64")]
use x86_64 as this;

pub(crate) use this::instructions::{HIDDEN_HWCAPS, Instructions, hide};
pub(crate) use this::registers::Registers;
pub(crate) use this::{
    AUDIT_ARCH, CHILD_TID_ARG, CODE_ALIGNMENT, IS_CODE_COHERENT, SYSCALL, cpuinfo, faults, legacy,
    page, sites,
};

#[cfg(test)]
mod tests;
