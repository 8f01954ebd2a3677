//! Deterministic inode numbers and timestamps for files created or modified during a run.
//!
//! The tracer is not notified of file writes. A change is timestamped with the node's time at which
//! a program first observes it.

use std::collections::BTreeMap;

use crate::command::TimeNs;

/// First virtual inode number, chosen to exceed the inode numbers of small file systems.
const FIRST_NUMBER: u64 = 10_000_000;

/// File metadata on the host. Times are in nanoseconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Real {
    pub(crate) device: u64,
    pub(crate) number: u64,
    /// Creation time, which distinguishes the file from a deleted one with the same inode number.
    pub(crate) born_ns: i128,
    pub(crate) size: u64,
    pub(crate) written_ns: i128,
}

/// File metadata as reported to programs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Shown {
    pub(crate) number: u64,
    pub(crate) born_ns: i128,
    pub(crate) written_ns: i128,
}

#[derive(Debug, Clone, Copy)]
struct Known {
    size: u64,
    written_ns: i128,
    shown: Shown,
}

/// The files that a node has observed.
#[derive(Debug, Clone, Default)]
pub(crate) struct Files {
    known: BTreeMap<(u64, u64, i128), Known>,
}

impl Files {
    /// Returns the virtual metadata of a file that changed after the run started at real time
    /// `begun_ns`. An older modification time was set explicitly by a program and is preserved.
    pub(crate) fn show(&mut self, real: Real, begun_ns: i128, now_ns: TimeNs) -> Shown {
        let (now_ns, next) = (i128::from(now_ns), FIRST_NUMBER + self.known.len() as u64);
        let is_set = real.written_ns < begun_ns;
        let key = (real.device, real.number, real.born_ns);
        let known = self.known.entry(key).or_insert(Known {
            size: real.size,
            written_ns: real.written_ns,
            shown: Shown {
                number: next,
                born_ns: now_ns,
                written_ns: now_ns,
            },
        });
        if (known.size, known.written_ns) != (real.size, real.written_ns) {
            (known.size, known.written_ns) = (real.size, real.written_ns);
            known.shown.written_ns = now_ns;
        }
        if is_set {
            known.shown.written_ns = real.written_ns;
        }
        known.shown
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FILE: Real = Real {
        device: 1,
        number: 77,
        born_ns: 1_000,
        size: 5,
        written_ns: 1_000,
    };

    #[test]
    fn numbers_and_times_are_those_of_first_sights() {
        let mut files = Files::default();
        let first = files.show(FILE, 500, 10);
        let other = files.show(Real { number: 78, ..FILE }, 500, 20);
        assert_eq!((first.number, first.written_ns), (FIRST_NUMBER, 10));
        assert_eq!((other.number, other.written_ns), (FIRST_NUMBER + 1, 20));
        assert_eq!(files.show(FILE, 500, 30), first);
    }

    #[test]
    fn a_change_is_dated_when_it_is_seen() {
        let mut files = Files::default();
        let first = files.show(FILE, 500, 10);
        let longer = Real { size: 6, ..FILE };
        let seen = files.show(longer, 500, 30);
        assert_eq!(seen.written_ns, 30);
        assert_eq!((seen.number, seen.born_ns), (first.number, 10));
        assert_eq!(files.show(longer, 500, 40).written_ns, 30);
    }

    #[test]
    fn a_file_in_the_place_of_one_that_is_gone_is_another() {
        let mut files = Files::default();
        files.show(FILE, 500, 10);
        let later = Real {
            born_ns: 2_000,
            ..FILE
        };
        assert_eq!(files.show(later, 500, 20).number, FIRST_NUMBER + 1);
    }

    #[test]
    fn a_time_that_a_program_set_is_kept() {
        let mut files = Files::default();
        files.show(FILE, 500, 10);
        let set = Real {
            written_ns: 123,
            ..FILE
        };
        assert_eq!(files.show(set, 500, 20).written_ns, 123);
    }
}
