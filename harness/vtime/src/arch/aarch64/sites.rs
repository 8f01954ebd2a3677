//! Patches system call sites so that calls are handled in the tracee. See `image/sites.rs`.
//!
//! ```text
//! before:  mov x8, #172       svc #0    ret
//! after:   b copy             svc #0    ret
//!            |                   ^       ^
//!            +-- mov x8, #172 ---+- page -+
//! ```
//!
//! The `svc` must stay intact, because blocked threads are rewound to it to run injected calls.

use super::SYSCALL;
use crate::image::sites::Change;

/// Size of a site: the `svc` and the preceding instruction.
pub(crate) const SITE_BYTES: usize = 8;

/// Offset from the start of a site to the end of its `svc`.
pub(crate) const SITE_END: u64 = 8;

/// System calls that can, at least in some cases, be handled in the tracee.
pub(crate) const CALLS: &[i64] = &[
    libc::SYS_getpid,
    libc::SYS_gettid,
    libc::SYS_epoll_pwait,
    libc::SYS_ppoll,
    libc::SYS_pselect6,
    libc::SYS_read,
    libc::SYS_sched_yield,
    libc::SYS_nanosleep,
    libc::SYS_clock_nanosleep,
];

pub(crate) const CODE: &[u8] = include_bytes!("sites.bin");

/// Trampoline offsets of the branches to the `svc` and to the instruction after it.
const MAKE_AT: usize = 0x24;
const MADE_AT: usize = 0x30;

const MIB: u64 = 1 << 20;

/// Range of the `b` instruction in each direction, in bytes.
const REACH: u64 = 128 * MIB;

/// Position-independent instructions, as pairs of a mask and the expected masked value.
const MOVABLE: [(u32, u32); 4] = [
    (0x7f80_0000, 0x5280_0000), // mov (immediate)
    (0x7fe0_ffe0, 0x2a00_03e0), // mov (register)
    (0xffff_fc00, 0x9340_7c00), // sxtw
    (0xbfc0_0000, 0xb940_0000), // ldr (base register plus immediate offset)
];

/// Returns the trampoline area for a site, or `None` if none is in branch range. There are three:
/// above executables at fixed low addresses, below the PIE base at two thirds of the address space,
/// and above shared libraries in the 128 MiB gap below the stack. Addresses have 39 to 48 bits.
pub(crate) fn area(site_at: u64) -> Option<u64> {
    let top = site_at.checked_next_power_of_two()?.max(1 << 39);
    let placed = top / 3 * 2 / MIB * MIB;
    let areas = [REACH - MIB, placed - MIB, top - REACH + MIB];
    areas
        .into_iter()
        .find(|area| area.abs_diff(site_at) < REACH)
}

/// Builds the patch for a site that contains `bytes`, with its trampoline at `copy_at`. Returns
/// `None` if the instructions are unsupported or the trampoline is out of range.
pub(crate) fn change(
    _call: i64,
    site_at: u64,
    bytes: [u8; SITE_BYTES],
    copy_at: u64,
) -> Option<Change> {
    let (before, rest) = bytes.split_first_chunk()?;
    let is_kind = |(mask, kind): (u32, u32)| u32::from_le_bytes(*before) & mask == kind;
    if rest != SYSCALL || !MOVABLE.into_iter().any(is_kind) {
        return None;
    }
    let mut copy = CODE.to_vec();
    copy[..4].copy_from_slice(before);
    for (at, to) in [(MAKE_AT, site_at + 4), (MADE_AT, site_at + SITE_END)] {
        copy[at..][..4].copy_from_slice(&branch(copy_at + at as u64, to)?);
    }
    let mut code = bytes;
    code[..4].copy_from_slice(&branch(site_at, copy_at)?);
    Some(Change {
        at: site_at,
        code,
        copy: Some(copy),
    })
}

/// Encodes a `b` instruction, or returns `None` if the target is out of range.
fn branch(from: u64, to: u64) -> Option<[u8; 4]> {
    let words = (to.wrapping_sub(from) >> 2) as u32 & 0x03ff_ffff;
    (from.abs_diff(to) < REACH).then_some((0x1400_0000 | words).to_le_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    const MOV_X8: u32 = 0xd280_1588;

    fn at_site(before: u32, copy_at: u64) -> Option<Change> {
        let bytes = (0xd400_0001 << 32 | u64::from(before)).to_le_bytes();
        change(libc::SYS_getpid, 0x40_0000, bytes, copy_at)
    }

    #[test]
    fn a_site_branches_to_its_copy_and_back() {
        let change = at_site(MOV_X8, 0x40_1000).expect("a site");
        assert_eq!(change.code, [0x00, 0x04, 0x00, 0x14, 0x01, 0, 0, 0xd4]);
        let copy = change.copy.expect("a copy");
        let word = |code: &[u8], at: usize| u32::from_le_bytes(code.as_chunks().0[at / 4]);
        assert_eq!([MAKE_AT, MADE_AT].map(|at| word(CODE, at)), [0, 0]);
        let changed = [0, MAKE_AT, MADE_AT].map(|at| word(&copy, at));
        assert_eq!(changed, [MOV_X8, 0x17ff_fbf8, 0x17ff_fbf6]);
    }

    #[test]
    fn what_depends_on_its_address_or_is_too_far_away_is_left_alone() {
        // mov x6, x7; sxtw x0, w0; ldr x8, [sp, #8]
        for movable in [0xaa07_03e6, 0x9340_7c00, 0xf940_07e8] {
            assert!(at_site(movable, 0x40_1000).is_some(), "{movable:#x}");
        }
        // adr; adrp; ldr of a literal; cbz; b; bl
        for high_byte in [0x10, 0x90, 0x58, 0xb4, 0x14, 0x94] {
            assert_eq!(at_site(high_byte << 24 | 0x40, 0x40_1000), None);
        }
        assert_eq!(at_site(MOV_X8, 0x40_0000 + REACH), None);
    }

    #[test]
    fn libraries_and_programs_have_an_area_each_in_any_address_space() {
        assert_eq!(area(0x1_1000), Some(0x7f0_0000));
        assert_eq!(area(0xaaaa_aaaa_1000), Some(0xaaaa_aa90_0000));
        assert_eq!(area(0xffff_f7e0_0000), Some(0xffff_f810_0000));
        assert_eq!(area(0x55_5555_1000), Some(0x55_5540_0000));
        assert_eq!(area(0x7f_f7e0_0000), Some(0x7f_f810_0000));
        assert_eq!(area(0xffff_0000_0000), None);
    }
}
