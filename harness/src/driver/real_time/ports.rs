//! Reserves TCP ports with lock files, so that concurrent clusters on one machine never share a
//! port.

use std::fs::{File, OpenOptions, Permissions};
use std::io;
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

/// The ports to choose from. They lie below the ephemeral range that the OS uses for outgoing
/// connections.
const PORT_RANGE: std::ops::Range<u16> = 12_000..32_000;

/// The distance between the first ports that processes with consecutive IDs try.
const PORTS_PER_PID: u32 = 97;

/// A set of reserved ports. Each is protected by a lock file until this value is dropped.
#[derive(Debug, Default)]
pub(super) struct PortReservation {
    pub(super) numbers: Vec<u16>,
    _locks: Vec<File>,
}

impl PortReservation {
    /// Reserves `count` free ports.
    pub(super) fn reserve(count: usize) -> io::Result<Self> {
        match count {
            0 => Ok(Self::default()),
            _ => Self::reserve_in(&port_lock_dir()?, count),
        }
    }

    fn reserve_in(directory: &Path, count: usize) -> io::Result<Self> {
        // Each process starts at a different offset, to reduce contention.
        let length = PORT_RANGE.end - PORT_RANGE.start;
        let first = (std::process::id().wrapping_mul(PORTS_PER_PID) % u32::from(length)) as u16;

        let mut numbers = Vec::new();
        let mut locks = Vec::new();
        for offset in 0..length {
            if numbers.len() == count {
                break;
            }

            let port = PORT_RANGE.start + (first + offset) % length;
            if let Some(lock) = try_lock_file(&directory.join(port.to_string()))
                && is_free(port)
            {
                numbers.push(port);
                locks.push(lock);
            }
        }

        if numbers.len() < count {
            return Err(io::Error::new(
                io::ErrorKind::AddrInUse,
                format!("not enough free ports in {PORT_RANGE:?} (need {count})"),
            ));
        }

        Ok(Self {
            numbers,
            _locks: locks,
        })
    }
}

/// Creates and returns the directory of the locks. It does not depend on `TMPDIR`, which differs
/// between workers.
pub(crate) fn port_lock_dir() -> io::Result<PathBuf> {
    let directory = PathBuf::from("/tmp/splitbrain-ports");
    std::fs::create_dir_all(&directory)?;
    // Let other users share the directory. This fails harmlessly if another user owns it.
    let _ = std::fs::set_permissions(&directory, Permissions::from_mode(0o1777));
    Ok(directory)
}

/// Locks the file at `path`. Returns `None` if it is already locked or cannot be opened.
fn try_lock_file(path: &Path) -> Option<File> {
    let writable = OpenOptions::new().create(true).append(true).open(path);
    // Another user's file can still be locked through a read-only descriptor.
    let file = writable.or_else(|_| File::open(path)).ok()?;
    file.try_lock().ok()?;
    Some(file)
}

/// Returns whether the port can be bound.
fn is_free(port: u16) -> bool {
    TcpListener::bind((Ipv4Addr::UNSPECIFIED, port)).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ports_are_exclusive_until_dropped() {
        let directory = tempfile::tempdir().expect("create temp dir");
        let reservations: Vec<PortReservation> = (0..8)
            .map(|_| PortReservation::reserve_in(directory.path(), 4).expect("ports are available"))
            .collect();
        let mut numbers: Vec<u16> = reservations
            .iter()
            .flat_map(|ports| ports.numbers.clone())
            .collect();
        numbers.sort_unstable();
        numbers.dedup();
        assert_eq!(numbers.len(), 32);

        let first = reservations[0].numbers.clone();
        drop(reservations);
        let reused = PortReservation::reserve_in(directory.path(), 4).expect("ports are available");
        assert_eq!(reused.numbers, first, "dropping releases the ports");
    }

    #[test]
    fn skips_port_in_use() {
        let directory = tempfile::tempdir().expect("create temp dir");
        let first_free_port = || {
            let reservation =
                PortReservation::reserve_in(directory.path(), 1).expect("port is available");
            reservation.numbers[0]
        };

        let port = first_free_port();
        let _listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).expect("port is free");
        assert_ne!(first_free_port(), port);
    }
}
