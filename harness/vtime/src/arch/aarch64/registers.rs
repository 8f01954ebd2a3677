//! The registers of a stopped thread.
//!
//! `x0` holds the first argument on system call entry and the result on exit. The kernel reads the
//! system call number from `x8` on entry and stores it in a separate register set.
#![expect(
    unsafe_code,
    reason = "ptrace transfers registers through raw pointers"
)]

use std::io;

use libc::{PTRACE_GETREGSET, PTRACE_SETREGSET, c_uint, iovec, user_regs_struct};

use super::SYSCALL_INSTRUCTION;
use crate::memory::TraceeMemory;
use crate::sys::trace::{Tid, ptrace};

/// Register set IDs for `PTRACE_GETREGSET` and `PTRACE_SETREGSET`.
const NT_PRSTATUS: usize = 1;
const NT_ARM_SYSTEM_CALL: usize = 0x404;

/// System call number that makes the kernel skip the call and not restart it.
const NO_SYSCALL: i32 = -1;

/// The register that holds the return address.
const LINK_REGISTER: usize = 30;

/// The size of the 32 vector registers, `fpsr` and `fpcr`.
const FLOAT_BYTES: usize = 520;

/// Registers of a stopped thread, accessed by their role in the system call ABI.
#[derive(Clone, Copy)]
pub(crate) struct Registers {
    general: user_regs_struct,
    syscall_number: i32,
}

impl Registers {
    /// Reads the registers of a stopped tracee with `PTRACE_GETREGSET`.
    pub(crate) fn read(tid: Tid) -> io::Result<Self> {
        // SAFETY: an all-zero register set is a valid value, and the kernel fills it.
        let mut registers: Self = unsafe { std::mem::zeroed() };
        // SAFETY: the request is `PTRACE_GETREGSET`.
        unsafe { registers.transfer(PTRACE_GETREGSET, tid) }?;
        Ok(registers)
    }

    /// Writes the registers to a stopped tracee with `PTRACE_SETREGSET`.
    pub(crate) fn write(&self, tid: Tid) -> io::Result<()> {
        let mut registers = *self;
        // SAFETY: the request is `PTRACE_SETREGSET`.
        unsafe { registers.transfer(PTRACE_SETREGSET, tid) }
    }

    /// Reads or writes both register sets.
    ///
    /// # Safety
    /// `request` must be `PTRACE_GETREGSET` or `PTRACE_SETREGSET`.
    unsafe fn transfer(&mut self, request: c_uint, tid: Tid) -> io::Result<()> {
        let general = iovec {
            iov_base: (&raw mut self.general).cast(),
            iov_len: size_of::<user_regs_struct>(),
        };
        let syscall_number = iovec {
            iov_base: (&raw mut self.syscall_number).cast(),
            iov_len: size_of::<i32>(),
        };

        for (kind, mut iov) in [(NT_PRSTATUS, general), (NT_ARM_SYSTEM_CALL, syscall_number)] {
            // SAFETY: `iov` describes a field of `self` for which every bit pattern is valid.
            unsafe { ptrace(request, tid, kind, (&raw mut iov) as usize) }?;
        }
        Ok(())
    }

    /// Returns the number of the pending system call.
    pub(crate) fn syscall_number(&self) -> i64 {
        i64::from(self.syscall_number)
    }

    /// Sets the instruction pointer.
    pub(crate) fn set_instruction_pointer(&mut self, address: u64) {
        self.general.pc = address;
    }

    /// Abandons any system call, and sets up a call of `function` that returns to address 0.
    pub(crate) fn prepare_call(&mut self, function: u64, _memory: TraceeMemory) {
        self.prepare_syscall(function, 0);
        self.general.sp &= !15;
        self.general.regs[LINK_REGISTER] = 0;
    }

    /// Returns these registers and the floating-point ones, as in gdb's `g` packet.
    pub(crate) fn to_gdb_format(self, floats: &[u8]) -> Vec<u8> {
        let mut packet: Vec<u8> = Vec::new();
        for value in self.values() {
            packet.extend(value.to_le_bytes());
        }
        packet.extend((self.general.pstate as u32).to_le_bytes());
        packet.extend_from_slice(&floats[..FLOAT_BYTES]);
        packet
    }

    /// Returns the general-purpose registers, the stack pointer and the instruction pointer.
    pub(crate) fn values(&self) -> Vec<u64> {
        [&self.general.regs[..], &[self.general.sp, self.general.pc]].concat()
    }

    /// Returns the system call argument at `index`, which must be below 6.
    pub(crate) fn arg(&self, index: usize) -> u64 {
        self.general.regs[index]
    }

    /// Sets the system call argument at `index`, which must be below 6.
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
    pub(crate) fn set_syscall_number(&mut self, number: i64) {
        self.syscall_number = number as i32;
    }

    /// Returns the return value of a completed system call.
    pub(crate) fn return_value(&self) -> i64 {
        self.general.regs[0].cast_signed()
    }

    /// Skips the system call and sets its return value.
    pub(crate) fn skip_syscall(&mut self, value: i64) {
        self.syscall_number = NO_SYSCALL;
        self.set_return_value(value);
    }

    /// Overwrites the return value of a completed system call.
    pub(crate) fn set_return_value(&mut self, value: i64) {
        self.general.regs[0] = value.cast_unsigned();
    }

    /// Returns whether, at a signal stop, the system call was interrupted before it had any effect.
    /// In that case the kernel has already rewound `pc` to the `svc`.
    pub(crate) fn was_interrupted(&self, memory: TraceeMemory) -> bool {
        memory.read_array(self.general.pc) == Some(SYSCALL_INSTRUCTION)
    }

    /// Rewinds `pc` so that the thread makes system call `number` when it resumes.
    pub(crate) fn restart_syscall(&mut self, number: i64) {
        self.prepare_syscall(self.general.pc - SYSCALL_INSTRUCTION.len() as u64, number);
    }

    /// Returns `sp`.
    pub(crate) fn stack_pointer(&self) -> u64 {
        self.general.sp
    }

    /// Returns `x29`.
    pub(crate) fn frame_pointer(&self) -> u64 {
        self.general.regs[29]
    }

    /// Sets `sp`.
    pub(crate) fn set_stack_pointer(&mut self, address: u64) {
        self.general.sp = address;
    }

    /// Returns `pc`.
    pub(crate) fn instruction_pointer(&self) -> u64 {
        self.general.pc
    }

    /// Cancels any current system call and sets up call `number` to run from the `svc` at
    /// `address`.
    pub(crate) fn prepare_syscall(&mut self, address: u64, number: i64) {
        self.general.pc = address;
        self.general.regs[8] = number.cast_unsigned();
        self.syscall_number = NO_SYSCALL;
    }

    /// Writes `value` to `register` and advances `pc`. Register 31 (`xzr`) discards the value.
    pub(super) fn complete_instruction(&mut self, register: usize, value: u64) {
        if let Some(register) = self.general.regs.get_mut(register) {
            *register = value;
        }
        self.general.pc += 4;
    }
}
