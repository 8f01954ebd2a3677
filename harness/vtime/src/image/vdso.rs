//! The vDSO: a small shared library that the kernel maps into every process.

use object::elf::{self, FileHeader64, Sym64};
use object::read::elf::{Dyn, FileHeader, HashTable, ProgramHeader, Sym};
use object::{LittleEndian, ReadRef, StringTable};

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

/// The ELF class and byte order of every supported architecture.
type Elf = FileHeader64<LittleEndian>;
type Segment = <Elf as FileHeader>::ProgramHeader;
type Symbol = Sym64<LittleEndian>;

/// Size of the jump that overwrites the start of a function.
const REDIRECT_LEN: u64 = REDIRECT_BYTES as u64;

impl Vdso {
    /// Parses the in-memory ELF image. Returns `None` if it is malformed or unsupported.
    ///
    /// `bytes` may be a prefix of the image, so this does not use the section headers at its end.
    pub(crate) fn parse(bytes: &[u8]) -> Option<Self> {
        let header = Elf::parse(bytes).ok()?;
        let segments = header.program_headers(LittleEndian, bytes).ok()?;
        let functions = find_functions(segments, bytes)?;

        // Ignore system call instructions in the first bytes of a function, which the jump to the
        // clock page will overwrite.
        let is_preserved = |&start: &u64| {
            let end = start + SYSCALL_INSTRUCTION.len() as u64;
            functions
                .iter()
                .all(|&(_, entry)| end <= entry || start >= entry + REDIRECT_LEN)
        };
        let syscall_offset = segments
            .iter()
            .filter(|segment| is_code(segment))
            .flat_map(|segment| syscall_offsets(segment, bytes))
            .find(is_preserved);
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

fn is_code(segment: &Segment) -> bool {
    segment.p_type(LittleEndian) == elf::PT_LOAD
        && segment.p_flags(LittleEndian).contains(elf::PF_X)
}

/// Returns the offsets of the system call instructions in the part of `segment` that `image` has.
fn syscall_offsets(segment: &Segment, image: &[u8]) -> impl Iterator<Item = u64> {
    let (start, length) = segment.file_range(LittleEndian);
    let end = start.saturating_add(length).min(image.len() as u64);
    let code = &image[..end as usize];
    (start..end)
        .step_by(CODE_ALIGNMENT)
        .filter(move |offset| code[*offset as usize..].starts_with(&SYSCALL_INSTRUCTION))
}

/// Looks up the functions to redirect in the dynamic symbol table. A vDSO is linked at address 0,
/// so its addresses are also offsets in the image.
fn find_functions(segments: &[Segment], image: &[u8]) -> Option<Vec<(VdsoFunction, u64)>> {
    let dynamic = segments
        .iter()
        .find_map(|segment| segment.dynamic(LittleEndian, image).ok()?)?;
    let table_offset = |tag| {
        dynamic
            .iter()
            .find(|entry| entry.d_tag(LittleEndian) == tag)
            .map(|entry| entry.d_val(LittleEndian))
    };
    let symbols_offset = table_offset(elf::DT_SYMTAB)?;
    let strings_offset = table_offset(elf::DT_STRTAB)?;

    let symbol_count = match table_offset(elf::DT_HASH) {
        Some(hash_offset) => {
            let bytes = image.get(hash_offset as usize..)?;
            let hash_table = HashTable::<Elf>::parse(LittleEndian, bytes).ok()?;
            hash_table.symbol_table_length() as usize
        }
        // Without a hash table, assume that the string table follows the symbol table.
        None => strings_offset.checked_sub(symbols_offset)? as usize / size_of::<Symbol>(),
    };
    let symbols: &[Symbol] = image.read_slice_at(symbols_offset, symbol_count).ok()?;
    let strings = <StringTable<'_>>::new(image.get(strings_offset as usize..)?);

    let mut functions = Vec::new();
    for symbol in symbols {
        let offset = symbol.st_value(LittleEndian);
        if let Ok(name) = symbol.name(LittleEndian, strings)
            && let Some(function) = VdsoFunction::from_symbol_name(name)
            && offset.saturating_add(REDIRECT_LEN) <= image.len() as u64
        {
            functions.push((function, offset));
        }
    }
    Some(functions)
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
        let offset = vdso.syscall_offset().expect("a system call") as usize;
        assert!(bytes[offset..].starts_with(&SYSCALL_INSTRUCTION));
    }

    proptest! {
        #[test]
        fn corrupt_image_does_not_panic(
            changes in proptest::collection::vec((0usize..8192, any::<u8>()), 0..40),
            length in 0usize..8192,
        ) {
            let mut bytes = current_vdso();
            for (index, value) in changes {
                if let Some(byte) = bytes.get_mut(index) {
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
