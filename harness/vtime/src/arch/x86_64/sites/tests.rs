//! Tests for recognizing and patching system call sites.

use super::*;

/// Builds a site in which `before` precedes the `syscall` instruction.
fn site(before: &[u8]) -> [u8; SITE_BYTES] {
    let mut bytes = [0xcc; SITE_BYTES];
    bytes[MAKE - before.len()..MAKE].copy_from_slice(before);
    bytes[MAKE..][..2].copy_from_slice(&SYSCALL);
    bytes
}

const GETPID: &[u8] = &[0xb8, 39, 0, 0, 0];

fn at_site(call: i64, before: &[u8]) -> Option<Change> {
    change(call, 0x1000_0000, site(before), 0x1000_1000)
}

#[test]
fn a_site_jumps_to_its_copy_and_back() {
    let change = at_site(libc::SYS_getpid, GETPID).expect("a site");
    assert_eq!(change.at, 0x1000_0006);
    assert_eq!(change.code, [0xe9, 0x05, 0x10, 0, 0, 0x0f, 0x05, 0xcc]);
    let copy = change.copy.expect("a copy");
    assert_eq!(copy[..8], 0x1000_000b_u64.to_le_bytes());
    assert_eq!(copy[8..16], 0x1000_000d_u64.to_le_bytes());
    assert_eq!(copy[16..21], *GETPID);
    assert_eq!(copy[21..25], [0x90; 4]);
}

#[test]
fn an_argument_may_be_set_behind_the_number() {
    let before = [0xb8, 39, 0, 0, 0, 0x8b, 0x7c, 0x24, 0x04];
    let change = at_site(libc::SYS_getpid, &before).expect("a site");
    assert_eq!(change.at, 0x1000_0002);
    assert_eq!(change.code, [0xe9, 0x09, 0x10, 0, 0, 0x8b, 0x7c, 0x24]);
    assert_eq!(change.copy.expect("a copy")[16..25], before);
}

#[test]
fn reading_has_the_number_0() {
    let before = [0x8b, 0x7c, 0x24, 0x08, 0x31, 0xc0];
    assert_eq!(at_site(libc::SYS_getpid, &before), None);
    let change = at_site(libc::SYS_read, &before).expect("a site");
    assert_eq!(change.at, 0x1000_0005);
    assert_eq!(change.code, [0xe9, 0x06, 0x10, 0, 0, 0xc0, 0x0f, 0x05]);
    assert_eq!(change.copy.expect("a copy")[16..22], before);
}

#[test]
fn reading_with_one_thread_goes_the_way_for_many() {
    let before = [0x80, 0x3d, 1, 2, 3, 4, 0, 0x74, 0x17, 0x31, 0xc0];
    let change = at_site(libc::SYS_read, &before).expect("a site");
    assert_eq!((change.at, &change.copy), (0x1000_0007, &None));
    assert_eq!(
        change.code,
        [0xeb, 0x17, 0x31, 0xc0, 0x0f, 0x05, 0xcc, 0xcc]
    );
    assert_eq!(at_site(libc::SYS_read, &before[1..]), None);
}

#[test]
fn other_code_is_left_alone() {
    assert!(at_site(libc::SYS_getpid, &LAST_ARGUMENT).is_some());
    assert_eq!(at_site(libc::SYS_gettid, GETPID), None);
    assert_eq!(at_site(libc::SYS_getpid, &XOR_EAX), None);
    let mut other_end = site(GETPID);
    other_end[MAKE + 1] = 0x06;
    assert_eq!(change(39, 0x1000_0000, other_end, 0x1000_1000), None);
    let far = change(39, 0x7fff_f7d0_0000, site(&LAST_ARGUMENT), 0x21000);
    assert_eq!(far, None);
}

#[test]
fn libraries_and_programs_have_an_area_each() {
    assert_eq!(area(0x40_1000), Some(AREAS[0]));
    assert_eq!(area(0x5555_5555_4000), Some(AREAS[1]));
    assert_eq!(area(0x7fff_f7d0_0000), Some(AREAS[2]));
    assert_eq!(area(0x6000_0000_0000), None);
}
