//! Address and machine code of the clock page. See `image/page.rs`.

/// Address of the page. Go binaries load at 0x10000, so a low address is unsuitable. This one is
/// free even in a 39-bit address space, and is aligned for every page size.
pub(crate) const ADDRESS: u64 = 0x30_0000_0000;

/// The page's machine code, assembled from `page.S`.
pub(crate) const CODE: &[u8] = include_bytes!("page.bin");

/// System calls that the page's code can make without a ptrace stop.
pub(crate) const UNTRAPPED_SYSCALLS: &[i64] = &[
    libc::SYS_read,
    libc::SYS_ppoll,
    libc::SYS_epoll_pwait,
    libc::SYS_pselect6,
    libc::SYS_fstat,
];

/// Empty, because `std::random_device` does not use the CPU on this architecture.
pub(crate) const RANDOM_U32_CODE: &[u8] = &[];
/// Prefix of the vDSO's symbol names. The AArch64 vDSO has no `time` or `getcpu`.
pub(crate) const VDSO_PREFIX: &[u8] = b"__kernel_";

/// The length of the jump that overwrites a vDSO function.
pub(crate) const REDIRECT_BYTES: usize = 16;

/// Returns the code that overwrites a vDSO function with a jump to `entry`.
pub(crate) fn encode_vdso_redirect(entry: u64) -> [u8; REDIRECT_BYTES] {
    let high = (entry >> 32) as u32;
    let low = u32::from(entry as u16);
    let code = [
        0xd503_245f,             // bti c: required landing pad for indirect calls
        0xd2c0_0010 | high << 5, // movz x16, #high, lsl #32
        0xf280_0010 | low << 5,  // movk x16, #low
        0xd61f_0200,             // br x16
    ]
    .map(u32::to_le_bytes);
    std::array::from_fn(|index| code.as_flattened()[index])
}
