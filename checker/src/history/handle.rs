//! [`Val`], the eight-byte handle of a value in a history.

use std::ops::Range;

/// An eight-byte handle for a value in a history: either an inline 63-bit integer or a reference
/// into a [`ValueTable`](super::ValueTable).
///
/// Equal values have equal handles. The exception is a transaction that was read from a file, whose
/// handle is unique.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Val(u64);

/// The decoded form of a [`Val`]. Indices and ranges refer to the vectors of the value table.
pub(super) enum Decoded {
    Integer(i64),
    Json(usize),
    List(Range<usize>),
    /// The micro-operations of a transaction, without the results of its reads.
    Request(Range<usize>),
    /// The micro-operations of a transaction, with the results of its reads.
    Response(Range<usize>),
}

// The low bit of an integer is 0. Other handles have a three-bit tag.
const TAG_BITS: u32 = 3;
const TAG_MASK: u64 = (1 << TAG_BITS) - 1;
const JSON_TAG: u64 = 0b001;
const LIST_TAG: u64 = 0b011;
const REQUEST_TAG: u64 = 0b101;
const RESPONSE_TAG: u64 = 0b111;
/// The width of the length of a range. An event is at most 2^28 bytes long, so its lists fit.
const LENGTH_BITS: u32 = 28;
const LENGTH_MASK: u64 = (1 << LENGTH_BITS) - 1;

/// Inline integers are ordered numerically. The order of other values is arbitrary.
impl Ord for Val {
    fn cmp(&self, other: &Self) -> std::cmp::Ordering {
        self.0.cast_signed().cmp(&other.0.cast_signed())
    }
}

impl PartialOrd for Val {
    fn partial_cmp(&self, other: &Self) -> Option<std::cmp::Ordering> {
        Some(self.cmp(other))
    }
}

impl Default for Val {
    fn default() -> Self {
        Self::NULL
    }
}

impl Val {
    /// JSON `null`.
    pub const NULL: Self = Self::json(0);
    /// JSON `true`.
    pub const TRUE: Self = Self::json(1);
    /// JSON `false`.
    pub const FALSE: Self = Self::json(2);
    /// Marks reserved storage. No value has this handle.
    pub(super) const VACANT: Self = Self::json(u32::MAX as usize);

    /// Creates an inline integer, or returns `None` if it does not fit in 63 bits.
    #[must_use]
    pub fn from_integer(integer: i64) -> Option<Self> {
        let shifted = integer << 1;
        (shifted >> 1 == integer).then_some(Self(shifted.cast_unsigned()))
    }

    /// Returns the value if it is an inline integer.
    #[must_use]
    pub fn as_integer(self) -> Option<i64> {
        (self.0 & 1 == 0).then_some(self.0.cast_signed() >> 1)
    }

    pub(super) const fn json(index: usize) -> Self {
        Self((index as u64) << TAG_BITS | JSON_TAG)
    }

    pub(super) fn list(items: Range<usize>) -> Self {
        Self::from_range(items, LIST_TAG)
    }

    pub(super) fn request(micro_ops: Range<usize>) -> Self {
        Self::from_range(micro_ops, REQUEST_TAG)
    }

    pub(super) fn response(micro_ops: Range<usize>) -> Self {
        Self::from_range(micro_ops, RESPONSE_TAG)
    }

    fn from_range(range: Range<usize>, tag: u64) -> Self {
        debug_assert!(range.len() < 1 << LENGTH_BITS);
        let payload = (range.start as u64) << LENGTH_BITS | range.len() as u64;
        Self(payload << TAG_BITS | tag)
    }

    pub(super) fn bits(self) -> u64 {
        self.0
    }

    #[inline]
    pub(super) fn decode(self) -> Decoded {
        let payload = self.0 >> TAG_BITS;
        let start = (payload >> LENGTH_BITS) as usize;
        let length = (payload & LENGTH_MASK) as usize;
        let range = start..start + length;
        match self.0 & TAG_MASK {
            JSON_TAG => Decoded::Json(payload as usize),
            LIST_TAG => Decoded::List(range),
            REQUEST_TAG => Decoded::Request(range),
            RESPONSE_TAG => Decoded::Response(range),
            _ => Decoded::Integer(self.0.cast_signed() >> 1),
        }
    }
}
