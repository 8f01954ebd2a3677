//! Recognizes executables that were built with a sanitizer.

use std::path::Path;

use crate::program::read_head;

/// The part of an executable that is searched for its dynamic symbols.
const SYMBOL_BYTES: u64 = 256 << 10;

/// Returns whether an executable reserves terabytes of shadow memory for a sanitizer.
pub(crate) fn has_shadow_memory(executable: &Path) -> bool {
    let bytes = read_head(executable, SYMBOL_BYTES).unwrap_or_default();
    bytes.starts_with(b"\x7fELF") && memchr::memmem::find(&bytes, b"san_init\0").is_some()
}
