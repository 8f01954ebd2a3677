//! The clock page, which is mapped into every tracee and handles clock reads and frequent system
//! calls (see `sites`) without a ptrace stop.
//!
//! Clock reads would otherwise cause two thirds of all stops. The vDSO functions are redirected to
//! code in this page, which advances the process's time a little and returns it. The tracer reads
//! the time at each stop and writes it back when it has changed. Layout:
//!
//! | offset | contents |
//! |---|---|
//! | 0x000 | [`LOCAL_TIME`]: the process's time in nanoseconds |
//! | 0x008 | time limit after which clock reads trap, so that other processes can run |
//! | 0x010 | number of consecutive empty polls |
//! | 0x014 | virtual IDs of the process and the running thread |
//! | 0x01c | flags that force every read and every yield to trap |
//! | 0x01e | number of system calls that the page has handled in this time slice |
//! | 0x020 | address of a deferred futex wake-up (x86-64 only) |
//! | 0x028 | flag that the `read` which is about to trap would block (x86-64 only) |
//! | 0x029 | flag that forces polls, reads and yields to trap |
//! | 0x02a | flag that the process is busy-waiting |
//! | 0x02b | flag that the thread does nothing but read clocks |
//! | 0x02c | the least time that a clock read takes |
//! | 0x030 | address of Go's heap counter, and its limit for clock reads (x86-64 only) |
//! | 0x040 | [`CLOCK_OFFSETS`]: offsets of clocks 0 to 11 from the process's time |
//! | 0x100 | [`RANDOM_U32`]: the replacement for `std::random_device` |
//! | 0x200 | code, from the architecture's `page.S` |
//! | 0x1000 | [`SCRATCH`]: arguments of system calls that the tracer injects |
//! | 0x2000 | [`PATH_ADDRESSES`]: two translated paths |
//!
//! The tracee can write to and execute the page. A program that corrupts it only misleads itself.

use super::vdso::VdsoFunction;
use crate::arch::SYSCALL_INSTRUCTION;
use crate::arch::page::{ADDRESS, CODE, RANDOM_U32_CODE};

/// Address of the process's local time.
pub(crate) const LOCAL_TIME: u64 = ADDRESS;

/// Address of the 12 per-clock offsets from the process's time.
pub(crate) const CLOCK_OFFSETS: u64 = ADDRESS + 0x40;

/// Address of a function that returns 32 seeded bits.
pub(crate) const RANDOM_U32: u64 = ADDRESS + 0x100;
/// Scratch space of 4 KiB for system call arguments.
pub(crate) const SCRATCH: u64 = ADDRESS + 0x1000;

/// The addresses of a call's translated paths, which have `PATH_MAX` bytes each.
pub(crate) const PATH_ADDRESSES: [u64; 2] = [ADDRESS + 0x2000, ADDRESS + 0x3000];

/// The size of the whole mapping.
pub(crate) const MAPPED_BYTES: u64 = 0x4000;

/// Number of bytes initialized after exec, which include the code.
pub(crate) const INIT_BYTES: usize = 0xb00;
/// Offset of the machine code within the page.
pub(crate) const CODE_OFFSET: usize = 0x200;

/// The instruction pointer just after the page's system call instruction. The seccomp filter lets
/// the calls in `UNTRAPPED_SYSCALLS` proceed without a ptrace stop only if they are made from this
/// address.
pub(crate) const UNTRAPPED_SYSCALL_IP: u64 =
    ADDRESS + (CODE_OFFSET + 0x1d0 + SYSCALL_INSTRUCTION.len()) as u64;

/// Value of [`PageState::wake_slot`] that lets the running thread defer one futex wake-up.
pub(crate) const WAKE_SLOT_OPEN: u64 = 1;

