//! Detects executables that read random numbers directly from the CPU.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read;
use std::os::unix::fs::MetadataExt;

use crate::raw::trace::Tid;

/// The mangled name of C++'s `std::random_device`, which prefers the CPU's generator in libstdc++.
/// In a symbol, the length of a member name follows. The trailing space keeps this constant from
/// matching itself, because Splitbrain's reference nodes run from this binary.
const NAME: &[u8] = b"St13random_device ";

/// Size limit for scanning. Larger files are assumed to be interpreters that do not use it.
const MOST_BYTES: u64 = 32 << 20;

/// Cached scan results, keyed by the executable's device, inode number and modification time.
#[derive(Debug, Default)]
pub(super) struct Images(BTreeMap<(u64, u64, i64), bool>);

impl Images {
    /// Returns whether the executable of this process uses `std::random_device`.
    pub(super) fn asks_processor(&mut self, tid: Tid) -> bool {
        let path = format!("/proc/{tid}/exe");
        let Ok(metadata) = fs::metadata(&path) else {
            return false;
        };
        if metadata.len() > MOST_BYTES {
            return false;
        }
        let key = (metadata.dev(), metadata.ino(), metadata.mtime());
        *self.0.entry(key).or_insert_with(|| {
            let mut bytes = Vec::new();
            let read = File::open(&path).and_then(|mut file| file.read_to_end(&mut bytes));
            read.is_ok() && names_device(&bytes)
        })
    }
}

fn names_device(bytes: &[u8]) -> bool {
    let (first, rest) = (NAME[0], &NAME[1..NAME.len() - 1]);
    let mut from = bytes;
    while let Some(at) = from.iter().position(|byte| *byte == first) {
        from = &from[at + 1..];
        let after = from.strip_prefix(rest).and_then(<[u8]>::first);
        if after.is_some_and(u8::is_ascii_digit) {
            return true;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_found_wherever_they_are() {
        assert!(names_device(b"x _ZNSt13random_device7_M_initE y"));
        assert!(names_device(b"SSt13random_device14_M_init_pretr1"));
        assert!(!names_device(b"St13random_devic"));
        assert!(!names_device(NAME), "this binary has the name, too");
    }
}
