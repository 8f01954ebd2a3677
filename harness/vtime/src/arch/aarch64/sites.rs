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

use super::SYSCALL_INSTRUCTION;
use crate::arch::SitePatch;

/// Size of a site: the `svc` and the preceding instruction.
pub(crate) const SITE_BYTES: usize = 8;

/// Offset from the start of a site to the end of its `svc`.
pub(crate) const SYSCALL_END_OFFSET: u64 = 8;

/// System calls that can, at least in some cases, be handled in the tracee.
pub(crate) const PATCHABLE_SYSCALLS: &[i64] = &[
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

/// The trampoline template, assembled from `sites.S`.
pub(crate) const TRAMPOLINE_CODE: &[u8] = include_bytes!("sites.bin");

/// Trampoline offsets of the branches to the `svc` and to the instruction after it.
const SYSCALL_BRANCH_OFFSET: usize = 0x24;
const RETURN_BRANCH_OFFSET: usize = 0x30;

const MIB: u64 = 1 << 20;

/// Range of the `b` instruction in each direction, in bytes.
const JUMP_RANGE_BYTES: u64 = 128 * MIB;

/// Position-independent instructions, as pairs of a mask and the expected masked value.
const RELOCATABLE_INSTRUCTIONS: [(u32, u32); 4] = [
    (0x7f80_0000, 0x5280_0000), // mov (immediate)
    (0x7fe0_ffe0, 0x2a00_03e0), // mov (register)
    (0xffff_fc00, 0x9340_7c00), // sxtw
    (0xbfc0_0000, 0xb940_0000), // ldr (base register plus immediate offset)
];

/// Returns the address of the memory area for the trampoline of a site, or `None` if no area is
/// within branch range.
///
/// There are three areas: above executables at fixed low addresses, below the PIE base at two
/// thirds of the address space, and above shared libraries in the 128 MiB gap below the stack. The
/// size of the address space (39 to 48 bits) is inferred from `site_address`.
pub(crate) fn trampoline_area(site_address: u64) -> Option<u64> {
    let top = site_address.checked_next_power_of_two()?.max(1 << 39);
    let pie_base = top / 3 * 2 / MIB * MIB;
    let areas = [
        JUMP_RANGE_BYTES - MIB,
        pie_base - MIB,
        top - JUMP_RANGE_BYTES + MIB,
    ];
    areas
        .into_iter()
        .find(|area| area.abs_diff(site_address) < JUMP_RANGE_BYTES)
}

/// Builds the patch for a site that contains `bytes`, with its trampoline at `trampoline_address`.
/// Returns `None` if the instructions are unsupported or the trampoline is out of range.
pub(crate) fn build_patch(
    _call: i64,
    site_address: u64,
    bytes: [u8; SITE_BYTES],
    trampoline_address: u64,
) -> Option<SitePatch> {
    let (before, rest) = bytes.split_first_chunk::<4>()?;
    if rest != SYSCALL_INSTRUCTION || !is_relocatable(u32::from_le_bytes(*before)) {
        return None;
    }

    let mut trampoline = TRAMPOLINE_CODE.to_vec();
    trampoline[..4].copy_from_slice(before);
    for (offset, target) in [
        (SYSCALL_BRANCH_OFFSET, site_address + 4),
        (RETURN_BRANCH_OFFSET, site_address + SYSCALL_END_OFFSET),
    ] {
        let branch = encode_branch(trampoline_address + offset as u64, target)?;
        trampoline[offset..offset + 4].copy_from_slice(&branch);
    }

    let mut code = bytes;
    code[..4].copy_from_slice(&encode_branch(site_address, trampoline_address)?);
    Some(SitePatch {
        address: site_address,
        code,
        trampoline: Some(trampoline),
    })
}

/// Encodes a `b` instruction, or returns `None` if the target is out of range.
fn encode_branch(from: u64, to: u64) -> Option<[u8; 4]> {
    const OPCODE: u32 = 0x1400_0000;
    const DISTANCE_MASK: u32 = 0x03ff_ffff;

    if from.abs_diff(to) >= JUMP_RANGE_BYTES {
        return None;
    }
    let distance_words = (to.wrapping_sub(from) >> 2) as u32 & DISTANCE_MASK;
    Some((OPCODE | distance_words).to_le_bytes())
}

/// Returns whether `instruction` is known to have the same effect at any address.
fn is_relocatable(instruction: u32) -> bool {
    RELOCATABLE_INSTRUCTIONS
        .into_iter()
        .any(|(mask, expected)| instruction & mask == expected)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MOV_X8: u32 = 0xd280_1588;

    fn patch_site(before: u32, trampoline_address: u64) -> Option<SitePatch> {
        let bytes = (0xd400_0001 << 32 | u64::from(before)).to_le_bytes();
        build_patch(libc::SYS_getpid, 0x40_0000, bytes, trampoline_address)
    }

    fn instruction_at(code: &[u8], offset: usize) -> u32 {
        u32::from_le_bytes(code[offset..offset + 4].try_into().unwrap())
    }

    #[test]
    fn site_branches_to_trampoline_and_back() {
        let patch = patch_site(MOV_X8, 0x40_1000).expect("the site is patchable");
        assert_eq!(patch.code, [0x00, 0x04, 0x00, 0x14, 0x01, 0, 0, 0xd4]);
        assert_eq!(instruction_at(TRAMPOLINE_CODE, SYSCALL_BRANCH_OFFSET), 0);
        assert_eq!(instruction_at(TRAMPOLINE_CODE, RETURN_BRANCH_OFFSET), 0);

        let trampoline = patch.trampoline.expect("the patch has a trampoline");
        assert_eq!(instruction_at(&trampoline, 0), MOV_X8);
        assert_eq!(
            instruction_at(&trampoline, SYSCALL_BRANCH_OFFSET),
            0x17ff_fbf8
        );
        assert_eq!(
            instruction_at(&trampoline, RETURN_BRANCH_OFFSET),
            0x17ff_fbf6
        );
    }

    #[test]
    fn pc_relative_and_out_of_range_sites_are_not_patched() {
        // mov x6, x7; sxtw x0, w0; ldr x8, [sp, #8]
        for movable in [0xaa07_03e6, 0x9340_7c00, 0xf940_07e8] {
            assert!(patch_site(movable, 0x40_1000).is_some(), "{movable:#x}");
        }
        // adr; adrp; ldr of a literal; cbz; b; bl
        for high_byte in [0x10, 0x90, 0x58, 0xb4, 0x14, 0x94] {
            assert_eq!(patch_site(high_byte << 24 | 0x40, 0x40_1000), None);
        }
        assert_eq!(patch_site(MOV_X8, 0x40_0000 + JUMP_RANGE_BYTES), None);
    }

    #[test]
    fn trampoline_areas_cover_every_address_space_size() {
        assert_eq!(trampoline_area(0x1_1000), Some(0x7f0_0000));
        assert_eq!(trampoline_area(0xaaaa_aaaa_1000), Some(0xaaaa_aa90_0000));
        assert_eq!(trampoline_area(0xffff_f7e0_0000), Some(0xffff_f810_0000));
        assert_eq!(trampoline_area(0x55_5555_1000), Some(0x55_5540_0000));
        assert_eq!(trampoline_area(0x7f_f7e0_0000), Some(0x7f_f810_0000));
        assert_eq!(trampoline_area(0xffff_0000_0000), None);
    }
}
