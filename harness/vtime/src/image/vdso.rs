//! The vDSO: a small shared library that the kernel maps into every process.

use crate::arch::page::{REDIRECT_BYTES, VDSO_PREFIX};
use crate::arch::{CODE_ALIGNMENT, SYSCALL_INSTRUCTION};

/// A vDSO function that can return without making a system call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum VdsoFunction {
    ClockGettime,
    Gettimeofday,
    Time,
    Getcpu,
    ClockGetres,
    Getrandom,
}

impl VdsoFunction {
    fn from_symbol_name(name: &[u8]) -> Option<Self> {
        Some(match name.strip_prefix(VDSO_PREFIX)? {
            b"clock_gettime" => Self::ClockGettime,
            b"gettimeofday" => Self::Gettimeofday,
            b"time" => Self::Time,
            b"getcpu" => Self::Getcpu,
            b"clock_getres" => Self::ClockGetres,
            b"getrandom" => Self::Getrandom,
            _ => return None,
        })
    }
}

/// Offsets of the relevant functions and of a system call instruction in a vDSO.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Vdso {
    /// Each function to redirect, and its offset in the image.
    functions: Vec<(VdsoFunction, u64)>,
    syscall_offset: Option<u64>,
}

// Segment types, segment flags and dynamic tags from the ELF specification.
const PT_LOAD: u32 = 1;
const PT_DYNAMIC: u32 = 2;
const PF_X: u32 = 1;
const DT_HASH: u64 = 4;
const DT_STRTAB: u64 = 5;
const DT_SYMTAB: u64 = 6;

const PROGRAM_HEADER_BYTES: usize = 56;
const SYMBOL_BYTES: usize = 24;
/// Size of the jump that overwrites the start of a function.
const REDIRECT_LEN: u64 = REDIRECT_BYTES as u64;

impl Vdso {
    /// Parses the in-memory ELF image. Returns `None` if it is malformed or unsupported.
    pub(crate) fn parse(bytes: &[u8]) -> Option<Self> {
        let image = ElfImage(bytes);
        if bytes.get(..5)? != b"\x7fELF\x02" {
            return None;
        }
        let (headers_offset, segments) = (
            image.read_u64(32)? as usize,
            usize::from(image.read_u16(56)?),
        );
        let mut dynamic_offset = None;
        let mut syscall_offsets = Vec::new();
        for index in 0..segments {
            let at = headers_offset.checked_add(index * PROGRAM_HEADER_BYTES)?;
            let (kind, flags) = (image.read_u32(at)?, image.read_u32(at.checked_add(4)?)?);
            let offset = image.read_u64(at.checked_add(8)?)? as usize;
            let length = image.read_u64(at.checked_add(32)?)? as usize;
            if kind == PT_DYNAMIC {
                dynamic_offset = Some(offset);
            } else if kind == PT_LOAD && flags & PF_X != 0 {
                let end = offset.saturating_add(length).min(bytes.len());
                let code = bytes.get(offset..end)?;
                let calls = code
                    .windows(SYSCALL_INSTRUCTION.len())
                    .enumerate()
                    .step_by(CODE_ALIGNMENT)
                    .filter(|(_, instruction)| *instruction == SYSCALL_INSTRUCTION);
                syscall_offsets.extend(calls.map(|(at, _)| (offset + at) as u64));
            }
        }
        let functions = image.functions(dynamic_offset?)?;
        // Ignore system call instructions in the first bytes of a function, which the jump to the
        // clock page will overwrite.
        let is_preserved = |at: &u64| {
            functions.iter().all(|(_, f)| {
                at + SYSCALL_INSTRUCTION.len() as u64 <= *f || *at >= f + REDIRECT_LEN
            })
        };
        let syscall_offset = syscall_offsets.into_iter().find(is_preserved);
        Some(Self {
            functions,
            syscall_offset,
        })
    }

    /// Returns the functions to redirect and their offsets in the image.
    pub(crate) fn functions(&self) -> impl Iterator<Item = (VdsoFunction, u64)> {
        self.functions.iter().copied()
    }

    /// Returns the offset of a system call instruction in the image.
    pub(crate) fn syscall_offset(&self) -> Option<u64> {
        self.syscall_offset
    }
}

/// Bounds-checked access to an ELF image that may be truncated or corrupt.
struct ElfImage<'a>(&'a [u8]);

