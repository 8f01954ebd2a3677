//! Detects Go programs, and executables that read random numbers directly from the CPU.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read;
use std::os::unix::fs::{FileExt, MetadataExt};

use crate::sys::trace::Tid;

/// The mangled name of C++'s `std::random_device`, which libstdc++ implements with the CPU's random
/// number generator. In a real symbol, a digit follows (the length of the member's name). The
/// trailing space keeps the scan from matching this constant in Splitbrain's own binary, which also
/// runs the reference nodes.
const RANDOM_DEVICE_SYMBOL: &[u8] = b"St13random_device ";

/// Size limit for scanning. Larger files are assumed to be interpreters that do not use
/// `std::random_device`.
const MAX_SCAN_BYTES: u64 = 32 << 20;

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
        *self.0.entry(key).or_insert_with(|| {
            let mut bytes = Vec::new();
            let read = File::open(&path).and_then(|mut file| file.read_to_end(&mut bytes));
            read.is_ok() && contains_random_device(&bytes)
        })
    }
}

fn contains_random_device(bytes: &[u8]) -> bool {
    let (first, rest) = (
        RANDOM_DEVICE_SYMBOL[0],
        &RANDOM_DEVICE_SYMBOL[1..RANDOM_DEVICE_SYMBOL.len() - 1],
    );
    let mut remaining = bytes;
    while let Some(at) = remaining.iter().position(|byte| *byte == first) {
        remaining = &remaining[at + 1..];
        let after = remaining.strip_prefix(rest).and_then(<[u8]>::first);
        if after.is_some_and(u8::is_ascii_digit) {
            return true;
        }
    }
    false
}

/// Returns whether the executable of this process was built by Go 1.13 or later. The linker adds a
/// `.go.buildinfo` section, which stripping does not remove.
pub(super) fn is_go_program(tid: Tid) -> bool {
    let file = File::open(format!("/proc/{tid}/exe"));
    let names = file.ok().and_then(|file| read_section_names(&file));
    names.is_some_and(|names| {
        names
            .split(|byte| *byte == 0)
            .any(|name| name == b".go.buildinfo")
    })
}

/// Reads the section name table of a 64-bit little-endian ELF file. Returns `None` if the file has
/// no such table or the table is implausibly large.
fn read_section_names(file: &File) -> Option<Vec<u8>> {
    const E_SHOFF: u64 = 0x28;
    const E_SHSTRNDX: u64 = 0x3e;
    const SECTION_HEADER_BYTES: u64 = 64;
    const SH_OFFSET: u64 = 0x18;
    const SH_SIZE: u64 = 0x20;
    const MAX_TABLE_BYTES: u64 = 1 << 16;
    let field = |base: u64, offset: u64, length: usize| {
        let mut bytes = [0; 8];
        let at = base.checked_add(offset)?;
        file.read_exact_at(&mut bytes[..length], at).ok()?;
        Some(u64::from_le_bytes(bytes))
    };
    let index = field(0, E_SHSTRNDX, 2)?;
    let header = field(0, E_SHOFF, 8)?.checked_add(index * SECTION_HEADER_BYTES)?;
    let size = field(header, SH_SIZE, 8).filter(|size| *size <= MAX_TABLE_BYTES)?;
    let mut names = vec![0; size as usize];
    file.read_exact_at(&mut names, field(header, SH_OFFSET, 8)?)
        .ok()?;
    Some(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_executable_has_sections_but_is_not_a_go_program() {
        let file = File::open("/proc/self/exe").expect("the executable is readable");
        let names = read_section_names(&file).expect("a section name table");
        assert!(names.split(|byte| *byte == 0).any(|name| name == b".text"));
        assert!(!is_go_program(std::process::id().cast_signed()));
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
