//! Address and machine code of the clock page. See `image/page.rs`.

/// Address of the page, below all other mappings.
pub(crate) const ADDRESS: u64 = 0x20000;

/// The page's machine code, assembled from `page.S`.
pub(crate) const CODE: &[u8] = include_bytes!("page.bin");

/// System calls that the page's code can make without a ptrace stop.
pub(crate) const UNTRAPPED_SYSCALLS: &[i64] = &[
    libc::SYS_read,
    libc::SYS_poll,
    libc::SYS_epoll_wait,
    libc::SYS_epoll_pwait,
    libc::SYS_pselect6,
    libc::SYS_fstat,
];

/// A function that returns 32 bits from `getrandom`: `push 0; mov rdi, rsp; mov esi, 4;
/// xor edx, edx; mov eax, 318; syscall; pop rax; ret`.
pub(crate) const RANDOM_U32_CODE: &[u8] =
    b"\x6a\0\x48\x89\xe7\xbe\x04\0\0\0\x31\xd2\xb8\x3e\x01\0\0\x0f\x05\x58\xc3";
/// Prefix of the vDSO's symbol names.
pub(crate) const VDSO_PREFIX: &[u8] = b"__vdso_";

/// The length of the jump that overwrites a vDSO function.
pub(crate) const REDIRECT_BYTES: usize = 8;

/// Returns the code that overwrites a vDSO function: `mov eax, entry; jmp rax`.
pub(crate) fn encode_vdso_redirect(entry: u64) -> [u8; REDIRECT_BYTES] {
    let mut code = [0xb8, 0, 0, 0, 0, 0xff, 0xe0, 0x90];
    code[1..5].copy_from_slice(&(entry as u32).to_le_bytes());
    code
}

#[cfg(test)]
mod tests;
