//! Tests for recognizing and patching system call sites.

use super::*;

/// Builds a site in which `before` precedes the `syscall` instruction.
fn site_bytes(before: &[u8]) -> [u8; SITE_BYTES] {
    let mut bytes = [0xcc; SITE_BYTES];
    bytes[SYSCALL_OFFSET - before.len()..SYSCALL_OFFSET].copy_from_slice(before);
    bytes[SYSCALL_OFFSET..][..2].copy_from_slice(&SYSCALL_INSTRUCTION);
    bytes
}

const GETPID: &[u8] = &[0xb8, 39, 0, 0, 0];

fn patch_site(call: i64, before: &[u8]) -> Option<SitePatch> {
    let site_address = 0x1000_000b - SYSCALL_OFFSET as u64;
    build_patch(call, site_address, site_bytes(before), 0x1000_1000)
}

#[test]
fn site_jumps_to_trampoline_and_back() {
    let patch = patch_site(libc::SYS_getpid, GETPID).expect("a site");
    assert_eq!(patch.address, 0x1000_0006);
    assert_eq!(patch.code, [0xe9, 0x05, 0x10, 0, 0, 0x0f, 0x05, 0xcc]);
    let trampoline = patch.trampoline.expect("a trampoline");
    assert_eq!(trampoline[..8], 0x1000_000b_u64.to_le_bytes());
    assert_eq!(trampoline[8..16], 0x1000_000d_u64.to_le_bytes());
    assert_eq!(trampoline[16..21], *GETPID);
    assert_eq!(trampoline[21..25], [0x90; 4]);
}

#[test]
fn patches_site_with_argument_load_after_number() {
    let before = [0xb8, 39, 0, 0, 0, 0x8b, 0x7c, 0x24, 0x04];
    let patch = patch_site(libc::SYS_getpid, &before).expect("a site");
    assert_eq!(patch.address, 0x1000_0002);
    assert_eq!(patch.code, [0xe9, 0x09, 0x10, 0, 0, 0x8b, 0x7c, 0x24]);
    assert_eq!(patch.trampoline.expect("a trampoline")[16..25], before);
}

#[test]
fn displaces_only_loads_that_work_at_any_address() {
    let number: &[u8] = &[0xb8, 228, 0, 0, 0];
    let move_and_lea = [number, &[0x4c, 0x89, 0xe7, 0x48, 0x8d, 0x75, 0xb0]].concat();
    let patch = patch_site(libc::SYS_clock_gettime, &move_and_lea).expect("a site");
    assert_eq!(patch.code[5..], move_and_lea[5..8]);
    assert_eq!(
        patch.trampoline.expect("a trampoline")[16..28],
        move_and_lea
    );

    let store: &[u8] = &[0x48, 0x89, 0x07];
    let relative_lea = &[0x48, 0x8d, 0x35, 1, 2, 3, 4];
    let branch = &[0x74, 0x02];
    let partial_move = &[0x48, 0x89];
    for code in [store, relative_lea, branch, partial_move] {
        let patch = patch_site(libc::SYS_clock_gettime, &[number, code].concat());
        assert_eq!(patch, None, "{code:x?}");
    }
}

#[test]
fn patches_read_site_that_zeroes_eax() {
    let before = [0x8b, 0x7c, 0x24, 0x08, 0x31, 0xc0];
    assert_eq!(patch_site(libc::SYS_getpid, &before), None);
    let patch = patch_site(libc::SYS_read, &before).expect("a site");
    assert_eq!(patch.address, 0x1000_0005);
    assert_eq!(patch.code, [0xe9, 0x06, 0x10, 0, 0, 0xc0, 0x0f, 0x05]);
    assert_eq!(patch.trampoline.expect("a trampoline")[16..22], before);
}

#[test]
fn patches_generic_site_of_go() {
    let patch = patch_site(libc::SYS_read, &GO_MOV_ARGS).expect("a site");
    assert_eq!(patch.address, 0x1000_0005);
    assert_eq!(patch.code, [0xe9, 0x06, 0x10, 0, 0, 0xdf, 0x0f, 0x05]);
    assert_eq!(patch.trampoline.expect("a trampoline")[16..22], GO_MOV_ARGS);
}

#[test]
fn single_threaded_read_is_redirected_to_multithreaded_path() {
    let before = [0x80, 0x3d, 1, 2, 3, 4, 0, 0x74, 0x17, 0x31, 0xc0];
    let patch = patch_site(libc::SYS_read, &before).expect("a site");
    assert_eq!(patch.address, 0x1000_0007);
    assert_eq!(patch.trampoline, None);
    assert_eq!(patch.code, [0xeb, 0x17, 0x31, 0xc0, 0x0f, 0x05, 0xcc, 0xcc]);
    assert_eq!(patch_site(libc::SYS_read, &before[1..]), None);
}

#[test]
fn unrecognized_and_out_of_range_sites_are_not_patched() {
    assert!(patch_site(libc::SYS_getpid, &MOV_R9).is_some());
    assert_eq!(patch_site(libc::SYS_gettid, GETPID), None);
    assert_eq!(patch_site(libc::SYS_getpid, &XOR_EAX), None);
    let mut not_a_syscall = site_bytes(GETPID);
    not_a_syscall[SYSCALL_OFFSET + 1] = 0x06;
    assert_eq!(
        build_patch(39, 0x1000_0000, not_a_syscall, 0x1000_1000),
        None
    );
    let far = build_patch(39, 0x7fff_f7d0_0000, site_bytes(&MOV_R9), 0x21000);
    assert_eq!(far, None);
}

#[test]
fn executables_and_libraries_have_trampoline_areas() {
    assert_eq!(trampoline_area(0x40_1000), Some(TRAMPOLINE_AREAS[0]));
    assert_eq!(trampoline_area(0x5555_5555_4000), Some(TRAMPOLINE_AREAS[1]));
    assert_eq!(trampoline_area(0x7fff_f7d0_0000), Some(TRAMPOLINE_AREAS[2]));
    assert_eq!(trampoline_area(0x6000_0000_0000), None);
}
