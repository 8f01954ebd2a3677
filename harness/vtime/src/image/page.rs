//! The clock page, which is mapped into every tracee and handles clock reads and frequent system
//! calls (see `sites`) without a ptrace stop.
//!
//! Clock reads would otherwise cause two thirds of all stops. The vDSO functions are redirected to
//! code in this page, which advances the process's time by 1 µs and returns it. The tracer reads
//! the time at each stop and writes it back when it has changed. Layout:
//!
//! | offset | contents |
//! |---|---|
//! | 0x000 | [`LOCAL`]: the process's time in nanoseconds |
//! | 0x008 | time limit after which clock reads trap, so that other processes can run |
//! | 0x010 | number of consecutive empty polls |
//! | 0x014 | virtual IDs of the process and the running thread |
//! | 0x01c | flags that force every read and every yield to trap |
//! | 0x040 | [`BASES`]: offsets of clocks 0 to 11 from the process's time |
//! | 0x200 | code, from the architecture's `page.S` |
//! | 0x800 | [`SCRATCH`]: arguments of system calls that the tracer rewrites |
//!
//! The tracee can write to and execute the page. A program that corrupts it only misleads itself.

use super::vdso::Function;
use crate::arch::SYSCALL;
use crate::arch::page::{ADDRESS, CODE};

/// Address of the process's local time.
pub(crate) const LOCAL: u64 = ADDRESS;

/// Address of the 12 per-clock offsets from the process's time.
pub(crate) const BASES: u64 = ADDRESS + 0x40;

/// Scratch space for system call arguments, extending to the end of the page.
pub(crate) const SCRATCH: u64 = ADDRESS + 0x800;

/// Number of bytes initialized after exec: everything before [`SCRATCH`].
pub(crate) const BYTES: usize = 0x800;
pub(crate) const CODE_AT: usize = 0x200;

/// Address just past the only system call instruction that the seccomp filter allows by location.
pub(crate) const AFTER_FREE_CALL: u64 = ADDRESS + (CODE_AT + 0x1d0 + SYSCALL.len()) as u64;

/// The state stored at [`LOCAL`], which changes between time slices.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Moment {
    /// The process's local time.
    pub(crate) local_ns: u64,
    /// Time limit after which clock reads trap.
    pub(crate) limit_ns: u64,
    /// Number of consecutive empty polls.
    pub(crate) looks_in_vain: u32,
    /// Virtual IDs of the process and the running thread.
    pub(crate) ids: [i32; 2],
    /// Whether reads must trap so that the tracer can fix up their results.
    pub(crate) traps_reads: bool,
    /// Whether another thread of the process is runnable, in which case yields must trap.
    pub(crate) has_others: bool,
}

/// Decodes the process's time and its count of empty polls from the bytes at [`LOCAL`].
pub(crate) fn read(bytes: impl FnOnce() -> Option<[u8; 20]>) -> Option<(u64, u32)> {
    let bytes = bytes()?;
    let (time, rest) = bytes.split_first_chunk()?;
    Some((
        u64::from_le_bytes(*time),
        u32::from_le_bytes(*rest.last_chunk()?),
    ))
}

/// Size of a serialized [`Moment`].
pub(crate) const MOMENT_BYTES: usize = 32;

impl Moment {
    pub(crate) fn to_bytes(self) -> [u8; MOMENT_BYTES] {
        let mut bytes = [0; MOMENT_BYTES];
        bytes[..8].copy_from_slice(&self.local_ns.to_le_bytes());
        bytes[8..16].copy_from_slice(&self.limit_ns.to_le_bytes());
        bytes[16..20].copy_from_slice(&self.looks_in_vain.to_le_bytes());
        bytes[20..24].copy_from_slice(&self.ids[0].to_le_bytes());
        bytes[24..28].copy_from_slice(&self.ids[1].to_le_bytes());
        bytes[28] = u8::from(self.traps_reads);
        bytes[29] = u8::from(self.has_others);
        bytes
    }
}

/// Builds the initial contents of the page.
pub(crate) fn build(moment: Moment, bases: &[u64; 12]) -> Box<[u8; BYTES]> {
    let mut page = Box::new([0; BYTES]);
    page[..MOMENT_BYTES].copy_from_slice(&moment.to_bytes());
    for (slot, base) in page[0x40..].chunks_exact_mut(8).zip(bases) {
        slot.copy_from_slice(&base.to_le_bytes());
    }
    page[CODE_AT..CODE_AT + CODE.len()].copy_from_slice(CODE);
    page
}

/// Returns the address of the page's replacement for a vDSO function.
pub(crate) fn entry(function: Function) -> u64 {
    let offset = match function {
        Function::ClockGettime => 0x00,
        Function::Gettimeofday => 0x80,
        Function::Time => 0x100,
        Function::Getcpu => 0x160,
        Function::ClockGetres => 0x1a0,
        Function::Getrandom => 0x1c0,
    };
    ADDRESS + CODE_AT as u64 + offset
}
