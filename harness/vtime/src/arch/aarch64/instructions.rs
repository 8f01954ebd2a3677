//! Traps, hides or disables instructions with nondeterministic results.

use super::registers::Registers;
use crate::memory::TraceeMemory;

/// Encodings of `mrs` for `CNTVCT_EL0`, `CNTVCTSS_EL0` and `CNTFRQ_EL0`, with the destination
/// register masked out.
const MRS_CNTVCT: u32 = 0xd53b_e040;
const MRS_CNTVCTSS: u32 = 0xd53b_e0c0;
const MRS_CNTFRQ: u32 = 0xd53b_e000;
const DEST_REGISTER_MASK: u32 = 31;

/// The counter ticks once per nanosecond, as on ARMv8.6 and later.
const FREQUENCY_HZ: u64 = 1_000_000_000;

/// `PR_PAC_SET_ENABLED_KEYS`, and the mask of the four address authentication keys.
const PR_PAC_SET_ENABLED_KEYS: u64 = 60;
const PAC_ADDRESS_KEYS: u64 = 0xf;

/// Bits to clear in `AT_HWCAP` and `AT_HWCAP2`. `CPUID` advertises the CPU identification
/// registers. `RNG` advertises the `RNDR` instruction, which cannot be trapped.
pub(crate) const HIDDEN_HWCAPS: [u64; 2] = [1 << 11, 1 << 16];

/// After execve, injects `prctl` calls that trap counter reads and disable pointer authentication.
/// Each execve resets the trap and generates new random keys. Returns whether the hardware random
/// number generator is hidden.
pub(crate) fn hide_cpu_entropy(inject: impl Fn(i64, [u64; 6]) -> Option<i64>) -> bool {
    let prctl = |option: u64, value: u64| inject(libc::SYS_prctl, [option, value, 0, 0, 0, 0]);

    // If the kernel rejects this, that was already noticed when the process was launched.
    let _result = prctl(libc::PR_SET_TSC as u64, libc::PR_TSC_SIGSEGV as u64);
    // This fails on CPUs without pointer authentication.
    let _result = prctl(PR_PAC_SET_ENABLED_KEYS, PAC_ADDRESS_KEYS);
    true
}

/// Emulates reads of the counter and its frequency.
#[derive(Debug, Default)]
pub(crate) struct InstructionEmulator {}

impl InstructionEmulator {
    /// Emulates the faulting instruction and returns the new registers, or `None` for other faults.
    pub(crate) fn emulate(
        &mut self,
        mut registers: Registers,
        memory: TraceeMemory,
        read_clock_ns: impl FnOnce() -> u64,
    ) -> Option<Registers> {
        let code = memory.read_u32(registers.instruction_pointer())?;
        let value = match code & !DEST_REGISTER_MASK {
            MRS_CNTVCT | MRS_CNTVCTSS => read_clock_ns(),
            MRS_CNTFRQ => FREQUENCY_HZ,
            _ => return None,
        };
        registers.complete_instruction((code & DEST_REGISTER_MASK) as usize, value);
        Some(registers)
    }
}
