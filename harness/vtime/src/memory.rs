//! Reads and writes integers, time values and strings in a tracee's memory.

use crate::sys::trace::{Tid, read_memory, write_memory};

const SECOND_NS: u64 = 1_000_000_000;

/// The smallest page size of the supported architectures.
pub(crate) const PAGE_BYTES: u64 = 4096;

/// The length after which the search for the end of a string stops.
const MAX_STRING_BYTES: usize = 4096;

/// The number of bytes of a string that are read at once.
const STRING_CHUNK_BYTES: usize = 256;

/// Returns the distance from `address` to the start of the next page.
fn bytes_left_in_page(address: u64) -> usize {
    (PAGE_BYTES - address % PAGE_BYTES) as usize
}

/// The memory of a stopped thread's process.
#[derive(Debug, Clone, Copy)]
pub(crate) struct TraceeMemory(pub(crate) Tid);

impl TraceeMemory {
    /// Reads `N` bytes. Returns `None` if any of them is unreadable.
    pub(crate) fn read_array<const N: usize>(self, address: u64) -> Option<[u8; N]> {
        let mut bytes = [0; N];
        read_memory(self.0, address, &mut bytes).then_some(bytes)
    }

    /// Reads `length` bytes. Returns `None` if any of them is unreadable.
    pub(crate) fn read_vec(self, address: u64, length: usize) -> Option<Vec<u8>> {
        let mut bytes = vec![0; length];
        read_memory(self.0, address, &mut bytes).then_some(bytes)
    }

    /// Reads up to the first page that is not mapped.
    pub(crate) fn read_to_unmapped(self, mut address: u64) -> Vec<u8> {
        let mut bytes = Vec::new();
        while let Some(chunk) = self.read_vec(address, bytes_left_in_page(address)) {
            address += chunk.len() as u64;
            bytes.extend(chunk);
        }
        bytes
    }

    /// Reads a little-endian `u32`. Returns `None` if it is unreadable.
    pub(crate) fn read_u32(self, address: u64) -> Option<u32> {
        self.read_array(address).map(u32::from_le_bytes)
    }

    /// Reads a little-endian `u64`. Returns `None` if it is unreadable.
    pub(crate) fn read_u64(self, address: u64) -> Option<u64> {
        self.read_array(address).map(u64::from_le_bytes)
    }

    /// Reads a `timespec` as nanoseconds. Returns `None` if it is unreadable or invalid.
    pub(crate) fn read_timespec_ns(self, address: u64) -> Option<u64> {
        self.read_time_ns(address, 1)
    }

    /// Reads a `timeval` as nanoseconds. Returns `None` if it is unreadable or invalid.
    pub(crate) fn read_timeval_ns(self, address: u64) -> Option<u64> {
        self.read_time_ns(address, 1_000)
    }

    fn read_time_ns(self, address: u64, unit_ns: u64) -> Option<u64> {
        let bytes: [u8; 16] = self.read_array(address)?;
        let (fields, _) = bytes.as_chunks();
        let seconds = i64::from_le_bytes(fields[0]);
        let fraction = u64::from_le_bytes(fields[1]);
        if seconds < 0 || fraction >= SECOND_NS / unit_ns {
            return None;
        }

        let whole_ns = seconds.cast_unsigned().saturating_mul(SECOND_NS);
        Some(whole_ns.saturating_add(fraction * unit_ns))
    }

    /// Reads a NUL-terminated string without its terminator. Gives up after about 4096 bytes.
    pub(crate) fn read_c_string(self, address: u64) -> Option<Vec<u8>> {
        let mut string = Vec::new();
        while string.len() < MAX_STRING_BYTES {
            let chunk_address = address + string.len() as u64;
            // Stop at the page boundary: the next page may be unmapped.
            let chunk_len = bytes_left_in_page(chunk_address).min(STRING_CHUNK_BYTES);
            let chunk = self.read_vec(chunk_address, chunk_len)?;
            if let Some(end) = chunk.iter().position(|byte| *byte == 0) {
                string.extend_from_slice(&chunk[..end]);
                return Some(string);
            }
            string.extend_from_slice(&chunk);
        }
        None
    }

    /// Writes `bytes` at `address`. Returns `false` if any part of the range is not writable.
    pub(crate) fn write(self, address: u64, bytes: &[u8]) -> bool {
        bytes.is_empty() || write_memory(self.0, address, bytes)
    }

    /// Writes `ns` as a `timespec`. Returns `false` if the address is not writable.
    pub(crate) fn write_timespec(self, address: u64, ns: u64) -> bool {
        self.write_pair(address, ns / SECOND_NS, ns % SECOND_NS)
    }

    /// Writes `ns` as a `timeval`, rounded down to microseconds. Returns `false` if the address is
    /// not writable.
    pub(crate) fn write_timeval(self, address: u64, ns: u64) -> bool {
        self.write_pair(address, ns / SECOND_NS, ns % SECOND_NS / 1_000)
    }

    fn write_pair(self, address: u64, first: u64, second: u64) -> bool {
        let mut bytes = [0; 16];
        bytes[..8].copy_from_slice(&first.to_le_bytes());
        bytes[8..].copy_from_slice(&second.to_le_bytes());
        self.write(address, &bytes)
    }
}
