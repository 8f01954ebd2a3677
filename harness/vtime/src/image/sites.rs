//! System calls that are answered where they are made.
//!
//! Some calls are so frequent, and so easily answered, that a stop for each of them is a quarter of
//! all: those that ask for ids, look at descriptors, or read. The instruction before the one that
//! makes such a call becomes a jump to a copy of the processor's `sites.S`, which stands nearby,
//! executes that instruction and leads to the clock page. That answers what it can and returns
//! behind the call, or goes on to the call, which is still there, and is trapped as ever.

/// Of each area, the memory in which copies stand.
pub(crate) const AREA_BYTES: u64 = 8192;

/// For each copy.
pub(crate) const COPY_BYTES: u64 = 64;

/// What is written at a site, and for it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Change {
    /// Where the changed instruction stands.
    pub(crate) at: u64,
    /// That instruction, and what stood behind it.
    pub(crate) code: [u8; 8],
    /// The copy to which it jumps; nothing when it leads to another site of the same function.
    pub(crate) copy: Option<Vec<u8>>,
}