impl ElfImage<'_> {
    fn functions(&self, dynamic_offset: usize) -> Option<Vec<(VdsoFunction, u64)>> {
        let (mut symbols, mut strings, mut hash) = (None, None, None);
        let mut at = dynamic_offset;
        while let (Some(kind), Some(value)) = (self.read_u64(at), self.read_u64(at.checked_add(8)?))
        {
            match kind {
                0 => break,
                DT_HASH => hash = Some(value as usize),
                DT_STRTAB => strings = Some(value as usize),
                DT_SYMTAB => symbols = Some(value as usize),
                _ => {}
            }
            at = at.checked_add(16)?;
        }
        let (symbols, strings) = (symbols?, strings?);
        let count = match hash {
            Some(hash) => self.read_u32(hash.checked_add(4)?)? as usize,
            // Without a hash table, assume that the string table follows the symbol table.
            None => strings.checked_sub(symbols)? / SYMBOL_BYTES,
        };
        let max_symbols = self.0.len() / SYMBOL_BYTES;
        let symbol =
            |index: usize| self.symbol(symbols.checked_add(index * SYMBOL_BYTES)?, strings);
        Some((0..count.min(max_symbols)).filter_map(symbol).collect())
    }

    fn symbol(&self, at: usize, strings: usize) -> Option<(VdsoFunction, u64)> {
        let name_offset = strings.checked_add(self.read_u32(at)? as usize)?;
        let value = self.read_u64(at.checked_add(8)?)?;
        let rest = self.0.get(name_offset..)?;
        let end = rest.iter().position(|b| *b == 0)?;
        let function = VdsoFunction::from_symbol_name(&rest[..end])?;
        let fits = value.checked_add(REDIRECT_LEN)? <= self.0.len() as u64;
        fits.then_some((function, value))
    }

    fn read_u16(&self, at: usize) -> Option<u16> {
        self.read_array(at).map(u16::from_le_bytes)
    }

    fn read_u32(&self, at: usize) -> Option<u32> {
        self.read_array(at).map(u32::from_le_bytes)
    }

    fn read_u64(&self, at: usize) -> Option<u64> {
        self.read_array(at).map(u64::from_le_bytes)
    }

    fn read_array<const N: usize>(&self, at: usize) -> Option<[u8; N]> {
        self.0.get(at..at.checked_add(N)?)?.try_into().ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use std::os::unix::fs::FileExt;

    /// Returns the vDSO of this process.
    fn current_vdso() -> Vec<u8> {
        let maps = std::fs::read_to_string("/proc/self/maps").expect("maps");
        let line = maps
            .lines()
            .find(|line| line.ends_with("[vdso]"))
            .expect("a vDSO");
        let hex = |text: &str| u64::from_str_radix(text, 16).expect("a number");
        let (from, rest) = line.split_once('-').expect("a range");
        let to = rest
            .split_whitespace()
            .next()
            .expect("the range has an end address");
        let mut bytes = vec![0; (hex(to) - hex(from)) as usize];
        let memory = std::fs::File::open("/proc/self/mem").expect("memory");
        memory
            .read_exact_at(&mut bytes, hex(from))
            .expect("the vDSO");
        bytes
    }

    #[test]
    fn finds_functions_in_host_vdso() {
        let bytes = current_vdso();
        let vdso = Vdso::parse(&bytes).expect("the vDSO is valid");
        for wanted in [
            VdsoFunction::ClockGettime,
            VdsoFunction::Gettimeofday,
            VdsoFunction::ClockGetres,
        ] {
            assert!(
                vdso.functions().any(|(found, _)| found == wanted),
                "{wanted:?}"
            );
        }
        let at = vdso.syscall_offset().expect("a system call") as usize;
        assert!(bytes[at..].starts_with(&SYSCALL_INSTRUCTION));
    }

    proptest! {
        #[test]
        fn corrupt_image_does_not_panic(
            changes in proptest::collection::vec((0usize..8192, any::<u8>()), 0..40),
            length in 0usize..8192,
        ) {
            let mut bytes = current_vdso();
            for (at, value) in changes {
                if let Some(byte) = bytes.get_mut(at) {
                    *byte = value;
                }
            }
            bytes.truncate(length);
            if let Some(vdso) = Vdso::parse(&bytes) {
                for (_, offset) in vdso.functions() {
                    prop_assert!(offset as usize + REDIRECT_BYTES <= bytes.len());
                }
            }
        }
    }
}
