//! Estimates of the space that the tracer holds on behalf of programs.

/// A generous estimate for one entry of a table, without the buffers that it points to.
pub(crate) const ENTRY_BYTES: usize = 256;

/// State that grows with the system calls of programs. A table that has no limit of its own must be
/// part of the footprint of the world, which has one.
pub(crate) trait Footprint {
    /// Returns the approximate size.
    fn footprint_bytes(&self) -> usize;
}

/// Returns the sum of the footprints of `items`.
pub(crate) fn total_bytes<'a, T: Footprint + 'a>(items: impl IntoIterator<Item = &'a T>) -> usize {
    items.into_iter().map(T::footprint_bytes).sum()
}

impl Footprint for Vec<u8> {
    fn footprint_bytes(&self) -> usize {
        ENTRY_BYTES + self.len()
    }
}

impl Footprint for std::path::PathBuf {
    fn footprint_bytes(&self) -> usize {
        ENTRY_BYTES + self.as_os_str().len()
    }
}
