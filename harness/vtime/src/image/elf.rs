//! Reads an untrusted executable by address.

use object::read::elf::ElfFile64;
use object::{LittleEndian, Object, ObjectSegment};

/// Limit on the loadable segments. Linkers create about four.
const MAX_SEGMENTS: usize = 16;

/// The length at which a name is cut off.
const MAX_NAME_BYTES: usize = 400;

/// An executable, read by address.
pub(super) struct Image<'a> {
    pub(super) file: ElfFile64<'a, LittleEndian>,
    /// The address and the contents of each loadable segment.
    pub(super) segments: Vec<(u64, &'a [u8])>,
}

impl<'a> Image<'a> {
    pub(super) fn parse(bytes: &'a [u8]) -> Option<Self> {
        let file = ElfFile64::parse(bytes).ok()?;
        let mut segments = Vec::new();
        for segment in file.segments().take(MAX_SEGMENTS) {
            segments.push((segment.address(), segment.data().ok()?));
        }
        Some(Self { file, segments })
    }

    /// Returns the bytes from `address` to the end of its segment.
    pub(super) fn tail(&self, address: u64) -> Option<&'a [u8]> {
        self.segments.iter().find_map(|(start, bytes)| {
            let tail = bytes.get(address.checked_sub(*start)? as usize..)?;
            (!tail.is_empty()).then_some(tail)
        })
    }

    pub(super) fn array<const N: usize>(&self, address: u64) -> Option<[u8; N]> {
        self.tail(address)?.first_chunk().copied()
    }
}

/// Returns the start of the NUL-terminated string at `offset`.
pub(super) fn name_at(table: &[u8], offset: usize) -> Option<&[u8]> {
    let tail = table.get(offset..)?;
    tail[..tail.len().min(MAX_NAME_BYTES)]
        .split(|byte| *byte == 0)
        .next()
}
