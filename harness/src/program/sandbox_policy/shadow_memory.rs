//! Recognizes executables that were built with a sanitizer.

use std::path::Path;

use memchr::memmem;
use object::elf::FileHeader64;
use object::read::elf::{FileHeader, SectionHeader};
use object::{LittleEndian, ReadCache, ReadRef};
use results::run_dir::open_regular_file;

use crate::program::read_head;

/// The part of an executable that is searched for its dynamic symbols, or for Go's build flags.
const SEARCHED_BYTES: u64 = 256 << 10;

/// Limit on the section headers that are read, because the executable is untrusted.
const MAX_SECTIONS: u32 = 100;

const GO_BUILD_INFO_MAGIC: &[u8] = b"\xff Go buildinf:";

/// Returns whether an executable reserves shadow memory, which can be terabytes.
pub(crate) fn has_shadow_memory(executable: &Path) -> bool {
    has_dynamic_symbol(executable, b"san_init\0") || has_go_race_flag(executable) == Some(true)
}

/// Returns whether the name of one of an executable's dynamic symbols contains `part`.
pub(crate) fn has_dynamic_symbol(executable: &Path, part: &[u8]) -> bool {
    let bytes = read_head(executable, SEARCHED_BYTES).unwrap_or_default();
    bytes.starts_with(b"\x7fELF") && memmem::find(&bytes, part).is_some()
}

/// Returns whether a Go program was built with `-race`, or `None` for any other file.
fn has_go_race_flag(executable: &Path) -> Option<bool> {
    let file = &ReadCache::new(open_regular_file(executable, u64::MAX).ok()?);
    let header = FileHeader64::<LittleEndian>::parse(file).ok()?;
    if header.shnum(LittleEndian, file).ok()? > MAX_SECTIONS {
        return None;
    }

    let sections = header.section_headers(LittleEndian, file).ok()?;
    let (start, size) = sections
        .iter()
        .filter_map(|section| section.file_range(LittleEndian))
        .find(|&(start, _)| {
            file.read_bytes_at(start, GO_BUILD_INFO_MAGIC.len() as u64) == Ok(GO_BUILD_INFO_MAGIC)
        })?;
    let info = file.read_bytes_at(start, size.min(SEARCHED_BYTES)).ok()?;
    Some(memmem::find(info, b"\t-race=true\n").is_some())
}
