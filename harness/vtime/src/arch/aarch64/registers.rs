//! The registers of a stopped thread.
//!
//! `x0` is the first argument of a call, and then its result. The kernel takes the call's number
//! from `x8` when it is entered, and keeps it in a register set of its own.
#![expect(unsafe_code, reason = "libc's structure has no default")]

use std::io;

use libc::{PTRACE_GETREGSET, PTRACE_SETREGSET, c_uint, iovec, user_regs_struct};

use super::SYSCALL;
use crate::memory::Memory;
use crate::raw::trace::{Tid, ask};

/// Register sets: `NT_PRSTATUS` and `NT_ARM_SYSTEM_CALL`.
const GENERAL: usize = 1;
const SYSTEM_CALL: usize = 0x404;

/// With this number the kernel skips a call, and does not restart it.
const NO_CALL: i32 = -1;

/// Registers of a stopped thread, with the names that system calls give them.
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

    /// The number of the call it is about to make.
    pub(crate) fn call(&self) -> i64 {
        i64::from(self.call)
    }

    pub(crate) fn arg(&self, index: usize) -> u64 {
        self.general.regs[index]
    }

    pub(crate) fn set_arg(&mut self, index: usize, value: u64) {
        self.general.regs[index] = value;
    }

    /// Puts an argument back at the end of its call; the first has become the result.
    pub(crate) fn restore_arg(&mut self, index: usize, value: u64) {
        if index > 0 {
            self.set_arg(index, value);
        }
    }

    /// Makes another call of the one it is about to make. `x8` stays: the program may use it again.
    pub(crate) fn set_call(&mut self, number: i64) {
        self.call = number as i32;
    }

    pub(crate) fn result(&self) -> i64 {
        self.general.regs[0].cast_signed()
    }

    /// Skips the call and gives it this result.
    pub(crate) fn set_result(&mut self, value: i64) {
        self.call = NO_CALL;
        self.replace_result(value);
    }

    /// Gives another result to a call that has been made.
    pub(crate) fn replace_result(&mut self, value: i64) {
        self.general.regs[0] = value.cast_unsigned();
    }

    /// Whether the signal for which it has stopped came before its call had done anything. The
    /// kernel has then gone back before the call already.
    pub(crate) fn was_interrupted(&self, memory: Memory) -> bool {
        memory.bytes(self.general.pc) == Some(SYSCALL)
    }

    /// Goes back before the call, so that it will be made when the thread goes on.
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

    /// Leaves the call that it is in, if any, and makes this one by the instruction at `at`.
    pub(crate) fn call_from(&mut self, at: u64, number: i64) {
        self.general.pc = at;
        self.general.regs[8] = number.cast_unsigned();
        self.call = NO_CALL;
    }

    /// Ends the instruction at which it stands, which writes to this register; 31 is none.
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
