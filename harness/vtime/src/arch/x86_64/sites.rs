//! Patching of system call sites, so that calls are handled in the tracee. See `image/sites.rs`.
//!
//! Libraries usually precede a `syscall` instruction with a five-byte instruction, which is long
//! enough to be replaced by a jump to a trampoline (`copy` below).
//!
//! ```text
//! before:  mov eax, 39        syscall   ret
//! after:   jmp copy           syscall   ret
//!              |                 ^       ^
//!              +-- mov eax, 39 --+- page -+
//! ```

use iced_x86::{Decoder, DecoderOptions, Mnemonic, OpKind};
use memchr::memmem;

use super::SYSCALL_INSTRUCTION;
use crate::arch::SitePatch;

/// Trampoline areas, each within jump range of one kind of code: executables at fixed low
/// addresses, position-independent executables, and libraries (from the gap below the stack).
const TRAMPOLINE_AREAS: [u64; 3] = [0x24000, 0x5555_5000_0000, 0x7fff_f900_0000];

/// The number of bytes inspected at a site, including two bytes after the `syscall` instruction.
pub(crate) const SITE_BYTES: usize = SYSCALL_OFFSET + 4;

/// The offset of the end of the `syscall` instruction within a site.
pub(crate) const SYSCALL_END_OFFSET: u64 = SYSCALL_OFFSET as u64 + 2;

/// The offset of the `syscall` instruction within a site. A trampoline has room for as much code.
const SYSCALL_OFFSET: usize = 24;

/// The length of the jump to a trampoline.
const JUMP_BYTES: usize = 5;

/// `mov eax, NUMBER`.
const MOV_EAX: u8 = 0xb8;

/// `mov edi, [rsp + ..]`, which loads the descriptor in libc's `read`.
const MOV_EDI: [u8; 3] = [0x8b, 0x7c, 0x24];

/// `xor eax, eax`, for `read`, whose number is 0.
const XOR_EAX: [u8; 2] = [0x31, 0xc0];

/// The opcode of `cmp byte ptr [..], 0`, which tests whether the process is single-threaded.
const CMP_BYTE: [u8; 2] = [0x80, 0x3d];

/// The opcodes of the short `je` and `jmp`.
const JE_SHORT: u8 = 0x74;
const JMP_SHORT: u8 = 0xeb;

/// The opcode of `jmp` with a 32-bit distance.
const JMP_NEAR: u8 = 0xe9;

/// `mov r9, [rsp + 8]`, which loads the last argument in libc's `syscall` function.
const MOV_R9: [u8; 5] = [0x4c, 0x8b, 0x4c, 0x24, 0x08];

/// `mov rsi, rcx; mov rdi, rbx`, which load the first arguments in `Syscall6`. Go's `syscall`
/// package makes its calls through this function.
const GO_MOV_ARGS: [u8; 6] = [0x48, 0x89, 0xce, 0x48, 0x89, 0xdf];

/// The trampoline template, assembled from `sites.S`.
pub(crate) const TRAMPOLINE_CODE: &[u8] = include_bytes!("sites.bin");
/// The offset within a trampoline of the instructions that the jump displaced.
const DISPLACED_CODE_OFFSET: usize = 16;

/// The system calls that can be handled in the tracee, at least in some cases.
pub(crate) const PATCHABLE_SYSCALLS: &[i64] = &[
    libc::SYS_getpid,
    libc::SYS_gettid,
    libc::SYS_epoll_wait,
    libc::SYS_epoll_pwait,
    libc::SYS_poll,
    libc::SYS_pselect6,
    libc::SYS_read,
    libc::SYS_sched_yield,
    libc::SYS_nanosleep,
    libc::SYS_clock_nanosleep,
    libc::SYS_futex,
    libc::SYS_clock_gettime,
];

/// Builds the patch for a site that contains `bytes`, with its trampoline at `trampoline_address`.
/// Returns `None` if the code is not recognized or the trampoline is out of jump range.
pub(crate) fn build_patch(
    call: i64,
    site_address: u64,
    bytes: [u8; SITE_BYTES],
    trampoline_address: u64,
) -> Option<SitePatch> {
    let (before, rest) = bytes.split_at(SYSCALL_OFFSET);
    if !rest.starts_with(&SYSCALL_INSTRUCTION) {
        return None;
    }

    let bytes_from = |start: usize| std::array::from_fn(|index| bytes[start + index]);
    if call == libc::SYS_read && is_single_threaded_fast_path(before) {
        let je_offset = SYSCALL_OFFSET - 4;
        let mut code: [u8; 8] = bytes_from(je_offset);
        code[0] = JMP_SHORT;
        return Some(SitePatch {
            address: site_address + je_offset as u64,
            code,
            trampoline: None,
        });
    }

    let jump_offset = SYSCALL_OFFSET - replaceable_len(call, before)?;
    let jump_address = site_address + jump_offset as u64;
    let target = trampoline_address + DISPLACED_CODE_OFFSET as u64;
    let mut code: [u8; 8] = bytes_from(jump_offset);
    code[..JUMP_BYTES].copy_from_slice(&encode_jump(jump_address, target)?);
    Some(SitePatch {
        address: jump_address,
        code,
        trampoline: Some(build_trampoline(site_address, &before[jump_offset..])),
    })
}

