//! Keeps a node's `/tmp` across restarts, although each start gets a new one from the sandbox.

use std::io;
use std::path::Path;

use cap_std::fs::{Dir, MetadataExt};
use nix::sys::stat::{Mode, SFlag, mknodat};

use super::disk::entries::{MAX_DEPTH, RemovedEntry, exists, open_root};
use super::state::Node;
use crate::sys::trace::Tid;

/// Copies the files of the previous start to the `/tmp` of a node's new process, which has not run
/// yet. The size of that file system limits the work.
pub(super) fn carry_over(node: &mut Node, tid: Tid) -> io::Result<()> {
    if node.init.is_none() {
        return Ok(());
    }
    let Ok(new) = open_root(format!("/proc/{tid}/root/tmp").as_ref()) else {
        return Ok(());
    };

    let result = match &node.tmp {
        Some(old) => copy_missing(old, &new, 0),
        None => Ok(()),
    };
    node.tmp = Some(new);
    result
}

/// Copies the entries that `to` lacks. The others lead to the sandbox's mounts.
fn copy_missing(from: &Dir, to: &Dir, depth: usize) -> io::Result<()> {
    if depth == MAX_DEPTH {
        return Err(io::Error::other("directories are nested too deeply"));
    }
    for entry in from.entries()? {
        let name = entry?.file_name();
        let name = Path::new(&name);
        if exists(to, name) {
            continue;
        }

        let Some(captured) = RemovedEntry::capture(from, name)? else {
            // A socket or a FIFO.
            let mode = from.symlink_metadata(name)?.mode();
            mknodat(
                to,
                name,
                SFlag::from_bits_truncate(mode),
                Mode::from_bits_truncate(mode),
                0,
            )?;
            continue;
        };
        captured.copy_to(to, name)?;
        if let RemovedEntry::Directory(_) = captured {
            copy_missing(&from.open_dir(name)?, &to.open_dir(name)?, depth + 1)?;
        }
    }
    Ok(())
}
