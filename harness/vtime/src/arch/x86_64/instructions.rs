//! Traps and emulates instructions whose results depend on the host.

use std::arch::x86_64::{__cpuid_count, CpuidResult};
use std::collections::BTreeMap;

use super::registers::Registers;
use super::{cpuid, tracer_traps};
use crate::memory::TraceeMemory;

/// Maximum number of cached `cpuid` results. The cache needs a limit because most leaves ignore the
/// subleaf, so programs pass arbitrary values for it.
const MAX_CPUID_CACHE_ENTRIES: usize = 4096;

/// The encodings of the emulated instructions.
const RDTSC: [u8; 2] = [0x0f, 0x31];
const RDTSCP: [u8; 3] = [0x0f, 0x01, 0xf9];
const CPUID: [u8; 2] = [0x0f, 0xa2];

/// Bits to clear in `AT_HWCAP` and `AT_HWCAP2`. There are none, because programs detect x86-64
/// features with `cpuid`.
pub(crate) const HIDDEN_HWCAPS: [u64; 2] = [0, 0];

/// After execve, injects an `arch_prctl` call that makes `cpuid` fault. `rdtsc` has faulted since
/// the process was launched. Returns whether the hardware random number generator is hidden.
pub(crate) fn hide_cpu_entropy(inject: impl Fn(i64, [u64; 6]) -> Option<i64>) -> bool {
    let args = [tracer_traps::ARCH_SET_CPUID, 0, 0, 0, 0, 0];
    inject(libc::SYS_arch_prctl, args) == Some(0)
}

/// Emulates `rdtsc`, `rdtscp` and `cpuid`.
#[derive(Debug, Default)]
pub(crate) struct InstructionEmulator {
    /// Masked `cpuid` results by leaf and subleaf, cached because the instruction is slow.
    cpuid_cache: BTreeMap<(u32, u32), CpuidResult>,
}

impl InstructionEmulator {
    /// Emulates the faulting instruction and returns the new registers, or `None` for other faults.
    pub(crate) fn emulate(
        &mut self,
        mut registers: Registers,
        memory: TraceeMemory,
        read_clock_ns: impl FnOnce() -> u64,
    ) -> Option<Registers> {
        // A two-byte instruction may be the last one before an unmapped page.
        let address = registers.instruction_pointer();
        let code = memory
            .read_vec(address, 3)
            .or_else(|| memory.read_vec(address, 2))?;

        let [rax, rbx, rcx, _] = registers.general_registers();
        if code.starts_with(&RDTSC) {
            let tsc = read_clock_ns();
            registers.set_general_registers([tsc & 0xffff_ffff, rbx, rcx, tsc >> 32]);
            registers.skip_instruction(&RDTSC);
        } else if code.starts_with(&RDTSCP) {
            let tsc = read_clock_ns();
            let cpu = 0;
            registers.set_general_registers([tsc & 0xffff_ffff, rbx, cpu, tsc >> 32]);
            registers.skip_instruction(&RDTSCP);
        } else if code.starts_with(&CPUID) {
            let CpuidResult { eax, ebx, ecx, edx } = self.masked_cpuid(rax as u32, rcx as u32);
            registers.set_general_registers([eax, ebx, ecx, edx].map(u64::from));
            registers.skip_instruction(&CPUID);
        } else {
            return None;
        }
        Some(registers)
    }

    fn masked_cpuid(&mut self, leaf: u32, subleaf: u32) -> CpuidResult {
        if self.cpuid_cache.len() > MAX_CPUID_CACHE_ENTRIES {
            self.cpuid_cache.clear();
        }
        *self.cpuid_cache.entry((leaf, subleaf)).or_insert_with(|| {
            tracer_traps::disable();
            cpuid::mask_result(leaf, subleaf, __cpuid_count(leaf, subleaf))
        })
    }
}
