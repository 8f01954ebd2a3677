//! Finds the instructions at which exploration may switch, and preempts goroutines.

use iced_x86::{Decoder, DecoderOptions, Instruction, Mnemonic, OpKind};

use super::registers::Registers;
use crate::arch::Operation;
use crate::memory::TraceeMemory;

pub(crate) const IS_SUPPORTED: bool = true;

/// Returns the atomic instructions and the calls of the function at `address`, with their
/// addresses. Returns nothing if `code` cannot be decoded, because it may then contain data.
pub(crate) fn find_operations(code: &[u8], address: u64) -> Vec<(u64, Operation)> {
    let mut operations = Vec::new();
    for instruction in Decoder::with_ip(64, code, address, DecoderOptions::NONE) {
        if instruction.is_invalid() {
            return Vec::new();
        }
        match classify(&instruction) {
            Some(Operation::Call(target)) if target.wrapping_sub(address) < code.len() as u64 => {}
            Some(operation) => operations.push((instruction.ip(), operation)),
            None => {}
        }
    }
    operations
}

fn classify(instruction: &Instruction) -> Option<Operation> {
    match instruction.mnemonic() {
        // Nearly all of these are Rust's reference counts.
        Mnemonic::Inc | Mnemonic::Dec => None,
        Mnemonic::Xchg if instruction.op0_kind() == OpKind::Memory => Some(Operation::Atomic),
        Mnemonic::Call | Mnemonic::Jmp if instruction.op0_kind() == OpKind::NearBranch64 => {
            Some(Operation::Call(instruction.near_branch_target()))
        }
        Mnemonic::Call | Mnemonic::Jmp if instruction.is_ip_rel_memory_operand() => {
            Some(Operation::CallThrough(instruction.ip_rel_memory_address()))
        }
        _ => instruction.has_lock_prefix().then_some(Operation::Atomic),
    }
}

/// Returns the first global variable to which the Go function at `address` adds atomically.
pub(crate) fn find_atomic_counter(code: &[u8], address: u64) -> Option<u64> {
    let mut last_lea = Instruction::default();
    for instruction in Decoder::with_ip(64, code, address, DecoderOptions::NONE) {
        match instruction.mnemonic() {
            Mnemonic::Lea => last_lea = instruction,
            Mnemonic::Xadd
                if last_lea.is_ip_rel_memory_operand()
                    && last_lea.op0_register() == instruction.memory_base()
                    && instruction.memory_displacement64() == 0 =>
            {
                return Some(last_lea.ip_rel_memory_address());
            }
            _ => {}
        }
    }
    None
}

/// Returns the address of the pointer through which the PLT entry at `address` jumps.
pub(crate) fn plt_slot(code: &[u8], address: u64) -> Option<u64> {
    let first = Decoder::with_ip(64, code, address, DecoderOptions::NONE)
        .into_iter()
        .take(2)
        .find(|instruction| instruction.mnemonic() != Mnemonic::Endbr64)?;
    match classify(&first)? {
        Operation::CallThrough(slot) => Some(slot),
        Operation::Atomic | Operation::Call(_) => None,
    }
}

/// Returns the address of the `runtime.g` of a thread that runs compiled Go code.
pub(crate) fn goroutine(registers: &Registers) -> u64 {
    registers.r14()
}

/// Makes a thread call `function` before its next instruction. Go code has no red zone.
pub(crate) fn push_call(registers: &mut Registers, function: u64, memory: TraceeMemory) {
    let stack_pointer = registers.stack_pointer().wrapping_sub(8);
    memory.write(
        stack_pointer,
        &registers.instruction_pointer().to_le_bytes(),
    );
    registers.set_stack_pointer(stack_pointer);
    registers.set_instruction_pointer(function);
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOCK_CMPXCHG: [u8; 4] = [0xf0, 0x0f, 0xb1, 0x0f];

    #[test]
    fn only_whole_instructions_count() {
        let mov_immediate = [&[0xb8][..], &LOCK_CMPXCHG].concat();
        let call = [0xe8, 100, 0, 0, 0];
        let mut code = [&mov_immediate[..], &LOCK_CMPXCHG, &call].concat();
        assert_eq!(
            find_operations(&code, 1000),
            [(1005, Operation::Atomic), (1009, Operation::Call(1114))]
        );

        code.pop();
        assert_eq!(find_operations(&code, 1000), []);
    }
}
