//! Traps and emulates instructions whose results depend on the host.

use std::arch::x86_64::{__cpuid_count, CpuidResult};
use std::collections::BTreeMap;

use super::registers::Registers;
use super::{cpuid, faults};
use crate::memory::Memory;

/// Maximum number of cached `cpuid` results. Most leaves ignore the subleaf, so programs pass
/// arbitrary values for it.
const MAX_CPUID_ANSWERS: usize = 4096;

/// Empty, because programs detect x86-64 features with `cpuid`.
pub(crate) const HIDDEN_HWCAPS: [u64; 2] = [0, 0];

/// After execve, injects an `arch_prctl` call that makes `cpuid` fault. `rdtsc` already faults from
/// launch. Returns whether the hardware random number generator is hidden.
pub(crate) fn hide(call: impl Fn(i64, [u64; 6]) -> Option<i64>) -> bool {
    call(libc::SYS_arch_prctl, [faults::SET_CPUID, 0, 0, 0, 0, 0]) == Some(0)
}

/// Emulates `rdtsc`, `rdtscp` and `cpuid`.
#[derive(Debug, Default)]
pub(crate) struct Instructions {
    /// Masked `cpuid` results by leaf and subleaf, cached because the instruction is slow.
    cpuid: BTreeMap<(u32, u32), CpuidResult>,
}

impl Instructions {
    /// Emulates the faulting instruction and returns the new registers, or `None` for other faults.
    pub(crate) fn answer(
        &mut self,
        mut registers: Registers,
        memory: Memory,
        read_clock_ns: impl FnOnce() -> u64,
    ) -> Option<Registers> {
        let at = registers.instruction();
        let code = memory.block(at, 3).or_else(|| memory.block(at, 2))?;
        let [a, b, c, _] = registers.general();
        match code[..] {
            [0x0f, 0x31, ..] | [0x0f, 0x01, 0xf9] => {
                let stamp = read_clock_ns();
                let processor = code[1] == 0x01;
                let third = if processor { 0 } else { c };
                registers.set_general([stamp & 0xffff_ffff, b, third, stamp >> 32]);
                registers.skip_instruction(if processor { 3 } else { 2 });
            }
            [0x0f, 0xa2, ..] => {
                let shown = self.shown_by_cpuid(a as u32, c as u32);
                registers.set_general([shown.eax, shown.ebx, shown.ecx, shown.edx].map(u64::from));
                registers.skip_instruction(2);
            }
            _ => return None,
        }
        Some(registers)
    }

    fn shown_by_cpuid(&mut self, leaf: u32, subleaf: u32) -> CpuidResult {
        if self.cpuid.len() > MAX_CPUID_ANSWERS {
            self.cpuid.clear();
        }
        *self.cpuid.entry((leaf, subleaf)).or_insert_with(|| {
            faults::allow();
            cpuid::answer(leaf, subleaf, __cpuid_count(leaf, subleaf))
        })
    }
}
