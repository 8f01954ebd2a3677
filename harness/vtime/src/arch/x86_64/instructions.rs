//! Instructions that fault here, because what they show differs from machine to machine.

use std::arch::x86_64::{__cpuid_count, CpuidResult};
use std::collections::BTreeMap;

use super::registers::Registers;
use super::{cpuid, faults};
use crate::memory::Memory;

/// Number of answers that are cached. Most leaves ignore the subleaf, so programs leave it unset.
const MAX_CPUID_ANSWERS: usize = 4096;

/// None: programs ask `cpuid`.
pub(crate) const HIDDEN_HWCAPS: [u64; 2] = [0, 0];

/// Has a new program make the calls by which `cpuid` faults; `rdtsc` does since its launch. Whether
/// the processor's random numbers are hidden then.
pub(crate) fn hide(call: impl Fn(i64, [u64; 6]) -> Option<i64>) -> bool {
    call(libc::SYS_arch_prctl, [faults::SET_CPUID, 0, 0, 0, 0, 0]) == Some(0)
}

/// Answers `rdtsc`, `rdtscp` and `cpuid`.
#[derive(Debug, Default)]
pub(crate) struct Instructions {
    /// What `cpuid` shows, by leaf and subleaf; asking the processor is slow.
    cpuid: BTreeMap<(u32, u32), CpuidResult>,
}

impl Instructions {
    /// The registers after the instruction at which a thread has faulted; `None` for other faults.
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
