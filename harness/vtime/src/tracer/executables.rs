//! Detects Go programs, and executables that read random numbers directly from the CPU.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;

use memchr::memmem;
use object::elf::{FileHeader64, SHT_DYNSYM, Sym64};
use object::read::elf::{FileHeader, SectionHeader, Sym};
use object::{LittleEndian, ReadCache, StringTable};

use crate::arch::page::RANDOM_U32_CODE;
use crate::image::go_heap::HeapCounterSite;
use crate::image::page::RANDOM_U32;
use crate::image::pclntab::source_lines;
use crate::model::footprint::{ENTRY_BYTES, Footprint};
use crate::sys::executable::map_executable;
use crate::sys::trace::{Tid, poke};

/// The mangled name of C++'s `std::random_device`, which libstdc++ implements with the CPU's random
/// number generator. In a real symbol, a digit follows (the length of the member's name). The
/// trailing space keeps the scan from matching this constant in Splitbrain's own binary, which also
/// runs the reference nodes.
const RANDOM_DEVICE_SYMBOL: &[u8] = b"St13random_device ";

/// Size limit for scanning. Larger files are assumed to be interpreters that do not embed
/// `std::random_device`.
const MAX_SCAN_BYTES: u64 = 32 << 20;

/// Limit on the section headers that are read, because the executable is untrusted.
const MAX_SECTIONS: u32 = 1 << 12;

/// Size limit for reading the tables of a Go executable.
const MAX_GO_BYTES: u64 = 400 << 20;

/// Caches facts about executables, keyed by their device, inode number and time of change.
#[derive(Debug, Default)]
pub(super) struct ExecutableCache {
    random_devices: BTreeMap<(u64, u64, i64), RandomDevice>,
    heap_counters: BTreeMap<(u64, u64, i64), Option<HeapCounterSite>>,
}

/// The way in which an executable uses `std::random_device`.
#[derive(Debug, Clone, Copy)]
enum RandomDevice {
    Unused,
    Imported(Import),
    Embedded,
}

impl RandomDevice {
    /// Examines the executable of `tid`, which is at `path` and has `size` bytes.
    fn scan(tid: Tid, path: &str, size: u64) -> Self {
        if let Some(import) = find_import(path) {
            return Self::Imported(import);
        }

        if size <= MAX_SCAN_BYTES
            && let Ok(bytes) = map_executable(tid)
            && contains_random_device(&bytes)
        {
            Self::Embedded
        } else {
            Self::Unused
        }
    }
}

/// The link-time addresses in an executable that imports `std::random_device`.
#[derive(Debug, Clone, Copy)]
struct Import {
    /// The address of the imported `Elf64_Sym`.
    symbol: u64,
    /// The program's entry point.
    entry: u64,
}

impl Import {
    /// Points the symbol to the clock page, and returns whether that succeeded.
    fn bind_to_clock_page(self, tid: Tid, loaded_entry: u64) -> bool {
        // A hidden local function without a name, in section 1.
        const HEADER: [u8; 8] = [0, 0, 0, 0, 2, 2, 1, 0];

        if RANDOM_U32_CODE.is_empty() {
            return false;
        }

        let bias = loaded_entry.wrapping_sub(self.entry);
        let value = RANDOM_U32.wrapping_sub(bias);
        let symbol = [HEADER, value.to_le_bytes()].concat();
        poke(tid, self.symbol.wrapping_add(bias), &symbol)
    }
}

impl ExecutableCache {
    /// Locates the count of allocated bytes in the Go program that `tid` runs.
    pub(super) fn heap_counter(&mut self, tid: Tid) -> io::Result<Option<HeapCounterSite>> {
        let path = format!("/proc/{tid}/exe");
        let metadata = fs::metadata(&path)?;
        if metadata.len() > MAX_GO_BYTES {
            return Ok(None);
        }

        let key = (metadata.dev(), metadata.ino(), metadata.ctime_nsec());
        if let Some(&known) = self.heap_counters.get(&key) {
            return Ok(known);
        }
        let site = HeapCounterSite::find(&map_executable(tid)?);
        self.heap_counters.insert(key, site);
        Ok(site)
    }

