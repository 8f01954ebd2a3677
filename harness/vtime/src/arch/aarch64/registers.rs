//! The registers of a stopped thread.
//!
//! `x0` holds the first argument on system call entry and the result on exit. The kernel reads the
//! system call number from `x8` on entry and stores it in a separate register set.
#![expect(unsafe_code, reason = "libc's structure has no default")]

use std::io;

use libc::{PTRACE_GETREGSET, PTRACE_SETREGSET, c_uint, iovec, user_regs_struct};

use super::SYSCALL;
use crate::memory::Memory;
use crate::raw::trace::{Tid, ask};

/// Register sets: `NT_PRSTATUS` and `NT_ARM_SYSTEM_CALL`.
const GENERAL: usize = 1;
const SYSTEM_CALL: usize = 0x404;

/// System call number that makes the kernel skip the call and not restart it.
const NO_CALL: i32 = -1;

/// Registers of a stopped thread, accessed by their role in the system call ABI.
#[derive(Clone, Copy)]
pub(crate) struct Registers {
    general: user_regs_struct,
    call: i32,
}

impl Registers {
    pub(crate) fn read(tid: Tid) -> io::Result<Self> {
        // SAFETY: an all-zero register set is a valid value, and the kernel fills it.
        let mut all: Self = unsafe { std::mem::zeroed() };
        all.transfer(PTRACE_GETREGSET, tid)?;
        Ok(all)
    }

    pub(crate) fn write(&self, tid: Tid) -> io::Result<()> {
        let mut all = *self;
        all.transfer(PTRACE_SETREGSET, tid)
    }

    fn transfer(&mut self, request: c_uint, tid: Tid) -> io::Result<()> {
        transfer_set(request, tid, GENERAL, &mut self.general)?;
        transfer_set(request, tid, SYSTEM_CALL, &mut self.call)
    }

    /// Returns the number of the pending system call.
    pub(crate) fn call(&self) -> i64 {
        i64::from(self.call)
    }

    pub(crate) fn arg(&self, index: usize) -> u64 {
        self.general.regs[index]
    }

    pub(crate) fn set_arg(&mut self, index: usize, value: u64) {
        self.general.regs[index] = value;
    }

    /// Restores an argument at system call exit. Skips the first, because `x0` holds the result.
    pub(crate) fn restore_arg(&mut self, index: usize, value: u64) {
        if index > 0 {
            self.set_arg(index, value);
        }
    }

    /// Replaces the pending system call. Preserves `x8`, which the program may reuse.
    pub(crate) fn set_call(&mut self, number: i64) {
        self.call = number as i32;
    }

    pub(crate) fn result(&self) -> i64 {
        self.general.regs[0].cast_signed()
    }

    /// Skips the system call and sets its return value.
    pub(crate) fn set_result(&mut self, value: i64) {
        self.call = NO_CALL;
        self.replace_result(value);
    }

    /// Overwrites the return value of a completed system call.
    pub(crate) fn replace_result(&mut self, value: i64) {
        self.general.regs[0] = value.cast_unsigned();
    }

    /// Returns whether, at a signal stop, the system call was interrupted before it had any effect.
    /// In that case the kernel has already rewound `pc` to the `svc`.
    pub(crate) fn was_interrupted(&self, memory: Memory) -> bool {
        memory.bytes(self.general.pc) == Some(SYSCALL)
    }

    /// Rewinds `pc` so that the thread makes system call `number` when it resumes.
    pub(crate) fn redo(&mut self, number: i64) {
        self.call_from(self.general.pc - SYSCALL.len() as u64, number);
    }

    pub(crate) fn stack_pointer(&self) -> u64 {
        self.general.sp
    }

    pub(crate) fn set_stack_pointer(&mut self, at: u64) {
        self.general.sp = at;
    }

    pub(crate) fn instruction(&self) -> u64 {
        self.general.pc
    }

    /// Cancels any current system call and sets up call `number` using the `svc` at `at`.
    pub(crate) fn call_from(&mut self, at: u64, number: i64) {
        self.general.pc = at;
        self.general.regs[8] = number.cast_unsigned();
        self.call = NO_CALL;
    }

    /// Writes `value` to `register` and advances `pc`. Register 31 (`xzr`) discards the value.
    pub(super) fn complete_instruction(&mut self, register: usize, value: u64) {
        if let Some(register) = self.general.regs.get_mut(register) {
            *register = value;
        }
        self.general.pc += 4;
    }
}

fn transfer_set<T>(request: c_uint, tid: Tid, kind: usize, set: &mut T) -> io::Result<()> {
    let mut part = iovec {
        iov_base: std::ptr::from_mut(set).cast(),
        iov_len: size_of::<T>(),
    };
    ask(request, tid, kind, (&raw mut part) as usize)
}
