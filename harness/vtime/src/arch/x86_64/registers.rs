//! The registers of a stopped thread.
#![expect(unsafe_code, reason = "libc's structure has no default")]

use std::io;

use libc::user_regs_struct;

use super::SYSCALL;
use crate::memory::Memory;
use crate::raw::trace::{Tid, ask};

/// The registers of a stopped tracee, with accessors for the system call ABI.
#[derive(Clone, Copy)]
pub(crate) struct Registers(user_regs_struct);

impl Registers {
    pub(crate) fn read(tid: Tid) -> io::Result<Self> {
        // SAFETY: an all-zero register set is a valid value, and the kernel fills it.
        let mut all: user_regs_struct = unsafe { std::mem::zeroed() };
        ask(libc::PTRACE_GETREGS, tid, 0, (&raw mut all) as usize)?;
        Ok(Self(all))
    }

    pub(crate) fn write(&self, tid: Tid) -> io::Result<()> {
        ask(libc::PTRACE_SETREGS, tid, 0, (&raw const self.0) as usize)
    }

    /// Returns the number of the system call that the tracee is entering.
    pub(crate) fn call(&self) -> i64 {
        self.0.orig_rax.cast_signed()
    }

    pub(crate) fn arg(&self, index: usize) -> u64 {
        let r = &self.0;
        [r.rdi, r.rsi, r.rdx, r.r10, r.r8, r.r9][index]
    }

    pub(crate) fn set_arg(&mut self, index: usize, value: u64) {
        let r = &mut self.0;
        *[
            &mut r.rdi, &mut r.rsi, &mut r.rdx, &mut r.r10, &mut r.r8, &mut r.r9,
        ][index] = value;
    }

    /// Restores an argument register on system call exit.
    pub(crate) fn restore_arg(&mut self, index: usize, value: u64) {
        self.set_arg(index, value);
    }

    /// Replaces the system call that the tracee is entering with system call `number`.
    pub(crate) fn set_call(&mut self, number: i64) {
        self.0.orig_rax = number.cast_unsigned();
        self.0.rax = number.cast_unsigned();
    }

    pub(crate) fn result(&self) -> i64 {
        self.0.rax.cast_signed()
    }

    /// Skips the system call and sets its return value.
    pub(crate) fn set_result(&mut self, value: i64) {
        self.0.orig_rax = u64::MAX;
        self.0.rax = value.cast_unsigned();
    }

    /// Overwrites the return value of a completed system call.
    pub(crate) fn replace_result(&mut self, value: i64) {
        self.0.rax = value.cast_unsigned();
    }

    /// Returns whether the signal that stopped the tracee interrupted its system call before it
    /// made any progress.
    pub(crate) fn was_interrupted(&self, _memory: Memory) -> bool {
        self.result() < 0
    }

    /// Rewinds to the `syscall` instruction, so that the tracee executes system call `number` when
    /// it resumes.
    pub(crate) fn redo(&mut self, number: i64) {
        self.call_from(self.0.rip - SYSCALL.len() as u64, number);
    }

    pub(crate) fn stack_pointer(&self) -> u64 {
        self.0.rsp
    }

    pub(crate) fn set_stack_pointer(&mut self, at: u64) {
        self.0.rsp = at;
    }

    pub(crate) fn instruction(&self) -> u64 {
        self.0.rip
    }

    /// Abandons the current system call, if any, and sets up system call `number` to run from the
    /// instruction at `at`.
    pub(crate) fn call_from(&mut self, at: u64, number: i64) {
        self.0.rip = at;
        self.0.orig_rax = u64::MAX;
        self.0.rax = number.cast_unsigned();
    }

    /// Returns `rax`, `rbx`, `rcx` and `rdx`.
    pub(super) fn general(&self) -> [u64; 4] {
        [self.0.rax, self.0.rbx, self.0.rcx, self.0.rdx]
    }

    pub(super) fn set_general(&mut self, [a, b, c, d]: [u64; 4]) {
        (self.0.rax, self.0.rbx, self.0.rcx, self.0.rdx) = (a, b, c, d);
    }

    pub(super) fn skip_instruction(&mut self, length: u64) {
        self.0.rip += length;
    }
}
