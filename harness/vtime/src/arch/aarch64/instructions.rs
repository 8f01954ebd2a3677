//! Traps, hides or disables instructions with nondeterministic results.

use super::registers::Registers;
use crate::memory::Memory;

/// Encodings of `mrs` for `CNTVCT_EL0`, `CNTVCTSS_EL0` and `CNTFRQ_EL0`, with the destination
/// register masked out.
const COUNTER: u32 = 0xd53b_e040;
const COUNTER_IN_ORDER: u32 = 0xd53b_e0c0;
const FREQUENCY: u32 = 0xd53b_e000;
const REGISTER: u32 = 31;

/// The counter ticks once per nanosecond, as on ARMv8.6 and later.
const FREQUENCY_HZ: u64 = 1_000_000_000;

/// `PR_PAC_SET_ENABLED_KEYS`, and the mask of the four address authentication keys.
const SET_ENABLED_KEYS: u64 = 60;
const ADDRESS_KEYS: u64 = 0xf;

/// Bits to clear in `AT_HWCAP` and `AT_HWCAP2`. `CPUID` advertises the CPU identification
/// registers. `RNG` advertises the `RNDR` instruction, which cannot be trapped.
pub(crate) const HIDDEN_HWCAPS: [u64; 2] = [1 << 11, 1 << 16];

/// After execve, injects `prctl` calls that trap counter reads and disable pointer authentication.
/// Each execve resets the trap and generates new random keys. Returns whether the hardware random
/// number generator is hidden.
pub(crate) fn hide(call: impl Fn(i64, [u64; 6]) -> Option<i64>) -> bool {
    let counter = [libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV].map(|word| word as u64);
    for [option, value] in [counter, [SET_ENABLED_KEYS, ADDRESS_KEYS]] {
        // Errors are ignored. A kernel that rejects the first call was already recorded at launch,
        // and the second call fails on CPUs without pointer authentication.
        let _refused = call(libc::SYS_prctl, [option, value, 0, 0, 0, 0]);
    }
    true
}

/// Emulates reads of the counter and its frequency.
#[derive(Debug, Default)]
pub(crate) struct Instructions {}

impl Instructions {
    /// Emulates the faulting instruction and returns the new registers, or `None` for other faults.
    pub(crate) fn answer(
        &mut self,
        mut registers: Registers,
        memory: Memory,
        read_clock_ns: impl FnOnce() -> u64,
    ) -> Option<Registers> {
        let code = memory.u32(registers.instruction())?;
        let value = match code & !REGISTER {
            COUNTER | COUNTER_IN_ORDER => read_clock_ns(),
            FREQUENCY => FREQUENCY_HZ,
            _ => return None,
        };
        registers.complete_instruction((code & REGISTER) as usize, value);
        Some(registers)
    }
}
