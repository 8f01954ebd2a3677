//! Detects Go programs, and executables that read random numbers directly from the CPU.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::os::unix::fs::MetadataExt;

use memchr::memmem;
use object::elf::FileHeader64;
use object::read::elf::{FileHeader, SectionHeader};
use object::{LittleEndian, ReadCache, StringTable};

use crate::sys::trace::Tid;

/// The mangled name of C++'s `std::random_device`, which libstdc++ implements with the CPU's random
/// number generator. In a real symbol, a digit follows (the length of the member's name). The
/// trailing space keeps the scan from matching this constant in Splitbrain's own binary, which also
/// runs the reference nodes.
const RANDOM_DEVICE_SYMBOL: &[u8] = b"St13random_device ";

/// Size limit for scanning. Larger files are assumed to be interpreters that do not use
/// `std::random_device`.
const MAX_SCAN_BYTES: u64 = 32 << 20;

/// Limit on the section headers that are read, because the executable is untrusted.
const MAX_SECTIONS: u32 = 1 << 12;

/// Caches whether an executable uses `std::random_device`, keyed by its device, inode number and
/// modification time.
#[derive(Debug, Default)]
pub(super) struct ExecutableCache(BTreeMap<(u64, u64, i64), bool>);

impl ExecutableCache {
    /// Returns whether the executable of this process uses `std::random_device`.
    pub(super) fn uses_random_device(&mut self, tid: Tid) -> bool {
        let path = format!("/proc/{tid}/exe");
        let Ok(metadata) = fs::metadata(&path) else {
            return false;
        };
        if metadata.len() > MAX_SCAN_BYTES {
            return false;
        }
        let key = (metadata.dev(), metadata.ino(), metadata.mtime());
        let scan = || fs::read(&path).is_ok_and(|bytes| contains_random_device(&bytes));
        *self.0.entry(key).or_insert_with(scan)
    }
}

fn contains_random_device(bytes: &[u8]) -> bool {
    let name = RANDOM_DEVICE_SYMBOL.trim_ascii_end();
    memmem::find_iter(bytes, name)
        .any(|at| bytes.get(at + name.len()).is_some_and(u8::is_ascii_digit))
}

/// Returns whether the executable of this process was built by Go 1.13 or later. The linker adds a
/// `.go.buildinfo` section, which stripping does not remove.
pub(super) fn is_go_program(tid: Tid) -> bool {
    has_section(tid, b".go.buildinfo") == Some(true)
}

/// Returns whether the executable of this process has the section `name`, or `None` if it is not a
/// readable 64-bit little-endian ELF file. Reads only the headers and the names of the sections.
pub(super) fn has_section(tid: Tid, name: &[u8]) -> Option<bool> {
    let file = &ReadCache::new(File::open(format!("/proc/{tid}/exe")).ok()?);
    let header = FileHeader64::<LittleEndian>::parse(file).ok()?;
    if header.shnum(LittleEndian, file).ok()? > MAX_SECTIONS {
        return None;
    }
    let sections = header.section_headers(LittleEndian, file).ok()?;
    let names = sections.get(header.shstrndx(LittleEndian, file).ok()? as usize)?;
    let (start, size) = names.file_range(LittleEndian)?;
    // `FileHeader::sections` would read the whole name table, however large it claims to be.
    let names = StringTable::lazy(file, start, start.checked_add(size)?);
    Some(
        sections
            .iter()
            .any(|it| it.name(LittleEndian, names) == Ok(name)),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_executable_has_sections_but_is_not_a_go_program() {
        let tid = std::process::id().cast_signed();
        assert_eq!(has_section(tid, b".text"), Some(true));
        assert!(!is_go_program(tid));
    }

    #[test]
    fn detects_random_device_member_symbols() {
        assert!(contains_random_device(b"x _ZNSt13random_device7_M_initE y"));
        assert!(contains_random_device(
            b"SSt13random_device14_M_init_pretr1"
        ));
        assert!(!contains_random_device(b"St13random_devic"));
        assert!(
            !contains_random_device(RANDOM_DEVICE_SYMBOL),
            "the constant must not match itself"
        );
    }
}
