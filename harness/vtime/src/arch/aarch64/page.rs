//! Place and code of the clock page: see `image/page.rs`.

/// Where it is mapped. Go's programs begin at 0x10000; this is free with addresses of 39 bits too,
/// and aligned for pages of any size.
pub(crate) const ADDRESS: u64 = 0x30_0000_0000;

pub(crate) const CODE: &[u8] = include_bytes!("page.bin");

/// The calls that the code makes without a stop.
pub(crate) const FREE_CALLS: &[i64] = &[
    libc::SYS_read,
    libc::SYS_ppoll,
    libc::SYS_epoll_pwait,
    libc::SYS_pselect6,
    libc::SYS_fstat,
];

/// How the names of the vDSO's functions begin. It has no `time` and no `getcpu`.
pub(crate) const VDSO_PREFIX: &[u8] = b"__kernel_";

pub(crate) const REDIRECT_BYTES: usize = 16;

/// What is written over a function of the vDSO.
pub(crate) fn redirect(entry: u64) -> [u8; REDIRECT_BYTES] {
    let (high, low) = ((entry >> 32) as u32, u32::from(entry as u16));
    let code = [
        0xd503_245f,             // bti c: calls through a pointer may only arrive at one
        0xd2c0_0010 | high << 5, // movz x16, #high, lsl #32
        0xf280_0010 | low << 5,  // movk x16, #low
        0xd61f_0200,             // br x16
    ]
    .map(u32::to_le_bytes);
    std::array::from_fn(|index| code.as_flattened()[index])
}
