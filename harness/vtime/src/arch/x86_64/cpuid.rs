//! Masks sources of nondeterminism in `cpuid` results.
//!
//! Some nondeterministic instructions cannot be trapped. Programs normally use them only if `cpuid`
//! advertises them, so their feature bits are cleared.

use std::arch::x86_64::CpuidResult;

/// Leaf 1, ecx: hardware random numbers.
const RDRAND: u32 = 1 << 30;
/// Leaf 7, ebx: hardware random seeds.
const RDSEED: u32 = 1 << 18;
/// Leaf 7, ebx: transactional memory. Aborts depend on host activity.
const HLE_AND_RTM: u32 = 1 << 4 | 1 << 11;
/// Leaf 7, ecx: user-mode waits, whose duration depends on host activity.
const WAITPKG: u32 = 1 << 5;
/// Leaf 7, ecx: reads the CPU number without a system call.
const RDPID: u32 = 1 << 22;
/// Leaf 1, ebx: the ID of the CPU that executes the instruction.
const INITIAL_APIC_ID: u32 = 0xff << 24;

/// Returns the masked result that a tracee sees for `leaf` and `subleaf`.
pub(super) fn mask_result(leaf: u32, subleaf: u32, real: CpuidResult) -> CpuidResult {
    let mut masked = real;
    match (leaf, subleaf) {
        (1, _) => {
            masked.ebx &= !INITIAL_APIC_ID;
            masked.ecx &= !RDRAND;
        }
        (7, 0) => {
            masked.ebx &= !(RDSEED | HLE_AND_RTM);
            masked.ecx &= !(WAITPKG | RDPID);
        }
        // The x2APIC ID, which is reported at every topology level.
        (0xb | 0x1f, _) => masked.edx = 0,
        // AMD's extended APIC ID, core ID and node ID.
        (0x8000_001e, _) => {
            masked.eax = 0;
            masked.ebx &= !0xff;
            masked.ecx &= !0xff;
        }
        _ => {}
    }
    masked
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL_ONES: CpuidResult = CpuidResult {
        eax: u32::MAX,
        ebx: u32::MAX,
        ecx: u32::MAX,
        edx: u32::MAX,
    };

    /// Returns the bits that are cleared when the CPU reports all bits as set.
    fn cleared_bits(leaf: u32, subleaf: u32) -> [u32; 4] {
        let masked = mask_result(leaf, subleaf, ALL_ONES);
        [masked.eax, masked.ebx, masked.ecx, masked.edx].map(|register| !register)
    }

    #[test]
    fn nondeterministic_features_are_masked() {
        assert_eq!(cleared_bits(1, 0), [0, 0xff00_0000, 1 << 30, 0]);
        assert_eq!(cleared_bits(1, 9), cleared_bits(1, 0));
        assert_eq!(
            cleared_bits(7, 0),
            [0, 1 << 4 | 1 << 11 | 1 << 18, 1 << 5 | 1 << 22, 0]
        );
    }

    #[test]
    fn cpu_identity_is_masked() {
        for subleaf in 0..3 {
            assert_eq!(cleared_bits(0xb, subleaf), [0, 0, 0, u32::MAX]);
            assert_eq!(cleared_bits(0x1f, subleaf), [0, 0, 0, u32::MAX]);
        }
        assert_eq!(cleared_bits(0x8000_001e, 0), [u32::MAX, 0xff, 0xff, 0]);
    }

    #[test]
    fn other_leaves_are_unchanged() {
        for (leaf, subleaf) in [
            (0, 0),
            (2, 0),
            (7, 1),
            (0xd, 0),
            (0x15, 0),
            (0x8000_0001, 0),
        ] {
            assert_eq!(cleared_bits(leaf, subleaf), [0; 4], "{leaf:#x}");
        }
    }

    #[test]
    fn masking_never_sets_bits() {
        let none = CpuidResult {
            eax: 0,
            ebx: 0,
            ecx: 0,
            edx: 0,
        };
        for leaf in [1, 7, 0xb, 0x1f, 0x8000_001e] {
            assert_eq!(mask_result(leaf, 0, none), none);
        }
    }
}
