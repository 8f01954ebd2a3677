//! System call sites that are patched to avoid a ptrace stop.
//!
//! ID queries, polls and reads are easy to handle, yet would cause a quarter of all stops. The
//! instruction before such a system call is replaced by a jump to a nearby trampoline, a copy of
//! the architecture's `sites.S`. The trampoline executes the displaced instruction and enters the
//! clock page. The page either handles the call and returns past it, or falls back to the original
//! system call instruction, which traps as usual.

/// Size of each memory area that holds trampolines.
pub(crate) const TRAMPOLINE_AREA_BYTES: u64 = 8192;

/// Size of one trampoline.
pub(crate) const TRAMPOLINE_BYTES: u64 = 64;
