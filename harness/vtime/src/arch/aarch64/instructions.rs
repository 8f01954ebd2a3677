//! Instructions whose results differ from run to run: they fault, are denied, or do nothing.

use super::registers::Registers;
use crate::memory::Memory;

/// `mrs` of `CNTVCT_EL0`, `CNTVCTSS_EL0` and `CNTFRQ_EL0`, without the register that it writes.
const COUNTER: u32 = 0xd53b_e040;
const COUNTER_IN_ORDER: u32 = 0xd53b_e0c0;
const FREQUENCY: u32 = 0xd53b_e000;
const REGISTER: u32 = 31;

/// The counter shows nanoseconds, as it does from ARMv8.6 on.
const FREQUENCY_HZ: u64 = 1_000_000_000;

/// `PR_PAC_SET_ENABLED_KEYS`, and the four keys that sign addresses.
const SET_ENABLED_KEYS: u64 = 60;
const ADDRESS_KEYS: u64 = 0xf;

/// Of `AT_HWCAP`: `CPUID`, the registers that name the processor and its features. Of `AT_HWCAP2`:
/// `RNG`, the instruction `RNDR`, which cannot be trapped.
pub(crate) const HIDDEN_HWCAPS: [u64; 2] = [1 << 11, 1 << 16];

/// Has a new program make the calls by which the counter faults, which execve has undone, and by
/// which return addresses are not signed: each execve draws new keys. Whether the processor's
/// random numbers are hidden then.
pub(crate) fn hide(call: impl Fn(i64, [u64; 6]) -> Option<i64>) -> bool {
    let counter = [libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV].map(|word| word as u64);
    for [option, value] in [counter, [SET_ENABLED_KEYS, ADDRESS_KEYS]] {
        // The launch has noted a kernel that refuses the first; without keys the second fails.
        let _refused = call(libc::SYS_prctl, [option, value, 0, 0, 0, 0]);
    }
    true
}

/// Answers reads of the counter and of its frequency.
#[derive(Debug, Default)]
pub(crate) struct Instructions {}

impl Instructions {
    /// The registers after the instruction at which a thread has faulted; `None` for other faults.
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
