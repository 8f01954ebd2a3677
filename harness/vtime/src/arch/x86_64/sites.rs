//! Patching of system call sites, so that calls are handled in the tracee. See `image/sites.rs`.
//!
//! Libraries precede these `syscall` instructions with a five-byte instruction, which is long
//! enough to be replaced by a jump to a trampoline (`copy` below).
//!
//! ```text
//! before:  mov eax, 39        syscall   ret
//! after:   jmp copy           syscall   ret
//!              |                 ^       ^
//!              +-- mov eax, 39 --+- page -+
//! ```

use super::SYSCALL;
use crate::image::sites::Change;

/// Trampoline areas, each within jump range of one kind of code: executables at fixed low
/// addresses, position-independent executables, and libraries (from the gap below the stack).
const AREAS: [u64; 3] = [0x21000, 0x5555_5000_0000, 0x7fff_f900_0000];

/// The number of bytes inspected at a site, including two bytes after the `syscall` instruction.
pub(crate) const SITE_BYTES: usize = 15;

/// The offset of the end of the `syscall` instruction within a site.
pub(crate) const SITE_END: u64 = 13;

/// The offset of the `syscall` instruction within a site.
const MAKE: usize = 11;

/// The length of the jump to a trampoline.
const JUMP_BYTES: usize = 5;

/// `mov eax, NUMBER`.
const MOV_EAX: u8 = 0xb8;

/// `mov edi, [rsp + ..]`, which may appear between `mov eax` and `syscall`.
const MOV_EDI: [u8; 3] = [0x8b, 0x7c, 0x24];

/// `xor eax, eax`, for `read`, whose number is 0.
const XOR_EAX: [u8; 2] = [0x31, 0xc0];

/// The opcode of `cmp byte ptr [..], 0`, which tests whether the process is single-threaded.
const COMPARE: [u8; 2] = [0x80, 0x3d];

/// The opcodes of the short `je` and `jmp`.
const JUMP_IF_EQUAL: u8 = 0x74;
const JUMP_ALWAYS: u8 = 0xeb;

/// `mov r9, [rsp + 8]`, which loads the last argument in libc's `syscall` function.
const LAST_ARGUMENT: [u8; 5] = [0x4c, 0x8b, 0x4c, 0x24, 0x08];

pub(crate) const CODE: &[u8] = include_bytes!("sites.bin");
const REPLACED_AT: usize = 16;

/// The system calls that can be handled in the tracee, at least in some cases.
pub(crate) const CALLS: &[i64] = &[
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
];

/// Builds the patch for a site that contains `bytes`, with its trampoline at `copy_at`. Returns
/// `None` if the code is not recognized or the trampoline is out of jump range.
pub(crate) fn change(
    call: i64,
    site_at: u64,
    bytes: [u8; SITE_BYTES],
    copy_at: u64,
) -> Option<Change> {
    let (before, rest) = bytes.split_at(MAKE);
    if !rest.starts_with(&SYSCALL) {
        return None;
    }
    let changed = |begin: usize| std::array::from_fn(|index| bytes[begin + index]);
    if call == libc::SYS_read && asks_for_threads(before) {
        let mut code: [u8; 8] = changed(MAKE - 4);
        code[0] = JUMP_ALWAYS;
        return Some(Change {
            at: site_at + MAKE as u64 - 4,
            code,
            copy: None,
        });
    }
    let begin = MAKE - replaced_bytes(call, before)?;
    let at = site_at + begin as u64;
    let mut copy = CODE.to_vec();
    copy[..8].copy_from_slice(&(site_at + MAKE as u64).to_le_bytes());
    copy[8..16].copy_from_slice(&(site_at + SITE_END).to_le_bytes());
    copy[REPLACED_AT..][..MAKE - begin].copy_from_slice(&before[begin..]);
    let distance = (copy_at + REPLACED_AT as u64).wrapping_sub(at + JUMP_BYTES as u64);
    let distance = i32::try_from(distance.cast_signed()).ok()?;
    let mut code: [u8; 8] = changed(begin);
    code[0] = 0xe9;
    code[1..JUMP_BYTES].copy_from_slice(&distance.to_le_bytes());
    let copy = Some(copy);
    Some(Change { at, code, copy })
}

/// Returns the number of bytes before `syscall` that a jump can replace. They must be whole
/// instructions that no other code jumps into.
fn replaced_bytes(call: i64, before: &[u8]) -> Option<usize> {
    let [a, b, c, d] = u32::try_from(call).ok()?.to_le_bytes();
    let number = [MOV_EAX, a, b, c, d];
    let (earlier, edi) = before.split_at(MAKE - 4);
    if before.ends_with(&number) || before.ends_with(&LAST_ARGUMENT) {
        Some(5)
    } else if earlier.ends_with(&number) && edi.starts_with(&MOV_EDI) {
        Some(9)
    } else if call == libc::SYS_read
        && before[MAKE - 6..].starts_with(&MOV_EDI)
        && before.ends_with(&XOR_EAX)
    {
        Some(6)
    } else {
        None
    }
}

/// Detects libc's single-threaded fast path for `read`, whose instructions are too short to patch.
/// The branch before it leads to the multi-threaded path, which is correct for any process.
fn asks_for_threads(before: &[u8]) -> bool {
    let zero_and_jump = [0, JUMP_IF_EQUAL];
    before.starts_with(&COMPARE)
        && before[6..].starts_with(&zero_and_jump)
        && before.ends_with(&XOR_EAX)
}

/// Returns the trampoline area for a site, or `None` if no area is within jump range.
pub(crate) fn area(site_at: u64) -> Option<u64> {
    const REACH: u64 = 0x7fff_0000;
    AREAS
        .into_iter()
        .find(|area| area.abs_diff(site_at) < REACH)
}

#[cfg(test)]
mod tests;