    /// Binds the `std::random_device` of a new program to the clock page, by turning the import
    /// into a local symbol before the dynamic linker runs. `entry` is the value of `AT_ENTRY`.
    /// Returns `false` if the program still uses the CPU.
    pub(super) fn replace_random_device(&mut self, tid: Tid, entry: u64) -> bool {
        let path = format!("/proc/{tid}/exe");
        let Ok(metadata) = fs::metadata(&path) else {
            return true;
        };

        let key = (metadata.dev(), metadata.ino(), metadata.mtime());
        let usage = self
            .random_devices
            .entry(key)
            .or_insert_with(|| RandomDevice::scan(tid, &path, metadata.len()));
        match usage {
            RandomDevice::Unused => true,
            RandomDevice::Imported(import) => import.bind_to_clock_page(tid, entry),
            RandomDevice::Embedded => false,
        }
    }
}

/// Returns the addresses for [`RandomDevice::Imported`].
fn find_import(path: &str) -> Option<Import> {
    let file = &ReadCache::new(File::open(path).ok()?);
    let header = FileHeader64::<LittleEndian>::parse(file).ok()?;
    if header.shnum(LittleEndian, file).ok()? > MAX_SECTIONS {
        return None;
    }

    let sections = header.section_headers(LittleEndian, file).ok()?;
    let table = sections
        .iter()
        .find(|section| section.sh_type(LittleEndian) == SHT_DYNSYM)?;
    let names = sections.get(table.sh_link(LittleEndian) as usize)?;
    if table.sh_size(LittleEndian).max(names.sh_size(LittleEndian)) > MAX_SCAN_BYTES {
        return None;
    }

    let class = RANDOM_DEVICE_SYMBOL.trim_ascii_end();
    let name = [b"_ZN", class, b"9_M_getvalEv\0"].concat();
    let name_offset = memmem::find(names.data(LittleEndian, file).ok()?, &name)?;
    let symbols: &[Sym64<LittleEndian>] = table.data_as_array(LittleEndian, file).ok()?;
    let index = symbols.iter().position(|symbol| {
        symbol.st_name(LittleEndian) as usize == name_offset && symbol.is_undefined(LittleEndian)
    })?;

    let symbol_offset = size_of_val(&symbols[..index]) as u64;
    Some(Import {
        symbol: table.sh_addr(LittleEndian).wrapping_add(symbol_offset),
        entry: header.e_entry(LittleEndian),
    })
}

fn contains_random_device(bytes: &[u8]) -> bool {
    let name = RANDOM_DEVICE_SYMBOL.trim_ascii_end();
    memmem::find_iter(bytes, name).any(|start| {
        bytes
            .get(start + name.len())
            .is_some_and(u8::is_ascii_digit)
    })
}

/// Returns whether the executable of this process was built by Go 1.13 or later. The linker adds a
/// `.go.buildinfo` section, which stripping does not remove.
pub(super) fn is_go_program(tid: Tid) -> bool {
    has_section(tid, b".go.buildinfo") == Some(true)
}

/// Returns the source lines of link-time `addresses`, if this process runs a Go program.
pub(super) fn find_go_lines(tid: Tid, addresses: &[u64]) -> Option<Vec<String>> {
    let path = format!("/proc/{tid}/exe");
    if !is_go_program(tid) || fs::metadata(&path).ok()?.len() > MAX_GO_BYTES {
        return None;
    }
    source_lines(&map_executable(tid).ok()?, addresses)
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
    let is_present = sections
        .iter()
        .any(|section| section.name(LittleEndian, names) == Ok(name));
    Some(is_present)
}

impl Footprint for ExecutableCache {
    fn footprint_bytes(&self) -> usize {
        ENTRY_BYTES * (self.random_devices.len() + self.heap_counters.len())
    }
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
