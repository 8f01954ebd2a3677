//! Probes a tracee's file descriptors, through duplicates in the tracer or, where `pidfd_getfd` is
//! not permitted, through injected system calls.

use std::os::fd::OwnedFd;
use std::rc::Rc;

use libc::c_short;

use super::{Call, inside};
use crate::arch::legacy;
use crate::raw::descriptors;
use crate::world::World;
use crate::world::table::Watched;

/// A probe for the state of one of the tracee's descriptors.
#[derive(Debug)]
pub(super) struct Look {
    fd: i32,
    way: Way,
}

#[derive(Debug)]
enum Way {
    /// Uses a duplicate of the descriptor in the tracer. `None` if it could not be duplicated.
    Outside(Option<Rc<OwnedFd>>),
    /// Injects system calls into the tracee.
    Inside,
}

impl Look {
    /// Creates a probe for the caller's descriptor `fd`. A blocked call keeps the open file that it
    /// started with, even if the descriptor has since been closed or reused.
    pub(super) fn at(world: &World, call: &Call, fd: i32) -> Self {
        let way = if world.looks_from_outside(call.thread) {
            Way::Outside(Self::second(world, call, fd))
        } else {
            Way::Inside
        };
        Self { fd, way }
    }

    fn second(world: &World, call: &Call, fd: i32) -> Option<Rc<OwnedFd>> {
        let watched = &world.thread(call.thread).watched;
        if let Some(held) = watched.iter().find(|held| call.again && held.fd == fd) {
            return Some(Rc::clone(&held.descriptor));
        }
        let handle = world.process_of(call.thread).handle.as_ref()?;
        world
            .check_resources(descriptors::borrow(handle, fd))
            .map(Rc::new)
    }

    /// Polls for the `wanted` events. Returns `POLLNVAL` if the descriptor does not exist.
    pub(super) fn events(&self, world: &mut World, call: &Call, wanted: c_short) -> c_short {
        match &self.way {
            Way::Outside(Some(descriptor)) => descriptors::events(descriptor, wanted),
            Way::Outside(None) => libc::POLLNVAL,
            Way::Inside => inside::events(world, call, self.fd, wanted),
        }
    }

    /// Returns whether I/O returns immediately, because the descriptor is non-blocking or invalid.
    pub(super) fn never_waits(&self, world: &mut World, call: &Call) -> bool {
        match &self.way {
            Way::Outside(Some(descriptor)) => descriptors::is_nonblocking(descriptor),
            Way::Outside(None) => true,
            Way::Inside => inside::never_waits(world, call, self.fd),
        }
    }

    /// Returns the socket type, such as `SOCK_STREAM`, or 0 if the descriptor is not a socket.
    pub(super) fn kind_of_socket(&self, world: &mut World, call: &Call) -> i32 {
        match &self.way {
            Way::Outside(Some(descriptor)) => descriptors::kind_of_socket(descriptor),
            Way::Outside(None) => 0,
            Way::Inside => inside::kind_of_socket(world, call, self.fd),
        }
    }

    /// Fetches up to `most` ready events from an epoll descriptor. Fails with `EBADF` if the tracer
    /// has no duplicate of it.
    pub(super) fn epoll_events(&self, most: usize) -> std::io::Result<(Vec<u8>, usize)> {
        match &self.way {
            Way::Outside(Some(descriptor)) => descriptors::epoll_events(descriptor, most),
            _ => Err(std::io::Error::from_raw_os_error(libc::EBADF)),
        }
    }

    /// Converts the probe into a watch for `events`. Returns `None` if the tracer has no duplicate.
    pub(super) fn watch(self, events: c_short) -> Option<Watched> {
        Some(Watched {
            fd: self.fd,
            events,
            descriptor: self.into_descriptor()?,
        })
    }

    /// Returns the tracer's duplicate of the descriptor, if any.
    pub(super) fn into_descriptor(self) -> Option<Rc<OwnedFd>> {
        match self.way {
            Way::Outside(descriptor) => descriptor,
            Way::Inside => None,
        }
    }
}

/// Charges a repeated lookup of the same path as an empty poll if nothing has happened in between.
pub(super) fn at_file(world: &mut World, call: &Call) {
    let is_look = match call.number {
        legacy::SYS_open => call.int(1) & libc::O_ACCMODE == libc::O_RDONLY,
        libc::SYS_openat => call.int(2) & libc::O_ACCMODE == libc::O_RDONLY,
        legacy::SYS_stat
        | legacy::SYS_lstat
        | libc::SYS_newfstatat
        | libc::SYS_statx
        | legacy::SYS_access
        | libc::SYS_faccessat
        | libc::SYS_faccessat2 => true,
        _ => false,
    };
    // With an empty path, the call refers to a descriptor.
    let path = call
        .path
        .as_ref()
        .filter(|path| is_look && !path.is_empty());
    if let Some(path) = path
        && world.process_of_mut(call.thread).looks.repeats(path)
    {
        world.spend_on_idle_look(call.thread);
    }
}

/// Returns the target of a descriptor's `/proc` link: a path, or a name such as `pipe:[123]`.
pub(super) fn name(call: &Call, fd: i32) -> Vec<u8> {
    use std::os::unix::ffi::OsStringExt;
    let link = std::fs::read_link(format!("/proc/{}/fd/{fd}", call.memory.0));
    link.map(|path| path.into_os_string().into_vec())
        .unwrap_or_default()
}

/// Returns whether a descriptor that has a path refers to a FIFO.
pub(super) fn is_named_pipe(call: &Call, fd: i32) -> bool {
    use std::os::unix::fs::FileTypeExt;
    let found = std::fs::metadata(format!("/proc/{}/fd/{fd}", call.memory.0));
    found.is_ok_and(|file| file.file_type().is_fifo())
}

/// Returns the `eventfd-id` of a descriptor, or `None` if it is not an eventfd.
pub(crate) fn identity(process: i32, fd: i32) -> Option<String> {
    let info = std::fs::read_to_string(format!("/proc/{process}/fdinfo/{fd}")).ok()?;
    let id = info
        .lines()
        .find_map(|line| line.strip_prefix("eventfd-id:"))?;
    Some(id.trim().to_owned())
}
