//! Sites of system calls that are answered in place: see `image/sites.rs`.
//!
//! Libraries make these calls with five bytes of one instruction before `syscall`, which is room
//! for a jump.
//!
//! ```text
//! before:  mov eax, 39        syscall   ret
//! after:   jmp copy           syscall   ret
//!              |                 ^       ^
//!              +-- mov eax, 39 --+- page -+
//! ```

use super::SYSCALL;
use crate::image::sites::Change;

/// Where copies stand, so that jumps reach them: near programs at fixed low addresses, near those
/// at the address that the kernel chooses, and above libraries, in the gap below the stack.
const AREAS: [u64; 3] = [0x21000, 0x5555_5000_0000, 0x7fff_f900_0000];

/// What is looked at of a site: up to two bytes behind its `syscall`.
pub(crate) const SITE_BYTES: usize = 15;

/// How far behind its beginning the `syscall` ends.
pub(crate) const SITE_END: u64 = 13;

/// Where in it the `syscall` stands.
const MAKE: usize = 11;

/// The jump to a copy.
const JUMP_BYTES: usize = 5;

/// `mov eax, NUMBER`.
const MOV_EAX: u8 = 0xb8;

/// `mov edi, [rsp + ..]`, which may stand between that and `syscall`.
const MOV_EDI: [u8; 3] = [0x8b, 0x7c, 0x24];

/// `xor eax, eax`, for `read`, whose number is 0.
const XOR_EAX: [u8; 2] = [0x31, 0xc0];

/// `cmp byte ptr [..], 0`, up to its address: whether the process has one thread only.
const COMPARE: [u8; 2] = [0x80, 0x3d];

/// `je` and `jmp` to a place nearby.
const JUMP_IF_EQUAL: u8 = 0x74;
const JUMP_ALWAYS: u8 = 0xeb;

/// `mov r9, [rsp + 8]`, at the end of the function `syscall` of libc.
const LAST_ARGUMENT: [u8; 5] = [0x4c, 0x8b, 0x4c, 0x24, 0x08];

pub(crate) const CODE: &[u8] = include_bytes!("sites.bin");
const REPLACED_AT: usize = 16;

/// The calls that can be answered in place, at least at times.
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

/// How to change a site that holds these bytes, with a copy at `copy_at`; `None` when it is another
/// kind of site, or too far away.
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

/// How many bytes before `syscall` can be replaced by a jump: whole instructions, into which no
/// other code jumps.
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

/// `read` is made in two ways: for processes with one thread its instructions are too short. The
/// other way, to which the jump before them leads, is right for all.
fn asks_for_threads(before: &[u8]) -> bool {
    let zero_and_jump = [0, JUMP_IF_EQUAL];
    before.starts_with(&COMPARE)
        && before[6..].starts_with(&zero_and_jump)
        && before.ends_with(&XOR_EAX)
}

/// Where the copies for a site stand; `None` when no area is near enough.
pub(crate) fn area(site_at: u64) -> Option<u64> {
    const REACH: u64 = 0x7fff_0000;
    AREAS
        .into_iter()
        .find(|area| area.abs_diff(site_at) < REACH)
}

#[cfg(test)]
mod tests;
