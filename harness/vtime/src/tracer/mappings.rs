//! Parses the memory mappings in `/proc/PID/maps`. See proc_pid_maps(5).

use std::path::Path;

/// A range of a process's address space.
pub(super) struct Mapping<'a> {
    pub(super) start: u64,
    pub(super) end: u64,
    /// Four letters, such as `rw-p`.
    permissions: &'a str,
    /// The position of `start` in the file.
    pub(super) offset: u64,
    /// The major number in the high half, and the minor number in the low half.
    pub(super) device: u64,
    pub(super) inode: u64,
    line: &'a str,
}

impl<'a> Mapping<'a> {
    /// Parses one line of the file.
    pub(super) fn parse(line: &'a str) -> Option<Self> {
        let mut fields = line.split_ascii_whitespace();
        let (start, end) = fields.next()?.split_once('-')?;
        let permissions = fields.next()?;
        let offset = fields.next()?;
        let (major, minor) = fields.next()?.split_once(':')?;
        let inode = fields.next()?;

        Some(Self {
            start: parse_hex(start)?,
            end: parse_hex(end)?,
            permissions,
            offset: parse_hex(offset)?,
            device: (parse_hex(major)? << 32) | parse_hex(minor)?,
            inode: inode.parse().ok()?,
            line,
        })
    }

    /// Returns whether the memory can be both read and written.
    pub(super) fn is_read_write(&self) -> bool {
        self.permissions.starts_with("rw")
    }

    /// Returns whether the mapping was made with `MAP_SHARED`.
    pub(super) fn is_shared(&self) -> bool {
        self.permissions.ends_with('s')
    }

    /// Returns the path of the mapped file, if there is one.
    pub(super) fn path(&self) -> Option<&'a Path> {
        let start = self.line.find('/')?;
        Some(Path::new(&self.line[start..]))
    }
}

fn parse_hex(digits: &str) -> Option<u64> {
    u64::from_str_radix(digits, 16).ok()
}
