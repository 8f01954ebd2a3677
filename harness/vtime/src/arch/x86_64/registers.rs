//! The registers of a stopped thread.
#![expect(
    unsafe_code,
    reason = "ptrace transfers registers through raw pointers"
)]

use std::io;

use libc::user_regs_struct;

use super::SYSCALL_INSTRUCTION;
use crate::memory::TraceeMemory;
use crate::sys::trace::{Tid, ptrace};

/// The area below the stack pointer that a function may use without reserving it.
const RED_ZONE_BYTES: u64 = 128;

/// System call number that makes the kernel skip the call and not restart it.
const NO_SYSCALL: u64 = u64::MAX;

/// The registers of a stopped tracee, with accessors for the system call ABI.
#[derive(Clone, Copy)]
pub(crate) struct Registers(user_regs_struct);

impl Registers {
    /// Reads the registers of a stopped tracee with `PTRACE_GETREGS`.
    pub(crate) fn read(tid: Tid) -> io::Result<Self> {
        // SAFETY: an all-zero register set is a valid value, and the kernel fills it.
        let mut registers: user_regs_struct = unsafe { std::mem::zeroed() };
        // SAFETY: this request writes one `user_regs_struct`.
        unsafe { ptrace(libc::PTRACE_GETREGS, tid, 0, (&raw mut registers) as usize) }?;
        Ok(Self(registers))
    }

    /// Writes the registers to a stopped tracee with `PTRACE_SETREGS`.
    pub(crate) fn write(&self, tid: Tid) -> io::Result<()> {
        // SAFETY: this request reads one `user_regs_struct`.
        unsafe { ptrace(libc::PTRACE_SETREGS, tid, 0, (&raw const self.0) as usize) }
    }

    /// Sets the instruction pointer.
    pub(crate) fn set_instruction_pointer(&mut self, address: u64) {
        self.0.rip = address;
    }

    /// Abandons any system call, and sets up a call of `function` that returns to address 0.
    pub(crate) fn prepare_call(&mut self, function: u64, memory: TraceeMemory) {
        self.prepare_syscall(function, 0);
        // Align the stack, skip the red zone, and push the return address.
        self.0.rsp = (self.0.rsp & !15).wrapping_sub(RED_ZONE_BYTES + 8);
        memory.write(self.0.rsp, &[0; 8]);
    }

    /// Returns these registers and the floating-point ones, as in gdb's `g` packet.
    pub(crate) fn to_gdb_format(self, floats: &[u8]) -> Vec<u8> {
        let xmm = &floats[160..416];
        let mxcsr = &floats[24..28];

        let mut packet: Vec<u8> = Vec::new();
        for value in self.values() {
            packet.extend(value.to_le_bytes());
        }
        packet.extend((self.0.eflags as u32).to_le_bytes());
        // The segment and x87 registers are left zero.
        packet.extend_from_slice(&[0; 136]);
        packet.extend_from_slice(xmm);
        packet.extend_from_slice(mxcsr);
        packet
    }

    /// Returns the general-purpose registers, the stack pointer and the instruction pointer.
    pub(crate) fn values(&self) -> Vec<u64> {
        let regs = &self.0;
        vec![
            regs.rax, regs.rbx, regs.rcx, regs.rdx, regs.rsi, regs.rdi, regs.rbp, regs.rsp,
            regs.r8, regs.r9, regs.r10, regs.r11, regs.r12, regs.r13, regs.r14, regs.r15, regs.rip,
        ]
    }

    /// Returns the number of the system call that the tracee is entering.
    pub(crate) fn syscall_number(&self) -> i64 {
        // The kernel ignores the upper half of the register.
        i64::from(self.0.orig_rax as i32)
    }

    /// Returns the system call argument at `index`, which must be below 6.
    pub(crate) fn arg(&self, index: usize) -> u64 {
        let regs = &self.0;
        [regs.rdi, regs.rsi, regs.rdx, regs.r10, regs.r8, regs.r9][index]
    }

    /// Sets the system call argument at `index`, which must be below 6.
    pub(crate) fn set_arg(&mut self, index: usize, value: u64) {
        let regs = &mut self.0;
        let args = [
            &mut regs.rdi,
            &mut regs.rsi,
            &mut regs.rdx,
            &mut regs.r10,
            &mut regs.r8,
            &mut regs.r9,
        ];
        *args[index] = value;
    }

    /// Restores an argument register on system call exit.
    pub(crate) fn restore_arg(&mut self, index: usize, value: u64) {
        self.set_arg(index, value);
    }

    /// Replaces the system call that the tracee is entering with system call `number`.
    pub(crate) fn set_syscall_number(&mut self, number: i64) {
        self.0.orig_rax = number.cast_unsigned();
        self.0.rax = number.cast_unsigned();
    }

    /// Returns the return value of a completed system call.
    pub(crate) fn return_value(&self) -> i64 {
        self.0.rax.cast_signed()
    }

    /// Skips the system call and sets its return value.
    pub(crate) fn skip_syscall(&mut self, value: i64) {
        self.0.orig_rax = NO_SYSCALL;
        self.0.rax = value.cast_unsigned();
    }

    /// Overwrites the return value of a completed system call.
    pub(crate) fn set_return_value(&mut self, value: i64) {
        self.0.rax = value.cast_unsigned();
    }

    /// Returns whether the signal that stopped the tracee interrupted its system call before it
    /// made any progress.
    pub(crate) fn was_interrupted(&self, _memory: TraceeMemory) -> bool {
        self.return_value() < 0
    }

    /// Rewinds to the `syscall` instruction, so that the tracee executes system call `number` when
    /// it resumes.
    pub(crate) fn restart_syscall(&mut self, number: i64) {
        self.prepare_syscall(self.0.rip - SYSCALL_INSTRUCTION.len() as u64, number);
    }

    /// Returns `rsp`.
    pub(crate) fn stack_pointer(&self) -> u64 {
        self.0.rsp
    }

    /// Returns `rbp`.
    pub(crate) fn frame_pointer(&self) -> u64 {
        self.0.rbp
    }

    /// Sets `rsp`.
    pub(crate) fn set_stack_pointer(&mut self, address: u64) {
        self.0.rsp = address;
    }

    /// Returns `rip`.
    pub(crate) fn instruction_pointer(&self) -> u64 {
        self.0.rip
    }

    /// Abandons the current system call, if any, and sets up system call `number` to run from the
    /// instruction at `address`.
    pub(crate) fn prepare_syscall(&mut self, address: u64, number: i64) {
        self.0.rip = address;
        self.0.orig_rax = NO_SYSCALL;
        self.0.rax = number.cast_unsigned();
    }

    /// Returns `r14`.
    pub(super) fn r14(&self) -> u64 {
        self.0.r14
    }

    /// Returns `rax`, `rbx`, `rcx` and `rdx`.
    pub(super) fn general_registers(&self) -> [u64; 4] {
        [self.0.rax, self.0.rbx, self.0.rcx, self.0.rdx]
    }

    /// Sets `rax`, `rbx`, `rcx` and `rdx`.
    pub(super) fn set_general_registers(&mut self, [rax, rbx, rcx, rdx]: [u64; 4]) {
        self.0.rax = rax;
        self.0.rbx = rbx;
        self.0.rcx = rcx;
        self.0.rdx = rdx;
    }

    /// Advances `rip` past `instruction`.
    pub(super) fn skip_instruction(&mut self, instruction: &[u8]) {
        self.0.rip += instruction.len() as u64;
    }
}