/// Fills in the template with the addresses of a site and the code that its jump displaced.
fn build_trampoline(site_address: u64, displaced_code: &[u8]) -> Vec<u8> {
    let syscall_address = site_address + SYSCALL_OFFSET as u64;
    let return_address = site_address + SYSCALL_END_OFFSET;

    let mut trampoline = TRAMPOLINE_CODE.to_vec();
    trampoline[..8].copy_from_slice(&syscall_address.to_le_bytes());
    trampoline[8..16].copy_from_slice(&return_address.to_le_bytes());
    trampoline[DISPLACED_CODE_OFFSET..][..displaced_code.len()].copy_from_slice(displaced_code);
    trampoline
}

/// Encodes a `jmp` instruction, or returns `None` if the target is out of range.
fn encode_jump(from: u64, to: u64) -> Option<[u8; JUMP_BYTES]> {
    let next_instruction = from + JUMP_BYTES as u64;
    let distance = i32::try_from(to.wrapping_sub(next_instruction).cast_signed()).ok()?;
    Some(encode_instruction(JMP_NEAR, distance.cast_unsigned()))
}

/// Encodes an instruction that consists of an opcode and a 32-bit operand.
fn encode_instruction(opcode: u8, operand: u32) -> [u8; 5] {
    let mut code = [opcode, 0, 0, 0, 0];
    code[1..].copy_from_slice(&operand.to_le_bytes());
    code
}

/// Returns the number of bytes before `syscall` that a jump can replace. They must be whole
/// instructions that no other code jumps into.
fn replaceable_len(call: i64, before: &[u8]) -> Option<usize> {
    let number = u32::try_from(call).ok()?;
    let mov_number = encode_instruction(MOV_EAX, number);

    if before.ends_with(&mov_number) {
        Some(mov_number.len())
    } else if let Some(start) = memmem::rfind(before, &mov_number)
        // The number of `read` is 0, so its bytes could well be the end of another instruction.
        && call != libc::SYS_read
        && only_loads_registers(&before[start..])
    {
        Some(before.len() - start)
    } else if before.ends_with(&MOV_R9) {
        Some(MOV_R9.len())
    } else if before.ends_with(&GO_MOV_ARGS) {
        Some(GO_MOV_ARGS.len())
    } else if call == libc::SYS_read
        && before[SYSCALL_OFFSET - 6..].starts_with(&MOV_EDI)
        && before.ends_with(&XOR_EAX)
    {
        Some(6)
    } else {
        None
    }
}

/// Returns whether `code` consists of whole instructions that load a register, and do the same at
/// any address. The jump overwrites only the first, so other code may jump to the later ones.
fn only_loads_registers(code: &[u8]) -> bool {
    let mut instructions = Decoder::new(64, code, DecoderOptions::NONE).into_iter();
    instructions.all(|instruction| {
        matches!(instruction.mnemonic(), Mnemonic::Mov | Mnemonic::Lea)
            && instruction.op0_kind() == OpKind::Register
            && !instruction.is_ip_rel_memory_operand()
    })
}

/// Returns whether `before` ends with libc's single-threaded fast path for `read`, whose
/// instructions are too short to replace with a jump to a trampoline. `build_patch` instead makes
/// the `je` in it unconditional.
fn is_single_threaded_fast_path(before: &[u8]) -> bool {
    let zero_and_jump = [0, JE_SHORT];
    let code = &before[SYSCALL_OFFSET - 11..];
    code.starts_with(&CMP_BYTE) && code[6..].starts_with(&zero_and_jump) && code.ends_with(&XOR_EAX)
}

/// Returns the trampoline area for a site, or `None` if no area is within jump range.
pub(crate) fn trampoline_area(site_address: u64) -> Option<u64> {
    const JUMP_RANGE_BYTES: u64 = 0x7fff_0000;
    TRAMPOLINE_AREAS
        .into_iter()
        .find(|area| area.abs_diff(site_address) < JUMP_RANGE_BYTES)
}

#[cfg(test)]
mod tests;