/// The state stored at [`LOCAL_TIME`], which changes between time slices.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct PageState {
    /// The process's own virtual time, which may be ahead of the world's clock.
    pub(crate) local_ns: u64,
    /// The value of `local_ns` after which clock reads trap, so that other processes can run.
    pub(crate) limit_ns: u64,
    /// Number of consecutive polls that found no ready descriptor.
    pub(crate) empty_polls: u32,
    /// Number of system calls that the page has handled in this time slice. It wraps around.
    pub(crate) calls: u16,
    /// The virtual process ID.
    pub(crate) pid: i32,
    /// The virtual ID of the running thread.
    pub(crate) tid: i32,
    /// Whether reads must trap so that the tracer can fix up their results.
    pub(crate) trap_reads: bool,
    /// Whether polls and reads must trap, because data within the host may be on its way.
    pub(crate) trap_calls: bool,
    /// Whether another thread of the process is runnable, in which case yields must trap.
    pub(crate) has_runnable_sibling: bool,
    /// Either 0, [`WAKE_SLOT_OPEN`], or the address of a futex that the thread has asked to wake.
    pub(crate) wake_slot: u64,
    /// Whether the page has passed a `read` on to the tracer because it would block.
    pub(crate) is_read_blocked: bool,
    /// Whether yields and empty `poll` calls count toward `empty_polls`.
    pub(crate) is_spinning: bool,
    /// Whether clock reads take the time of `loop_read_cost_ns`.
    pub(crate) is_in_clock_loop: bool,
    /// The least time that a clock read takes.
    pub(crate) least_read_ns: u16,
    /// The address of the count of bytes that a Go program has allocated, or 0.
    pub(crate) counter_address: u64,
    /// The count above which clock reads trap.
    pub(crate) counter_limit: u64,
}

/// Size of a serialized [`PageState`].
pub(crate) const STATE_BYTES: usize = 64;

impl PageState {
    /// Takes the fields that the page's code changes from a serialized state.
    pub(crate) fn update(&mut self, bytes: [u8; STATE_BYTES]) {
        let word_at = |offset: usize| {
            let word = std::array::from_fn(|index| bytes[offset + index]);
            u64::from_le_bytes(word)
        };
        self.local_ns = word_at(0);
        self.empty_polls = word_at(16) as u32;
        self.calls = word_at(30) as u16;
        self.wake_slot = word_at(32);
        self.is_read_blocked = bytes[40] != 0;
    }

    /// Serializes the state in the layout that the page's code expects.
    pub(crate) fn to_bytes(self) -> [u8; STATE_BYTES] {
        let mut bytes = [0; STATE_BYTES];
        bytes[..8].copy_from_slice(&self.local_ns.to_le_bytes());
        bytes[8..16].copy_from_slice(&self.limit_ns.to_le_bytes());
        bytes[16..20].copy_from_slice(&self.empty_polls.to_le_bytes());
        bytes[20..24].copy_from_slice(&self.pid.to_le_bytes());
        bytes[24..28].copy_from_slice(&self.tid.to_le_bytes());
        bytes[28] = u8::from(self.trap_reads);
        bytes[29] = u8::from(self.has_runnable_sibling);
        bytes[30..32].copy_from_slice(&self.calls.to_le_bytes());
        bytes[32..40].copy_from_slice(&self.wake_slot.to_le_bytes());
        bytes[40] = u8::from(self.is_read_blocked);
        bytes[41] = u8::from(self.trap_calls);
        bytes[42] = u8::from(self.is_spinning);
        bytes[43] = u8::from(self.is_in_clock_loop);
        bytes[44..46].copy_from_slice(&self.least_read_ns.to_le_bytes());
        bytes[48..56].copy_from_slice(&self.counter_address.to_le_bytes());
        bytes[56..].copy_from_slice(&self.counter_limit.to_le_bytes());
        bytes
    }
}

/// Builds the initial contents of the page.
pub(crate) fn build(state: PageState, clock_offsets: &[u64; 12]) -> Box<[u8; INIT_BYTES]> {
    let clocks_start = (CLOCK_OFFSETS - ADDRESS) as usize;
    let random_start = (RANDOM_U32 - ADDRESS) as usize;

    let mut page = Box::new([0; INIT_BYTES]);
    page[..STATE_BYTES].copy_from_slice(&state.to_bytes());
    let (slots, _) = page[clocks_start..].as_chunks_mut();
    for (slot, offset) in slots.iter_mut().zip(clock_offsets) {
        *slot = offset.to_le_bytes();
    }
    page[random_start..][..RANDOM_U32_CODE.len()].copy_from_slice(RANDOM_U32_CODE);
    page[CODE_OFFSET..CODE_OFFSET + CODE.len()].copy_from_slice(CODE);
    page
}

/// Returns the address of the page's replacement for a vDSO function.
pub(crate) fn entry_point(function: VdsoFunction) -> u64 {
    let offset = match function {
        VdsoFunction::ClockGettime => 0x00,
        VdsoFunction::Gettimeofday => 0xb0,
        VdsoFunction::Time => 0x128,
        VdsoFunction::Getcpu => 0x180,
        VdsoFunction::ClockGetres => 0x1a0,
        VdsoFunction::Getrandom => 0x1c0,
    };
    ADDRESS + CODE_OFFSET as u64 + offset
}
